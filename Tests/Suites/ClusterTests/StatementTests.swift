import Formats
import Foundation
import Membership
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Reports
@testable import Server

/// Statements, and lists of deposits, from real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct StatementTests {
  private static let route = "/rialto/v1/statement"

  /// Each account sends its commands through another node.
  private func trade(_ flow: inout FundedFlow, rounds: Int, _ cluster: TestCluster) async throws {
    var clients: [RialtoClient] = []
    for account in FundedFlow.accounts {
      clients.append(
        try await cluster.connect(cluster.names[clients.count % cluster.names.count], account: account.value))
    }
    for _ in 0..<rounds {
      for client in clients { _ = try await client.submit((0..<5).map { _ in flow.command(of: client.account) }) }
    }
  }

  /// A busy machine may keep a node from hearing its majority in time.
  private func statement(
    _ client: RialtoClient, of account: AccountID, since: UInt64 = 0, until: UInt64? = nil
  ) async throws -> AccountStatement {
    try await eventually("the node is current") { () -> AccountStatement? in
      var found: AccountStatement?
      let code = try await refusalCode {
        found = try await client.statement(of: account, sinceMilliseconds: since, untilMilliseconds: until)
      }
      try #require(code == nil || code == .notReady)
      return found
    }
  }

  @Test func everyAccountAddsUpAtEachNodeAndAcrossARestore() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      var clients: [RialtoClient] = []
      for name in cluster.names { clients.append(try await cluster.connect(name)) }
      try await eventually("the rules have risen") { try await clients[0].status().rules == Rules.newest.rawValue }
      try await clients[0].done(FundedFlow.rebate)
      var flow = FundedFlow(generator: SeededGenerator(seed: 5), instruments: [try await clients[0].openMarket()])
      try await trade(&flow, rounds: 10, cluster)
      let trading = Task { [flow] in
        var flow = flow
        try await trade(&flow, rounds: 30, cluster)
      }
      for client in clients { #expect(try await !statement(client, of: AccountID(1)).movements().isEmpty) }
      try await trading.value
      _ = try await clients.quiet()

      let end = try await statement(clients[0], of: .fees).untilMilliseconds
      var texts: [String] = []
      for account in FundedFlow.accounts {
        let ledger = [AccountStatement.Total](of: try await clients[0].funds(of: account).balances)
        var copies: Set<String> = []
        for client in clients {
          let whole = try await statement(client, of: account, until: end)
          #expect(whole.isVerified && whole.opening.held.isEmpty && whole.closing.held == ledger)
          copies.insert(try await whole.text())
        }
        try #require(copies.count == 1)
        texts += copies
      }
      #expect(texts[0].contains(",rebate,") && texts[1].contains(",rebate,"))

      let (file, directory) = (cluster.directory("backup"), cluster.directory("restored"))
      try #require(try await rialto("backup", file, "--to", cluster.address("n2").description).code == 0)
      await cluster.end()
      try #require(try await rialto("restore", file, "--data", directory, "--name", "n1").code == 0)
      let process = try RialtoProcess(node: ["--data", directory, "--json"])
      defer { process.signal(SIGKILL) }
      let restored = try await process.connect()
      try await eventually("it is reconciled") { (try? await restored.reconcile(timeoutMilliseconds: 60_000)) != nil }
      for side in [Side.sell, .buy] { try await restored.settled(.limit(flow.instruments[0], side, 100, 1)) }
      try await restored.done(.transfer(Transfer(.deposit, 1, of: 1, id: "restored")))
      for (account, text) in zip(FundedFlow.accounts, texts) {
        #expect(try await statement(restored, of: account, until: end).text() == text)
      }
      let address = try await process.address().description
      let printed = try await rialto("funds", "statement", "--account", "1", "--until", "2999-01-01", "--to", address)
      #expect(printed.code == 0 && printed.output.contains("id restored") && printed.errors.contains("ends at"))
    }
  }

  @Test func aDroppedPeriodIsRefusedWithATimeThatWorks() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      var client = try await cluster.connect("n1")
      var flow = FundedFlow(generator: SeededGenerator(seed: 6), instruments: [try await client.openMarket()])
      try await trade(&flow, rounds: 5, cluster)
      let old = try await statement(client, of: .fees).untilMilliseconds
      try await eventually("the first trades are dropped") {
        try await trade(&flow, rounds: 1, cluster)
        try await Task.sleep(for: .milliseconds(100))
        return try await client.status().historySinceMilliseconds ?? 0 > old
      }
      let refusal = await #expect(throws: ClientError.self) { try await client.statement() }
      let since = try #require(refusal?.cause.split(separator: " ").last.flatMap { UTCTime(String($0)) })

      // So that a slow machine drops no more.
      try await cluster.stop("n1")
      try await cluster.start("n1")
      client = try await cluster.connect("n1")
      try await client.done(.transfer(Transfer(.deposit, 1, of: 9, id: "late")))
      #expect(try await statement(client, of: AccountID(9)).isVerified, "an account that came later is whole")
      let later = try await statement(client, of: AccountID(1), since: since.milliseconds)
      #expect(!later.isVerified && !later.opening.held.isEmpty)
      _ = try await later.movements()
      try await cluster.withGateway(at: "n1") { http in
        let refused = try await http.ask("GET", Self.route, as: 1)
        let time = try #require(refused["msg"].split(separator: " ").last)
        let reply = try await http.ask("GET", Self.route, "since=\(time)", as: 1)
        #expect(refused.status == 400 && reply.status == 200 && reply.warning == StatementText.unverified)
      }
    }
  }

  @Test func aNodeThatLacksHistoryAsksAnother() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      var first = try await cluster.connect("n1")
      var flow = FundedFlow(generator: SeededGenerator(seed: 7), instruments: [try await first.openMarket()])
      try await trade(&flow, rounds: 5, cluster)
      try await eventually("the log is compacted") {
        try await trade(&flow, rounds: 1, cluster)
        try await Task.sleep(for: .milliseconds(100))
        return try await first.status().logBase.first ?? 0 > 50
      }
      // It would still send the entries that it has in memory.
      try await cluster.stop("n1")
      try await cluster.start("n1")
      try await cluster.start("n2", peers: ["n1"], configure: { $0.fetchesHistory = false })
      try await eventually("n2 is a member") { (try? await cluster.connect("n2").status().ready) == true }
      first = try await cluster.connect("n1")
      let second = try await cluster.connect("n2")
      #expect(try await second.status().historySinceMilliseconds ?? 0 > 0)
      for account in FundedFlow.accounts {
        let (own, asked) = try await (statement(first, of: account), statement(second, of: account))
        #expect(try await own.movements() == asked.movements() && asked.isVerified)
      }
    }
  }

  @Test func coinsAndStateCurrenciesArePagedApart() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      _ = try await client.openMarket()
      _ = try await client.submit(
        (0..<1_100).map { .transfer(Transfer(.deposit, 1, $0 % 2 == 0 ? usd : btc, of: 3, id: "d\($0)")) })
      try await client.done(.transfer(Transfer(.withdrawal, 1, of: 3, id: "w")))
      try await cluster.withGateway(at: "n1") { http in
        let coins = try await http.ask("GET", "/sapi/v1/capital/deposit/hisrec", "offset=499&limit=2", as: 3)
        #expect(coins.column("id") == ["d101", "d99"])
        let fiat = try await http.ask("GET", "/sapi/v1/fiat/orders", "transactionType=0&page=167&rows=3", as: 3)
        #expect(fiat["total"] == "550" && fiat.column("orderNo", in: "data") == ["d102", "d100", "d98"])
      }
    }
  }

  @Test func theTradesOfALargeOrderArePaged() async throws {
    try await withCluster(1) { cluster in
      let instrument = try await cluster.startMarket()
      let (maker, taker) = (try await cluster.connect("n1"), try await cluster.connect("n1", account: 2))
      let order = try await maker.settled(.limit(instrument, .sell, 10, 1_200)).dot
      _ = try await taker.submit(
        Array(repeating: EngineCommand.limit(instrument, .buy, 10, 1, account: 2), count: 1_100))
      _ = try await [maker].rested()
      for (window, numbers): (HistoryWindow, [UInt64]) in [
        (HistoryWindow(count: 2), [1_099, 1_100]), (HistoryWindow(first: 7, count: 3), [7, 8, 9]),
      ] {
        #expect(try await maker.finalTrades(of: instrument, order: order, window).map(\.number) == numbers)
        #expect(try await taker.finalTrades(of: instrument, order: order, window).isEmpty)
      }
    }
  }

  @Test func depositsAreFoundBehindAFloodOfPayments() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      _ = try await client.openMarket()
      for id in ["a", "7", "c"] { try await client.done(.transfer(Transfer(.deposit, 5, of: 2, id: id))) }
      _ = try await client.submit(
        (0..<2_500).map { .transfer(Transfer(.payment(to: AccountID(2)), 1, of: 1, id: "p\($0)")) })
      try await client.done(.transfer(Transfer(.withdrawal, 1, of: 2, id: "w")))
      _ = try await client.execute(.transfer(Transfer(.withdrawal, 99_999, of: 2, id: "refused")))
      try await cluster.withGateway(at: "n1") { http in
        for (query, ids) in [
          ("", ["second"]), ("coin=BTC", ["second"]), ("coin=USD&offset=1&limit=2", ["7", "a"]),
          ("txId=7", ["7"]),
          ("status=0", []), ("endTime=5", []), ("startTime=9999999999999", []),
        ] {
          let reply = try await http.ask("GET", "/sapi/v1/capital/deposit/hisrec", query, as: 2)
          #expect(reply.status == 200 && reply.column("id") == ids, "\(query): \(reply)")
        }
        let withdrawals = "/sapi/v1/capital/withdraw/history"
        #expect(try await http.ask("GET", withdrawals, "coin=USD", as: 2).column("id") == ["w"])
        #expect(try await http.ask("GET", withdrawals, as: 2).warning?.contains("fiat/orders") == true)
        let fiat = try await http.ask("GET", "/sapi/v1/fiat/orders", "transactionType=0&page=2&rows=2", as: 2)
        #expect(fiat["total"] == "3" && fiat.column("orderNo", in: "data") == ["a"])

        let rows = try await http.ask("GET", Self.route, "account=2&format=csv", as: 0).description.split(
          separator: "\n")
        #expect(rows.count == 2_505 + 7 && rows.last?.contains(",2,end,") == true)
        #expect(try await http.ask("GET", Self.route, "account=2", as: 1)["code"] == "-2015")
        #expect(try await http.ask("GET", Self.route, "since=2026-02-30", as: 1)["msg"].contains("'since'"))
      }
    }
  }
}
