import EventLog
import Foundation
import OrderBook
import Primitives
import RialtoClient
import Storage
import TestSupport
import Testing

@testable import Server

/// History tables that are derived from the stored log equal history tables that are written from memory.
@Suite(.takesTurns, .endsIfItHangs) struct HistoryBehindTests {
  private func orders(_ cluster: TestCluster, _ name: String) throws -> [OrderState] {
    let store = try Store.openReadOnly(directory: cluster.directory(name))
    defer { store.close() }
    var found: [OrderState] = []
    for origin in cluster.names.indices {
      for sequence in 1...store.heads[OriginIndex(UInt32(origin)), default: Head(sequence: 1, hash: .zero)].sequence {
        if let order = try store.order(Dot(origin: OriginIndex(UInt32(origin)), sequence: sequence)) {
          found.append(order)
        }
      }
    }
    return found
  }

  @Test func tablesOfANodeThatKeepsNothingInMemory() async throws {
    try await withCluster(3) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1, historyBacklogMax: 3)
      try await cluster.start("n3", peers: ["n1"], historyBacklogMax: 3)
      let instrument = try await cluster.defineInstrument()
      for round in 1...3 as ClosedRange<UInt64> {
        var flow = TestFlow(instrument, seed: round)
        for name in cluster.names { try await flow.run(150, to: try await cluster.connect(name)) }
        var clients: [RialtoClient] = []
        for name in cluster.names { clients.append(try await cluster.connect(name)) }
        _ = try await clients.expectAgreement()
        // One that is told to stop while it is behind resumes from there.
        if round == 2 {
          try await flow.run(150, to: clients[0])
          #expect(try await cluster.stop("n2") == nil)
          try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1, historyBacklogMax: 3)
        }
      }
      #expect(cluster.log.contains("history tables are lagging"))
      #expect(cluster.log.contains("history tables have caught up"))
      for name in cluster.names { #expect(try await cluster.stop(name) == nil) }
      let expected = try orders(cluster, "n1")
      #expect(expected.count > 1_000)
      #expect(try orders(cluster, "n2") == expected)
      #expect(try orders(cluster, "n3") == expected)
    }
  }
}

@Suite(.takesTurns) struct HistoryBacklogTests {
  @Test func tinyRunsAreMergedAndAPrefixEndsAtItsKey() {
    var (backlog, whole) = (HistoryBacklog(), AppliedRun())
    for sequence in 1...5_000 as ClosedRange<UInt64> {
      let dot = Dot(origin: OriginIndex(0), sequence: sequence)
      let entry = Entry(stamp: Stamp(sequence), payload: .command(.tick))
      let events = [EngineEvent](repeating: .accepted(order: dot), count: Int(sequence % 3))
      var run = AppliedRun()
      run.append(dot: dot, entry: entry, events: events)
      whole.append(dot: dot, entry: entry, events: events)
      backlog.append(run)
    }
    #expect(backlog.runs.map(\.items.count) == [2_048, 2_048, 904])
    let events = backlog.runs.flatMap { run in run.items.indices.map { run.events(at: $0) } }
    #expect(events == whole.items.indices.map { whole.events(at: $0) })
    func key(_ sequence: Int) -> OrderKey { whole.items[sequence - 1].key }
    let fitting = [1, backlog.words / 2, .max].map { backlog.count(after: key(48), wordsMax: $0) }
    #expect(fitting == [2_000, 4_048, 4_952])
    _ = backlog.forget(through: key(2_500))
    #expect(backlog.runs.count == 2 && backlog.count(after: key(2_500)) == 2_500)
    let part = backlog.prefix(through: key(3_000))
    #expect([2_500, 3_000, 4_500].map { part.count(after: key($0)) } == [500, 0, 0])
  }
}

/// A busy node's long batches are written to the history tables in several short runs.
@Suite(.takesTurns, .endsIfItHangs) struct BacklogReplayTests {
  @Test func whatABatchGivesIsWrittenInSeveralRuns() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      var flow = TestFlow(instrument, seed: 1)
      let outcomes = try await client.submit((0..<2_000).map { _ in flow.order().command })
      #expect(outcomes.allSatisfy { if case .accepted = $0 { true } else { false } })
      _ = try await [client].expectAgreement()
      #expect(try await cluster.stop("n1") == nil)
      let identity = try Store.openReadOnly(directory: cluster.directory("n1")).identity
      let store = try Store.open(directory: cluster.directory("n1"), identity: identity)
      defer { store.close() }
      let (whole, hash, final) = (
        store.reader.counts(), try store.reader.tradesHash().hash, store.reader.historyPosition
      )
      #expect(whole.orders == 2_000)
      try store.history.eraseHistory()
      let start = HashChain.start(
        cluster: cluster.genesis.clusterID, origin: Origin(node: identity.node, incarnation: 0), SHA256())
      var backlog = HistoryBacklog()
      backlog.fallBehind()
      backlog.skip(through: final, keeps: false)
      var writer = BacklogWriter()
      var (runs, written): (UInt64, UInt64) = (0, 0)
      while try writer.writeRun(of: backlog, to: store, chainStarts: [start], atMost: 100) {
        #expect(store.reader.counts().entries <= written + 100)
        (runs, written) = (runs + 1, store.reader.counts().entries)
      }
      #expect(runs >= whole.entries / 100 && store.reader.counts() == whole)
      #expect(try store.reader.tradesHash().hash == hash && store.reader.historyPosition == final)
    }
  }
}

/// While the history tables lag, a node refuses the queries that only those tables can answer.
@Suite(.takesTurns, .endsIfItHangs) struct HistoryLagAnswerTests {
  @Test func whatIsNotKnownIsRefused() async throws {
    try await withCluster(1) { cluster in
      // Everything that is final is left to the log, which is read when there is time.
      try await cluster.start("n1", historyBacklogMax: 0)
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let sell = try await client.accepted(.limit(instrument, .sell, 1_000, 5, account: 1, id: ClientOrderID(1)))
      _ = try await client.accepted(.limit(instrument, .buy, 1_000, 5, account: 1, id: ClientOrderID(2)))
      try await eventually("it is filled for good") { () async throws -> Bool in
        do {
          let found = try await client.order(.dot(sell.dot))
          #expect(found.status != .pending, "it is in the book, or was")
          return found.isFinal && found.status == .filled && found.filledLots == 5
        } catch ClientError.requestRefused(let refusal) {
          #expect(refusal.cause == .busy, "it was accepted")
          return false
        }
      }
    }
  }
}
