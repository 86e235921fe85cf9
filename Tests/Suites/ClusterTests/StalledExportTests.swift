import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Exporting
@testable import OperatorCommands
@testable import Server
@testable import Storage

/// `rialto export` at a node that cannot provide all rows.
@Suite(.takesTurns, .endsIfItHangs) struct StalledExportTests {
  @Test func itSaysThatItWaitsForTablesAndLeavesAFullDisk() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (client, server) = (try await cluster.connect("n3"), try cluster.server("n3"))
      _ = try await [client].quiet()
      // The lock keeps a final fill out of the history tables.
      let lock = try SQLiteConnection(cluster.directory("n3") + "/" + Store.fileName)
      lock.wait(milliseconds: CInt(Patience.milliseconds))
      try lock.run("BEGIN IMMEDIATE")
      _ = try await client.accepted(.limit(instrument, .sell, 5, 1))
      try await client.settled(.limit(instrument, .buy, 5, 1))
      try await eventually("an export says what it waits for") {
        let export = try RialtoProcess(["export", "fills", "--to", "\(server.address)"])
        try await eventually("it says something") { export.errors.hasSuffix("\n") }
        export.signal(SIGKILL)
        return export.errors.contains("waiting for the history tables of n3")
      }

      try await server.loop.submit { server.becomeReadOnly(.full) }.get()
      let alone = try await rialto("export", "fills", "--to", "\(server.address)")
      #expect(alone.code == 1 && alone.errors.contains("disk is full"), "\(alone)")
      try await expectWriters(cluster, ["n1", "n2"])
      let both = try await rialto("export", "fills", "--to", "\(server.address),\(cluster.address("n1"))")
      #expect(both.code == 0 && both.output.hasPrefix(#"{"number":1,"#), "\(both)")
      #expect(both.errors.contains("disk is full"), "\(both)")
      try lock.run("ROLLBACK")
    }
  }

  @Test func itTriesEveryAddressOfAName() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let closed = try ReservedPort()
      let places = [closed.address, try cluster.address("n1")]
      let sink = ExportSink(ExportQuery(.fills, .jsonl, after: ExportCursor(number: 0)), writesHeader: false)
      try await NodeExport([closed.address], sink, follows: false) { _ in places }.run()
      #expect(sink.hasBegun)
    }
  }
}
