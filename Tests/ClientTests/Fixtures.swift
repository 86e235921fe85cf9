import RialtoClient
import TestSupport

/// A limit order that differs from others by its price.
func anOrder(_ price: Int64) -> EngineCommand {
  .order(Order(instrument: Dot("0-1")!, account: AccountID(7), side: .buy, priceTicks: price, quantityLots: 1))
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
