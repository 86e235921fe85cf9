import OrderBook
import Primitives

/// Protocol version 8: a command with a request id is decided once, and so is an order whose client's time is ahead.
extension Oracle {
  /// The id of a signed request, and why its command was rejected.
  struct Request: Sendable {
    var id: UInt64
    var rejection: RejectCause?
  }

  var hasVersion8: Bool { version8 != nil }

  /// - Returns: true if the command is a copy, and was rejected.
  mutating func rejectsCopy(_ command: EngineCommand?, _ dot: Dot) -> Bool {
    guard hasVersion8, let command, command.requestID != 0 else { return false }
    let first = (liveOwnNames + taken.indices.filter(isRecent)).map { taken[$0] }.last {
      $0.request?.id == command.requestID && $0.content.account == command.account ?? .fees
    }
    guard let first else { return false }
    if let cause = first.request?.rejection {
      tally.requestBranches[.copyOfRejected, default: 0] += 1
      reject(dot, cause)
    } else {
      tally.requestBranches[RequestBranch(copy: command), default: 0] += 1
      reject(dot, .repeated, first.dot)
    }
    return true
  }

  /// Call it after the command's own events.
  mutating func rememberRequest(_ command: EngineCommand?, _ dot: Dot) {
    guard hasVersion8, let command, command.requestID != 0 else { return }
    var request = Request(id: command.requestID)
    for case .rejected(dot, let cause, _) in events { request.rejection = cause }
    if request.rejection == .sealed { return tally.requestBranches[.voidLeavesIDFree, default: 0] += 1 }
    let owner = Order(instrument: .none, account: command.account ?? .fees, side: .buy, priceTicks: 0, quantityLots: 0)
    append(Taken(dot: dot, name: .dot(.none), content: .order(owner), second: second, request: request))
  }

  /// Whether an order or a list that is rejected for this cause takes its client ids all the same.
  mutating func takesIDs(despite cause: RejectCause, _ branch: RequestBranch) -> Bool {
    guard hasVersion8, cause == .clientTimeAhead else { return false }
    tally.requestBranches[branch, default: 0] += 1
    return true
  }
}

extension Oracle.Taken {
  /// What the hash takes of a cancel-all or a request; nil for the name of an order.
  var mark: (value: UInt64, kind: UInt8, dot: Dot)? {
    if let cancelAll { return (cancelAll.firstStamp.value, 4, cancelAll.instrument) }
    return request.map { (UInt64($0.rejection?.rawValue ?? 0), 5, Dot(origin: OriginIndex(0), sequence: $0.id)) }
  }
}

/// The cases that protocol version 8 adds. The oracle counts them, so a test can require each.
enum RequestBranch: CaseIterable, Sendable {
  case copyOfCancelAll, copyOfCancelAfter, copyOfInstrumentCommand, copyOfAccountChange, copyOfRejected
  case voidLeavesIDFree, earlyOrder, earlyList, earlyReplacement

  init(copy command: EngineCommand) {
    switch command {
    case .cancelAll: self = .copyOfCancelAll
    case .cancelAfter: self = .copyOfCancelAfter
    case .account: self = .copyOfAccountChange
    default: self = .copyOfInstrumentCommand
    }
  }
}
