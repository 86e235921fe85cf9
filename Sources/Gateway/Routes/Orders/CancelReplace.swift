/// A client's `cancelReplace`.
struct ReplaceRequest: Sendable {
  let market: Market
  let parameters: Parameters
  var cancel: CancelRequest
  let new: OrderRequest
  /// `STOP_ON_FAILURE`: no new order is placed if the old one is not open.
  let needsOldOrder: Bool
  /// `CANCEL_ONLY`: the old order is cancelled even if a limit refuses the new one.
  let cancelsAtLimit: Bool
  /// The order that has the new order's id, if the book may have forgotten that id.
  var forgotten: OrderReport?

  init(_ call: Call, _ market: Market, _ admission: OrderAdmission) throws(APIError) {
    (self.market, parameters) = (market, call.parameters)
    let mode = try parameters.word("cancelReplaceMode", ["STOP_ON_FAILURE": true, "ALLOW_FAILURE": false])
    guard let mode else { throw .missing("cancelReplaceMode") }
    needsOldOrder = mode
    cancel = try CancelRequest(parameters, of: .replacedOrder)
    new = try admission.orderRequest(call, market)
    cancelsAtLimit =
      try parameters.word("orderRateLimitExceededMode", ["DO_NOTHING": false, "CANCEL_ONLY": true]) == true
  }

  /// The error for an unknown outcome. It also adds a warning.
  func doubt(about old: AccountOrder) -> APIError {
    parameters.warn(
      "The replacement of order \(old.dot.orderNumber) may still take effect, even if that order is shown as open. "
        + "Query the new order. Send it again with the same 'newClientOrderId' if it does not exist.")
    return .timeout
  }

  /// The error for an old order that is cancelled, if nobody can tell by which request. It also adds a warning.
  func doubt(aboutCancelled old: AccountOrder) -> APIError {
    parameters.warn(
      "Order \(old.dot.orderNumber) is cancelled, by a lost copy of this request or by another request. "
        + "This request has placed no order.")
    return .timeout
  }

  /// Whether the new order may be placed although the old one was not cancelled.
  /// - Parameter reason: why it was not. Only `unknownToCancel` is a final answer that the order is not open.
  func placesAlone(after reason: APIError) -> Bool { !needsOldOrder && reason == .unknownToCancel }

  /// The refusal of the new order, if it turns the response into a 429. Binance does that only for `STOP_ON_FAILURE`.
  func limit<Value>(in result: Result<Value, APIError>) -> APIError? {
    guard needsOldOrder, case .failure(let refusal) = result, refusal.status == 429 else { return nil }
    return refusal
  }

  /// The results once an order is cancelled. It warns of each stop that no longer protects the account.
  func results(of cancellation: Cancellation, _ old: AccountOrder, placed: Result<Answer, APIError>) -> CancelReplace {
    let results = CancelReplace(
      cancelled: .success(cancellation.json(market)), placed: result(of: placed), limit: limit(in: placed))
    var lost = cancellation.orders.map(\.detail).filter(\.isStopLoss)
    if case .success(let answer) = placed {
      // The client has chosen what replaces the order that it named, but may not think of the rest of its list.
      let named = answer.hasEndedUnfilled ? nil : old.dot
      lost.removeAll { $0.dot == named || new.order.isStopLoss && $0.side == new.order.side }
    }
    parameters.warn(of: MissingStop.all(in: lost), market)
    return results
  }

  /// A stop that has closed without a trade is a failure. A stop that has traded is not, because its client might then
  /// send it again.
  func result(of placed: Result<Answer, APIError>) -> Result<Answer, APIError> {
    guard case .success(let answer) = placed else { return placed }
    parameters.warn(of: answer.missingStops, market)
    guard let stop = answer.missingStops.first, stop.order.status.isTerminal, stop.order.filledLots == 0 else {
      return placed
    }
    return .failure(APIError(400, -2010, stop.warning(market)))
  }
}

/// The results of a cancel and of the order that replaces it.
struct CancelReplace {
  var cancelled: Result<JSON, APIError>
  /// Nil if it was not attempted.
  var placed: Result<Answer, APIError>?
  /// As `ReplaceRequest.limit`.
  var limit: APIError?

  /// - Throws: -2021 if one of them took effect, -2022 if none did; -1007 if that is not known; or the 503 of a half
  ///   that the node could not judge, if neither took effect.
  func answer(now: UInt64) throws(APIError) -> Answer {
    let placedJSON = placed.map { $0.map(\.json) }
    let data = JSON.object { json in
      json["cancelResult"] = Self.word(cancelled)
      json["newOrderResult"] = Self.word(placedJSON)
      json.member("cancelResponse", Self.response(cancelled))
      json.member("newOrderResponse", Self.response(placedJSON))
      limit?.writeRetryTime(now: now, to: &json)
    }
    var failure: APIError
    switch (cancelled, placed) {
    case (.success, .success(let answer)): return Answer(data, orderCount: answer.orderCount, placed: answer.placed)
    case (.failure(.timeout), _), (_, .failure(.timeout)): throw .timeout
    case (.success, _), (_, .success):
      failure = APIError(409, -2021, "Order cancel-replace partially failed.", data: data)
    case (.failure(let error), _) where error.status == 503: throw error
    case (_, .failure(let error)) where error.status == 503: throw error
    case (.failure, _): failure = APIError(400, -2022, "Order cancel-replace failed.", data: data)
    }
    if case .success(let answer)? = placed { failure.placed = answer.placed }
    if let limit {
      failure.status = limit.status
      failure.retryAfter = limit.retryAfter
    }
    throw failure
  }

  private static func word(_ result: Result<JSON, APIError>?) -> String {
    switch result {
    case .success: "SUCCESS"
    case .failure: "FAILURE"
    case nil: "NOT_ATTEMPTED"
    }
  }

  private static func response(_ result: Result<JSON, APIError>?) -> JSON {
    switch result {
    case .success(let json): json
    case .failure(let error): error.json
    case nil: .raw("null")
    }
  }
}

extension Parameters {
  /// - Parameter other: the order that has the id, if `cause` says that one has it.
  func warn(ofTakenID cause: RejectCause?, by other: Dot) {
    guard cause == .repeated || cause == .duplicateID, !other.isNone else { return }
    warn("Order \(other.orderNumber) has this 'newClientOrderId'. A new order needs a new id.")
  }
}
