import RialtoClient

/// Final rejections of operations that nodes accepted.
package struct FlowRejections: Sendable {
  package var reasons = ReasonCounts<RejectCause>()
  /// The same order was there before, and nothing else has happened.
  package var repeated = 0
  package var total: Int { reasons.total + repeated }

  /// `12 rejected: notOpen 9, unknownOrder 3; 5 repeated`
  package var text: String {
    var parts: [String] = []
    if reasons.total > 0 {
      let counted = reasons.text.split(separator: ":", maxSplits: 1)
      parts.append("\(counted[0]) rejected:\(counted[1])")
    }
    if repeated > 0 { parts.append("\(repeated.grouped) repeated") }
    return parts.joined(separator: "; ")
  }

  mutating func add(_ reason: RejectCause) { if reason == .repeated { repeated += 1 } else { reasons.add(reason) } }

  mutating func merge(_ other: FlowRejections) {
    reasons.merge(other.reasons)
    repeated += other.repeated
  }
}

/// The outcomes of the operations that a driver sent to one node, or to all.
package struct FlowCounts: Sendable {
  /// Durable on the node's disk, whatever the book makes of it. A list counts with all its rows, as in `rejections`.
  package var accepted = 0
  /// Among those accepted.
  var cancels = 0
  var amends = 0
  package var rejections = FlowRejections()
  /// Copies of rows that were sent without a known outcome: the book may have those rows twice.
  var perhapsTwice = 0
  /// Had no effect, and were not retried.
  package var refused = 0
  /// Sent again: the connection was lost, or the node could not take it then.
  package var retried = 0
  /// Not answered at the end: whether they have taken effect is not known.
  package var unknown = 0
  var outstanding = 0
  package var firstRefusal: RequestRefusal?
  package var latency = LatencyHistogram()
  /// From sending until final, for a sample of a paced flow.
  package var finality = LatencyHistogram()
  /// The newest acknowledged entry of each origin: a node that holds it holds every acknowledged entry before it.
  package var acknowledged: [Dot] = []
  package var lastAccepted: AwakeClock.Instant?

  mutating func refuse(_ refusal: RequestRefusal) {
    refused += 1
    if firstRefusal == nil { firstRefusal = refusal }
  }

  mutating func accept(_ dot: Dot, rows: Int = 1, microseconds: UInt64) {
    accepted += rows
    latency.record(microseconds)
    acknowledge(dot)
  }

  private mutating func acknowledge(_ dot: Dot) {
    if let index = acknowledged.firstIndex(where: { $0.origin == dot.origin }) {
      acknowledged[index] = max(acknowledged[index], dot)
    } else {
      acknowledged.append(dot)
    }
  }

  mutating func merge(_ other: FlowCounts) {
    accepted += other.accepted
    cancels += other.cancels
    amends += other.amends
    rejections.merge(other.rejections)
    perhapsTwice += other.perhapsTwice
    refused += other.refused
    retried += other.retried
    unknown += other.unknown
    outstanding += other.outstanding
    if firstRefusal == nil { firstRefusal = other.firstRefusal }
    latency.merge(other.latency)
    finality.merge(other.finality)
    other.acknowledged.forEach { acknowledge($0) }
    if let instant = other.lastAccepted { lastAccepted = max(lastAccepted ?? instant, instant) }
  }
}

package struct FlowReport: Sendable {
  package var total: FlowCounts
  /// In the order of the driver's nodes.
  package var nodes: [(name: String, counts: FlowCounts)]
  /// From the first operation to the last accepted one.
  package var duration: Duration
  package var unsent = 0
  /// Why transfers and changes failed, each as `line: sentence`; the first one of each reason.
  package var lineNotes: [String] = []
  /// Transfers whose id belongs to another transfer.
  package var ledgerDuplicates = 0
  /// A transfer or change did not become final, so the rows below it were not sent.
  package var isCutShort = false
  package var outages: [(name: String, reason: String)] = []
  /// All rejections are known.
  package var hasVerdicts = false
  package var isRandom = false
  var accounts = 1
  /// The flow was to keep its order.
  var isOrdered = false
  /// Why an ordered flow may have taken effect in another order.
  var orderDoubt: String?
  /// Nodes with a gateway; nil if that is not known.
  package var gateways: Int?
  /// The largest lag of any node's history tables when the order flow ended, in entries; nil if no node reported it.
  package var historyBehind: UInt64?
  /// The worst lag over the whole order flow; nil unless it was paced to keep order history up to date.
  var worstLag: HistoryPace.Lag?

  package var workload: Workload {
    let name = isRandom ? "random order flow" + (isOrdered ? ", in order" : "") : isOrdered ? "file" : "concurrent file"
    var workload = Workload(
      name, accounts: accounts, hasClientOrderIDs: true, gateways: gateways,
      historyLag: worstLag.map { Workload.HistoryLag($0) }
        ?? historyBehind.map { Workload.HistoryLag(behind: $0, operationsPerSecond: acceptedPerSecond) })
    workload.count(cancels: total.cancels, amends: total.amends, of: total.accepted)
    return workload
  }

  package var acceptedPerSecond: Int { duration.perSecond(total.accepted) }

  package var isInOrder: Bool { isOrdered && orderDoubt == nil }
  package var orderWarning: String? { orderDoubt.map { "the order of the rows is not certain: \($0)" } }

  package var isGood: Bool { total.refused == 0 && total.unknown == 0 && unsent == 0 && !isCutShort }

  /// Rejections that any market with several entry points has: a change overtakes its order or another change, or
  /// comes after the trade; a short life is over on the way; a price has moved.
  private static let usualReasons: [RejectCause] = [
    .notOpen, .unknownOrder, .invalidExpiry, .wouldTrade, .legPrices, .onlyReducible,
  ]

  /// Operations that the book was to do and has not done.
  ///
  /// An operation that was sent twice is done once: that it was repeated, or came too late the second time, is no
  /// failure. Nor are the usual rejections failures in a random flow.
  package var failures: Int {
    let rejections = total.rejections
    let repeats = min(rejections.repeated, total.perhapsTwice)
    let excused =
      isRandom
      ? Self.usualReasons.reduce(0) { $0 + rejections.reasons[$1] }
      : min(rejections.reasons[.notOpen], total.perhapsTwice - repeats)
    return rejections.total - repeats - excused
  }
}
