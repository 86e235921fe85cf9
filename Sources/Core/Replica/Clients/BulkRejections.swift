import DequeModule
import OrderBook
import Primitives

/// Reports final rejections, and nothing else, to clients that submit in bulk.
///
/// `FollowedOrders` tracks each order through its lifecycle, which takes longer than matching the order. This type
/// instead records a client's entries as ranges of this node's log, and inspects each entry once, when it becomes
/// final.
struct BulkRejections: Sendable {
  private struct Stretch: Sendable {
    let first: Dot
    var last: Dot
    let session: SessionID
  }

  /// Ascending. An origin's entries become final in this order.
  private var stretches = Deque<Stretch>()
  /// Void entries whose outcome is open. Looked up only.
  private var voidSessions: [Dot: SessionID] = [:]
  /// Not taken yet, in the order in which entries became final.
  private var reports: [(session: SessionID, reports: [OrderReport])] = []

  /// Consecutive entries of this node, the newest it has.
  mutating func follow(_ first: Dot, count: Int, session: SessionID) {
    let last = Dot(origin: first.origin, sequence: first.sequence + UInt64(count) - 1)
    if let end = stretches.last, end.session == session, end.last.origin == first.origin,
      end.last.sequence + 1 == first.sequence
    {
      stretches[stretches.count - 1].last = last
    } else {
      stretches.append(Stretch(first: first, last: last, session: session))
    }
  }

  /// Whether an entry that becomes final may concern anybody here.
  @inline(__always) func isFollowing(_ dot: Dot) -> Bool {
    guard let next = stretches.first, let newest = stretches.last else { return false }
    return newest.last.origin == dot.origin && next.first <= dot
  }

  mutating func finalized(_ dot: Dot, events: some Sequence<EngineEvent>) {
    while let next = stretches.first, next.last < dot { stretches.removeFirst() }
    guard let next = stretches.first, next.first <= dot else { return }
    for event in events {
      // A list's entry also rejects its orders, which come just before it.
      guard case .rejected(let entry, let reason, let other) = event, next.first <= entry, entry <= dot else {
        continue
      }
      report(entry, reason, other, to: next.session)
    }
  }

  // MARK: Void entries

  var followsVoids: Bool { !voidSessions.isEmpty }

  func follows(void dot: Dot) -> Bool { voidSessions[dot] != nil }

  /// An entry was cut off with the end of its log. It is followed until it is rejected or forgotten.
  mutating func noteVoid(_ dot: Dot) {
    let index = stretches.indices.firstInOrder { dot <= stretches[$0].last }
    if index < stretches.count, stretches[index].first <= dot { voidSessions[dot] = stretches[index].session }
  }

  mutating func reject(void dot: Dot, _ reason: RejectCause, other: Dot = .none) {
    if let session = voidSessions.removeValue(forKey: dot) { report(dot, reason, other, to: session) }
  }

  mutating func forget(void dot: Dot) { voidSessions[dot] = nil }

  // MARK: Reports

  private mutating func report(_ dot: Dot, _ reason: RejectCause, _ other: Dot, to session: SessionID) {
    var report = OrderReport(entry: dot, state: .rejected)
    report.reason = reason.rawValue
    report.other = other
    report.isFinal = true
    if let last = reports.last, last.session == session, last.reports.count < Limits.requestsPerFrameMax {
      reports[reports.count - 1].reports.append(report)
    } else {
      reports.append((session, [report]))
    }
  }

  mutating func takeReports() -> [(session: SessionID, reports: [OrderReport])] { exchange(&reports, with: []) }
}
