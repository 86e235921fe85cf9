import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// Another program holds the write lock of a node's file.
@Suite(.takesTurns, .endsIfItHangs) struct LockedFileTests {
  /// What a person does who types `BEGIN IMMEDIATE` into `sqlite3`, and forgets it for a while.
  private func lock(_ cluster: TestCluster, _ name: String) throws -> SQLiteConnection {
    let other = try SQLiteConnection(cluster.directory(name) + "/" + Store.fileName)
    other.wait(milliseconds: CInt(Patience.milliseconds))
    try other.run("BEGIN IMMEDIATE")
    return other
  }

  private func damageJournal(_ cluster: TestCluster, _ name: String, at text: String) throws {
    let segment = URL(fileURLWithPath: cluster.directory(name) + "/journal/0")
    var bytes = try Data(contentsOf: segment)
    bytes[try #require(bytes.range(of: Data(text.utf8))).lowerBound] ^= 1
    try bytes.write(to: segment)
  }

  @Test func ordersGoOnAndTheTablesCatchUp() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let other = try await cluster.connect("n2")
      let first = try await client.accepted(.limit(instrument, .buy, 5, 2))
      let view = try await [client, other].expectAgreement().view

      let locked = try lock(cluster, "n1")
      let id = ClientOrderID(77)
      let second = try await client.accepted(.limit(instrument, .sell, 5, 1, account: 1, id: id))
      let theirs = try await other.accepted(.limit(instrument, .buy, 4, 1))
      for node in [client, other] {
        for order in [second, theirs] {
          try await node.waitUntilFinal(order, timeoutMilliseconds: UInt64(Patience.milliseconds))
        }
      }
      // What the history tables lack is answered from memory, and the log from the journal.
      #expect(try await client.order(.client(id), level: .final).dot == second.dot)
      #expect(try await client.order(.dot(theirs.dot), level: .final).status == .open)
      #expect(try await client.order(.dot(first.dot), level: .final) == other.order(.dot(first.dot), level: .final))
      #expect(try await client.status().auditLag >= 2)
      try await eventually("the log says who has the lock") { cluster.log.contains("holds the write lock") }
      let status = try await rialto("status", "--to", cluster.address("n1").description)
      #expect(
        status.code == 0 && status.output.contains(/tables of n1 are \d+ entries behind: .* holds the write lock/),
        "\(status)")
      locked.close()

      let end = try await [client, other].expectAgreement()
      #expect(end.view == view, "nobody was given up")
      #expect(end.auditLag == 0)
      #expect(cluster.log.count("holds the write lock") == 1)
    }
  }

  @Test func aNodeThatStopsMeanwhileHasItAllInItsJournal() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let locked = try lock(cluster, "n1")
      let order = try await cluster.connect("n1").accepted(.limit(instrument, .buy, 6, 1))
      #expect(try await cluster.stop("n1") == nil)
      #expect(try locked.integer("SELECT count(*) FROM log WHERE last_sequence >= ?", [order.dot.sequence]) == 0)
      locked.close()
      #expect(
        try await rialto("verify", cluster.directory("n1"), "--genesis", cluster.path + "/genesis.json").code == 0)
      try await cluster.start("n1")
      _ = try await cluster.connect("n1").order(order.dot, is: .open)
    }
  }

  /// It has acknowledged what is lost, so it is not the same member any more.
  @Test func aNodeWhoseJournalIsDamagedJoinsAgain() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let locked = try lock(cluster, "n3")
      let client = try await cluster.connect("n3")
      let id = ClientOrderID(utf8: Array("only in the journal".utf8))!
      let order = try await client.accepted(.limit(instrument, .buy, 6, 1, id: id))
      try await client.waitUntilFinal(order, timeoutMilliseconds: UInt64(Patience.milliseconds))
      _ = try await client.accepted(.limit(instrument, .buy, 7, 1))
      try await cluster.stop("n3")
      locked.close()
      try damageJournal(cluster, "n3", at: "only in the journal")

      try await cluster.start("n3", peers: ["n1"])
      #expect(cluster.log.contains("the journal is damaged"))
      let again = try await cluster.connect("n3")
      try await eventually("it is a new member") {
        let status = try await again.status()
        return (status.origin ?? 0) >= 3 && status.ready
      }
      _ = try await [cluster.connect("n1"), again].expectAgreement()
      #expect(try await again.order(.client(id)).dot == order.dot)
    }
  }

  @Test func aSoleNodeGivesUpItsDamagedJournalOnlyWhenItIsToldTo() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let locked = try lock(cluster, "n1")
      let client = try await cluster.connect("n1")
      let ids = ["the first", "the second", "the third"].map { ClientOrderID(utf8: Array($0.utf8))! }
      for id in ids { try await client.accepted(.limit(instrument, .buy, 6, 1, id: id)) }
      try await cluster.stop("n1")
      locked.close()
      try damageJournal(cluster, "n1", at: "the second")

      await #expect(throws: StoreError.self) { try await cluster.start("n1") }
      let verify = ["verify", cluster.directory("n1"), "--genesis", cluster.path + "/genesis.json"]
      let found = try await rialto(verify)
      #expect(found.code == 1 && found.output.contains("DAMAGED journal"), "\(found)")
      #expect(try await rialto(verify + ["--repair"]).code == 0)
      try await cluster.start("n1")
      let again = try await cluster.connect("n1")
      #expect(try await again.orderIfAny(.client(ids[0])) != nil)
      #expect(try await again.orderIfAny(.client(ids[1])) == nil)
    }
  }

  @Test(arguments: [DiskOutage.locked, .journalFull])
  func aNodeThatHasSteppedAsideReturnsOnceTheLockIsGone(_ outage: DiskOutage) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let others = [try await cluster.connect("n1"), try await cluster.connect("n2")]
      let order = try await others[0].accepted(.limit(instrument, .buy, 5, 1))
      _ = try await agreement(cluster, cluster.names)
      let locked = try lock(cluster, "n3")
      let server = try cluster.server("n3")
      try await server.loop.submit { server.becomeReadOnly(outage) }.get()
      try await expectWriters(cluster, ["n1", "n2"])
      let reader = try await cluster.connect("n3")
      #expect(try await reader.order(.dot(order.dot)).status == .open)
      #expect(try await !reader.status().ready)
      locked.close()
      try await eventually("it is a member again") {
        guard let client = try? await cluster.connect("n3") else { return false }
        return (try? await client.status().ready) == true
      }
      _ = try await (others + [cluster.connect("n3")]).expectAgreement()
    }
  }
}
