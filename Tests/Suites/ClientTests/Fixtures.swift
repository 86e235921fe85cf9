import RialtoClient
import TestSupport

/// A limit order that differs from others by its price.
func anOrder(_ price: Int64) -> EngineCommand {
  .order(Order(instrument: Dot("0-1")!, account: AccountID(7), side: .buy, priceTicks: price, quantityLots: 1))
}

/// A bracket, with a client id if one is given.
func aBracket(_ id: String? = nil) -> OrderList {
  func order(_ side: Side, _ type: OrderType, price: Int64, stop: Int64 = 0) -> Order {
    Order(
      instrument: Dot("0-1")!, account: AccountID(7), side: side, type: type, priceTicks: price, quantityLots: 1,
      postOnly: side == .sell && type == .limit, stopPriceTicks: stop)
  }
  var list = OrderList.otoco(
    order(.buy, .limit, price: 100), then: order(.sell, .limit, price: 110),
    or: order(.sell, .stopLimit, price: 89, stop: 90))
  if let id { (list.clientID, list.clientTimeMilliseconds) = (ClientOrderID(id)!, 1) }
  return list
}

/// Runs `body` with a scripted node and a client of it, and puts both away.
func withClient(
  requestTimeoutMilliseconds: Int64 = Patience.milliseconds, script: @escaping ScriptedNode.Script,
  _ body: (RialtoClient, ScriptedNode) async throws -> Void
) async throws {
  let node = try await ScriptedNode.start(script: script)
  let client = try await RialtoClient.connect(
    to: node.address, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds,
    requestTimeoutMilliseconds: requestTimeoutMilliseconds)
  try await body(client, node)
  await client.close()
  await node.stop()
}
