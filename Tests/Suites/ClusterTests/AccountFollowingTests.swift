import OrderBook
import Primitives
import RialtoClient
import Synchronization
import TestSupport
import Testing

/// An account's orders, as a client reconstructs them from the updates that it has received.
private struct FollowedAccount {
  private(set) var entries: [AccountEntry] = []
  /// As told last.
  private(set) var orders: [Dot: AccountOrder] = [:]
  private(set) var isWhole = false

  mutating func apply(_ update: AccountUpdate) {
    switch update {
    case .open(let open, let isTruncated, _, _):
      #expect(!isWhole, "open orders are told once")
      for order in open { orders[order.dot] = order }
      isWhole = !isTruncated
    case .entries(let more):
      #expect(isWhole)
      entries += more
      for event in more.flatMap(\.events) { orders[event.order.dot] = event.order }
    }
  }

  /// Ascending by number; of a trade of the account with itself the maker's side comes first.
  var trades: [AccountTrade] { entries.flatMap { $0.events.compactMap(\.trade) } }
  var ordersByNumber: [AccountOrder] { orders.values.sorted { $0.dot.orderNumber < $1.dot.orderNumber } }
  var openOrders: [AccountOrder] { ordersByNumber.filter { !$0.detail.status.isTerminal } }
}

/// Clients that subscribe to their account at any node, and query its history.
@Suite(.takesTurns, .endsIfItHangs) struct AccountFollowingTests {
  private final class Followed: Sendable {
    let account = Mutex(FollowedAccount())
    let tape = Mutex<[StoredFill]>([])
    private let tasks = Mutex<[Task<Void, any Error>]>([])

    func followOrders(at client: RialtoClient) async throws {
      let updates = try await client.accountUpdates()
      tasks.withLock { $0.append(Task { for try await update in updates { account.withLock { $0.apply(update) } } }) }
    }

    func followTape(at client: RialtoClient) async throws {
      let updates = try await client.tape()
      let task = Task {
        for try await update in updates {
          tape.withLock { $0 += update.trades }
          #expect(update.trades.last.map { $0.number == update.through } ?? true)
        }
      }
      tasks.withLock { $0.append(task) }
    }

    func end() { for task in tasks.withLock({ $0 }) { task.cancel() } }
  }

  private static let account: UInt64 = 7

  /// Orders of one account through two nodes, and of another one that trades with it.
  private func trade(_ cluster: TestCluster, _ instrument: Dot, _ count: Int) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for (seed, (name, account)) in [("n1", Self.account), ("n2", Self.account), ("n2", 8), ("n3", 8)].enumerated() {
        let client = try await cluster.connect(name, account: account)
        group.addTask {
          var flow = TestFlow(instrument, account: account, seed: UInt64(seed + count))
          try await flow.run(count, to: client)
        }
      }
      try await group.waitForAll()
    }
  }

  @Test func everyEventComesOnceAndInOneOrder() async throws {
    try await withCluster(3) { cluster in
      try await cluster.start("n1")
      // The tables of one are made from the log.
      try await cluster.start("n2", peers: ["n1"], historyBacklogMax: 3)
      try await cluster.start("n3", peers: ["n1"])
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n3", account: Self.account)
      let followed = Followed()
      defer { followed.end() }
      try await followed.followOrders(at: client)
      try await followed.followTape(at: client)
      try await trade(cluster, instrument, 150)
      let others = [try await cluster.connect("n1"), try await cluster.connect("n2"), client]
      let status = try await others.expectAgreement()
      try await eventually("all trades are told") { followed.tape.withLock { UInt64($0.count) == status.fills } }
      // Another task reads these than the tape.
      let orders = try await finalOrders(client, instrument)
      try await eventually("all orders are told") { followed.account.withLock { $0.ordersByNumber } == orders }

      let reported = followed.account.withLock { $0 }
      #expect(reported.orders.count == 300 && reported.trades.count > 100)
      #expect(Set(reported.entries.map(\.entry)).count == reported.entries.count, "an entry was told twice")
      #expect(reported.entries.map(\.stamp) == reported.entries.map(\.stamp).sorted())
      try await expectHistory(client, instrument, reported, followed.tape.withLock { $0 })

      // A client that connects later, to any node, begins with the open orders.
      for name in cluster.names {
        let late = Followed()
        defer { late.end() }
        let client = try await cluster.connect(name, account: Self.account)
        try await eventually("the tables of \(name) have caught up") {
          do {
            try await late.followOrders(at: client)
            return true
          } catch ClientError.requestRefused(let refusal) where refusal.cause == .busy {
            return false
          }
        }
        try await eventually("open orders are told") { late.account.withLock { $0.isWhole } }
        #expect(late.account.withLock { $0.ordersByNumber } == reported.openOrders, "\(name)")
      }
    }
  }

  /// Page by page.
  private func finalOrders(_ client: RialtoClient, _ instrument: Dot) async throws -> [AccountOrder] {
    var orders: [AccountOrder] = []
    while true {
      let first = (orders.last?.dot.orderNumber ?? 0) + 1
      let page = try await client.finalOrders(of: instrument, HistoryWindow(first: first, count: 70))
      if page.isEmpty { break }
      orders += page
    }
    return orders
  }

  private func expectHistory(
    _ client: RialtoClient, _ instrument: Dot, _ reported: FollowedAccount, _ tape: [StoredFill]
  ) async throws {
    let orders = try await finalOrders(client, instrument)
    #expect(orders == reported.ordersByNumber)
    var trades: [AccountTrade] = []
    while true {
      let first = (trades.last?.number ?? 0) + 1
      let page = try await client.finalTrades(of: instrument, HistoryWindow(first: first, count: 70))
      if page.isEmpty { break }
      trades += page
    }
    #expect(trades == reported.trades)
    #expect(tape.map(\.number) == Array(1...UInt64(tape.count)))
    #expect(try await client.tradeHistory(of: instrument, HistoryWindow(first: 5, count: 50)) == Array(tape[4..<54]))
    #expect(try await client.tradeHistory(of: instrument, HistoryWindow(count: 50)) == tape.suffix(50))

    // By time.
    let byTime = orders.sorted { ($0.detail.stamp, $0.dot.origin) < ($1.detail.stamp, $1.dot.origin) }
    let (since, until) = (byTime[90].detail.stamp.milliseconds, byTime[200].detail.stamp.milliseconds)
    let between = byTime.filter { (since...until).contains($0.detail.stamp.milliseconds) }
    #expect(try await client.finalOrders(of: instrument, HistoryWindow(since: since, until: until)) == between)
    #expect(
      try await client.finalOrders(of: instrument, HistoryWindow(until: until, count: 20))
        == byTime.filter { $0.detail.stamp.milliseconds <= until }.suffix(20))
    #expect(
      try await client.finalTrades(of: instrument, HistoryWindow(since: since, until: until, count: 1_000))
        == trades.filter { (since...until).contains($0.stamp.milliseconds) })

    // One order, its trades as a taker, and sums.
    for order in orders.prefix(40) {
      let found = try #require(try await client.finalOrder(.dot(order.dot)))
      #expect(found.order == order)
      #expect(found.trades == trades.filter { $0.order == order.dot && !$0.isMaker && $0.stamp == order.detail.stamp })
      #expect(try await client.finalOrder(.client(order.detail.clientOrderID))?.order == order)
      #expect(
        try await client.finalTrades(of: instrument, order: order.dot) == trades.filter { $0.order == order.dot })
    }
    var holding = AccountHolding(instrument: instrument)
    for trade in trades { holding.add(trade.side, lots: trade.quantityLots, priceTicks: trade.priceTicks) }
    let (holdings, through) = try await client.holdings()
    #expect(holdings == [holding] && through == UInt64(tape.count))
  }

  @Test func anotherAccountsOrdersAreNotTold() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let owner = try await cluster.connect("n1", account: Self.account)
      let order = try await owner.accepted(.limit(instrument, .buy, 10, 5, account: Self.account, id: ClientOrderID(1)))
      let other = try await cluster.connect("n1", account: 8)
      try await owner.order(order.dot, is: .open)
      _ = try await eventually("it is final") { try await owner.finalOrder(.dot(order.dot)) }
      #expect(try await other.finalOrder(.dot(order.dot)) == nil)
      #expect(try await other.finalOrders(of: instrument).isEmpty)
      #expect(try await other.finalTrades(of: instrument, order: order.dot).isEmpty)
      #expect(try await owner.finalOrders(of: instrument).map(\.dot) == [order.dot])
    }
  }
}
