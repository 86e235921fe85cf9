import OrderBook
import Primitives

/// Identifies one client connection of this node.
public struct SessionID: Hashable, Comparable, Sendable {
  public let value: UInt64
  public init(_ value: UInt64) { self.value = value }
  public static func < (left: SessionID, right: SessionID) -> Bool { left.value < right.value }
}

/// The outcome of an entry that a client sent through this node.
public struct OrderReport: Equatable, Sendable {
  public var entry: Dot
  public var state: EntryState
  /// Raw value of the `RejectCause` or `CancelCause`; 0 for none.
  public var reason: UInt8 = 0
  /// The other order concerned, such as the first one of a repeat.
  public var other = Dot.none
  public var openLots: Int64 = 0
  public var filledLots: Int64 = 0
  /// How many of the fills reported earlier are still valid; the new ones follow them.
  public var fillsStanding = 0
  public var newFills: [OrderFill] = []
  /// A rollback undid something that was reported before.
  public var isCorrection = false
  /// For a correction, the time since the tentative report that it corrects.
  package var correctedAfterMicroseconds: UInt64 = 0
  /// All of this is final: no rollback will ever take it back.
  public var isFinal = false

  public init(entry: Dot, state: EntryState) {
    self.entry = entry
    self.state = state
  }
}

/// Reports the outcomes of orders to their clients, and corrects a report when a rollback has changed the outcome.
///
/// For each entry of a client that wants reports, it keeps the entry's current events and the number already reported.
/// A rollback removes events; the next report contains the difference. Tentative events are reported again, unchanged,
/// once all of them are final. Events that are final and reported are folded into totals and discarded. So the cost of
/// a report depends only on the new events, however often the order has traded.
struct FollowedOrders: ~Copyable {
  enum Kind: Sendable {
    case order
    /// Like an order it has a copy when it becomes void. Like any other command it has one outcome.
    case list
    /// Like a list, but its outcome comes with the next entry.
    case replacement
    case other

    init(_ command: EngineCommand) {
      switch command {
      case .order: self = .order
      case .list: self = .list
      case .replace: self = .replacement
      default: self = .other
      }
    }
  }

  private enum Happening: Equatable, Sendable {
    case event(EngineEvent)
    /// The command took effect.
    case done
  }

  private struct Tracked: Sendable {
    let session: SessionID
    let kind: Kind
    /// The quantity with which an order was placed.
    let lots: Int64
    /// The entry under which it is followed: its own, or its copy.
    var dot = Dot.none
    /// The sum of the events before `now`, under the order id that the client was given.
    var settled: OrderReport
    var now: [Happening] = []
    /// The events as last reported; compared with `now` to find what changed.
    var reported: [Happening] = []
    /// When the last report was made, by the monotonic clock.
    var reportedMicroseconds: UInt64 = 0
    /// How many of `now`, from the first, are final; events become final in the order in which they happened.
    var finalCount = 0
    var isChanged = false
    /// The latest timestamp of an entry whose events a rollback removed from `now`.
    var undoneThrough = Stamp.zero

    var isOrder: Bool { kind == .order }
    /// Whether applying its own entry without a rejection means that it took effect.
    var endsWithOwnEntry: Bool { kind == .list || kind == .other }
    var name: Dot { settled.entry }
    var isApplied: Bool { !now.isEmpty || settled.state != .pending }
    var isFinal: Bool { isApplied && finalCount == now.count }

    mutating func undoEvent(at stamp: Stamp) {
      now.removeLast()
      undoneThrough = max(undoneThrough, stamp)
    }

    /// Sums up `now`, and drops its final events.
    /// - Parameter standing: how many of `now` the client knows.
    mutating func takeReport(of dot: Dot, standing: Int) -> OrderReport {
      var report = settled
      for (index, happening) in now.enumerated() {
        switch happening {
        case .done: report.state = .done
        case .event(.triggered), .event(.released):
          // The order may join its instrument's queue before any event has named its quantity.
          if report.openLots == 0 { report.openLots = lots }
        case .event(let event): report.apply(event, of: dot, isNew: index >= standing)
        }
        guard index + 1 == finalCount else { continue }
        settled = report
        settled.fillsStanding += exchange(&settled.newFills, with: []).count
      }
      (report.isCorrection, report.isFinal) = (standing < reported.count, isFinal)
      if finalCount > 0, finalCount <= now.count { (now, finalCount) = (Array(now[finalCount...]), 0) }
      reported = now
      return report
    }
  }

  private var tracked = DotMap<Tracked>()
  /// In the order in which they changed.
  private var changed: [Dot] = []
  /// Orders that are permanently closed; dropped once they are reported.
  private var retiring: [Dot] = []
  /// An entry of a closed session is dropped when it next changes.
  private var sessions = FollowingSessions()

  /// Void orders and lists that will be resubmitted, by id. Never iterated.
  private var awaitingCopy: Set<Dot> = []

  var count: Int { tracked.count }
  var awaitsCopies: Bool { !awaitingCopy.isEmpty }

  func follows(_ dot: Dot) -> Bool { tracked.contains(dot) }

  /// How many events the entry's next report has to sum up.
  func unsettledEvents(of dot: Dot) -> Int { tracked[dot]?.now.count ?? 0 }

  mutating func follow(_ dot: Dot, session: SessionID, kind: Kind, lots: Int64 = 0) {
    track(dot, Tracked(session: session, kind: kind, lots: lots, settled: OrderReport(entry: dot, state: .pending)))
  }

  private mutating func track(_ dot: Dot, _ entry: consuming Tracked) {
    entry.dot = dot
    sessions.add(entry.session)
    drop(dot)
    tracked.set(dot, to: entry)
  }

  private mutating func drop(_ dot: Dot) {
    if let entry = tracked.remove(dot) { sessions.remove(entry.session) }
  }

  /// Notes that a void entry is resubmitted under another id. Reports to its client still use the original id.
  /// - Precondition: no effect of the void entry is applied.
  mutating func rename(_ dot: Dot, to other: Dot) {
    guard let entry = tracked[dot] else { return }
    let isClosed = sessions.isClosed(entry.session)
    drop(dot)
    if isClosed { return }
    track(
      other,
      Tracked(
        session: entry.session, kind: entry.kind, lots: entry.lots, settled: entry.settled, reported: entry.reported,
        reportedMicroseconds: entry.reportedMicroseconds))
  }

  /// The entry of an order or a list became void, and was rolled back.
  mutating func awaitCopy(of order: Dot) {
    if tracked[order]?.name == order { awaitingCopy.insert(order) }
  }

  /// Follows a void order in its first copy. If that is rolled back, the order waits for a copy again.
  mutating func follow(copy: Dot, of order: Dot) {
    if awaitingCopy.remove(order) != nil { rename(order, to: copy) }
  }

  /// A void cancel ends like the final entry `copy`, which has these events.
  mutating func finishCancel(_ dot: Dot, as copy: Dot, _ events: [EngineEvent]) {
    var end = Happening.done
    for case .rejected(copy, let reason, let order) in events {
      end = .event(.rejected(entry: dot, reason: reason, order: order))
    }
    finish(dot, with: end)
  }

  /// A void entry that cannot take effect any more: that is the last its client hears of it.
  mutating func reject(_ dot: Dot, _ reason: RejectCause, other: Dot = .none) {
    finish(dot, with: .event(.rejected(entry: dot, reason: reason, order: other)))
  }

  private mutating func finish(_ dot: Dot, with end: Happening) {
    guard tracked.contains(dot) else { return }
    edit(dot) { ($0.now, $0.finalCount) = ([end], 1) }
    retiring.append(dot)
  }

  @inline(__always) private mutating func edit(_ dot: Dot?, _ change: (inout Tracked) -> Void) {
    if let dot, tracked.contains(dot) { edit(tracked: dot, change) }
  }

  private mutating func edit(tracked dot: Dot, _ change: (inout Tracked) -> Void) {
    if sessions.hasClosed, let session = tracked[dot]?.session, sessions.isClosed(session) { return drop(dot) }
    var wasChanged = true
    tracked.update(dot) { entry in
      change(&entry)
      wasChanged = exchange(&entry.isChanged, with: true)
    }
    if !wasChanged { changed.append(dot) }
  }

  /// An entry was applied with these events.
  mutating func applied(_ dot: Dot, events: some Sequence<EngineEvent>) {
    guard !tracked.isEmpty else { return }
    var isRejected = false
    for event in events {
      let (first, second) = event.subjects
      edit(first) { $0.now.append(.event(event)) }
      edit(second) { $0.now.append(.event(event)) }
      if case .rejected(dot, _, _) = event { isRejected = true }
    }
    if let entry = tracked[dot], entry.endsWithOwnEntry, !isRejected { edit(dot) { $0.now.append(.done) } }
  }

  /// An entry was rolled back. Entries must be rolled back newest first.
  mutating func undone(_ dot: Dot, at stamp: Stamp, events: [EngineEvent]) {
    guard !tracked.isEmpty else { return }
    if let entry = tracked[dot], entry.now.last == .done { edit(dot) { $0.now.removeLast() } }
    for event in events.reversed() {
      let (first, second) = event.subjects
      edit(second) { $0.undoEvent(at: stamp) }
      edit(first) { $0.undoEvent(at: stamp) }
    }
    undoCopy(dot)
  }

  /// All tentative entries were rolled back. It needs none of their events, which a damaged book may have lost.
  /// - Parameter stamp: none of those entries is later.
  /// - Complexity: O(followed entries).
  mutating func undoAll(through stamp: Stamp) {
    var undone: [Dot] = []
    tracked.forEach { if $0.finalCount < $0.now.count { undone.append($0.dot) } }
    for dot in undone {
      edit(dot) { entry in while entry.finalCount < entry.now.count { entry.undoEvent(at: stamp) } }
      if tracked[dot]?.isApplied == false { undoCopy(dot) }
    }
  }

  /// A void entry whose copy was rolled back waits for a copy again.
  private mutating func undoCopy(_ dot: Dot) {
    guard let entry = tracked[dot], entry.kind != .other, entry.name != dot else { return }
    rename(dot, to: entry.name)
    awaitCopy(of: entry.name)
  }

  /// The events of an entry became final: what they ended need not be followed after the next reports.
  mutating func finalized(_ dot: Dot, events: some Sequence<EngineEvent>) {
    guard !tracked.isEmpty else { return }
    if let entry = tracked[dot], entry.endsWithOwnEntry {
      if entry.now.last == .done { edit(dot) { $0.finalCount += 1 } }
      retiring.append(dot)
    }
    for event in events {
      let (first, second) = event.subjects
      edit(first) { $0.finalCount += 1 }
      edit(second) { $0.finalCount += 1 }
      switch event {
      case .filled(let fill):
        if fill.makerOpenLots == 0 { retiring.append(fill.maker) }
        if fill.takerOpenLots == 0 { retiring.append(fill.taker) }
      case .cancelled(let order, _, _), .expired(let order, _): retiring.append(order)
      case .rejected(let entry, _, _), .done(let entry): retiring.append(entry)
      case .accepted, .waiting, .triggered, .rested, .refreshed, .reduced, .amended, .instrumentDefined, .sized,
        .tracking, .held, .released, .adjusted:
        break
      }
    }
  }

  /// The order has expired permanently, although no entry has removed it from the book yet. It is not followed after
  /// the next reports, so neither that entry nor its rollback is reported.
  mutating func expired(_ order: Dot, openLots: Int64) {
    guard tracked.contains(order) else { return }
    edit(order) {
      $0.now.append(.event(.expired(order: order, openLots: openLots)))
      $0.finalCount = $0.now.count
    }
    retiring.append(order)
  }

  /// Stops following an order if its reported state differs from its actual state.
  /// - Parameters:
  ///   - openLots: nil if it is not open.
  ///   - filledLots: likewise.
  mutating func forgetUnless(_ dot: Dot, openLots: Int64?, filledLots: Int64?) {
    guard var copy = tracked[dot], copy.isOrder else { return }
    let report = copy.takeReport(of: dot, standing: 0)
    if let openLots {
      if report.openLots == openLots, report.filledLots == filledLots { return }
    } else if report.state != .open, report.state != .partiallyFilled {
      return
    }
    drop(dot)
  }

  mutating func close(_ session: SessionID) { sessions.close(session) }

  /// - Parameter oldestUnapplied: the timestamp of the next entry to apply, if there is one.
  mutating func takeReports(oldestUnapplied: Stamp?, nowMicroseconds now: UInt64 = 0) -> [(SessionID, OrderReport)] {
    guard !changed.isEmpty || !retiring.isEmpty else { return [] }
    var reports: [(SessionID, OrderReport)] = []
    reports.reserveCapacity(changed.count)
    var waiting: [Dot] = []
    for dot in changed {
      tracked.update(dot) { entry in
        let standing = zip(entry.reported, entry.now).prefix { $0 == $1 }.count
        // Most rollbacks change nothing. A missing event is no news until its entry has been applied again.
        if standing == entry.now.count, standing < entry.reported.count {
          let mayReturn = oldestUnapplied.map { $0 <= entry.undoneThrough } ?? false
          if mayReturn || !entry.isApplied { return waiting.append(dot) }
        }
        entry.isChanged = false
        // Report finality once no tentative event is left: then the client knows where it stands.
        let isNewlyFinal = entry.isFinal && entry.finalCount > 0
        if standing < entry.reported.count || standing < entry.now.count || isNewlyFinal {
          var report = entry.takeReport(of: dot, standing: standing)
          if report.isCorrection { report.correctedAfterMicroseconds = now - min(now, entry.reportedMicroseconds) }
          entry.reportedMicroseconds = now
          reports.append((entry.session, report))
        }
      }
    }
    changed.removeAll(keepingCapacity: true)
    changed += waiting
    for dot in retiring { drop(dot) }
    if awaitsCopies { awaitingCopy.subtract(retiring) }
    retiring.removeAll(keepingCapacity: true)
    if tracked.isEmpty { awaitingCopy.removeAll() }
    return reports
  }
}

/// Counts the followed entries of each session. A closed session is remembered only while it has followed entries.
private struct FollowingSessions: ~Copyable {
  private var counts = SlotIndex()
  private var closed = SlotIndex()

  var hasClosed: Bool { closed.count > 0 }
  func isClosed(_ session: SessionID) -> Bool { closed.slot(of: session.value) != nil }
  private func count(of session: SessionID) -> Int { counts.slot(of: session.value) ?? 0 }

  mutating func add(_ session: SessionID) { counts.set(session.value, to: count(of: session) + 1) }

  mutating func remove(_ session: SessionID) {
    let left = count(of: session) - 1
    guard left == 0 else { return counts.set(session.value, to: left) }
    counts.remove(session.value)
    closed.remove(session.value)
  }

  mutating func close(_ session: SessionID) {
    if count(of: session) > 0 { closed.set(session.value, to: 0) }
  }
}

extension OrderReport {
  /// Updates the report of an order with one of its events.
  /// - Parameter isNew: whether a fill is news to the client.
  package mutating func apply(_ event: EngineEvent, of dot: Dot, isNew: Bool) {
    switch event {
    case .instrumentDefined, .done: return state = .done
    case .triggered, .tracking, .held, .released: return
    default: break
    }
    var order = OrderState(blank: dot, openLots: openLots, filledLots: filledLots)
    order.apply(event, by: OrderState.Cause(entry: dot, stamp: .zero))
    state = EntryState(order.status)
    reason = order.reason
    other = order.refersTo
    // A report of the end says how much was open then.
    openLots = order.openLots + order.unfilledLots
    filledLots = order.filledLots
    guard case .filled(let fill) = event else { return }
    if isNew { newFills.append(OrderFill(fill, of: dot)) } else { fillsStanding += 1 }
  }
}
