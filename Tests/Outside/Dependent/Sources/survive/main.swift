import Foundation
import RialtoClient

// Usage: survive host:port,host:port,… COMMAND…
// It trades with itself. Meanwhile it runs the command with the name of its node, to have that node killed.
let addresses = CommandLine.arguments[1].split(separator: ",").map { Address(String($0))! }
let policy = ReconnectPolicy { print($0) }
let client = try await RialtoClient.connect(
  toAny: addresses, account: AccountID(1), requestTimeoutMilliseconds: 60_000, reconnect: policy)
let firstNode = client.welcome.nodeName
let market = try await client.execute(.instrument(Instrument(symbol: Symbol("BTC-USD")!))).acceptance.dot
let clock = try await client.clock()
let tape = try await client.tape()

/// Places an order and waits until it is final. Its client order id makes it safe to send twice.
@MainActor func place(_ side: Side, id: UInt64) async throws {
  let order = Order(
    instrument: market, account: client.account, side: side, priceTicks: 100, quantityLots: 1,
    clientOrderID: ClientOrderID(id), clientTimeMilliseconds: clock.nowMilliseconds)
  while true {
    guard case .accepted(let entry) = try await client.submit([.order(order)])[0] else { fatalError("refused") }
    do {
      try await client.waitUntilFinal(entry, timeoutMilliseconds: 5_000)
      return
    } catch {
      // The node may have accepted the order, and died before the others had it.
      if client.isClosed { throw error }
    }
  }
}

let killer = Process()
killer.executableURL = URL(fileURLWithPath: CommandLine.arguments[2])
killer.arguments = CommandLine.arguments[3...] + [firstNode]
var (trades, tradesElsewhere): (UInt64, Int) = (0, 0)
var numbers: [UInt64] = []
while tradesElsewhere < 50 {
  if trades == 50 { try killer.run() }
  trades += 1
  try await place(.sell, id: 2 * trades)
  try await place(.buy, id: 2 * trades + 1)
  for try await update in tape {
    numbers += update.trades.map(\.number)
    if update.through >= trades { break }
  }
  if trades > 50, client.welcome.nodeName != firstNode { tradesElsewhere += 1 }
  precondition(trades < 100_000, "the node was not killed")
}
killer.waitUntilExit()

precondition(numbers == Array(1...trades), "the tape has a gap or a repeat")
let (status, open) = (try await client.status(), try await client.openOrders())
precondition(status.fills == trades && open.isEmpty, "an order took effect twice")
print("\(trades) trades, each once: first at \(firstNode), then at \(client.welcome.nodeName)")
await client.close()
