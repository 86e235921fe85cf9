import RialtoClient

/// The list of an account's open orders. It has no limit of rows, so it is written in slices.
extension Trading {
  private static let ordersPerStep = 128

  func openOrders(_ call: Call, of account: AccountID) async throws(APIError) -> JSON {
    let only = call.parameters["symbol"] == nil ? nil : try await marketData.market(call)
    let due = try await awaitOrders(of: account)
    let session = try await session(account)
    if let json = try await list(session, only: only, due: due) { return json }
    try await marketData.synchronize(withInstruments: true)
    guard let json = try await list(session, only: only, due: due) else { throw .symbol }
    return json
  }

  /// - Returns: nil if the instrument of an order is not known here yet.
  private func list(_ session: AccountSession, only: Market?, due: Stamp) async throws(APIError) -> JSON? {
    let result: Result<JSON?, APIError> = await withCheckedContinuation { waiter in
      // The copy is made in the first step, so lists that wait take no memory.
      var rest: ArraySlice<AccountOrder>?
      var texts: [JSON] = []
      let isTaken = slicer.run(for: session.account) { [catalog] in
        func end(_ result: Result<JSON?, APIError>) -> Bool {
          waiter.resume(returning: result)
          return true
        }
        guard session.phase != .closed else { return end(.failure(.unavailable("No node is reachable."))) }
        let orders = rest ?? session.openOrders[...]
        for order in orders.prefix(Self.ordersPerStep) where only.map(order.isIn) ?? true {
          guard let market = catalog.markets[order.instrumentName] else { return end(.success(nil)) }
          texts.append(order.json(market, due: due))
        }
        rest = orders.dropFirst(Self.ordersPerStep)
        return orders.count <= Self.ordersPerStep && end(.success(JSON.array(texts)))
      }
      if !isTaken { waiter.resume(returning: .failure(.crowded)) }
    }
    return try result.get()
  }
}
