import FIX

/// Routes each FIX request to its handler. Call it on the gateway's event loop.
struct FIXRouter: Sendable {
  let orders: FIXOrderEntry
  let queries: FIXQueries

  func dispatch(_ request: FIXRequest) throws(APIError) {
    let client = request.client
    switch request.kind {
    case .newOrder, .cancel, .replace, .massCancel: try orders.command(request)
    case .orderStatus: client.later(request) { (_) throws(APIError) in try await queries.reportStatus(request) }
    case .massStatus: client.first(request) { (_) throws(APIError) in try await queries.reportOpenOrders(request) }
    case .trades: client.first(request) { (_) throws(APIError) in try await queries.reportTrades(request) }
    case .marketData:
      client.first(request) { (_) throws(APIError) in
        try await client.subscriptions.serve(request.message)
        client.finish(request)
      }
    }
  }
}
