import Foundation
import OrderBook
import Primitives
import Replica
import RialtoClient
import Runtime
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// A node's journal syncs slowly, or not at all.
@Suite(.takesTurns, .endsIfItHangs) struct SlowDiskTests {
  @Test func aStalledNodeAnswersReadsButAcceptsNothing() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let (client, reader) = (try await cluster.connect("n1"), try await cluster.connect("n1"))
      let first = try await client.accepted(.limit(instrument, .buy, 5, 1))
      try await client.waitUntilFinal(first, timeoutMilliseconds: UInt64(Patience.milliseconds))
      var second: Task<Acceptance, any Error>?
      try await server.withStalled(.journal) {
        second = Task { try await client.accepted(.limit(instrument, .buy, 6, 1)) }
        try await eventually("the status shows the commit") { try await reader.status().syncMilliseconds >= 200 }
        #expect(try await reader.order(.dot(first.dot)).status == .open)
        #expect(try await server.loop.submit { server.orders.accepted }.get() == 2)
      }
      let order = try #require(try await second?.value)
      try await client.waitUntilFinal(order, timeoutMilliseconds: UInt64(Patience.milliseconds))
    }
  }

  /// Here the end of a commit makes the order final, and no turn follows. A heartbeat can do the same.
  @Test func aReadSeesWhatBecameFinalSinceTheLastTurn() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1", account: 7)
      let order = EngineCommand.limit(instrument, .buy, 5, 1, account: 7)
      try await eventually("the disk is idle") {
        try await server.loop.submit { () -> Bool in
          guard server.runtime.isDiskIdle else { return false }
          server.driver.callbacks = .init(turn: { server.outbox.flush() }, tickPauseMilliseconds: { 5 })
          server.disk.syncer.delayMilliseconds = 300
          let submission = Submission(session: SessionID(.max), firstRequest: 1, commands: [order], wantsReports: false)
          server.runtime.input(.submit(submission))
          server.runtime.endTurn()
          server.disk.syncer.delayMilliseconds = 0
          if server.runtime.isCommitting, server.disk.finishCommit(waiting: nil) == .durable {
            server.runtime.commitEnded()
          }
          #expect(server.replica.finalRunCount > 0)
          return true
        }.get()
      }
      let open = try await client.openOrders(level: .final)
      try await server.loop.submit { server.takeTurns() }.get()
      #expect(open.count == 1)
    }
  }

  @Test func aStoppingNodeTakesTheOrdersThatWaitForACommit() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (server, client) = (try cluster.server("n1"), try await cluster.connect("n1"))
      let order = EngineCommand.limit(instrument, .buy, 5, 1)
      var sent: [Task<Acceptance, any Error>] = []
      try await server.withStalled(.journal) {
        sent.append(Task { try await client.accepted(order) })
        try await eventually("a commit lasts") { try await client.status().syncMilliseconds >= 100 }
        let before = try await server.loop.submit { server.orders.waitingCommands }.get()
        sent.append(Task { try await client.accepted(order) })
        try await eventually("the second order waits") {
          try await server.loop.submit { server.orders.waitingCommands }.get() > before
        }
        server.stop()
        #expect(try await server.loop.submit { server.life.isAboutToStop }.get())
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
      try await server.withStalled(.journal) {
        let order = try await client.accepted(.limit(instrument, .buy, 5, 1))
        try await eventually("the order is final without this disk") { try await slow.status().orders == 1 }
        #expect(try await slow.order(.dot(order.dot), level: .final).status == .open)
        // Each status asks for the history tables.
        try await eventually("the tables have had their chance") { try await slow.status().syncMilliseconds > 600 }
        #expect(try await server.loop.submit { server.disk.history.counts.orders }.get() == 0)
      }
      #expect(try await [client, slow].expectAgreement().orders == 1)
    }
  }

  @Test func theLogWarnsOnlyOfMissingEntriesThatItWouldPrint() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let server = try await cluster.start("n4", peers: ["n1"], follows: true)
      let instrument = try await cluster.defineInstrument()
      let (client, slow) = (try await cluster.connect("n1"), try await cluster.connect("n4"))
      try await client.settled(.limit(instrument, .buy, 5, 1))
      _ = try await [client, slow].rested()
      let stored = try await server.loop.submit { server.disk.history.historyPosition }.get()
      try await server.withStalled(.journal) {
        let sell = try await cluster.connect("n2").accepted(.limit(instrument, .sell, 5, 1))
        try await slow.waitUntilFinal(sell, timeoutMilliseconds: UInt64(Patience.milliseconds))
        let ranges = [("--to", "\(stored)", false), ("--to", "\(sell.stamp)", true), ("--origin", "n1", false)]
        try await ranges.concurrently { option, value, lacksSell in
          let log = try await rialto("log", "\(slow.address)", option, value)
          #expect(log.code == 0 && log.output.contains("buy"), "\(log)")
          #expect(log.errors.contains("entries from \(sell.dot.origin)-") == lacksSell, "\(option) \(value): \(log)")
        }
      }
    }
  }

  @Test func aStalledNodeStopsAndKeepsWhatItAccepted() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let (client, reader) = (try await cluster.connect("n1"), try await cluster.connect("n1"))
      let order = try await client.accepted(.limit(instrument, .buy, 5, 1))
      try await server.withStalled(.journal) {
        let unanswered = Task { try await client.submit([.limit(instrument, .buy, 6, 1)]) }
        defer { unanswered.cancel() }
        try await eventually("a commit is in flight") { try await reader.status().syncMilliseconds > 0 }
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
      try await cluster.server("n3").withStalled(.journal) {
        _ = try await client.accepted(.limit(instrument, .buy, 5, 1))
        try await eventually("the status shows the commit") { try await slow.status().syncMilliseconds >= 200 }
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
