import ArgumentParser
import CSQLite
import Experiments
import Foundation
import Measuring
import RialtoClient

/// A deliberate defect that no cluster can hide from its clients. It proves that a soak can fail.
enum PlantedFault: String, CaseIterable, ExpressibleByArgument, Sendable {
  /// All disks return to an earlier state, as if they had only pretended to sync.
  case rollback
  /// Money arrives that the operator has not sent.
  case deposit
  /// One node stores wrong prices in its table of fills.
  case price

  func plant(in venue: SoakVenue) async throws {
    let servers = venue.servers
    venue.recorder.announce("planted: \(rawValue)")
    switch self {
    case .rollback:
      try await Self.restart(servers) { try FileManager.default.copyItem(atPath: $0, toPath: $0 + ".copy") }
      let trade = venue.recorder.read(\.lastTrade)
      try await wait(for: "trades to lose") { venue.recorder.read(\.lastTrade) > trade + 50 }
      try await Self.restart(servers) { path in
        try FileManager.default.removeItem(atPath: path)
        try FileManager.default.moveItem(atPath: path + ".copy", toPath: path)
      }
    case .deposit:
      let deposit = ["funds", "deposit", "0.000000000000000001", "USD", "--account", "1", "--id", "planted"]
      try await servers.insist(on: "planting", at: servers.nodes) { try await servers.run(deposit, at: $0) }
    case .price:
      var database: OpaquePointer?
      defer { sqlite3_close(database) }
      // With the file's triggers, the node would notice the change and undo it.
      guard sqlite3_open(servers.nodes[0].dataPath + "/node.sqlite", &database) == SQLITE_OK,
        rialto_sqlite_no_triggers(database) == SQLITE_OK
      else { throw BenchError("the fault cannot be planted: \(String(cString: sqlite3_errmsg(database)))") }
      try await wait(for: "fills to change") {
        sqlite3_exec(database, "UPDATE fills SET price = price + 1", nil, nil, nil) == SQLITE_OK
          && sqlite3_changes(database) > 0
      }
    }
  }

  private static func restart(_ servers: SoakServers, change: (_ dataPath: String) throws -> Void) async throws {
    await servers.killAll()
    for node in servers.nodes { try change(node.dataPath) }
    try servers.all.forEach(servers.start)
    try await servers.waitUntilHealthy()
  }
}
