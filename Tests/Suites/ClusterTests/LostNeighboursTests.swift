import CSQLite
import Foundation
import OrderBook
import Primitives
import RialtoClient
import Server
import Storage
import TestSupport
import Testing

/// A node fetches any lost part of its log from its peers. Disks lose whole sectors and pages, so adjacent batches are
/// lost together.
@Suite(.takesTurns, .endsIfItHangs) struct LostNeighboursTests {
  private func change(_ file: String, _ sql: String) throws {
    var database: OpaquePointer?
    try #require(sqlite3_open(file, &database) == SQLITE_OK)
    defer { sqlite3_close(database) }
    try #require(sqlite3_exec(database, sql, nil, nil, nil) == SQLITE_OK && sqlite3_changes(database) > 0, "\(sql)")
  }

  /// The first column of the first row.
  private func value(_ file: String, _ sql: String) throws -> Data {
    var database: OpaquePointer?
    try #require(sqlite3_open(file, &database) == SQLITE_OK)
    defer { sqlite3_close(database) }
    var statement: OpaquePointer?
    try #require(sqlite3_prepare_v2(database, sql, -1, &statement, nil) == SQLITE_OK, "\(sql)")
    defer { sqlite3_finalize(statement) }
    try #require(sqlite3_step(statement) == SQLITE_ROW, "\(sql)")
    let bytes = try #require(sqlite3_column_blob(statement, 0))
    return Data(bytes: bytes, count: Int(sqlite3_column_bytes(statement, 0)))
  }

  /// What a node's file has, with nothing left in the log beside it.
  private func wholeFile(_ file: String) throws -> Data {
    var database: OpaquePointer?
    try #require(sqlite3_open(file, &database) == SQLITE_OK)
    #expect(sqlite3_exec(database, "PRAGMA wal_checkpoint(TRUNCATE)", nil, nil, nil) == SQLITE_OK)
    sqlite3_close(database)
    return try Data(contentsOf: URL(fileURLWithPath: file))
  }

  private func start(_ cluster: TestCluster, _ name: String) async throws {
    try await cluster.start(name, peers: name == "n1" ? [] : ["n1"], snapshotSeconds: 2)
  }

  /// Three nodes with a log of which snapshots stand for the beginning.
  private func trade(_ cluster: TestCluster) async throws {
    for name in cluster.names { try await start(cluster, name) }
    let instrument = try await cluster.defineInstrument()
    var clients: [RialtoClient] = []
    for name in cluster.names { clients.append(try await cluster.connect(name)) }
    var seed: UInt64 = 0
    _ = try await eventually("two snapshots, and a log on both sides of them") {
      for client in clients {
        seed += 1
        var flow = TestFlow(instrument, seed: seed)
        try await flow.run(40, to: client)
      }
      // Snapshots come by the clock, so a faster flow would only make the log longer.
      try await Task.sleep(for: .milliseconds(100))
      return try await clients[1].status().snapshotEntries > 300 ? seed : nil
    }
    try await waitForRest(cluster, cluster.names)
    _ = try await clients.quiet()
  }

  private func repaired(_ cluster: TestCluster, _ name: String) async throws -> [NodeFinding] {
    try await eventually("\(name) has repaired everything that it found") {
      // Its connections end when it reloads.
      let found = try? await cluster.connect(name).findings()
      guard let found, !found.isEmpty, found.allSatisfy({ $0.state == "repaired" }) else { return nil }
      return found
    }
  }

  private func expectMended(_ cluster: TestCluster, _ name: String) async throws {
    try await eventually("\(name) takes orders, and has nothing left to repair") {
      guard let client = try? await cluster.connect(name), let status = try? await client.status() else {
        return false
      }
      guard let found = try? await client.findings() else { return false }
      return status.ready && found.allSatisfy { $0.state == "repaired" }
    }
  }

  /// The file is as sound as if nothing had been.
  private func expectSound(_ cluster: TestCluster, _ name: String) async throws {
    try await waitForRest(cluster, cluster.names)
    _ = try await agreement(cluster, cluster.names)
    // What was repaired first may not have been all.
    try await eventually("the file of \(name) is sound") {
      try await rialto("verify", cluster.directory(name)).code == 0
    }
    try await cluster.stop(name)
    let outcome = try await rialto("verify", cluster.directory(name))
    #expect(outcome.code == 0, "\(outcome)")
  }

  /// Which rows of `log` are lost: rows before the newest snapshot, after it, or on both sides of it.
  enum Place: String, CaseIterable {
    case begin = "first_sequence <= 60"
    case middle = "first_sequence BETWEEN 20 AND 70"
    case border = "rowid BETWEEN (SELECT count(*) / 2 FROM log) AND (SELECT count(*) - 4 FROM log)"
    case end = "rowid > (SELECT count(*) - 20 FROM log)"
  }

  @Test(.needsOptimisedCode, arguments: Place.allCases, [false, true])
  func aRunThatIsDamagedWhileTheNodeIsStoppedIsRepaired(_ place: Place, isGone: Bool) async throws {
    try await withCluster(3) { cluster in
      try await trade(cluster)
      try await cluster.stop("n3")
      let file = cluster.directory("n3") + "/" + Store.fileName
      // Of one log, or of all that were written at the time.
      let condition = place == .middle ? "\(place.rawValue) AND origin = 1" : place.rawValue
      if isGone {
        try change(file, "DELETE FROM log WHERE \(condition)")
      } else {
        try change(file, "UPDATE log SET bytes = substr(bytes, 1, 3) || x'ff' || substr(bytes, 5) WHERE \(condition)")
      }
      try await start(cluster, "n3")
      let found = try await repaired(cluster, "n3")
      // Entries after the newest snapshot make the node rejoin under a new origin, which is a finding of its own.
      let damage = found.filter { $0.cause != "lost_data" || place == .begin || place == .middle }
      #expect(
        damage.allSatisfy { $0.cause == "log_damage" && $0.text.contains("fetched again from peers") }, "\(found)")
      try await expectSound(cluster, "n3")
    }
  }

  /// Each kind of `rialto cluster corrupt` that hits neighbours, while the node runs.
  @Test(.needsOptimisedCode, arguments: LogCorruption.allCases) func neighboursAreRepairedInARunningNode(
    _ kind: LogCorruption
  ) async throws {
    try await withCluster(3) { cluster in
      try await trade(cluster)
      let client = try await cluster.connect("n2")
      let done = try await client.damage(LogFault(kind, run: kind == .lostPage ? 2 : 12, seed: 4))
      #expect(!done.isEmpty)
      _ = try await repaired(cluster, "n2")
      try await expectSound(cluster, "n2")
    }
  }

  /// A page is lost while the node is stopped: SQLite cannot read past it; the node continues with the readable rest.
  @Test(arguments: [0.2, 0.5, 0.9].inDebugOnly(1)) func lostPagesAreRepairedAtAStart(_ part: Double) async throws {
    try await withCluster(3) { cluster in
      try await trade(cluster)
      try await cluster.stop("n3")
      let file = cluster.directory("n3") + "/" + Store.fileName
      var content = try wholeFile(file)
      let pages = content.count / 8_192
      let first = max(1, Int(Double(pages) * part))
      let lost = first * 8_192..<min(pages, first + 3) * 8_192
      content.replaceSubrange(lost, with: Data(count: lost.count))
      try content.write(to: URL(fileURLWithPath: file))
      try await start(cluster, "n3")
      try await expectMended(cluster, "n3")
      try await expectSound(cluster, "n3")
    }
  }

  /// It is stopped before anything was fetched again. The next start meets no damage any more, only a log that is
  /// shorter than what was final, and tables that do not know that either.
  @Test func aNodeThatIsStoppedDuringARepairResumesIt() async throws {
    try await withCluster(3) { cluster in
      try await trade(cluster)
      for name in cluster.names { try await cluster.stop(name) }
      let file = cluster.directory("n3") + "/" + Store.fileName
      var content = try wholeFile(file)
      let signature = try value(file, "SELECT signature FROM log WHERE rowid = (SELECT count(*) / 2 FROM log)")
      let batch = try #require(content.range(of: signature)).lowerBound / 8_192
      let root = try value(file, "SELECT CAST(rootpage AS TEXT) FROM sqlite_master WHERE name = 'orders'")
      let orders = try #require(Int(String(decoding: root, as: UTF8.self))) - 1
      for page in [batch, orders] {
        content.replaceSubrange(page * 8_192..<(page + 1) * 8_192, with: Data(count: 8_192))
      }
      try content.write(to: URL(fileURLWithPath: file))
      // Alone, it has nobody to fetch from.
      try await cluster.start("n3", snapshotSeconds: 2)
      try await cluster.stop("n3")
      for name in cluster.names { try await start(cluster, name) }
      try await expectMended(cluster, "n3")
      try await expectSound(cluster, "n3")
    }
  }

  /// Nobody can give back what a node has promised: it is not the member any more that it was. Nor does it matter whose
  /// pages these were: it starts, and is a member again.
  @Test func aNodeThatHasLostItsRecordsJoinsAgain() async throws {
    try await withCluster(3) { cluster in
      try await trade(cluster)
      let origin = try await cluster.connect("n3").status().origin
      try await cluster.stop("n3")
      let file = cluster.directory("n3") + "/" + Store.fileName
      var content = try wholeFile(file)
      // The table of records begins there in every file.
      let lost = 4 * 8_192..<5 * 8_192
      #expect(content[lost].range(of: Data("clock_ceiling".utf8)) != nil)
      content.replaceSubrange(lost, with: Data(count: lost.count))
      try content.write(to: URL(fileURLWithPath: file))
      try await start(cluster, "n3")
      try await eventually("n3 is a member again, under a new name") {
        guard let client = try? await cluster.connect("n3"), let status = try? await client.status() else {
          return false
        }
        return status.ready && status.origin != nil && status.origin != origin
      }
      try await expectSound(cluster, "n3")
    }
  }
}
