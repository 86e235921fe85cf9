import EventLog
import Foundation
import Histories
import Inspect
import Primitives
import Storage
import TestSupport
import Testing

@testable import Backups
@testable import Provisioning
@testable import Server

/// Backups of stopped nodes, and the integrity checks of a backup file.
@Suite(.takesTurns) struct BackupFileTests {
  private func build(_ shape: BuiltHistory.Shape, in directory: String) throws -> BuiltHistory {
    let history = try BuiltHistory(shape, in: directory)
    try Data(GenesisFile.encode(history.genesis)).write(to: URL(fileURLWithPath: directory + "/genesis.json"))
    return history
  }

  private func bytes(of source: BackupSource) throws -> [UInt8] {
    var bytes: [UInt8] = []
    while let slice = try source.next() { bytes += slice }
    return bytes
  }

  @Test func everyCutAndEveryFlippedBitIsRefused() throws {
    let summary = BackupSummary(
      genesis: try TestCluster(1).genesis, isSecure: true, nodeName: "n1", takenMilliseconds: 5, finalStamp: Stamp(6),
      entries: 7, historyBegins: Stamp(2), notes: ["a note"])
    var encoder = BackupEncoder()
    let pieces: [BackupPiece] = [
      .begin(cluster: .zero, node: NodeID(.zero), mark: .money), .accounts([1]), .table("t", columns: ["c"]),
      .rows([5]), .rows([6]), .end(summary),
    ]
    for piece in pieces { try encoder.add(piece) }
    let whole = encoder.take(atMost: .max)
    func read(_ bytes: [UInt8]) -> BackupSummary? {
      var decoder = BackupDecoder(name: "file")
      return (try? decoder.feed(bytes)).flatMap { try? decoder.finish() }
    }
    #expect(read(whole) == summary && read(whole + [0]) == nil && read(whole + whole) == nil)
    #expect(whole.indices.allSatisfy { read(Array(whole[..<$0])) == nil })
    for bit in 0..<whole.count * 8 {
      var flipped = whole
      flipped[bit / 8] ^= 1 << (bit % 8)
      if read(flipped) != nil { Issue.record("bit \(bit) may flip") }
    }
    let start = try #require(whole.firstRange(of: [2, 0, 0, 0, 4, 5])).lowerBound
    #expect(read(Array(whole[..<start] + whole[(start + 38)...])) == nil, "a whole piece may be dropped")
  }

  @Test(arguments: [false, true]) func theCommandsWriteCheckAndRefuse(isCompacted: Bool) async throws {
    let scratch = try TemporaryDirectory()
    let (node, file) = (scratch.path + "/n1", scratch.path + "/backup")
    var shape = BuiltHistory.Shape(entries: 3_000, snapshotSeconds: 3, isCompacted: isCompacted)
    (shape.isFunded, shape.hasTerms) = (true, isCompacted)
    let history = try build(shape, in: node)
    let made = try await rialto("backup", file, "--data", node, "--json")
    try #require(made.code == 0, "\(made)")
    #expect(try made.json()["entries"] as? UInt64 == history.entries)
    #expect(try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions] as? Int == 0o600)
    let (checked, direct) = (try await rialto("verify", file, "--json"), try await rialto("verify", node, "--json"))
    try #require(checked.code == 0, "\(checked)")
    for key in ["entries", "signatures", "replayed", "fills", "checkpoints", "snapshots", "rows", "assets"] {
      #expect(try #require(checked.json()[key] as? Int) == direct.json()[key] as? Int, "\(key)")
    }
    guard !isCompacted else { return }

    let again = try await rialto("backup", file, "--data", node)
    #expect(again.code == 2 && again.errors.contains("--force"), "\(again)")
    #expect(try await rialto("backup", node + "/node.sqlite", "--data", node, "--force").code == 2)
    let piped = try await shell(#"set -o pipefail; "$0" backup - --data "$1" | "$0" verify -"#, [node])
    #expect(piped.code == 0 && piped.output.hasSuffix("intact\n"), "\(piped)")
    let cut = try await shell(#"head -c -1 "$1" | "$0" verify - --json"#, [file])
    #expect(cut.code == 1 && cut.output.contains("cut short"), "\(cut)")
    #expect(try await rialto("backup", file, "--data", node, "--force", "--verify").code == 0)
    _ = try FileFaults.put(.bitflipLog, in: node, seed: 4)
    let good = FileManager.default.contents(atPath: file)
    let refused = try await rialto("backup", file, "--data", node, "--force", "--verify")
    #expect(refused.code == 2 && refused.errors.contains("the backup is damaged"), "\(refused)")
    #expect(FileManager.default.contents(atPath: file) == good)
    #expect(try await rialto("backup", file, "--data", node, "--force").code == 0)
    let damaged = try await rialto("verify", file)
    #expect(damaged.code == 1 && damaged.output.contains("DAMAGED batch bytes"), "\(damaged)")
  }

  @Test func aCutLeavesOutTheBatchesAfterTheCheckpoint() throws {
    let scratch = try TemporaryDirectory()
    let (node, file) = (scratch.path + "/n1", scratch.path + "/backup")
    let history = try build(.init(entries: 1_000), in: node)
    let end = Checkpoint.lastStamp(try #require(history.checkpoints.newest).number)
    let final = history.batches.filter { $0.lastStamp <= end }.flatMap(\.entries)
    try #require(final.count < history.entries)
    let source = try BackupSource(stopped: node, genesis: nil)
    #expect(try !source.cut(covering: Stamp(end.value + 1)) && source.cut(covering: end))
    try Data(bytes(of: source)).write(to: URL(fileURLWithPath: file))

    let summary = try Backup.unpack(file, into: scratch.path + "/copy")
    let copy = try NodeFile(scratch.path + "/copy", genesis: summary.genesis)
    let report = try Verification.run(copy)
    #expect(report.isSound && report.counts.entries == UInt64(final.count))
    #expect(summary.isCut && summary.finalStamp == end && summary.entries == UInt64(final.count))
    #expect(summary.orders == copy.store.counts().orders && summary.fills == history.fills)
  }

  @Test func aBackupThatIsCutShortLeavesNoNodeFile() throws {
    let scratch = try TemporaryDirectory()
    let (node, file, copy) = (scratch.path + "/n1", scratch.path + "/backup", scratch.path + "/copy")
    _ = try build(.init(entries: 500), in: node)
    try Data(bytes(of: BackupSource(stopped: node, genesis: nil)).dropLast()).write(to: URL(fileURLWithPath: file))
    #expect(throws: BackupError.self) { try Backup.unpack(file, into: copy) }
    #expect(try FileManager.default.contentsOfDirectory(atPath: copy) == [])
  }

  @Test(arguments: ["46244c0", "0d73651", "0d73651-journal"])
  func aReleasedDirectoryIsUnpackedWholeAndStaysUnchanged(release: String) async throws {
    let recorded = Repository.fixture("Released/" + release).path
    let scratch = try TemporaryDirectory()
    let (node, copy) = (scratch.path + "/n1", scratch.path + "/copy")
    try #require(try await shell(#"tar -xzf "$1/n1.tar.gz" -C "$2""#, [recorded, scratch.path]).code == 0)
    let before = FileManager.default.contents(atPath: node + "/node.sqlite")
    let summary = try Backup.unpack(node, into: copy)
    #expect(FileManager.default.contents(atPath: node + "/node.sqlite") == before)

    let text = try Data(contentsOf: URL(fileURLWithPath: recorded + "/verify.json"))
    let entries = try #require((JSONSerialization.jsonObject(with: text) as? [String: Any])?["entries"] as? UInt64)
    let file = try NodeFile(copy, genesis: summary.genesis)
    let report = try Verification.run(file)
    #expect(report.isSound && report.counts.entries == entries && file.store.journalFault == nil)
    var orders: UInt64 = 0
    _ = try file.readLog(from: []) { batch in
      for case .command(.order) in batch.entries.map(\.payload) { orders += 1 }
      return true
    }
    #expect(summary.entries == entries && summary.orders == orders)
  }
}
