import Flow
import RialtoClient

/// Where a driver's operations come from.
package struct FlowSource: Sendable, IteratorProtocol {
  private enum Kind: Sendable {
    case random(RandomFlow)
    case list(ContiguousArray<FlowOperation>, next: Int)
  }
  private var kind: Kind
  private var left: Int
  /// Rows of a file that cancel an order which no row before them places.
  private var strangers: Set<Int> = []
  /// Whether the operation that `next` gave last cancels such an order: one from before the flow, or none at all.
  private(set) var namesStranger = false

  /// An endless flow, or its first `count` operations.
  package init(_ flow: RandomFlow, count: Int? = nil) {
    kind = .random(flow)
    left = count ?? .max
  }

  /// A file's operations, or the first `count` of them.
  init(_ operations: ContiguousArray<FlowOperation>, count: Int? = nil) {
    kind = .list(operations, next: 0)
    left = min(operations.count, count ?? .max)
  }

  /// The accounts that operations name or, where one names none, `account`; each once.
  func accounts(besides account: AccountID) -> [AccountID] {
    switch kind {
    case .random(let flow):
      let named = flow.configuration.accounts
      return named.isEmpty ? [account] : named
    case .list(let operations, _):
      var found: [AccountID] = []
      var known: Set<AccountID> = []
      for operation in operations where known.insert(operation.account ?? account).inserted {
        found.append(operation.account ?? account)
      }
      return found.isEmpty ? [account] : found
    }
  }

  /// The columns that a file of the first `count` operations needs.
  func columns(ofFirst count: Int) -> FlowColumns {
    if case .random(let flow) = kind, flow.configuration.mix == .basic { return [] }
    var probe = self
    var columns = FlowColumns()
    var seen = 0
    while seen < count, columns != .all, let operation = probe.next() {
      columns.formUnion(operation.columns)
      seen += 1
    }
    return columns
  }

  var isRandom: Bool { if case .random = kind { true } else { false } }

  /// How many operations `next` will still give; nil if there is no end.
  var remaining: Int? {
    if case .list(let operations, let next) = kind { return min(left, operations.count - next) }
    return left == .max ? nil : left
  }

  /// Looks through a file for `namesStranger`. A random flow cancels only what it has placed.
  mutating func findStrangers(besides account: AccountID) {
    guard case .list(let operations, let first) = kind, operations.contains(where: { $0.kind == .cancel }) else {
      return
    }
    var placed: [AccountID: Set<UInt64>] = [:]
    for place in first..<min(operations.count, first + min(left, operations.count)) {
      let operation = operations[place]
      if operation.kind.isOrder {
        placed[operation.account ?? account, default: []].insert(operation.id)
      } else if operation.kind == .cancel, placed[operation.account ?? account]?.contains(operation.id) != true {
        strangers.insert(place)
      }
    }
  }

  package mutating func next() -> FlowOperation? {
    guard left > 0 else { return nil }
    left -= 1
    switch kind {
    case .random(var flow):
      // Moved out and back: a copy would copy its book.
      kind = .list([], next: 0)
      defer { kind = .random(flow) }
      return flow.nextOperation()
    case .list(let operations, let next):
      kind = .list(operations, next: next + 1)
      namesStranger = !strangers.isEmpty && strangers.contains(next)
      return operations[next]
    }
  }
}

/// What the book has rejected for good of what nodes took.
struct FlowRejections: Sendable {
  var reasons = ReasonCounts<RejectReason>()
  /// The same order was there before, and nothing else has happened.
  var repeated = 0
  var total: Int { reasons.total + repeated }

  /// `12 rejected: notOpen 9, unknownOrder 3; 5 repeated`
  var text: String {
    var parts: [String] = []
    if reasons.total > 0 {
      let counted = reasons.text.split(separator: ":", maxSplits: 1)
      parts.append("\(counted[0]) rejected:\(counted[1])")
    }
    if repeated > 0 { parts.append("\(repeated.grouped) repeated") }
    return parts.joined(separator: "; ")
  }

  mutating func add(_ reason: RejectReason) {
    if reason == .repeated { repeated += 1 } else { reasons.add(reason) }
  }

  mutating func merge(_ other: FlowRejections) {
    reasons.merge(other.reasons)
    repeated += other.repeated
  }
}

/// What became of the operations that a driver sent to one node, or to all.
struct FlowCounts: Sendable {
  /// Durable on the node's disk, whatever the book makes of it.
  var accepted = 0
  /// Among those accepted.
  var cancels = 0
  var amends = 0
  var rejections = FlowRejections()
  /// Of those accepted, how many had been sent before without an answer: the book may have them twice.
  var perhapsTwice = 0
  /// Of no effect, and not sent again.
  var refused = 0
  /// Sent again: the connection was lost, or the node could not take it then.
  var retried = 0
  /// Not answered at the end: whether they have taken effect is not known.
  var unknown = 0
  var outstanding = 0
  var firstRefusal: RequestRefusal?
  var latency = LatencyHistogram()
  /// The newest acknowledged entry of each origin: whoever holds it holds every acknowledged entry before it.
  var acknowledged: [Dot] = []
  var lastAccepted: ContinuousClock.Instant?

  mutating func refuse(_ refusal: RequestRefusal) {
    refused += 1
    if firstRefusal == nil { firstRefusal = refusal }
  }

  mutating func accept(_ dot: Dot, microseconds: UInt64, at now: ContinuousClock.Instant) {
    accepted += 1
    lastAccepted = now
    latency.record(microseconds: microseconds)
    acknowledge(dot)
  }

  private mutating func acknowledge(_ dot: Dot) {
    if let place = acknowledged.firstIndex(where: { $0.origin == dot.origin }) {
      acknowledged[place] = max(acknowledged[place], dot)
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
    other.acknowledged.forEach { acknowledge($0) }
    if let instant = other.lastAccepted { lastAccepted = max(lastAccepted ?? instant, instant) }
  }
}

package struct FlowReport: Sendable {
  var total: FlowCounts
  /// In the order of the driver's nodes.
  var nodes: [(name: String, counts: FlowCounts)]
  /// From the first operation to the last accepted one.
  var duration: Duration
  var unsent = 0
  var troubles: [(name: String, reason: String)] = []
  /// What the book has rejected is all known.
  var hasVerdicts = false
  var isRandom = false
  var accounts = 1
  /// Nodes with a gateway; nil if that is not known.
  var gateways: Int?
  /// Entries that the tables lacked when the flow ended, at the node where it was most; nil if no node said.
  var tablesBehind: UInt64?

  var workload: Workload {
    var workload = Workload(
      isRandom ? "random flow" : "file", accounts: accounts, hasClientOrderIDs: true, gateways: gateways,
      tables: tablesBehind.map { Workload.Tables(behind: $0, operationsPerSecond: acceptedPerSecond) })
    workload.count(cancels: total.cancels, amends: total.amends, of: total.accepted)
    return workload
  }

  var acceptedPerSecond: Int { duration.perSecond(total.accepted) }

  var isGood: Bool { total.refused == 0 && total.unknown == 0 && unsent == 0 }

  /// What orders meet on any market that has several doors: a change overtakes its order or comes after the trade, a
  /// short life is over on the way, a price has moved.
  private static let usualReasons: [RejectReason] = [.notOpen, .unknownOrder, .invalidExpiry, .wouldTrade]

  /// Operations that the book was to do and has not done.
  ///
  /// An operation that was sent twice is done once: that it was repeated, or came too late the second time, is no
  /// failure. Nor is it one of a random flow if it meets what is usual: nobody has asked for just these orders.
  var failures: Int {
    let rejections = total.rejections
    let repeats = min(rejections.repeated, total.perhapsTwice)
    let excused =
      isRandom
      ? Self.usualReasons.reduce(0) { $0 + rejections.reasons[$1] }
      : min(rejections.reasons[.notOpen], total.perhapsTwice - repeats)
    return rejections.total - repeats - excused
  }
}
