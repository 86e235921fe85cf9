import RialtoClient

/// The results of a cancel and of the order that replaces it.
struct CancelReplace {
  var cancelled: Result<JSON, APIError>
  /// Nil if it was not attempted.
  var placed: Result<Answer, APIError>?

  /// - Throws: -2021 if one of them took effect, -2022 if none did; or -1007 if that is not known.
  func answer() throws(APIError) -> Answer {
    let placedJSON = placed.map { $0.map(\.json) }
    let data = JSON.object { json in
      json["cancelResult"] = Self.word(cancelled)
      json["newOrderResult"] = Self.word(placedJSON)
      json.member("cancelResponse", Self.response(cancelled))
      json.member("newOrderResponse", Self.response(placedJSON))
    }
    switch (cancelled, placed) {
    case (.success, .success(let answer)): return Answer(data, orderCount: answer.orderCount)
    case (.failure(.timeout), _), (_, .failure(.timeout)): throw .timeout
    case (.success, _), (_, .success):
      throw APIError(409, -2021, "Order cancel-replace partially failed.", data: data)
    case (.failure, _): throw APIError(400, -2022, "Order cancel-replace failed.", data: data)
    }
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

extension Trading {
  func cancelReplace(_ call: Call) async throws(APIError) -> Answer {
    let market = try await marketData.market(call)
    let (account, parameters) = (try call.signer(), call.parameters)
    let stopsOnFailure = try parameters.word("cancelReplaceMode", ["STOP_ON_FAILURE": true, "ALLOW_FAILURE": false])
    guard let stopsOnFailure else { throw .missing("cancelReplaceMode") }
    let cancel = try CancelRequest(parameters, of: .replacedOrder)
    // Parse the order first, so that a malformed request cancels nothing.
    let order = try orderRequest(call, market)
    // A replacement that the book is bound to reject must not cost the old order.
    if let refusal = try await preview(order.order, in: market).refusalAsReplacement { throw refusal }
    let cancelsAtLimit = try parameters.word("orderRateLimitExceededMode", ["DO_NOTHING": false, "CANCEL_ONLY": true])
    // The new order counts before the cancel is sent, whatever becomes of it.
    let count = Result { () throws(APIError) in try access.countOrders(1, of: account) }
    if case .failure(let error) = count, cancelsAtLimit != true { throw error }
    if cancelsAtLimit != true, let limit = access.accountLimits[account]?.ordersPerSecond,
      let refusal = accounts.all[account]?.pace.refusal(of: account, perSecond: limit, now: .now())
    {
      throw .refused(refusal)
    }
    var outcome: CancelReplace
    do throws(APIError) {
      outcome = CancelReplace(cancelled: .success(try await self.cancel(cancel, market, account).json(market)))
    } catch {
      outcome = CancelReplace(cancelled: .failure(error))
      if stopsOnFailure { return try outcome.answer() }
    }
    do throws(APIError) {
      outcome.placed = .success(try await place(order, market, counted: try count.get()))
    } catch {
      outcome.placed = .failure(error)
    }
    return try outcome.answer()
  }
}
