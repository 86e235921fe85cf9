import Formats
import RialtoClient

/// The list of an account's open orders. It has no limit of rows, so it is written in slices.
extension Trading {
  static let ordersPerStep = 128
  /// Enough for the text of most orders. A long answer that outgrows its memory is copied in one turn.
  static let orderBytes = 768

  private enum Attempt {
    case done(Result<JSON, APIError>)
    /// The instrument of an order is not known here yet.
    case lacksMarket
    /// The session was in the middle of a long entry.
    case early
  }

  package func openOrders(_ call: Call, of account: AccountID) async throws(APIError) -> JSON {
    let only = call.parameters["symbol"] == nil ? nil : try await marketData.market(call)
    let due = try await awaitOrders(of: account)
    var isSynchronized = false
    while true {
      switch await list(try await session(account), only: only, due: due) {
      case .done(let result): return try result.get()
      case .early: continue
      case .lacksMarket:
        if exchange(&isSynchronized, with: true) { throw .symbol }
        try await marketData.synchronize(withInstruments: true)
      }
    }
  }

  private func list(_ session: AccountSession, only: Market?, due: Stamp) async -> Attempt {
    await withCheckedContinuation { waiter in
      // The copy is made in the first step, so lists that wait take no memory.
      var rest: ArraySlice<OpenOrders.Row>?
      var json = JSON()
      let isTaken = slicer.run(for: session.account) { [catalog] in
        func end(_ attempt: Attempt) -> Bool {
          waiter.resume(returning: attempt)
          return true
        }
        guard session.phase != .closed else { return end(.done(.failure(.unavailable("No node is reachable.")))) }
        guard rest != nil || session.isBookWhole else { return end(.early) }
        let rows = rest ?? session.openOrders(in: only)[...]
        if rest == nil { json = .beginArray(reserving: rows.count * Self.orderBytes) }
        for row in rows.prefix(Self.ordersPerStep) {
          guard let market = catalog.markets[row.order.instrumentName] else { return end(.lacksMarket) }
          json.element(row.order.json(market, due: due))
        }
        rest = rows.dropFirst(Self.ordersPerStep)
        guard rows.count <= Self.ordersPerStep else { return false }
        json.endArray()
        return end(.done(.success(json)))
      }
      if !isTaken { waiter.resume(returning: .done(.failure(.crowded))) }
    }
  }
}
