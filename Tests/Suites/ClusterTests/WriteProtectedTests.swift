import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import Storage

/// Commands that only read the directory of a stopped node need no permission to write there.
@Suite(.takesTurns, .endsIfItHangs) struct WriteProtectedTests {
  private static let setpriv = "/usr/bin/setpriv"

  /// Root may write anywhere, unless it gives up that capability.
  private func run(_ words: [String]) async throws -> CommandOutcome {
    let prefix = getuid() == 0 ? "\(Self.setpriv) --bounding-set=-dac_override --inh-caps=-dac_override" : ""
    return try await shell(#"exec \#(prefix) "$0" "$@""#, words)
  }

  @Test func aCleanStopWritesTheNewestRows() async throws {
    try await withCluster(1, salt: 68) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      _ = try await client.accepted(.limit(instrument, .sell, 5, 1))
      try await client.settled(.limit(instrument, .buy, 5, 1))
      try await cluster.stop("n1")
      let export = try await rialto("export", "fills", "--data", cluster.directory("n1"))
      #expect(export.code == 0 && export.output.count { $0 == "\n" } == 1, "\(export)")
    }
  }

  @Test(.enabled(if: getuid() != 0 || access(setpriv, X_OK) == 0, "needs setpriv, or an unprivileged user"))
  func readersNeedNoFileBesideTheDatabase() async throws {
    try await withCluster(1, salt: 67) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      _ = try await client.accepted(.limit(instrument, .sell, 5, 1))
      try await client.settled(.limit(instrument, .buy, 5, 1))
      let fills = try await rialto("export", "fills", "--to", cluster.address("n1").description).output
      try await cluster.stop("n1")
      let (files, source, folder) = (FileManager.default, cluster.directory("n1"), try TemporaryDirectory())
      let log = try files.attributesOfItem(atPath: source + "/node.sqlite-wal")[.size] as? Int
      try #require(!fills.isEmpty && log ?? 0 > 0, "the write-ahead log has commits")

      for (kept, mode) in [(["-wal", "-shm"], 0o555), (["-wal"], 0o555), ([], 0o555), (["-wal"], 0o755)] {
        let copy = "\(folder.path)/100% of \(kept.count)?\(mode)"
        let database = copy + "/node.sqlite"
        try files.copyItem(atPath: source, toPath: copy)
        if kept.isEmpty {
          // SQLite knows of no write-ahead log before the first read.
          let connection = try SQLiteConnection(database)
          try connection.execute("SELECT count(*) FROM sqlite_master")
          try connection.checkpointWAL()
        }
        for suffix in ["-wal", "-shm"] where !kept.contains(suffix) { unlink(database + suffix) }
        for suffix in [""] + kept { chmod(database + suffix, 0o444) }
        chmod(copy, mode_t(mode))
        defer { chmod(copy, 0o755) }
        let before = try files.contentsOfDirectory(atPath: copy).sorted()

        let export = try await run(["export", "fills", "--data", copy])
        #expect(export.code == 0 && export.output == fills, "\(kept): \(export)")
        for words in [["verify", copy], ["log", copy], ["diff", copy, source]] {
          let outcome = try await run(words)
          #expect(outcome.code == 0, "\(words): \(outcome)")
        }
        let repair = try await run(["verify", copy, "--repair"])
        #expect(!repair.errors.contains("check the disk"), "\(repair)")
        #expect(try files.contentsOfDirectory(atPath: copy).sorted() == before)
      }
    }
  }
}
