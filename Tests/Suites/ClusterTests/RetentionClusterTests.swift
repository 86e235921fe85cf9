import Foundation
import Inspect
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server
@testable import Storage

/// Real nodes forget transfers, and still answer for them.
@Suite(.takesTurns, .endsIfItHangs) struct RetentionClusterTests {
  private static let count = 300
  private let oldest = TransferID("d0")!

  /// Deposits for account 1, of which the book has forgotten all.
  private func forgetDeposits(_ client: RialtoClient) async throws {
    let deposits = (0..<Self.count).map { EngineCommand.transfer(Transfer(.deposit, 1, of: 1, id: "d\($0)")) }
    _ = try await client.submit(deposits)
    try await client.done(.rememberTransfers(seconds: 1))
    try await eventually("an idle cluster forgets them") {
      try await client.transferRetention().forgotten == Self.count
    }
  }

  /// Stops n1 once its log has dropped the deposits. A running node would still send those that it has in memory.
  private func compactAndStop(_ client: RialtoClient, _ cluster: TestCluster) async throws {
    let end = try await client.done(.rememberTransfers(seconds: 1))
    try await eventually("the entries are dropped from the log") {
      try await client.done(.rememberIDs(atMost: 1_000))
      try await Task.sleep(for: .milliseconds(100))
      return try await client.status().logBase.first ?? 0 >= end.dot.sequence
    }
    try await cluster.stop("n1")
  }

  private func allPages(_ client: RialtoClient) async throws -> [TransferRecord] {
    var page = try await client.transfers(count: 70)
    var all = page.records
    while let next = page.next {
      page = try await client.transfers(before: next, count: 70)
      all += page.records
    }
    return all
  }

  @Test func theCommandWarnsAndShowsTheSetting() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      func retention(_ words: String...) async throws -> CommandOutcome {
        try await rialto(["funds", "retention"] + words + ["--to", cluster.address("n1").description])
      }
      _ = try await cluster.connect("n1").outcome(of: Transfer(.deposit, 1, of: 1, id: "d"))
      #expect(try await retention().output.contains("for ever\n1 transfer remembered, 0 forgotten\nthe oldest"))
      #expect(try await retention("29d").errors.contains("--force"))
      #expect(try await retention("1500ms", "--force").errors.contains("whole number of seconds"))
      let set = try await retention("365d")
      #expect(set.output.contains("for 365 days") && set.errors.contains("moves the money again"))
      #expect(try await retention("forever", "--json").output.contains(#""retention_seconds":null"#))
      let entries = try await cluster.connect("n1").adminEntries().entries
      #expect(entries.prefix(2).map(\.terms) == ["seconds=0", "seconds=31536000"])
    }
  }

  @Test func aListAndALookupContinueInTheHistory() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      let first = try #require(try await client.transfer(id: oldest, owner: nil))
      #expect(try await client.transfer(id: TransferID("never")!, owner: nil) == nil)
      try await client.done(.rememberTransfers(seconds: 0))
      let again = try await client.outcome(of: first.transfer)
      #expect(!again.isRepeat)
      #expect(try await client.transfer(id: oldest, owner: nil) == again.record)
      #expect(try await client.transfers(count: 3).records.map(\.transfer.id.description) == ["d0", "d299", "d298"])
      let all = try await allPages(client)
      #expect(all.count == Self.count + 1 && all.last == first)
      #expect(try await client.funds().balances == [Balance(1, usd, free: 301)])
    }
  }

  @Test func anAccountFindsItsOwnTransferAfterAnotherHasReusedTheID() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      let own = try await client.transfer(id: oldest, owner: nil)
      let rejected = try await client.outcome(of: Transfer(.withdrawal, 5, of: 2, id: "d0")).record
      try await eventually("the withdrawal is forgotten") {
        try await client.transferRetention().forgotten == Self.count + 1
      }
      try await client.done(.rememberTransfers(seconds: 0))
      let newest = try await client.outcome(of: Transfer(.deposit, 1, of: 3, id: "d0")).record
      func find(for account: UInt64?) async throws -> TransferRecord? {
        guard let account else { return try await client.transfer(id: oldest, owner: nil) }
        return try await client.transfer(id: oldest, owner: nil, of: AccountID(account))
      }
      #expect(own != nil && rejected?.rejectCause == .insufficientFunds)
      #expect(try await [find(for: 1), find(for: 2), find(for: 3)] == [own, rejected, newest])
      #expect(try await [find(for: 4), find(for: nil)] == [nil, newest])
    }
  }

  @Test func aLookupOfAReusedIDIsRefusedIfTheAccountsOwnRowMayBeLost() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      var client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      try await compactAndStop(client, cluster)
      try SQLiteConnection(cluster.directory("n1") + "/node.sqlite").execute(
        "DROP TRIGGER transfers_deleted; DELETE FROM transfers WHERE number = 100")
      try await cluster.start("n1")
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      try await eventually("n2 lacks only that row") {
        let status = try? await cluster.connect("n2").status()
        return status?.ready == true && status?.history.missingTransfers == 1
      }
      try await cluster.connect("n1").done(.rememberTransfers(seconds: 0))
      client = try await cluster.connect("n2")
      let reuse = Transfer(.deposit, 1, of: 3, id: "d99")
      let newest = try await client.outcome(of: reuse).record
      try await cluster.stop("n1")
      let lost = try await refusalCode { _ = try await client.transfer(id: reuse.id, owner: nil, of: AccountID(1)) }
      #expect(lost == .notReady)
      #expect(try await client.transfer(id: reuse.id, owner: nil, of: AccountID(3)) == newest)
    }
  }

  @Test func aRestoredClusterKnowsTheIDsOfItsBackupUntilItIsReconciled() async throws {
    try await withCluster(1) { cluster in
      // The backup is an hour old.
      try await cluster.start("n1", wallClock: { NodeConfiguration.systemMilliseconds() - 3_600_000 })
      let (client, deposit) = (try await cluster.connect("n1"), Transfer(.deposit, 1, of: 1, id: "d0"))
      try await client.done(.rememberTransfers(seconds: 1_800))
      _ = try await client.outcome(of: deposit)
      try await cluster.stop("n1")
      let restored = cluster.directory("restored")
      let restore = try await rialto("restore", cluster.directory("n1"), "--data", restored)
      try #require(restore.code == 0, "\(restore)")
      let node = try RialtoProcess(node: ["--data", restored, "--json"])
      let address = try await node.address()
      let again = try await RialtoClient.connect(to: address, account: AccountID(1))
      try await eventually("the node is ready") { try await again.status().ready }
      #expect(try await again.outcome(of: deposit).isRepeat)
      #expect(try await rialto("funds", "reconcile", "--to", address.description).code == 0)
      try await eventually("the id is forgotten") { try await again.transferRetention().forgotten == 1 }
      node.signal(SIGTERM)
    }
  }

  @Test func forgottenTransfersAreWholeAfterARepairAndARestore() async throws {
    try await withCluster(1) { cluster in
      func history(at node: Address) async throws -> [String] {
        let export = try await rialto("export", "transfers", "--to", "\(node)").output
        let statement = try await rialto("funds", "statement", "--account", "1", "--format", "csv", "--to", "\(node)")
        return (export + statement.output).split(separator: "\n").filter { $0.contains("deposit") }.map(String.init)
      }
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      let whole = try await history(at: cluster.address("n1"))
      try #require(whole.count == 2 * Self.count)
      try await compactAndStop(client, cluster)
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let (backup, restored) = (cluster.directory("backup"), cluster.directory("restored"))
      #expect(try await rialto("backup", backup, "--to", "\(cluster.address("n1"))").code == 0)

      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      try await eventually("n2 has the history") { try await history(at: cluster.address("n2")) == whole }
      _ = try await cluster.connect("n2").inject(.corrupt(.bitflipBalance, seed: 1))
      try await eventually("n2 has repaired its book") {
        guard let status = try? await cluster.connect("n2").status() else { return false }
        return status.findingsTotal > 0 && status.findingsOpen == 0 && status.serves
      }
      try await eventually("n2 still has the history") { try await history(at: cluster.address("n2")) == whole }

      #expect(try await rialto("restore", backup, "--data", restored).code == 0)
      let node = try RialtoProcess(node: ["--data", restored, "--json"])
      try await eventually("the restored node has the history") { try await history(at: node.address()) == whole }
      node.signal(SIGTERM)
    }
  }

  @Test func aJoiningNodeFetchesTheRowsAroundThoseThatAreLost() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      try await compactAndStop(client, cluster)
      try SQLiteConnection(cluster.directory("n1") + "/node.sqlite").execute(
        "DROP TRIGGER transfers_deleted; DELETE FROM transfers WHERE number IN (100, 200, 201)")
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      try await eventually("n2 lacks only those rows") {
        (try? await cluster.connect("n2").status().history.missingTransfers) == 3
      }
      let joined = try await cluster.connect("n2")
      let short = try await eventually("both members confirm a page") { try? await joined.transfers(count: 200) }
      #expect(short.records.count == 99 && short.next == 201)
      #expect(try await refusalCode { _ = try await joined.transfers(before: short.next) } == .notReady)
    }
  }

  @Test func aJoiningNodeStoresNoRowsThatMissTheBooksHash() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      try await compactAndStop(client, cluster)
      try SQLiteConnection(cluster.directory("n1") + "/node.sqlite").execute(
        "DROP TRIGGER transfers_updated; UPDATE transfers SET to_account = 2 WHERE id = 'd0'")
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      try await eventually("n2 names the damage") { cluster.log.contains("of n1 do not give the book's hash") }
      #expect(try await cluster.connect("n2").status().history.missingTransfers == 256)
      for name in ["n1", "n2"] {
        #expect(try await refusalCode { _ = try await cluster.connect(name).transfer(id: oldest, owner: nil) } != nil)
      }
    }
  }

  @Test func aNodeThatJoinsFromASnapshotFetchesThem() async throws {
    try await withCluster(1) { cluster in
      func run(_ name: String, _ words: String...) async throws -> CommandOutcome {
        try await rialto(words + ["--to", cluster.address(name).description])
      }
      func movements(_ name: String) async throws -> Int {
        let statement = try await run(name, "funds", "statement", "--account", "1", "--format", "csv")
        #expect(!statement.errors.contains("warning"), "\(statement.errors)")
        return statement.output.split(separator: "\n").count { $0.contains("deposit") }
      }
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let client = try await cluster.connect("n1")
      try await forgetDeposits(client)
      let (all, whole) = try await (allPages(client), run("n1", "export", "transfers").output)
      try #require(whole.split(separator: "\n").count == Self.count)
      try await compactAndStop(client, cluster)
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1, configure: { $0.fetchesHistory = false })
      try await eventually("n2 is a member") { (try? await cluster.connect("n2").status().ready) == true }
      var joined = try await cluster.connect("n2")
      // One copy is no majority of two members.
      #expect(try await refusalCode { _ = try await joined.transfer(id: oldest, owner: nil) } == .notReady)
      #expect(try await movements("n2") == Self.count)
      #expect(try await run("n2", "export", "transfers").errors.contains("still fetching older history"))

      for name in ["n1", "n2"] { try await cluster.stop(name) }
      let lacking = try Verification.run(NodeFile(cluster.directory("n2"), genesis: cluster.genesis))
      #expect(lacking.isSound && lacking.notes.contains { $0.contains("lacks 256 forgotten transfers") })
      try await cluster.start("n2", snapshotSeconds: 1)
      joined = try await cluster.connect("n2")
      let error = await #expect(throws: ClientError.self) { try await joined.transfer(id: oldest, owner: nil) }
      #expect("\(error as Any)".contains("forgotten transfers 1 to 256"))
      #expect(try await run("n2", "status").output.contains("lacks 256 forgotten transfers"))

      try await cluster.start("n1", peers: ["n2"], snapshotSeconds: 1)
      try await eventually("n2 has fetched the rows") { try await run("n2", "export", "transfers").output == whole }
      #expect(try await eventually("n1 confirms them") { try? await allPages(joined) } == all)
      for name in ["n1", "n2"] { try await cluster.stop(name) }
      for name in ["n1", "n2"] {
        let report = try Verification.run(NodeFile(cluster.directory(name), genesis: cluster.genesis))
        #expect(report.isSound && !report.notes.contains { $0.contains("lacks") }, "\(report.damages)")
      }
      try SQLiteConnection(cluster.directory("n2") + "/node.sqlite").execute(
        "DROP TRIGGER transfers_updated; UPDATE transfers SET to_account = 2 WHERE number = 7")
      let damaged = try Verification.run(NodeFile(cluster.directory("n2"), genesis: cluster.genesis))
      #expect(damaged.damages.map(\.kind) == [.forgottenTransfers])
      let restore = ["restore", cluster.directory("n2"), "--data", cluster.directory("restored")]
      let (refused, forced) = (try await rialto(restore), try await rialto(restore + ["--unverified"]))
      #expect(refused.code == 1 && refused.errors.contains("--unverified"), "\(refused)")
      #expect(forced.code == 0 && (forced.output + forced.errors).contains("do not give the book's hash"), "\(forced)")
    }
  }
}
