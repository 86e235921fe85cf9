import Foundation
import Inspect
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server
@testable import Storage

/// One damaged disk never changes an answer about a transfer: each answer is true, or is a refusal.
@Suite(.takesTurns, .endsIfItHangs) struct DamagedTransferTests {
  /// A query, and its answer as the sound cluster has given it.
  private struct Fact {
    let name: String
    let ask: (RialtoClient) async throws -> [TransferRecord]
    var truth: [TransferRecord] = []
  }

  private static let account = AccountID(1)
  private static let changes = [
    "UPDATE transfers SET reason = CASE reason WHEN 0 THEN 21 ELSE 0 END",
    "UPDATE transfers SET amount = '77'", "UPDATE transfers SET asset = 'BTC'", "UPDATE transfers SET id = id || 'x'",
  ]

  /// A deposit, a payment, a withdrawal and a rejected withdrawal, three times.
  private let transfers = (0..<12).map { number in
    let kinds: [Transfer.Kind] = [.deposit, .payment(to: AccountID(2)), .withdrawal, .withdrawal]
    return Transfer(kinds[number % 4], [50, 1, 2, 900][number % 4], of: 1, id: "transfer-\(number + 10)")
  }

  private func facts(at client: RialtoClient) async throws -> [Fact] {
    var facts = transfers.map { sent in
      Fact(name: "\(sent.id)") { try await $0.transfer(id: sent.id, owner: sent.idOwner).map { [$0] } ?? [] }
    }
    facts.append(Fact(name: "the list") { try await $0.transfers(of: Self.account).records })
    for isDeposit in [true, false] {
      var searches = [ExternalTransferSearch(account: Self.account, isDeposit: isDeposit)]
      for sent in transfers where sent.kind == (isDeposit ? .deposit : .withdrawal) {
        searches.append(searches[0])
        searches[searches.count - 1].id = sent.id
      }
      facts += searches.map { search in
        Fact(name: "\(search)") {
          guard case .externalTransfers(let records, _) = try await $0.askAboutMovements(.externalTransfers(search))
          else { throw ClientError.mismatchedAnswer }
          return records
        }
      }
    }
    for index in facts.indices {
      facts[index].truth = try await eventually(facts[index].name) { try? await facts[index].ask(client) }
    }
    return facts
  }

  /// The checker. It returns the names of the facts that a node has denied, and counts its refusals.
  private func check(_ facts: [Fact], at client: RialtoClient) async throws -> (wrong: [String], refused: Int) {
    var (wrong, refused) = ([String](), 0)
    for fact in facts {
      do {
        if try await fact.ask(client) != fact.truth { wrong.append(fact.name) }
      } catch ClientError.requestRefused {
        refused += 1
      }
    }
    return (wrong, refused)
  }

  /// Removes the postings of all transfers, as a lost page would: no trigger notes it.
  private static let losingPostings = "DROP TRIGGER index_chunks_delete; DELETE FROM index_chunks WHERE list = 3"

  private func execute(_ sql: String, in path: String, isStopped: Bool = true) throws {
    let file = try SQLiteConnection(path)
    defer { file.close() }
    try file.execute("DROP TRIGGER IF EXISTS transfers_updated; \(sql)")
    if isStopped { try file.checkpointWAL() }
  }

  @Test(arguments: (1...2).inDebugOnly(1)) func noNodeGivesAWrongAnswer(seed: Int) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await expectWriters(cluster, cluster.names)
      let first = try await cluster.connect("n1")
      _ = try await first.submit(transfers.map(EngineCommand.transfer))
      try await first.done(.rememberTransfers(seconds: 1))
      func waitUntilForgotten(at name: String) async throws {
        try await eventually("\(name) has forgotten all") {
          let client = try await cluster.connect(name)
          guard try await client.status().ready, try await client.status().auditLag == 0 else { return false }
          return (try? await client.transferRetention().forgotten) == UInt64(transfers.count)
        }
      }
      for name in cluster.names { try await waitUntilForgotten(at: name) }
      let facts = try await facts(at: first)
      try #require(facts.prefix(transfers.count).map(\.truth.first?.transfer) == transfers)

      try await cluster.stop("n3")
      var random = SeededGenerator(seed: UInt64(seed))
      let (victims, path) = (transfers.shuffled(using: &random), cluster.directory("n3") + "/" + Store.fileName)
      for (change, victim) in zip(Self.changes, victims) {
        try execute("\(change) WHERE id = '\(victim.id)'", in: path)
      }
      try await cluster.start("n3", peers: ["n1", "n2"])
      try await waitUntilForgotten(at: "n3")

      for name in cluster.names {
        let client = try await cluster.connect(name)
        try await eventually("\(name) answers what it can") {
          let (wrong, refused) = try await check(facts, at: client)
          #expect(wrong.isEmpty, "seed \(seed), at \(name)")
          return name == "n3" ? refused < facts.count - Self.changes.count : refused == 0
        }
      }

      let damaged = try await rialto("export", "transfers", "--to", cluster.address("n3").description)
      #expect(damaged.code == 2 && damaged.output.isEmpty, "seed \(seed): \(damaged)")
      let sound = try await rialto("export", "transfers", "--to", cluster.address("n1").description)
      #expect(sound.code == 0 && sound.output.split(separator: "\n").count == transfers.count, "\(sound)")

      // The planted defect: a member's query is answered from one disk, without a vote.
      let unchecked = try await RialtoClient.connect(
        to: cluster.address("n3"), account: Self.account, name: ClientSession.peerName)
      let wrong = try await check(facts, at: unchecked).wrong
      #expect(victims.prefix(Self.changes.count).allSatisfy { wrong.contains("\($0.id)") }, "seed \(seed)")
    }
  }

  /// The third transfer is a withdrawal that the damage hides, and the fourth a rejected one that it shows.
  @Test(arguments: [2, 3]) func theBookChecksTheRowsOfRememberedTransfers(victim: Int) async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      for transfer in transfers.prefix(2) { _ = try await cluster.connect("n1").outcome(of: transfer) }
      _ = try await cluster.connect("n1").submit(transfers.dropFirst(2).map(EngineCommand.transfer))
      _ = try await [cluster.connect("n1")].quiet()
      let facts = try await facts(at: cluster.connect("n1"))
      try await cluster.stop("n1")
      let path = cluster.directory("n1") + "/" + Store.fileName
      // The index is rebuilt from the damaged row, so it leads the searches to that row.
      try execute("\(Self.changes[0]) WHERE id = '\(transfers[victim].id)'; DELETE FROM index_state", in: path)
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      try await eventually("only the two searches for that withdrawal are refused") {
        let (wrong, refused) = try await check(facts, at: client)
        #expect(wrong.isEmpty)
        return refused == 2
      }
      let export = try await rialto("export", "transfers", "--to", client.address.description)
      #expect(export.code == 2 && export.output.isEmpty && export.errors.contains("contradicts its book"), "\(export)")
    }
  }

  @Test func lostPostingsDenyNoTransferAtASingleNode() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let first = try await cluster.connect("n1")
      _ = try await first.submit(transfers.map(EngineCommand.transfer))
      try await first.done(.rememberTransfers(seconds: 1))
      try await eventually("all are forgotten") { try await first.transferRetention().forgotten == transfers.count }
      let facts = try await facts(at: first)
      try #require(facts.prefix(transfers.count).map(\.truth.first?.transfer) == transfers)
      try execute(Self.losingPostings, in: cluster.directory("n1") + "/" + Store.fileName, isStopped: false)
      let (wrong, refused) = try await check(facts, at: first)
      #expect(wrong.isEmpty && refused == 0)
    }
  }

  @Test(arguments: [
    (losingPostings, "the list of transfers"),
    (
      "PRAGMA writable_schema = ON; UPDATE sqlite_master SET sql = replace(sql, '(stamp)', '(reason)') "
        + "WHERE name = 'transfers_by_stamp'", "transfers_by_stamp"
    ),
  ])
  func verifyFindsAndRepairsAnIndexThatDisagreesWithItsTable(damage: String, name: String) async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      _ = try await cluster.connect("n1").outcome(of: transfers[0])
      try await cluster.stop("n1")
      let directory = cluster.directory("n1")
      try execute(damage, in: directory + "/" + Store.fileName)
      let found = try await rialto("verify", directory)
      #expect(found.code == 1 && found.output.contains(name), "\(found)")
      let repaired = try await rialto("verify", directory, "--repair")
      #expect(repaired.code == 0, "\(repaired)")
      #expect(try await rialto("verify", directory).code == 0)
    }
  }
}
