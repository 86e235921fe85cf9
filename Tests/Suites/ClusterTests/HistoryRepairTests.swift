import Formats
import Foundation
import Inspect
import RialtoClient
import StoredReplica
import TestSupport
import Testing

@testable import Replica
@testable import Storage

/// The repair of a real node whose corrupted book has written wrong rows to its history tables.
@Suite(.takesTurns, .endsIfItHangs) struct HistoryRepairTests {
  enum Kill { case never, beforeFinding, afterFinding, afterRewind }

  @Test(
    .needsOptimisedCode,
    arguments: [
      (false, Kill.never), (true, .never), (false, .beforeFinding), (false, .afterFinding), (true, .afterRewind),
    ])
  func aRepairLeavesNothingFalse(isCompacted: Bool, kill: Kill) async throws {
    try await withCluster(3) { cluster in
      try await cluster.start("n1")
      try await cluster.start("n3", peers: ["n1"])
      func launch(_ more: [String] = ["--snapshot", "1h"]) throws -> RialtoProcess {
        try cluster.launch("n2", peers: [cluster.address("n1")], more: ["--demo"] + more)
      }
      var node = try isCompacted ? launch(["--snapshot", "1s", "--retain", "0"]) : launch()
      var victim = try await node.connect()
      let (buyer, seller) = try await (cluster.connect("n1"), cluster.connect("n1", account: 2))
      try await waitForAdminRows(buyer)
      let instrument = try await buyer.openMarket(dollars: 204)
      // No snapshot knows this order's time, its placed quantity or its last change.
      let old = try await seller.settled(.limit(instrument, .sell, 101, 6, account: 2)).dot
      let purchase = EngineCommand.limit(instrument, .buy, 101, 1, id: ClientOrderID(7))
      try await buyer.settled(purchase)
      let withdrawal = Transfer(.withdrawal, 9, btc, of: 2, id: "w")
      _ = try await buyer.outcome(of: withdrawal)
      let last = try await seller.settled(
        .amend(Amend(account: AccountID(2), target: .dot(old), priceTicks: nil, quantityLots: 5)))
      if isCompacted {
        try await eventually("n2 has dropped these entries") {
          try await buyer.settled(.limit(instrument, .buy, 1, 1, timeInForce: .immediateOrCancel))
          return try await victim.status().logBase.dropFirst(last.dot.origin.int).first ?? 0 > last.dot.sequence
        }
        node.signal(SIGTERM)
        _ = try await node.outcome()
        node = try launch()
        victim = try await node.connect()
      }
      _ = try await [buyer, victim].quiet()

      try await victim.inject(.pause(milliseconds: 600_000))
      // No parity guards an id, so the victim takes both repeats for new.
      _ = try await victim.flip(.id, seed: 1)
      try await victim.flipID(ofTransfer: 3)
      let repeated = try await buyer.settled(purchase).dot
      _ = try await buyer.outcome(of: withdrawal)
      try #require(try await [buyer, victim].quiet().map(\.fills) == [1, 2])

      if kill == .never {
        try await victim.inject(.pause(milliseconds: 0))
      } else {
        try await eventually("n2 has a wrong checkpoint") { node.errors.contains("has a different hash as of 20") }
        // The next commit stores it.
        try await buyer.settled(.limit(instrument, .buy, 1, 1))
        _ = try await [buyer, victim].quiet()
        node.signal(SIGKILL)
        _ = try await node.outcome()
        if kill != .beforeFinding { try await advanceRepair(in: cluster.directory("n2"), to: kill) }
        node = try launch()
        victim = try await node.connect()
      }
      let finding = try await eventually("the repair") { try await victim.findings().first { $0.state == "repaired" } }
      let rows = "fills 2 removed, orders \(repeated) changed, transfers w removed, admin "
      #expect(finding.correctedRowsTotal == 4 && finding.text.contains(rows), "\(finding.text)")
      #expect(Set(try await [buyer, victim].quiet().map(\.tradesHash)).count == 1)
      try await expectEqualHistory(cluster, node.address())
      let orders = try ["n1", "n2"].map { try Store.openReadOnly(directory: cluster.directory($0)).order(old) }
      #expect(orders[0] == orders[1])

      node.signal(SIGKILL)
      _ = try await node.outcome()
      let report = try Verification.run(try NodeFile(cluster.directory("n2"), genesis: cluster.genesis))
      #expect(report.isSound, "\(report.damages)")
      node = try launch()
      #expect(try await node.connect().findings().first?.correctedRows == finding.correctedRows)
      node.signal(SIGKILL)
    }
  }

  /// It has attested its wrong checkpoints itself, and snapshots were due meanwhile.
  @Test func anOnlyMemberRepairsFromBeforeTheDamage() async throws {
    try await withCluster(1) { cluster in
      let node = try cluster.launch("n1", peers: [], more: ["--demo", "--snapshot", "1s", "--retain", "0"])
      let client = try await node.connect()
      try await waitForAdminRows(client)
      let instrument = try await client.openMarket()
      try await client.done(.transfer(Transfer(.deposit, 5, btc, of: 1, id: "third")))
      try await client.inject(.pause(milliseconds: 600_000))
      _ = try await client.flip(.instrument, seed: 1)
      try await client.settled(.limit(instrument, .buy, 101, 1))
      let trade = try await client.settled(.limit(instrument, .sell, 101, 1))
      try await eventually("three more checkpoints") {
        let next = try await client.settled(.limit(instrument, .buy, 1, 1, timeInForce: .immediateOrCancel))
        return next.stamp.second > trade.stamp.second + 3
      }
      try await client.inject(.pause(milliseconds: 0))
      let finding = try await eventually("the repair") { try await client.findings().first { $0.state == "repaired" } }
      #expect(finding.text.contains("fills 1 changed"), "\(finding.text)")
      try await eventually("a sound file") {
        try Verification.run(try NodeFile(cluster.directory("n1"), genesis: cluster.genesis)).isSound
      }
      node.signal(SIGKILL)
    }
  }

  /// Admin entries have rows only after the adoption of the rules.
  private func waitForAdminRows(_ client: RialtoClient) async throws {
    try await eventually("the rules are adopted") {
      (try? await client.record(.adminEntries(before: nil, count: 1))) != nil
    }
  }

  /// Leaves the file as a kill at that point would. No signal could be timed so exactly.
  private func advanceRepair(in directory: String, to kill: Kill) async throws {
    let store = try Store.open(directory: directory, identity: Store.identity(of: directory))
    var findings = FindingLog()
    findings.add(Finding(number: 1, cause: .bookDamage, state: .rebuilding, nowMilliseconds: nowMilliseconds()))
    try store.log.commit(batches: [], records: [(RecordKey.findings, findings.bytes)])
    if kill == .afterRewind {
      let snapshot = try store.reader.snapshot(try #require(store.reader.snapshots.first))
      _ = try store.history.rewindHistory(to: store.reader.contents(of: snapshot).historySeed)
    }
    store.close()
    let export = try await rialto("export", "transfers", "--data", directory)
    #expect(export.code == 2 && export.output.isEmpty, "\(export)")
  }

  private func expectEqualHistory(_ cluster: TestCluster, _ repaired: Address) async throws {
    let addresses = [try cluster.address("n1"), repaired].map(\.description)
    let diff = try await rialto(["diff", "--deep"] + addresses)
    #expect(diff.code == 0 && !diff.output.contains("not compared in table"), "\(diff)")
    let period = ["--until", UTCTime(milliseconds: nowMilliseconds()).description]
    let exports = ["fills", "orders", "transfers", "admin"].map { ["export", $0] }
    for command in exports + [["funds", "statement", "--account", "2", "--format", "csv"] + period] {
      let one = try await rialto(command + ["--to", addresses[0]])
      let other = try await rialto(command + ["--to", addresses[1]])
      #expect(one.code == 0 && one.output == other.output, "\(one) \(other)")
    }
    try await cluster.withGateway(at: "n1") { right in
      try await cluster.withGateway(at: "n1", configure: { $0.nodes = [repaired] }) { http in
        for path in ["allOrders", "openOrders", "myTrades", "/sapi/v1/capital/withdraw/history"] {
          let query = path.hasPrefix("/") ? "" : "symbol=\(TestCluster.symbol)"
          let (one, other) = try await (right.ask("GET", path, query, as: 2), http.ask("GET", path, query, as: 2))
          #expect(one.status == 200 && one.description == other.description, "\(path)")
        }
      }
    }
  }

  @Test func aGatewayForgetsATradeThatNeverHappened() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let (buyer, victim) = try await (cluster.connect("n1"), cluster.connect("n2"))
      let instrument = try await buyer.openMarket()
      let purchase = EngineCommand.limit(
        instrument, .buy, 101, 1, id: ClientOrderID(7), timeInForce: .immediateOrCancel)
      try await buyer.settled(purchase)
      try await cluster.connect("n1", account: 2).settled(.limit(instrument, .sell, 101, 6, account: 2))
      _ = try await [buyer, victim].quiet()
      try await cluster.withGateway(at: "n2") { http in
        try await victim.inject(.pause(milliseconds: 600_000))
        _ = try await victim.flip(.id, seed: 1)
        try await buyer.settled(purchase)
        try await eventually("the false trade") { try await http.get("trades").rows.count == 1 }
        try await victim.inject(.pause(milliseconds: 0))
        try await eventually("no trade") { try await http.get("trades").description == "[]" }
      }
    }
  }

  @Test func aDeepDiffNamesARowThatDiffers() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1")
      try await waitForAdminRows(client)
      _ = try await client.openMarket()
      _ = try await [client, cluster.connect("n2")].quiet()
      try await cluster.stop("n2")
      let (right, wrong) = (cluster.directory("n1"), cluster.directory("n2"))
      let store = try Store.open(directory: wrong, identity: Store.identity(of: wrong))
      try store.file.database.run("UPDATE admin_entries SET amount = '7' WHERE id = 'second'")
      store.close()
      func expectDifference(_ one: String, _ other: String) async throws {
        let diff = try await rialto("diff", "--deep", "--json", one, other)
        let row =
          #"{"table":"admin","row":3,"id":"second","columns":[{"column":"amount","left":"1000","right":"7"}]}"#
        #expect(diff.code == 1 && diff.output.contains(row), "\(diff)")
      }
      try await expectDifference("\(cluster.address("n1"))", wrong)
      try await cluster.start("n2", peers: ["n1"])
      _ = try await [client, cluster.connect("n2")].quiet()
      try await expectDifference("\(cluster.address("n1"))", "\(cluster.address("n2"))")
      await cluster.end()
      try await expectDifference(right, wrong)
    }
  }

  /// The wrong book has applied more entries than the right one, so no replay overwrites some of their changes.
  @Test(arguments: [1, 101, 301, 401] as [UInt64]) func rewoundTablesEqualThoseThatNeverWentWrong(seed: UInt64) throws {
    let (right, repaired) = (try HistoryTables(), try HistoryTables())
    var flow = CommandFlow(seed: seed)
    for _ in 0..<12 {
      let (snapshot, end) = (flow.historySeed(right.store.reader.counts()), flow.stamp)
      let runs = [flow.run(15), flow.run(100)]
      for run in runs { try repaired.store.history.writeHistory(run) }
      _ = try repaired.store.history.rewindHistory(to: snapshot)
      for tables in [right, repaired] { try tables.store.history.writeHistory(runs[0]) }
      let pages = try repaired.store.history.requestsForEstimatedOrders(at: end).compactMap { request in
        var request = request
        request.through.stamp = end
        return try right.store.reader.historyPage(request)
      }
      try repaired.store.history.replaceEstimates(at: end, with: pages)
      try #require(Set(try repaired.rows()).symmetricDifference(right.rows()) == [])
      #expect(try repaired.store.reader.balances() == right.store.reader.balances())
      for tables in [right, repaired] { try tables.store.history.writeHistory(runs[1]) }
      #expect(try repaired.store.reader.correctedRows().total == 0)
      try repaired.store.history.endRewind()
    }
  }
}
