import EventLog
import Inspect
import OrderBook
import Primitives
import ReadModel
import RialtoClient
import Server
import StoredReplica
import TestSupport
import Testing

@testable import Storage

/// Orders to which an amend has assigned a new client order id: in memory, in the history tables and on real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct RenamedOrderTests {
  @Test(arguments: ([301, 302] as [UInt64]).inDebugOnly(1)) func theTradesHashDoesNotDependOnWhenItIsTaken(
    seed: UInt64
  ) throws {
    let (tables, readModel) = (try HistoryTables(), ReadModelState())
    var flow = CommandFlow(seed: seed)
    for round in 0..<500 {
      let run = flow.run(1 + round % 12)
      try tables.store.history.writeHistory(run)
      _ = (readModel.apply(run), try tables.store.reader.tradesHash())
      for order in flow.openOrders where !order.clientOrderID.isNone {
        let row = try tables.store.reader.order(account: order.account, clientOrderID: order.clientOrderID)
        try #require(row?.dot == order.dot && row == readModel.order(order.dot)?.state)
        let placedID = try tables.store.reader.placedID(ofRenamed: order.dot)
        try #require(readModel.placedID(ofRenamed: order.dot) == placedID)
      }
    }
    let stepwise = try tables.store.reader.tradesHash()
    try tables.restart()
    #expect(try tables.store.reader.tradesHash() == stepwise)
    let earlierFills =
      "SELECT count(*) FROM fills f JOIN renamed_orders r ON r.dot IN (maker, taker) AND f.stamp < r.stamp"
    #expect(try tables.store.file.database.integer(earlierFills) ?? 0 > 0)
  }

  @Test(arguments: [false, true]) func aJoinerFetchesThemFromAMemberAheadOrBehind(isAhead: Bool) throws {
    let whole = try HistoryTables()
    var flow = CommandFlow(seed: 303)
    try whole.store.history.writeHistory(flow.run(600))
    while flow.historySeed(whole.store.reader.counts()).placedIDs.count < 3 {
      try whole.store.history.writeHistory(flow.run(1))
    }
    let (joined, open) = (try HistoryTables(joining: flow, whole), flow.openOrders)
    let run = flow.run(60)
    try (isAhead ? whole : joined).store.history.writeHistory(run)
    try #require(try joined.fetch(from: whole) == .done)
    if isAhead {
      #expect(try open.map { try joined.store.reader.order($0.dot)?.order.clientOrderID } == open.map(\.clientOrderID))
    }
    for tables in [whole, joined] { try tables.store.history.writeHistory(run) }
    #expect(try joined.rows() == whole.rows())
    #expect(try joined.store.reader.tradesHash() == whole.store.reader.tradesHash())

    let stamp = flow.stamp
    while try joined.prune(through: stamp) {}
    #expect(try joined.rows(after: stamp) == whole.rows(after: stamp))
  }

  @Test func theOriginalIDFindsAnOrderHoweverItsRowHasCome() throws {
    let whole = try HistoryTables()
    var flow = CommandFlow(seed: 304)
    var placed: [(dot: Dot, order: Order)] = []
    while flow.historySeed(whole.store.reader.counts()).placedIDs.count < 3 || placed.count < 300 {
      let run = flow.run(5)
      try whole.store.history.writeHistory(run)
      for item in run.items { if let order = item.order { placed.append((item.dot, order)) } }
    }
    let renamed = try placed.filter {
      try whole.store.reader.placedID(ofRenamed: $0.dot) != nil && !$0.order.clientOrderID.isNone
    }
    func found(in tables: HistoryTables) throws -> [Dot] {
      try renamed.compactMap {
        try tables.store.reader.order(account: $0.order.account, clientOrderID: $0.order.clientOrderID)?.dot
      }
    }
    let (all, open) = (renamed.map { $0.dot }, flow.openOrders.map(\.dot))
    try #require(all.contains { open.contains($0) } && all.contains { !open.contains($0) })
    #expect(try found(in: whole) == all)

    let joined = try HistoryTables(joining: flow, whole)
    try joined.store.history.completeIndex()
    #expect(try found(in: joined) == all.filter { open.contains($0) }, "from a snapshot")
    try #require(try joined.fetch(from: whole) == .done)
    #expect(try found(in: joined) == all, "from a member")

    try whole.store.file.write { try whole.store.history.index.restart() }
    #expect(try found(in: whole) == all, "without the index")
    try whole.store.history.completeIndex()
    #expect(try found(in: whole) == all, "with a rebuilt index")
  }

  @Test func everyNodeKnowsTheNewID() async throws {
    let (placed, second, third) = (ClientOrderID("placed")!, ClientOrderID("second")!, ClientOrderID("third")!)
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let (instrument, client) = (try await cluster.defineInstrument(), try await cluster.connect("n1"))
      let order = try await client.settled(.limit(instrument, .buy, 100, 5, id: placed)).dot
      var updates = try await client.accountUpdates().makeAsyncIterator()
      var amend = Amend(account: AccountID(1), target: .client(placed), priceTicks: 99, quantityLots: nil)
      amend.newClientOrderID = second
      for _ in 0..<2 { try await client.settled(.amend(amend)) }
      var entries: [AccountEntry] = []
      while entries.count < 2 {
        if case .entries(let more) = try #require(try await updates.next()) { entries += more }
      }
      #expect(entries[0].events.map(\.kind) == [.amended])
      #expect(entries[0].events.map(\.order.detail.clientOrderID) == [second])
      #expect(entries[1].rejectCause == .repeated && entries[1].target == order)

      let other = try await cluster.connect("n1", account: 3)
      try await eventually("the log has dropped the amend") {
        try await other.settled(.limit(instrument, .buy, 1, 1, account: 3))
        try await Task.sleep(for: .milliseconds(100))
        return try await other.status().logBase.first ?? 0 > order.sequence + 5
      }
      try await cluster.stop("n1")
      try await cluster.start("n1")
      try await cluster.start("n2", peers: ["n1"])
      try await eventually("n2 has the history") { cluster.log.contains("this node's history is complete") }
      try await expectMembers(cluster, ["n1", "n2"])
      let clients = [try await cluster.connect("n1"), try await cluster.connect("n2")]
      for client in clients {
        #expect(try await client.openOrders(level: .final).map(\.clientOrderID) == [second])
        #expect(try await client.order(.client(second)).dot == order)
      }

      let node = ["--to", "\(try cluster.address("n2"))"]
      let words = ["order", "amend", "--client-id", "second", "--new-client-id", "third", "--account", "1"]
      for answer in ["amend done", "amend repeats \(order)"] {
        let outcome = try await rialto(words + ["--wait-final", "30s"] + node)
        #expect(outcome.code == 0 && outcome.output.contains(answer), "\(outcome)")
      }
      try await clients[0].done(.cancel(Cancel(account: AccountID(1), target: .client(third))))
      _ = try await clients.expectAgreement()
      for (client, id) in zip(clients + clients, [placed, second, third, third]) {
        let found = try await client.finalOrder(.client(id))?.order.detail
        #expect(found?.dot == order && found?.clientOrderID == third && found?.status == .cancelled)
      }
      let (export, log) = (
        try await rialto(["export", "orders", "--format", "csv"] + node), try await rialto(["log", node[1]])
      )
      #expect(export.output.contains(",third,"), "\(export)")
      #expect(log.output.contains("with new client order id third"), "\(log)")
      for name in ["n1", "n2"] {
        try await cluster.stop(name)
        let file = try NodeFile(cluster.directory(name), genesis: cluster.genesis)
        defer { file.store.close() }
        #expect(try Verification.run(file).damages.map(\.text) == [])
      }
    }
  }
}
