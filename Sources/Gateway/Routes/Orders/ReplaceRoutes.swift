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

  /// A stop that has closed without a trade is a failure. A stop that has traded is not, because its client might then
  /// send it again.
  static func result(of placed: Answer, _ market: Market) -> Result<Answer, APIError> {
    guard let stop = placed.missingStops.first, stop.order.status.isTerminal, stop.order.filledLots == 0 else {
      return .success(placed)
    }
    return .failure(APIError(400, -2010, stop.warning(market)))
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

/// Cancels an order and places another in one request.
actor ReplaceRoutes: LoopActor {
  /// A key allows at least one order a second, so these pauses outlast the wait for one.
  private static let limitPausesMilliseconds = [10, 20, 40, 80, 160, 320, 640]

  private let orders: OrderRoutes
  private let cancels: CancelRoutes
  private let previews: PreviewRoutes
  private let admission: OrderAdmission
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { marketData.executor }

  init(
    _ orders: OrderRoutes, _ cancels: CancelRoutes, _ previews: PreviewRoutes, _ admission: OrderAdmission,
    _ marketData: MarketData
  ) {
    (self.orders, self.cancels, self.previews) = (orders, cancels, previews)
    (self.admission, self.marketData) = (admission, marketData)
  }

  func cancelReplace(_ call: Call) async throws(APIError) -> Answer {
    let market = try await marketData.market(call)
    let (account, parameters) = (try call.signer(), call.parameters)
    let stopsOnFailure = try parameters.word("cancelReplaceMode", ["STOP_ON_FAILURE": true, "ALLOW_FAILURE": false])
    guard let stopsOnFailure else { throw .missing("cancelReplaceMode") }
    var cancel = try CancelRequest(parameters, of: .replacedOrder)
    // Parse the order first, so that a malformed request cancels nothing.
    let order = try admission.orderRequest(call, market)
    let cancelsAtLimit = try parameters.word("orderRateLimitExceededMode", ["DO_NOTHING": false, "CANCEL_ONLY": true])
    let old: Result<AccountOrder, APIError>
    do throws(APIError) {
      old = .success(try await cancels.target(of: cancel, market, account))
    } catch {
      old = .failure(error)
    }
    try await previews.check(order.order, replacing: try? old.get(), in: market, parameters)
    // The new order counts before the cancel is sent, whatever becomes of it.
    let count = Result { () throws(APIError) in try admission.countReplacement(of: account) }
    if case .failure(let error) = count, cancelsAtLimit != true { throw error }
    if (try? old.get())?.mayEndStop == true {
      cancel.finalWithinMilliseconds = max(cancel.finalWithinMilliseconds, Parameters.finalWithinMillisecondsDefault)
    }
    var outcome: CancelReplace
    var lost: [OrderDetail] = []
    do throws(APIError) {
      let cancellation = try await cancels.cancel(try old.get(), cancel, market)
      outcome = CancelReplace(cancelled: .success(cancellation.json(market)))
      lost = cancellation.orders.map(\.detail).filter(\.isStopLoss)
    } catch {
      outcome = CancelReplace(cancelled: .failure(error))
      if error == .timeout, let number = try? old.get().dot.orderNumber {
        let rest = stopsOnFailure ? "No new order was placed." : "The new order may still fail."
        parameters.warn("The cancel of order \(number) may still take effect, even if it is shown as open. " + rest)
      }
      if stopsOnFailure { return try outcome.answer() }
    }
    do throws(APIError) {
      let answer = try await placeReplacement(order, market, counted: try count.get(), insists: !lost.isEmpty)
      parameters.warn(of: answer.missingStops, market)
      outcome.placed = CancelReplace.result(of: answer, market)
      // The client has chosen what replaces the order that it named, but may not think of the rest of its list.
      let named = answer.hasEndedUnfilled ? nil : try? old.get().dot
      lost.removeAll { $0.dot == named || order.order.isStopLoss && $0.side == order.order.side }
    } catch {
      outcome.placed = .failure(error)
    }
    parameters.warn(of: MissingStop.all(in: lost), market)
    return try outcome.answer()
  }

  /// - Parameter insists: retries at a limit of the account's keys. The node counts later than the gateway, and also
  ///   counts the orders of other connections.
  private func placeReplacement(
    _ order: OrderRequest, _ market: Market, counted: Int, insists: Bool
  ) async throws(APIError) -> Answer {
    for pause in insists ? Self.limitPausesMilliseconds : [] {
      do throws(APIError) {
        return try await orders.place(order, market, counted: counted)
      } catch {
        guard error.status == 429 else { throw error }
      }
      try? await Task.sleep(for: .milliseconds(pause))
    }
    return try await orders.place(order, market, counted: counted)
  }
}
