/// The requests of a FIX session that are in flight.
///
/// An event is matched to its request by the order, not by the entry id. The reason is that a command may be resent
/// after a failover, or resubmitted by its node, and then takes effect in an entry whose id the gateway does not know.
struct UnansweredRequests {
  private(set) var count = 0
  private(set) var hasMassCancel = false
  /// Orders, cancels and replaces, by their own ClOrdID; oldest first.
  private var naming: [ClientOrderID: [FIXRequest]] = [:]
  /// The cancels and replaces that were sent, by order; oldest first.
  private var changing: [Dot: [FIXRequest]] = [:]

  func gives(_ id: ClientOrderID) -> Bool { naming[id] != nil }

  mutating func insert(_ request: FIXRequest) {
    count += 1
    if request.kind == .massCancel { hasMassCancel = true }
    if !request.id.isNone { naming[request.id, default: []].append(request) }
  }

  mutating func noteSent(_ request: FIXRequest) {
    if let dot = request.order?.dot { changing[dot, default: []].append(request) }
  }

  mutating func remove(_ request: FIXRequest) {
    func remove(from requests: inout [FIXRequest]?) {
      requests?.removeAll { $0 === request }
      if requests?.isEmpty == true { requests = nil }
    }
    count -= 1
    if request.kind == .massCancel { hasMassCancel = false }
    remove(from: &naming[request.id])
    if let dot = request.order?.dot { remove(from: &changing[dot]) }
  }

  /// The oldest request that has asked for this event, and has not had its report.
  func request(answeredBy event: AccountEvent) -> FIXRequest? {
    let (id, dot, filled) = (event.order.detail.clientOrderID, event.order.dot, event.order.detail.filledLots)
    return switch event.kind {
    case .placed, .rejected: naming[id]?.first { !$0.isReported && $0.kind == .newOrder }
    case .amended: changing[dot]?.first { !$0.isReported && $0.amend?.gives(event.order.detail) == true }
    case .cancelled where event.order.detail.cancelCause == .requested:
      changing[dot]?.first { !$0.isReported && ($0.kind == .cancel || $0.amend?.quantityLots ?? .max <= filled) }
    case .cancelled, .triggered, .traded, .prevented, .expired: nil
    }
  }
}

extension Amend {
  fileprivate func gives(_ order: OrderDetail) -> Bool {
    (newClientOrderID, priceTicks ?? order.priceTicks, quantityLots ?? order.quantityLots)
      == (order.clientOrderID, order.priceTicks, order.quantityLots)
  }
}
