import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

/// A client that sends queries but does not read the answers costs the node a bounded amount of memory, and does not
/// affect other clients.
@Suite(.runsAlone, .needsOptimisedCode, .endsIfItHangs) struct SlowClientTests {
  static let levels = 2_000

  /// A node in a process of its own, so that its memory can be seen, with a deep book.
  private func withDeepBook(_ body: (RialtoProcess, ReplicaSource, Dot) async throws -> Void) async throws {
    try await withCluster(1) { cluster in
      let process = try cluster.launch("n1")
      let source = ReplicaSource(process, try await process.connect(clusterID: cluster.genesis.clusterID))
      let instrument = try await source.ask { client in
        try await client.accepted(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      }
      var commands: [EngineCommand] = []
      for index in 0..<Int64(Self.levels) {
        commands.append(.limit(instrument, .buy, 1_000_000_000 - index * 1_000_000 / 2, 1 << 40))
        commands.append(.limit(instrument, .sell, 2_000_000_000 + index * 1_000_000, 1 << 40))
      }
      for start in stride(from: 0, to: commands.count, by: 100) {
        let some = Array(commands[start..<start + 100])
        _ = try await source.ask { try await $0.submit(some) }
      }
      _ = try await source.ask { try await [$0].quiet() }
      try await body(process, source, instrument)
      process.signal(SIGTERM)
      #expect(try await process.exitCode() == 0)
    }
  }

  /// Sends `request(n)` for ever, reads nothing, until the node is done with this client.
  private func flood(
    _ process: RialtoProcess, _ source: ReplicaSource, _ request: (UInt64) -> [Request]
  ) async throws {
    let before = try process.residentBytes()
    var most = before
    let raw = try await process.rawClient()
    var number: UInt64 = 1
    var rest: [UInt8] = []
    try await eventually("the stalled client is dropped", seconds: 300) {
      for _ in 0..<200 {
        if rest.isEmpty {
          var writer = ByteWriter()
          for request in request(number) { request.write(to: &writer) }
          rest = writer.bytes
          number += 1
        }
        guard let sent = raw.sendWhatFits(rest) else { return true }
        rest.removeFirst(sent)
        if !rest.isEmpty { break }
      }
      // Others are served all the while.
      try await source.ask { try await $0.ping() }
      most = max(most, try process.residentBytes())
      return process.errors.contains("slow client dropped")
    }
    try await eventually("it says so") { process.errors.contains("slow client dropped") }
    let grown = most - before
    #expect(grown < 4 * Limits.clientQueueBytesMax, "\(grown >> 20) MiB more")
    // It is over for this one, whether it reads now or not.
    if case .refused = try await raw.end() { Issue.record("refused after the handshake") }
    try await source.ask { try await $0.ping() }
  }

  @Test func whoAsksAndDoesNotReadIsDropped() async throws {
    try await withDeepBook { process, source, instrument in
      try await flood(process, source) { number in
        [.query(request: number, .book(TestCluster.symbol, depth: Self.levels, .tentative))]
      }
      try await source.ask { try await $0.accepted(.limit(instrument, .buy, 1, 1)) }
    }
  }

  @Test func aSubscriberThatDoesNotReadIsDropped() async throws {
    try await withDeepBook { process, source, instrument in
      try await flood(process, source) { number in
        // Each subscription begins with the whole book.
        let subscribe = SubscribeRequest(request: number, symbol: TestCluster.symbol, content: .levels)
        return [.subscribe(subscribe), .unsubscribe(subscription: number)]
      }
      try await source.ask { try await $0.accepted(.limit(instrument, .buy, 1, 1)) }
    }
  }

  @Test func aStalledClientIsToldWhy() async throws {
    try await withDeepBook { process, source, _ in
      var writer = ByteWriter()
      for number in 1...2_000 as ClosedRange<UInt64> {
        Request.query(request: number, .book(TestCluster.symbol, depth: Self.levels, .tentative)).write(
          to: &writer)
      }
      // The goodbye stands behind everything that waited, and the node waits a second for that to be read: again if
      // this was not fast enough.
      let reason = try await eventually("a goodbye") { () -> String? in
        let raw = try await process.rawClient()
        let before = process.errors.ranges(of: "slow client dropped").count
        raw.send(writer.bytes)
        try await eventually("it is dropped") { process.errors.ranges(of: "slow client dropped").count > before }
        guard case .goodbye(let reason) = try await raw.end() else { return nil }
        return reason
      }
      #expect(reason.contains("too slow: 16 MiB wait to be read"))
      try await source.ask { try await $0.ping() }
      #expect(process.isRunning)
    }
  }
}

/// A second client, which the node must keep serving during the test.
///
/// The library disconnects from a node that sends nothing for 15 s, which can happen on a busy machine without any
/// fault. This client then reconnects and retries. All queries in these tests are safe to repeat.
private final class ReplicaSource {
  private let process: RialtoProcess
  private var client: RialtoClient

  init(_ process: RialtoProcess, _ client: RialtoClient) {
    self.process = process
    self.client = client
  }

  @discardableResult
  func ask<Value>(_ body: (RialtoClient) async throws -> Value) async throws -> Value {
    try await eventually("others are served") {
      do {
        return try await body(client)
      } catch ClientError.connectionLost {
        client = try await process.connect()
        return nil
      }
    }
  }
}
