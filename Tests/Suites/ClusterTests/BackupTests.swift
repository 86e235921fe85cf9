import Foundation
import Inspect
import OrderBook
import Primitives
import RialtoClient
import Storage
import Synchronization
import TestSupport
import Testing

@testable import Backups
@testable import Provisioning
@testable import Server

/// Backups of running nodes.
@Suite(.takesTurns, .endsIfItHangs) struct BackupTests {
  private final class StopFlag: Sendable { let isSet = Atomic(false) }

  /// Fetches a backup, unpacks it and expects it to be sound.
  private func fetch(from client: RialtoClient, into directory: String) async throws -> (BackupSummary, NodeFile) {
    var bytes: [UInt8] = []
    let summary = try await client.backup { bytes += $0 }
    try Data(bytes).write(to: URL(fileURLWithPath: directory + ".backup"))
    #expect(try Backup.unpack(directory + ".backup", into: directory) == summary)
    let file = try NodeFile(directory, genesis: summary.genesis)
    let report = try Verification.run(file)
    #expect(report.isSound, "\(report.damages)")
    return (summary, file)
  }

  @Test func aBackupUnderLoadHasAllThatWasFinalAndEndsAtACheckpoint() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      let instrument = try await cluster.defineInstrument()
      let (client, trader) = (try await cluster.connect("n1"), try await cluster.connect("n2"))
      let stop = StopFlag()
      let load = Task {
        var flow = TestFlow(instrument, seed: 1)
        while !stop.isSet.load(ordering: .relaxed) {
          try await flow.run(20, to: trader)
          try await Task.sleep(for: .milliseconds(10))
        }
      }
      defer { load.cancel() }
      let order = try await client.accepted(.limit(instrument, .buy, 1, 1))
      _ = try await client.waitUntilFinal(order, timeoutMilliseconds: ClientLimits.waitMillisecondsMax)
      // On a busy machine the checkpoint may come too late.
      var round = 0
      let (summary, file) = try await eventually("a backup ends at a checkpoint") { () -> (BackupSummary, NodeFile)? in
        round += 1
        let copy = try await fetch(from: client, into: cluster.directory("copy\(round)"))
        return copy.0.isCut ? copy : nil
      }
      #expect(summary.finalStamp >= order.stamp && summary.nodeName == "n1")
      #expect(try file.store.historyPosition.stamp <= summary.finalStamp && file.finalStamp() == summary.finalStamp)
      _ = try file.readLog(from: file.bases) { batch in
        #expect(batch.lastStamp <= summary.finalStamp)
        return true
      }
      stop.isSet.store(true, ordering: .relaxed)
      try await load.value
      let after = try await [client, trader].expectAgreement()
      #expect(after.entries >= summary.entries)
    }
  }

  @Test func aNodeSendsOneBackupAtATimeAndForgetsThatOfAClientThatHasGone() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      var flow = TestFlow(try await cluster.defineInstrument(), seed: 2)
      let (first, second) = (try await cluster.connect("n1"), try await cluster.connect("n1"))
      try await flow.run(3_000, to: first)
      _ = try await [first].quiet()
      #expect(try await first.record(.backup(slice: 0)).count == BackupSource.sliceBytes)
      #expect(try await refusalCode { _ = try await first.record(.backup(slice: 9)) } == .malformed)
      #expect(try await refusalCode { _ = try await second.record(.backup(slice: 1)) } == .notFound)
      #expect(try await refusalCode { _ = try await second.backup { _ in } } == .busy)
      await first.close()
      try await eventually("the node gives the backup up") { cluster.log.contains("backup abandoned") }
      #expect(try await fetch(from: second, into: cluster.directory("copy")).0.orders == 3_000)
    }
  }

  @Test func aNodeWithoutAMajoritySendsAllThatItHasAndSaysSo() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      _ = try await [client].quiet()
      try await cluster.stop("n2")
      let file = cluster.directory("backup")
      let outcome = try await rialto("backup", file, "--json", "--to", "\(cluster.address("n1"))")
      #expect(outcome.code == 1 && outcome.errors.contains("reaches no majority"), "\(outcome)")
      #expect(try outcome.json()["current"] as? Bool == false)
      #expect(try await client.status().lastBackupMilliseconds == 0)
      #expect(try Backup.unpack(file, into: cluster.directory("copy")).entries > 0)
    }
  }

  @Test func onlyAnAdminGetsTheBackupOfASecureNodeWithItsAccountKeys() async throws {
    let key = AccountKey.test("trader", account: 1, [.read, .trade])
    try await withSecureCluster(1, keys: [key]) { cluster in
      let accounts = Data([KeyRecord]().olderKeyFile)
      try accounts.write(to: URL(fileURLWithPath: cluster.directory("n1") + "/accounts"))
      let trader = try await cluster.connect("n1", with: Credential(key))
      await #expect(throws: ClientError.self) { try await trader.backup { _ in } }
      let copy = cluster.directory("copy")
      #expect(try await fetch(from: cluster.administrator(), into: copy).0.isSecure)
      #expect(FileManager.default.contents(atPath: copy + "/accounts") == accounts)
      #expect(FileManager.default.contents(atPath: copy + "/secure") == Data())
      try SecretFile.requirePrivate(copy + "/accounts", holding: "the keys")
    }
  }

  @Test func aKeyFileThatIsLongerThanAPieceIsCopiedWhole() async throws {
    try await withSecureCluster(1) { cluster in
      try await cluster.stop("n1")
      // A reader ignores what follows the committed records.
      let path = cluster.directory("n1") + "/accounts"
      _ = try KeyLog([.test("first")], replacing: path)
      let accounts = try SecretFile.read(path) + Data(repeating: 1, count: BackupPiece.bytesMax) + Data([2])
      try accounts.write(to: URL(fileURLWithPath: path))
      let copy = cluster.directory("copy")
      _ = try Backup.unpack(cluster.directory("n1"), into: copy, genesis: cluster.genesis)
      let isWhole = FileManager.default.contents(atPath: copy + "/accounts") == accounts
      #expect(isWhole)
    }
  }

  @Test func damagedKeysEnterNoBackupAndPassNoCheck() async throws {
    try await withSecureCluster(1) { cluster in
      let (directory, file) = (cluster.directory("n1"), cluster.directory("backup"))
      let accounts = URL(fileURLWithPath: directory + "/accounts")
      try await eventually("the node has written its keys") { FileManager.default.fileExists(atPath: accounts.path) }
      // A copy without any entry is not restored.
      try await cluster.administrator().done(.rememberTransfers(seconds: 1_800))
      try Data(contentsOf: accounts).dropLast().write(to: accounts)
      #expect(try await refusalCode { _ = try await cluster.administrator().backup { _ in } } == .storage)
      try await cluster.stop("n1")

      // Release 0.6.0 has written such backups.
      let source = try BackupSource(stopped: directory, genesis: nil)
      var bytes: [UInt8] = []
      while let slice = try source.next() { bytes += slice }
      try Data(bytes).write(to: URL(fileURLWithPath: file))
      let restore = ["restore", file, "--data", cluster.directory("new")]
      for words in [["backup", file + "2", "--data", directory], ["verify", directory], ["verify", file], restore] {
        let outcome = try await rialto(words)
        #expect(outcome.code != 0 && (outcome.output + outcome.errors).contains("the account keys of"), "\(outcome)")
      }
      let rest = try await rialto(restore + ["--unverified"])
      #expect(rest.code == 0 && rest.output.contains("are left out"), "\(rest)")

      try await cluster.startSecure("n1")
      let status = try await cluster.administrator().status()
      #expect(NodeStatus.warnings(of: [status]).contains { $0.hasPrefix("n1: it cannot store the account keys") })
    }
  }

  @Test(arguments: [1, 2]) func aBackupOfAnIdleClusterEndsAtACheckpoint(members: Int) async throws {
    try await withCluster(members) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let server = try cluster.server("n1")
      try await eventually("the last second is closed") {
        try await server.loop.submit { server.replica.isAtRest }.get()
      }
      // On a busy machine the checkpoint may come too late.
      try await eventually("a backup ends at a checkpoint") { try await client.backup { _ in }.isCut }
    }
  }

  @Test func aNodeRemembersOnlyABackupThatWasStored() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      func last() async throws -> UInt64? { try await cluster.connect("n1").status().lastBackupMilliseconds }
      let node = try cluster.address("n1").description
      #expect(try await rialto("backup", "/dev/full", "--to", node).code == 2)
      #expect(try await last() == 0)
      let outcome = try await rialto("backup", cluster.directory("backup"), "--json", "--to", node)
      let time = try #require(try await last())
      #expect(outcome.code == 0 && time > 0, "\(outcome)")
      try await cluster.stop("n1")
      try await cluster.start("n1")
      #expect(try await last() == time)
    }
  }
}
