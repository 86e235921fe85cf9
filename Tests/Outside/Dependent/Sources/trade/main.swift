import RialtoClient

guard CommandLine.arguments.count == 2, let address = Address(CommandLine.arguments[1]) else {
  fatalError("usage: trade host:port")
}

let seller = try await RialtoClient.connect(to: address, account: AccountID(1))
let buyer = try await RialtoClient.connect(to: address, account: AccountID(2))

/// Submits one command and returns the place in the log that it got.
func submit(_ command: Command, as client: RialtoClient) async throws -> Acceptance {
  switch try await client.submit([command])[0] {
  case .accepted(let acceptance): return acceptance
  case .refused(let refusal): throw refusal
  case .unknown(let error): throw error
  }
}

let symbol = Symbol("BTC-USD")!
let instrument = try await submit(.instrument(Instrument(symbol: symbol)), as: seller).dot
let ask = Order(instrument: instrument, account: seller.account, side: .sell, priceTicks: 70_000, quantityLots: 5)
let bid = Order(instrument: instrument, account: buyer.account, side: .buy, priceTicks: 70_000, quantityLots: 2)
let maker = try await submit(.order(ask), as: seller)
let taker = try await submit(.order(bid), as: buyer)
try await buyer.waitUntilFinal(taker, timeoutMilliseconds: 10_000)

for trade in try await buyer.trades(symbol: symbol) {
  print("\(trade.quantityLots) at \(trade.priceTicks), maker \(trade.maker), taker \(trade.taker)")
  precondition(trade.maker == maker.dot && trade.taker == taker.dot && trade.quantityLots == 2)
}
let book = try await buyer.book(symbol: symbol, level: .final)
precondition(book.asks.map(\.quantityLots) == [3] && book.bids.isEmpty, "the rest of the order is not in the book")
await seller.close()
await buyer.close()
