import Formats
import NIOCore
import RialtoClient

/// Answers the requests that are off the path of orders and streams. It runs on the router's event loop.
package protocol SideRoutes: Sendable {
  /// The router has checked the call's key and limits.
  func answer(_ call: Call) async throws(APIError) -> JSON
  /// - Parameter refuse: gets an error that comes before the first byte.
  func sendStatement(_ call: Call, _ responder: Responder, refuse: @escaping @Sendable (APIError) -> Void)
  /// A preflight, or a request for a path without an `Operation`. The router has checked nothing.
  func answerOutsideAPI(_ request: HTTPRequest, on connection: HTTPConnection) async
}

/// Takes the requests of HTTP connections and WebSockets. It serves orders and streams, and passes the rest on.
package actor Router {
  nonisolated let executor: LoopExecutor
  nonisolated let trading: Trading
  nonisolated let marketData: MarketData
  nonisolated let access: Access
  nonisolated let verifier: SignatureVerifier
  nonisolated let origins: OriginPolicy
  let sideRoutes: any SideRoutes

  var catalog: MarketCatalog { marketData.catalog }

  package nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  package init(_ trading: Trading, _ verifier: SignatureVerifier, _ origins: OriginPolicy, sideRoutes: any SideRoutes) {
    (self.trading, self.verifier, self.origins, self.sideRoutes) = (trading, verifier, origins, sideRoutes)
    (executor, marketData, access) = (trading.executor, trading.marketData, trading.access)
  }

  /// A read begins again if the gateway has moved meanwhile.
  private static let readsMax = 3

  /// Answers a call, whichever way it came.
  func answer(_ call: Call) async throws(APIError) -> Answer {
    try access.check(call)
    let holder = try access.begin(call.operation, of: call.account?.account)
    defer { access.end(holder) }
    guard call.operation.readsAccounts else { return try await dispatch(call) }
    for _ in 0..<Self.readsMax {
      let node = await trading.node()
      try await trading.requireCurrent()
      let answer = try await dispatch(call)
      // Another node may have answered from old state. Asking it now would only wait until it has caught up.
      if await trading.node() === node { return answer }
    }
    throw .notReady("The gateway keeps moving between nodes. Retry later.")
  }

  private func dispatch(_ call: Call) async throws(APIError) -> Answer {
    switch call.operation {
    case .ping: Answer(.raw("{}"))
    case .time: Answer(JSON.object { $0[time: "serverTime"] = NodeClock.machineMilliseconds })
    case .depth: Answer(try await marketData.depth(call))
    case .placeOrder: try await trading.placeOrder(call)
    case .testOrder: Answer(try await trading.testOrder(call))
    case .order: Answer(try await trading.order(call))
    case .cancelOrder: Answer(try await trading.cancelOrder(call))
    case .openOrders: Answer(try await trading.openOrders(call, of: try call.signer()))
    case .cancelOpenOrders: Answer(try await trading.cancelOpenOrders(call))
    case .cancelReplace: try await trading.cancelReplace(call)
    case .amendOrder: Answer(try await trading.amendOrder(call))
    case .placeOCO: try await trading.placeList(call, .oco)
    case .placeDeprecatedOCO: try await trading.placeList(call, .deprecatedOCO)
    case .placeOTO: try await trading.placeList(call, .oto)
    case .placeOTOCO: try await trading.placeList(call, .otoco)
    case .cancelList: Answer(try await trading.cancelList(call))
    case .openLists: Answer(try await trading.openLists(call))
    case .cancelAfter: Answer(try await trading.cancelAfter(call))
    default: Answer(try await sideRoutes.answer(call))
    }
  }
}
