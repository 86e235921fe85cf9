import EventLog
import Membership
import Primitives

/// Computes how far the log is final, from the beats of a view's writers and the acks of its members.
///
/// ```
/// FINAL(t)  when for every writer o: a beat of o with promise ≥ t is known, the prefix that it covers is held here,
///           and a majority of the members has acked that prefix
/// ```
/// Beats and acks count only in the view in which they were said: each view has a frontier of its own.
/// Source: `docs/internals/protocol.md`.
public struct Frontier: Sendable {
  private let view: View
  /// By place in `view.members`.
  private let isWriter: [Bool]
  private let seam: Seam
  /// Beats of each member (by its place in `view.members`) that are not usable yet, oldest first, bounded; and the
  /// newest one that was.
  private var waiting: [[Beat]]
  private var usable: [Stamp]
  private var newestPromise: [Stamp]
  /// acked[member][origin]: what that member has on its disk.
  private var acked: [VersionVector]
  /// Acks of what is not held here yet: which log they speak of is known when it is. Oldest first, bounded.
  private var early: [(place: Int, ack: Ack)] = []
  /// By origin, the sequence that a majority of the members has on disk.
  private var majority = VersionVector()
  /// Something was received, or more is held, since the last update.
  private var isDirty = true
  private var heldBefore: UInt64 = 0
  public private(set) var final: Stamp
  /// The values of `final` and `complete` after the next `update`, before the cap applies.
  private var reached: (final: Stamp, complete: Stamp)

  /// Beats kept a member; beyond it the middle ones give way to the newest, which only delays finality.
  package static let waitingBeatsMax = 64

  /// Early acks kept of one member and one origin; beyond it the middle ones give way to the newest, which only delays
  /// finality.
  package static let earlyAcksMax = 8

  var earlyAcks: Int { early.count }

  /// Nothing later becomes final in this view: the log of one of its members forks there.
  public private(set) var cap = Stamp(UInt64.max)

  /// The largest number of beats that wait of one member.
  package var waitingBeats: Int { waiting.reduce(0) { max($0, $1.count) } }

  /// - Parameter final: how far it was final before this view.
  init(view: View, final: Stamp = .zero, seam: Seam = Seam()) {
    self.view = view
    isWriter = view.members.map(view.isWriter)
    self.seam = seam
    self.final = final
    complete = final
    reached = (final, final)
    let count = view.members.count
    waiting = Array(repeating: [], count: count)
    usable = Array(repeating: .zero, count: count)
    newestPromise = Array(repeating: .zero, count: count)
    acked = Array(repeating: VersionVector(), count: count)
  }

  private func place(_ member: OriginIndex) -> Int? { view.members.firstIndex(of: member) }

  public func promise(of member: OriginIndex) -> Stamp {
    guard let place = place(member) else { return .zero }
    return newestPromise[place]
  }

  public func acked(by member: OriginIndex) -> VersionVector {
    guard let place = place(member) else { return VersionVector() }
    return acked[place]
  }

  /// Smallest promise among writers whose covered prefix is held here: nothing at or below it can arrive any more.
  public private(set) var complete: Stamp

  /// Whether a writer has promised this stamp, and what that promise covers is held here.
  /// - Parameter held: contiguous sequence held here of its log.
  public func hasPromised(_ stamp: Stamp, _ writer: OriginIndex, held: UInt64) -> Bool {
    guard let place = place(writer) else { return false }
    return usable[place] >= stamp || waiting[place].contains { $0.promise >= stamp && $0.head.sequence <= held }
  }

  public mutating func receive(_ beat: Beat, from member: OriginIndex) {
    guard let place = place(member), isWriter[place], beat.promise > newestPromise[place] else { return }
    newestPromise[place] = beat.promise
    isDirty = true
    if waiting[place].count >= Self.waitingBeatsMax { waiting[place].remove(at: Self.waitingBeatsMax / 2) }
    waiting[place].append(beat)
  }

  /// Nothing later than this may become final, if it is not yet.
  public mutating func capFinal(at stamp: Stamp) {
    cap = min(cap, stamp)
    isDirty = true
  }

  /// - Parameters:
  ///   - ack: of the log that is held here, as far as it is.
  ///   - held: contiguous sequence held here of its origin.
  public mutating func receive(_ ack: Ack, from member: OriginIndex, held: UInt64 = .max) {
    guard let place = place(member) else { return }
    if seam(.ackHeld, ack.head.sequence <= held) { return count(ack, of: place) }
    guard ack.head.sequence > acked[place][ack.origin] else { return }
    let own = early.indices.filter { early[$0].place == place && early[$0].ack.origin == ack.origin }
    if let last = own.last, early[last].ack.head.sequence >= ack.head.sequence { return }
    if own.count >= Self.earlyAcksMax { early.remove(at: own[own.count / 2]) }
    early.append((place, ack))
  }

  private mutating func count(_ ack: Ack, of place: Int) {
    let before = acked[place][ack.origin]
    guard ack.head.sequence > before else { return }
    acked[place][ack.origin] = ack.head.sequence
    // Else as many as before have at least that much.
    let common = majority[ack.origin]
    guard before <= common, ack.head.sequence > common else { return }
    var sequences: [UInt64] = []
    sequences.reserveCapacity(acked.count)
    for vector in acked { sequences.append(vector[ack.origin]) }
    sequences.sort(by: >)
    majority[ack.origin] = sequences[view.majority - 1]
    isDirty = true
  }

  /// Sequence of `origin` that more than half of the members have on disk.
  public func majorityAcked(_ origin: OriginIndex) -> UInt64 { majority[origin] }

  /// Moves the frontiers.
  /// - Parameters:
  ///   - held: contiguous sequence held here of an origin.
  ///   - isOwn: whether an ack of what is held here speaks of this log, and not of another of its author.
  /// - Returns: true if `final` moved.
  /// - Complexity: O(members + beats and acks that wait).
  public mutating func update(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }) -> Bool {
    let moves = look(held: held, isOwn: isOwn)
    complete = reached.complete
    if moves { final = min(reached.final, cap) }
    return moves
  }

  /// Whether `update` would move `final`. It stays: what is final is made so in the same step.
  public mutating func look(held: (OriginIndex) -> UInt64, isOwn: (Ack) -> Bool = { _ in true }) -> Bool {
    if !early.isEmpty {
      let due = early.filter { $0.ack.head.sequence <= held($0.ack.origin) }
      if !due.isEmpty {
        early.removeAll { $0.ack.head.sequence <= held($0.ack.origin) }
        for one in due where isOwn(one.ack) { count(one.ack, of: one.place) }
      }
    }
    let heldNow = view.writers.reduce(0) { $0 &+ held($1) }
    guard isDirty || heldNow != heldBefore else { return min(reached.final, cap) > final }
    isDirty = false
    heldBefore = heldNow
    var lowestFinal = Stamp(UInt64.max)
    var lowestComplete = Stamp(UInt64.max)
    for (place, member) in view.members.enumerated() where isWriter[place] {
      let heldSequence = held(member)
      let ackedSequence = majorityAcked(member)
      var complete = usable[place]
      var used = 0
      for beat in waiting[place] {
        guard seam(.beatHeld, beat.head.sequence <= heldSequence) else { break }
        complete = max(complete, beat.promise)
        guard seam(.beatAcked, beat.head.sequence <= ackedSequence) else { continue }
        usable[place] = max(usable[place], beat.promise)
        used += 1
      }
      if used > 0 { waiting[place].removeFirst(used) }
      lowestFinal = min(lowestFinal, usable[place])
      lowestComplete = min(lowestComplete, complete)
    }
    reached = (max(reached.final, lowestFinal), max(reached.complete, lowestComplete))
    return min(reached.final, cap) > final
  }
}
