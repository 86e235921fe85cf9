import Formats
import RialtoClient

/// Final items of every kind, all of which belong to account 1.
struct MatrixItems: Sendable {
  struct Item: Sendable {
    let name: String
    let entry: Acceptance

    var dot: Dot { entry.dot }
    var id: ClientOrderID { ClientOrderID(name)! }
    var references: [OrderReference] { [.dot(dot), .client(id)] }
  }

  /// The funded instrument of all orders.
  let market: Dot
  let began = nowMilliseconds()
  /// Each round adds a filled order and an open one, which the next round fills.
  private(set) var orders: [Item] = []
  /// Each round adds a cancelled list and an open one, which the next round cancels.
  private(set) var lists: [Item] = []
  /// Deposits and withdrawals.
  private(set) var transfers: [Item] = []
  private(set) var instruments: [Item] = []
  private(set) var fills: UInt64 = 0

  init(_ cluster: TestCluster) async throws { market = try await cluster.connect("n1").openMarket() }

  mutating func addRound(_ round: String, _ cluster: TestCluster) async throws {
    let (client, seller) = (try await cluster.connect("n1"), try await cluster.connect("n1", account: 2))
    if let open = lists.last {
      try await client.done(.cancel(open.entry))
      try await seller.settled(.limit(market, .sell, 99, 1, account: 2))
    }
    let symbol = "\(round.uppercased())-USD"
    instruments.append(
      Item(name: symbol, entry: try await client.done(.instrument(Instrument(symbol: Symbol(symbol)!)))))
    for (kind, amount): (Transfer.Kind, UInt128) in [(.deposit, 100), (.withdrawal, 1)] {
      let name = "\(kind)-\(round)"
      transfers.append(
        Item(name: name, entry: try await client.settled(.transfer(Transfer(kind, amount, btc, of: 1, id: name)))))
    }
    try await client.done(.transfer(Transfer(.payment(to: AccountID(2)), 1, of: 1, id: round)))
    try await client.done(.account(AccountChange(account: AccountID(1), paymentsMax: UInt64(100 + orders.count))))
    lists.append(try await list("done-list-\(round)", client))
    try await client.done(.cancel(lists[lists.count - 1].entry))
    lists.append(try await list("open-list-\(round)", client))
    try await seller.settled(.limit(market, .sell, 100, 3, account: 2))
    orders.append(try await buy("filled-\(round)", 1, at: 100, client))
    // These push the ended orders and their fills out of memory.
    for _ in 1...2 { try await client.settled(.limit(market, .buy, 100, 1)) }
    orders.append(try await buy("open-\(round)", 1, at: 99, client))
    fills = try await client.briefStatus().fills
  }

  func buy(_ name: String, _ lots: Int64, at price: Int64, _ client: RialtoClient) async throws -> Item {
    Item(name: name, entry: try await client.settled(.limit(market, .buy, price, lots, id: ClientOrderID(name)!)))
  }

  func list(_ name: String, _ client: RialtoClient) async throws -> Item {
    Item(name: name, entry: try await client.placed(.protecting(market, id: name)).acceptance)
  }

  /// A time just after the last item.
  var end: String { UTCTime.text(seconds: orders[orders.count - 1].entry.stamp.milliseconds / 1_000 + 1) }

  var reads: [MatrixRead] { queryReads + streamReads + commandReads + routeReads + fixReads }
}
