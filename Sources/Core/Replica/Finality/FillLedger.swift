import DequeModule
import EventLog
import Primitives

/// Compares the fills that this node computes with the fills that members publish in their logs.
///
/// A fill's *home* is the origin that logged its taker's order. A home publishes its fills in execution order, so its
/// published fills are a prefix of the computed ones, and a search is rarely needed. The first member publishes on
/// behalf of a sealed home, and may repeat fills from the sealed log. Identical fills cannot be told apart, which does
/// no harm.
struct FillLedger: Sendable {
  struct Home: Sendable {
    /// Final fills whose entries are not final yet, in the order of execution.
    var derived: Deque<FillAttestation> = []
    /// Fills in this node's own log that are not final, in their order there.
    var own: Deque<FillAttestation> = []
    /// Whether `own` is a beginning of `derived`, as it is unless this node has just been started, or speaks for a home
    /// that has spoken for itself.
    var isRegular = true
    /// The last that were compared.
    var compared: Deque<FillAttestation> = []
    /// The highest sequence of a taker among the compared fills that it has forgotten in protocol version 4.
    var forgottenThrough: UInt64 = 0
    /// Derived fills were let go for lack of room: what is not found may have been one of them.
    var isTrimmed = false
    /// How many of them may still come: nothing is looked for in their place.
    var trimmed: UInt64 = 0
    /// How long the first of `derived` is waited for; and whether it was said that it is missing.
    var waitedMilliseconds: UInt64 = 0
    var isMissed = false
    /// It is in `waitingHomes`.
    var isListed = false

    mutating func forgetFirst() {
      waitedMilliseconds = 0
      isMissed = false
    }

    /// Takes a fill entry that is final, if it is the first of `derived`, and of `own` if it stands in this node's own
    /// log. So are nearly all.
    /// - Complexity: O(1).
    mutating func takeFirst(_ fill: FillAttestation, isOwn: Bool) -> Bool {
      guard let first = derived.first, first == fill else { return false }
      if isOwn {
        guard let first = own.first, first == fill else { return false }
        own.removeFirst()
      }
      isRegular = own.isEmpty || isRegular && isOwn
      derived.removeFirst()
      forgetFirst()
      remember(fill)
      return true
    }

    mutating func remember(_ fill: FillAttestation) {
      if compared.count == Limits.comparedFillsMax { compared.removeFirst() }
      compared.append(fill)
    }

    mutating func forgetCompared() {
      for fill in compared { forgottenThrough = max(forgottenThrough, fill.taker.sequence) }
      compared = []
    }

    func mayHaveForgotten(_ fill: FillAttestation) -> Bool {
      forgottenThrough > 0 && fill.taker.sequence <= forgottenThrough
    }

    mutating func publish(_ fill: FillAttestation) {
      isRegular = isRegular && own.count < derived.count && derived[own.count] == fill
      own.append(fill)
      if own.count > Limits.unpublishedFillsMax {
        own.removeFirst()
        isRegular = false
      }
    }

    /// A fill entry is final.
    /// - Parameter place: of the fill in `derived`, from where it has been taken; nil if it was not there.
    mutating func settle(_ fill: FillAttestation, at place: Int?, isOwn: Bool) {
      let isFirst = isOwn && own.first == fill
      if isFirst {
        own.removeFirst()
      } else if isOwn, let other = own.firstIndex(of: fill) {
        own.remove(at: other)
      }
      isRegular = own.isEmpty || isRegular && isFirst && place == 0
    }

    /// How many of `derived` are not in `own`. Unless `isRegular`, it counts only as many as one turn publishes.
    /// - Complexity: O(1) if `isRegular`, else O(own + `Limits.publishedPerTurnMax`).
    var unpublished: Int { isRegular ? derived.count - own.count : remaining(atMost: Limits.publishedPerTurnMax).count }

    /// The oldest of `derived` that are not in `own`.
    func remaining(atMost count: Int) -> [FillAttestation] {
      if isRegular { return Array(derived.dropFirst(own.count).prefix(count)) }
      // Looked up only, never walked.
      var counts: [FillAttestation: Int] = [:]
      for fill in own { counts[fill, default: 0] += 1 }
      var found: [FillAttestation] = []
      for fill in derived.prefix(own.count + count) where found.count < count {
        if let known = counts[fill], known > 0 { counts[fill] = known - 1 } else { found.append(fill) }
      }
      return found
    }
  }

  enum Finding: Equatable, Sendable {
    case equal
    /// Published before: that changes nothing.
    case repeated
    /// Too old to be judged.
    case unknown
    case wrong
  }

  /// A fill that its home has not published for this long is missing.
  static let missingMilliseconds: UInt64 = 10_000
  /// The most time that counts between two checks. Finality leaps when it resumes after a pause, before a home has had
  /// a chance to publish.
  private static let stepMillisecondsMax: UInt64 = 500

  /// At the first fill of a new home, the homes at least this many places before it forget their compared fills. Most
  /// are sealed, but the final log does not say which, and everything in a snapshot must follow from that log alone.
  static let rememberingHomesMax = 8
  /// Before protocol version 4, only the home exactly this many positions earlier forgets them. Snapshots must equal
  /// those of 0.3.0.
  static let oldRememberingHomesMax = 4_096

  /// By place in the register.
  private(set) var homes: [Home] = []
  /// Includes all homes that have fills in `derived`; ascending.
  private(set) var waitingHomes: [OriginIndex] = []
  /// One more than the highest home for which a fill was derived.
  private var derivedHomes = 0
  private(set) var waiting = 0
  /// Entries that were what was derived.
  private(set) var compared: UInt64 = 0
  /// Entries that were not.
  private(set) var differences: UInt64 = 0
  /// Fills that were missing when it was time.
  private(set) var missing: UInt64 = 0
  private var lastLook: (stamp: Stamp, microseconds: UInt64) = (.zero, 0)

  init() {}

  private mutating func reserve(_ home: OriginIndex) {
    while homes.count <= home.int { homes.append(Home()) }
  }

  /// Starts with what a snapshot says of homes.
  mutating func restore(_ restored: [Home]) {
    homes = restored
    derivedHomes = restored.count
    waiting = restored.reduce(0) { $0 + $1.derived.count }
    waitingHomes = []
    for index in homes.indices where !homes[index].derived.isEmpty { list(OriginIndex(UInt32(index))) }
  }

  @inline(never) private mutating func list(_ home: OriginIndex) {
    homes[home.int].isListed = true
    waitingHomes.insert(home, at: waitingHomes.leadingCount { $0 < home })
  }

  /// - Complexity: O(homes).
  @inline(never) private mutating func forgetOldHomes(before home: OriginIndex, hasQuotas: Bool) {
    if hasQuotas {
      for old in 0..<max(0, home.int + 1 - Self.rememberingHomesMax) where !homes[old].compared.isEmpty {
        homes[old].forgetCompared()
      }
    } else {
      for new in derivedHomes...home.int {
        let old = new - Self.oldRememberingHomesMax
        guard old >= 0, !homes[old].compared.isEmpty else { continue }
        homes[old].compared = []
        homes[old].isTrimmed = true
      }
    }
    derivedHomes = home.int + 1
  }

  /// Frees the memory of a home's empty queues.
  mutating func release(_ home: OriginIndex) {
    guard home.int < homes.count else { return }
    if homes[home.int].derived.isEmpty { homes[home.int].derived = [] }
    if homes[home.int].own.isEmpty { homes[home.int].own = [] }
  }

  private mutating func unlistEmptyHomes() {
    for home in waitingHomes where homes[home.int].derived.isEmpty { homes[home.int].isListed = false }
    waitingHomes.removeAll { [homes] in !homes[$0.int].isListed }
  }

  /// Records a final fill.
  /// - Parameters:
  ///   - stamp: the timestamp of the entry that caused it.
  ///   - quotasSince: when the book adopted protocol version 4. A book that is ahead of the fill may pass a later
  ///     timestamp.
  /// - Complexity: O(1), except for a new home.
  mutating func derive(_ fill: FillAttestation, at stamp: Stamp, quotasSince: Stamp?) {
    let home = fill.taker.origin
    reserve(home)
    if home.int >= derivedHomes { forgetOldHomes(before: home, hasQuotas: quotasSince.map { $0 < stamp } ?? false) }
    if !homes[home.int].isListed { list(home) }
    homes[home.int].derived.append(fill)
    waiting += 1
    guard waiting > Limits.unpublishedFillsMax else { return }
    homes[home.int].derived.removeFirst()
    // The fills in this node's own log remain a prefix of the derived ones.
    if homes[home.int].isRegular, !homes[home.int].own.isEmpty { homes[home.int].own.removeFirst() }
    homes[home.int].isTrimmed = true
    homes[home.int].trimmed += 1
    homes[home.int].forgetFirst()
    waiting -= 1
  }

  /// Compares a published fill, which is final now.
  /// - Parameter isOwn: it stands in this node's own log.
  /// - Complexity: O(1) for one that comes in its turn; else O(`Limits.comparedFillsMax`).
  mutating func compare(_ fill: FillAttestation, isOwn: Bool) -> Finding {
    let home = fill.taker.origin.int
    guard home < homes.count else {
      differences += 1
      return .wrong
    }
    if homes[home].takeFirst(fill, isOwn: isOwn) {
      waiting -= 1
      compared += 1
      return .equal
    }
    if homes[home].trimmed > 0, homes[home].derived.first != fill {
      homes[home].trimmed -= 1
      return .unknown
    }
    let place =
      homes[home].derived.first == fill ? 0 : homes[home].derived.prefix(Limits.comparedFillsMax).firstIndex(of: fill)
    homes[home].settle(fill, at: place, isOwn: isOwn)
    guard let place else {
      if homes[home].compared.contains(fill) { return .repeated }
      if homes[home].isTrimmed || homes[home].mayHaveForgotten(fill) { return .unknown }
      differences += 1
      return .wrong
    }
    homes[home].derived.remove(at: place)
    if place == 0 { homes[home].forgetFirst() }
    homes[home].remember(fill)
    waiting -= 1
    compared += 1
    return .equal
  }

  /// The first fill that another ledger of the same log has recently derived and this one lacks.
  /// - Complexity: O(fills kept in both).
  func firstMissing(of other: FillLedger) -> FillAttestation? {
    for (index, home) in other.homes.enumerated() {
      // Looked up only, never walked.
      var counts: [FillAttestation: Int] = [:]
      if index < homes.count {
        for fill in homes[index].compared { counts[fill, default: 0] += 1 }
        for fill in homes[index].derived { counts[fill, default: 0] += 1 }
      }
      for fills in [home.compared, home.derived] {
        for fill in fills where index >= homes.count || !homes[index].mayHaveForgotten(fill) {
          guard let known = counts[fill], known > 0 else { return fill }
          counts[fill] = known - 1
        }
      }
    }
    return nil
  }

  /// The fills that this ledger has recently derived between the same two orders.
  func fills(like fill: FillAttestation) -> [FillAttestation] {
    guard fill.taker.origin.int < homes.count else { return [] }
    let home = homes[fill.taker.origin.int]
    return [home.compared, home.derived].joined().filter { $0.maker == fill.maker && $0.taker == fill.taker }
  }

  // MARK: Publishing

  /// A fill has come into this node's own log.
  mutating func published(_ fill: FillAttestation) {
    // Its place may be nobody's: a log that was read back may be anybody's idea of this node's.
    guard fill.taker.origin.int < Limits.originsMax else { return }
    reserve(fill.taker.origin)
    homes[fill.taker.origin.int].publish(fill)
  }

  /// The own log is another one from here on: what the last one holds and is not final may be void.
  mutating func forgetOwn() {
    for home in homes.indices where !homes[home].own.isEmpty || !homes[home].isRegular {
      homes[home].own.removeAll()
      homes[home].isRegular = true
    }
  }

  /// Fills of a home that are neither published nor in this node's own log.
  func unpublished(_ home: OriginIndex) -> Int { home.int < homes.count ? homes[home.int].unpublished : 0 }

  /// The oldest of them, at most `count`.
  func unpublished(_ home: OriginIndex, atMost count: Int) -> [FillAttestation] {
    home.int < homes.count ? homes[home.int].remaining(atMost: count) : []
  }

  // MARK: Missing ones

  /// The oldest fill of each home that is overdue, both by timestamps and by this node's clock. Each is reported once.
  /// - Parameters:
  ///   - stamp: everything up to it is final and applied here.
  ///   - nowMicroseconds: monotonic.
  /// - Complexity: O(homes whose fills wait).
  mutating func takeMissing(_ stamp: Stamp, nowMicroseconds: UInt64) -> [FillAttestation] {
    // Less than a millisecond is looked at the next time.
    guard nowMicroseconds >= lastLook.microseconds + 1_000, stamp.milliseconds > lastLook.stamp.milliseconds else {
      return []
    }
    let step =
      lastLook.stamp == .zero
      ? 0
      : min(
        stamp.milliseconds - lastLook.stamp.milliseconds, (nowMicroseconds - lastLook.microseconds) / 1_000,
        Self.stepMillisecondsMax)
    lastLook = (stamp, nowMicroseconds)
    unlistEmptyHomes()
    var found: [FillAttestation] = []
    for home in waitingHomes.lazy.map(\.int) {
      guard let first = homes[home].derived.first, !homes[home].isMissed else { continue }
      homes[home].waitedMilliseconds += step
      guard homes[home].waitedMilliseconds >= Self.missingMilliseconds else { continue }
      homes[home].isMissed = true
      missing += 1
      found.append(first)
    }
    return found
  }
}
