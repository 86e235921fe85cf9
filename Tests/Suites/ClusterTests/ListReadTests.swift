import Foundation
import Inspect
import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing

@testable import Storage

/// Queries about order lists and trailing stops at real nodes: after a restart, a join from a snapshot, and a restore.
@Suite(.takesTurns, .endsIfItHangs) struct ListReadTests {
  private struct Answers: Equatable {
    var open: [ListDetail]
    var all: [ListDetail]
    var orders: [OrderDetail]
    var tradeLists: [Dot]

    init(_ client: RialtoClient, _ instrument: Dot) async throws {
      (open, all) = (try await client.openLists(), try await client.finalLists())
      orders = try await client.openOrders(level: .final)
      tradeLists = try await client.finalTrades(of: instrument).map(\.list)
    }
  }

  /// Account 1 gets a cancelled OCO, and a bracket whose stop tracks from 100.
  private func place(at cluster: TestCluster, _ instrument: Dot) async throws -> (done: Dot, open: ListOutcome) {
    let client = try await cluster.connect("n1")
    let done = try await client.placed(.protecting(instrument, id: "done")).list
    try await client.done(.cancel(Cancel(account: AccountID(1), target: .dot(done))))
    var legs = OrderList.protecting(instrument).orders
    (legs[1].stopPriceTicks, legs[1].protection.trailingBasisPoints) = (0, 500)
    let working = Order(
      instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 5,
      clientOrderID: ClientOrderID("entry")!, clientTimeMilliseconds: nowMilliseconds())
    var bracket = OrderList.otoco(working, then: legs[0], or: legs[1])
    (bracket.clientID, bracket.clientTimeMilliseconds) = (ClientOrderID("bracket")!, nowMilliseconds())
    let open = try await client.placed(bracket)
    try await cluster.connect("n1", account: 2).settled(.limit(instrument, .sell, 100, 5, account: 2))
    return (done, open)
  }

  private func verify(_ directory: String, _ cluster: TestCluster) throws -> [String] {
    let file = try NodeFile(directory, genesis: cluster.genesis)
    defer { file.store.close() }
    return try Verification.run(file).damages.map { $0.table ?? $0.text }
  }

  @Test func aNodeTellsAnAccountItsOwnLists() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (done, open) = try await place(at: cluster, instrument)
      let (client, stranger) = (try await cluster.connect("n1"), try await cluster.connect("n1", account: 2))
      let (answers, name) = (try await Answers(client, instrument), ClientOrderID("bracket")!)
      try #require(answers.all.map(\.dot) == [done, open.list] && answers.open == [answers.all[1]])
      #expect(answers.all.map(\.isDone) == [true, false] && answers.all.map(\.kind) == [.oco, .otoco])
      let list = answers.open[0]
      #expect(list.orders.map(\.dot) == open.orders && list.orders[0].clientOrderID == ClientOrderID("entry"))
      #expect(list.stamp == open.acceptance.stamp && list.symbol == TestCluster.symbol)
      #expect(answers.tradeLists == [open.list] && answers.orders.map(\.listClientID) == [name, name])
      #expect(answers.orders.map(\.trackingStamp) == [.zero, list.changedStamp])
      #expect(try await client.openOrders().map(\.extremeTicks) == [0, 100])
      #expect(try await client.order(.dot(open.orders[2])).extremeTicks == 100)
      #expect(try await client.finalOrder(.dot(open.orders[0]))?.order.detail.listClientID == name)
      #expect(try await client.list(.client(name)) == list)
      #expect(try await client.finalLists(HistoryWindow(first: done.orderNumber + 1)) == [list])
      for reference in [OrderReference.dot(open.orders[0]), .client(ClientOrderID("entry")!), .dot(Dot("0-9999")!)] {
        #expect(try await client.list(reference) == nil)
      }
      for reference in [OrderReference.dot(open.list), .client(name)] {
        #expect(try await stranger.list(reference) == nil)
      }
      #expect(try await stranger.finalLists().isEmpty)
      let again = try await client.placed(.protecting(instrument, id: "done"))
      #expect(try await client.list(.dot(again.acceptance.dot)) == answers.all[0])
    }
  }

  @Test func aWorkingOrderHasTheTradesThatItMadeOnArrival() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (instrument, client) = (try await cluster.defineInstrument(), try await cluster.connect("n1"))
      try await cluster.connect("n1", account: 2).settled(.limit(instrument, .sell, 100, 5, account: 2))
      let working = Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 5)
      let placed = try await client.placed(.oto(working, then: OrderList.protecting(instrument).orders[0]))
      #expect(try await client.finalOrder(.dot(placed.orders[0]))?.trades.map(\.list) == [placed.list])
    }
  }

  @Test func listsOutliveARestartAndTheMemberThatWroteThem() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let instrument = try await cluster.defineInstrument()
      let (done, open) = try await place(at: cluster, instrument)
      let expected = try await Answers(cluster.connect("n1"), instrument)
      let other = try await cluster.connect("n1", account: 3)
      try await eventually("the log has dropped the lists") {
        try await other.settled(.limit(instrument, .buy, 1, 1, account: 3))
        try await Task.sleep(for: .milliseconds(100))
        return try await other.status().logBase.first ?? 0 > open.list.sequence + 3
      }
      try await cluster.stop("n1")
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      try await eventually("n2 has the history") {
        cluster.log.contains("this node's history is complete")
          && cluster.log.contains("open orders from another member")
      }
      try await expectMembers(cluster, ["n1", "n2"])
      for name in ["n1", "n2"] {
        let client = try await cluster.connect(name)
        #expect(try await client.list(.dot(done)) == expected.all[0], "\(name)")
        let found = try await Answers(client, instrument)
        #expect(found.open == expected.open && found.all == expected.all && found.tradeLists == expected.tradeLists)
        #expect(found.orders.map(\.trackingStamp) == expected.orders.map(\.trackingStamp), "\(name)")
        #expect(found.orders.map(\.listClientID) == expected.orders.map(\.listClientID), "\(name)")
      }
      for name in ["n1", "n2"] { try await cluster.stop(name) }
      for name in ["n1", "n2"] { #expect(try verify(cluster.directory(name), cluster) == []) }
    }
  }

  @Test func aRestoredClusterContinuesItsLists() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let open = try await place(at: cluster, instrument).open
      let expected = try await Answers(cluster.connect("n1"), instrument)
      let (backup, restored) = (cluster.directory("backup"), cluster.directory("restored"))
      for words in [
        ["backup", backup, "--to", "\(try cluster.address("n1"))"], ["restore", backup, "--data", restored],
      ] {
        let outcome = try await rialto(words)
        try #require(outcome.code == 0, "\(outcome)")
      }
      let node = try RialtoProcess(node: ["--data", restored, "--json"])
      let address = try await node.address()
      let owner = try await RialtoClient.connect(to: address, account: AccountID(1))
      let trader = try await RialtoClient.connect(to: address, account: AccountID(2))
      try await trader.settled(.limit(instrument, .buy, 95, 20, account: 2))
      let found = try await Answers(owner, instrument)
      #expect(found.all == expected.all && found.open == expected.open)
      #expect(found.orders.map(\.trackingStamp) == expected.orders.map(\.trackingStamp))

      // 95 is 5 % below the extreme.
      try await trader.settled(.limit(instrument, .sell, 95, 1, account: 2))
      _ = try await owner.order(open.orders[2], is: .filled)
      #expect(try await owner.list(.dot(open.list))?.isDone == true)
      let export = try await rialto("export", "orders", "--format", "csv", "--to", "\(address)")
      let lines = export.output.split(separator: "\n")
      #expect(lines.first?.hasSuffix(",held,list,list_kind,list_role,list_client_id") == true, "\(export)")
      #expect(lines.count { $0.hasSuffix(",false,\(open.list),otoco,leg,bracket") } == 2, "\(export)")
      for client in [owner, trader] { await client.close() }
      node.signal(SIGTERM)
      _ = try await node.outcome()
    }
  }

  @Test func verifyFindsWrongRowsAndRepairDerivesThemAgain() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      _ = try await place(at: cluster, cluster.defineInstrument())
      _ = try await [cluster.connect("n1")].quiet()
      try await cluster.stop("n1")
      let directory = cluster.directory("n1")
      let file = try SQLiteConnection(directory + "/" + Store.fileName)
      try file.execute("UPDATE order_protection SET held = 1; UPDATE order_lists SET client_id = 'x'")
      try file.execute("DELETE FROM changed_rows")
      file.close()
      #expect(try Set(verify(directory, cluster)) == ["order_protection", "order_lists"])
      let repair = try await rialto("verify", directory, "--repair")
      #expect(try verify(directory, cluster) == [], "\(repair)")
    }
  }
}
