import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// A node's journal syncs slowly, or not at all.
@Suite(.endsIfItHangs) struct SlowDiskTests {
  /// Keeps every commit of a node from ending while `body` runs.
  private func withStalledDisk(_ server: NodeServer, _ body: () async throws -> Void) async throws {
    let release = DispatchSemaphore(value: 0)
    server.disk.syncer.thread.start { release.wait() }
    defer { release.signal() }
    try await body()
  }

  @Test func aStalledNodeAnswersReadsButAcceptsNothing() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let (client, reader) = (try await cluster.connect("n1"), try await cluster.connect("n1"))
      let first = try await client.accepted(.limit(instrument, .buy, 5, 1))
      try await client.waitUntilFinal(first, timeoutMilliseconds: UInt64(Patience.milliseconds))
      var second: Task<Acceptance, any Error>?
      try await withStalledDisk(server) {
        second = Task { try await client.accepted(.limit(instrument, .buy, 6, 1)) }
        try await eventually("the status shows the commit") { try await reader.status().syncMilliseconds ?? 0 >= 200 }
        #expect(try await reader.order(.dot(first.dot)).status == .open)
        #expect(try await server.loop.submit { server.orders.accepted }.get() == 2)
      }
      let order = try #require(try await second?.value)
      try await client.waitUntilFinal(order, timeoutMilliseconds: UInt64(Patience.milliseconds))
    }
  }

  @Test func aStoppingNodeTakesTheOrdersThatWaitForACommit() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (server, client) = (try cluster.server("n1"), try await cluster.connect("n1"))
      let order = EngineCommand.limit(instrument, .buy, 5, 1)
      var sent: [Task<Acceptance, any Error>] = []
      try await withStalledDisk(server) {
        sent.append(Task { try await client.accepted(order) })
        try await eventually("a commit lasts") { try await client.status().syncMilliseconds ?? 0 >= 100 }
        let before = try await server.loop.submit { server.orders.waitingCommands }.get()
        sent.append(Task { try await client.accepted(order) })
        try await eventually("the second order waits") {
          try await server.loop.submit { server.orders.waitingCommands }.get() > before
        }
        server.stop()
        #expect(try await server.loop.submit { server.isAboutToStop }.get())
      }
      for order in sent { _ = try await order.value }
      _ = try await cluster.waitUntilStopped("n1")
    }
  }

  @Test func theOthersContinueAndItsTablesStayBehindItsJournal() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let server = try await cluster.start("n4", peers: ["n1"], follows: true)
      let instrument = try await cluster.defineInstrument()
      let (client, slow) = (try await cluster.connect("n1"), try await cluster.connect("n4"))
      try await withStalledDisk(server) {
        let order = try await client.accepted(.limit(instrument, .buy, 5, 1))
        try await eventually("the order is final without this disk") { try await slow.status().orders == 1 }
        #expect(try await slow.order(.dot(order.dot), level: .final).status == .open)
        // Each status asks for the tables.
        try await eventually("the tables have had their chance") { try await slow.status().syncMilliseconds ?? 0 > 600 }
        #expect(try await server.loop.submit { server.disk.tables.counts.orders }.get() == 0)
      }
      #expect(try await [client, slow].expectAgreement().orders == 1)
    }
  }

  /// Runs `body` while a buy and a sell are final, and the disk of the observer n4 has only the buy.
  private func withUnstoredSell(_ body: (TestCluster, _ buy: Dot, _ sell: Acceptance) async throws -> Void) async throws
  {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let server = try await cluster.start("n4", peers: ["n1"], follows: true)
      let instrument = try await cluster.defineInstrument()
      let (client, slow) = (try await cluster.connect("n1"), try await cluster.connect("n4"))
      let buy = try await client.accepted(.limit(instrument, .buy, 5, 1))
      try await eventually("the tables have the buy") {
        try await server.loop.submit { server.disk.tables.counts.orders }.get() == 1
      }
      try await withStalledDisk(server) {
        let sell = try await client.accepted(.limit(instrument, .sell, 5, 1))
        try await eventually("the sell is final without this disk") { try await slow.briefStatus().orders == 2 }
        try await body(cluster, buy.dot, sell)
      }
    }
  }

  @Test func aFinalOrderIsNotVoidAtAStalledNode() async throws {
    try await withUnstoredSell { cluster, _, sell in
      let slow = try await cluster.connect("n4")
      #expect(try await slow.waitUntilFinal(sell, timeoutMilliseconds: UInt64(Patience.milliseconds)) >= sell.stamp)
      #expect(try await slow.log(of: sell.dot.origin, from: 1, through: 1).held < sell.dot.sequence)
    }
  }

  @Test func theLogOfAStalledNodeSaysWhatItLacks() async throws {
    try await withUnstoredSell { cluster, _, sell in
      let log = try await rialto("log", cluster.address("n4").description)
      #expect(log.code == 0 && log.output.contains("buy") && log.errors.contains("may be incomplete"), "\(log)")
      let other = try await rialto(
        "log", cluster.address("n4").description, "--origin", sell.dot.origin.int == 0 ? "1" : "0")
      #expect(other.code == 0 && !other.errors.contains("from \(sell.dot.origin)-"), "\(other)")
    }
  }

  @Test func aStalledNodeExplainsAnOrderWithAWarning() async throws {
    try await withUnstoredSell { cluster, buy, _ in
      let story = try await rialto("explain", buy.description, "--to", cluster.address("n4").description)
      #expect(story.code == 0 && story.errors.contains("the tables of n4 are behind"), "\(story)")
    }
  }

  @Test func aStalledNodeDoesNotDiffer() async throws {
    try await withUnstoredSell { cluster, _, _ in
      let diff = try await rialto(
        ["diff", "--deep", "--json"] + ["n1", "n4"].map { try cluster.address($0).description })
      #expect(try diff.json()["verdict"] as? String == "undetermined", "\(diff)")
    }
  }

  @Test func aStalledNodeSendsNoBackupThatLacksFinalEntries() async throws {
    try await withUnstoredSell { cluster, _, _ in
      let slow = try await cluster.connect("n4")
      let error = await #expect(throws: ClientError.self) { try await slow.backup { _ in } }
      #expect(error?.refusalCode == .storage)
    }
  }

  @Test func aStalledNodeStopsAndKeepsWhatItAccepted() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let (client, reader) = (try await cluster.connect("n1"), try await cluster.connect("n1"))
      let order = try await client.accepted(.limit(instrument, .buy, 5, 1))
      try await withStalledDisk(server) {
        let unanswered = Task { try await client.submit([.limit(instrument, .buy, 6, 1)]) }
        defer { unanswered.cancel() }
        try await eventually("a commit is under way") { try await reader.status().syncMilliseconds ?? 0 > 0 }
        #expect(try await cluster.stop("n1") == nil)
        #expect(Store.isInUse(directory: cluster.directory("n1")), "the write may still reach the journal")
      }
      try await eventually("the directory is free") { !Store.isInUse(directory: cluster.directory("n1")) }
      try await cluster.start("n1")
      #expect(try await cluster.connect("n1").order(.dot(order.dot)).status == .open)
    }
  }

  @Test func aStalledNodeLeaves() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (client, slow) = (try await cluster.connect("n1"), try await cluster.connect("n3"))
      try await withStalledDisk(try cluster.server("n3")) {
        _ = try await client.accepted(.limit(instrument, .buy, 5, 1))
        try await eventually("the status shows the commit") { try await slow.status().syncMilliseconds ?? 0 >= 200 }
        try await slow.leaveCluster()
        #expect(try await cluster.waitUntilStopped("n3") == nil)
        try await expectWriters(cluster, ["n1", "n2"], of: ["n1", "n2"])
      }
    }
  }

  /// A node promises only while its own log is durable.
  @Test func aSteadyFlowBecomesFinalOnASlowDisk() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      try await client.slowSyncs(milliseconds: 30)
      try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask {
          while !Task.isCancelled {
            Task { try await client.submit([.limit(instrument, .buy, 5, 1)]) }
            try? await Task.sleep(for: .milliseconds(5))
          }
        }
        defer { group.cancelAll() }
        try await eventually("orders become final meanwhile") { try await client.status().orders >= 50 }
      }
    }
  }
}
