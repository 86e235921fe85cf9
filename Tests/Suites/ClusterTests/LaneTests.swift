import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import Gateway
@testable import RialtoClient
@testable import Server

/// Several accounts on one connection.
@Suite(.takesTurns, .endsIfItHangs) struct LaneTests {
  private func lane(_ account: UInt64, of client: RialtoClient) async throws -> RialtoClient {
    let link = client.link
    let lane = try await link.channel.eventLoop.submit { link.openLane(for: AccountID(account)) { _ in } }.get()
    return try #require(lane)
  }

  private func refusal(_ outcome: Outcome) -> RefusalCause? {
    if case .refused(let refusal) = outcome { refusal.cause } else { nil }
  }

  @Test func eachHasItsOwnAccountAndSubscriptions() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (instrument, first) = (try await cluster.defineInstrument(), try await cluster.connect("n1"))
      let (seven, eight) = (try await lane(7, of: first), try await lane(8, of: first))
      let order = EngineCommand.limit(instrument, .buy, 5, 1, account: 7)
      try await seven.accepted(order)
      #expect(try await refusal(eight.submit([order])[0]) == .wrongAccount)
      #expect(try await [seven.openOrders().count, eight.openOrders().count] == [1, 0])

      for _ in 0..<Server.ClientSession.subscriptionsMax { _ = try await seven.follow(.accountOrders) { _ in } }
      await #expect(throws: ClientError.self) { try await seven.follow(.accountOrders) { _ in } }
      _ = try await eight.follow(.accountOrders) { _ in }
      await seven.close()
      try await eight.ping()
      let server = try cluster.server("n1")
      #expect(try await server.loop.submit { server.sessions.all.map(\.link.lanes.count).max() }.get() == 2)
      await first.close()
      #expect(eight.isClosed)
    }
  }

  @Test func aKeyGainsNoRightsAndFewLanes() async throws {
    let key = AccountKey(
      key: "bot", secret: Array("a secret of the bot".utf8), account: AccountID(7), scopes: [.read, .trade])
    try await withSecureCluster(1, keys: [key]) { cluster in
      let first = try await RialtoClient.connect(
        to: cluster.address("n1"), account: key.account, credential: Credential(key))
      var lanes = [try await lane(8, of: first)]
      #expect(try await refusal(lanes[0].submit([.cancelAll(CancelAll(account: AccountID(8)))])[0]) == .wrongAccount)
      let reply = Reply<Void>()
      _ = lanes[0].link.outbox.put(.follow(id: 1, { .followAccount(request: $0, after: 0) }, { _ in }, reply))
      await #expect(throws: ClientError.self) { try await reply.value() }
      while lanes.count < ClientSessions.confinedLanesMax {
        lanes.append(try await lane(7, of: first))
        try await lanes.last?.ping()
      }
      await #expect(throws: ClientError.goodbye("this connection may have at most 4 lanes")) {
        try await lane(7, of: first).ping()
      }
      for lane in lanes + [first] { try await lane.ping() }
    }
  }

  @Test func onlyTheLaneThatFillsTheQueueIsDropped() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (server, first) = (try cluster.server("n1"), try await cluster.connect("n1"))
      let (greedy, modest) = (try await lane(7, of: first), try await lane(8, of: first))
      for lane in [greedy, modest] { try await lane.ping() }
      // Nothing is flushed during one task of the loop.
      try await server.loop.submit {
        let lanes = server.sessions.all.first { $0.link.lanes.count == 3 }?.link.lanes
        let filler = Response.unknown(type: 0x5f, Array(repeating: 0, count: 200_000))
        for _ in 0..<2 * Limits.clientQueueBytesMax / 200_000 { lanes?[1]?.send(filler) }
        lanes?[2]?.send(filler)
      }.get()
      try await modest.ping()
      #expect(greedy.isClosed && !first.isClosed)
    }
  }

  @Test(arguments: [true, false])
  func aStreamResumesAtAnotherNodeOrBeginsAgain(remembers: Bool) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let (instrument, direct) = (try await cluster.defineInstrument(), try await cluster.connect("n2", account: 7))
      let follower = try await Follower(at: cluster.address("n1"))
      try await eventually("it has opened") { follower.reported == ["opened 0"] }
      try await cluster.partition([["n1"], ["n2", "n3"]])
      for price: Int64 in 1...3 {
        let order = try await direct.accepted(.limit(instrument, .buy, price, 1, account: 7))
        try await direct.waitUntilFinal(order, timeoutMilliseconds: ClientLimits.waitMillisecondsMax)
      }
      let server = try cluster.server("n2")
      try await server.loop.submit {
        server.runtime.publishFinal()
        if !remembers { server.followers.removeAll() }
      }.get()
      follower.addresses.withLock { $0 = [server.address] }
      let expected = ["opened 0", "interrupted"] + (remembers ? ["1", "2", "3", "resumed"] : ["opened 3"])
      try await eventually("it has moved") { follower.reported.count >= expected.count }
      #expect(follower.reported == expected)
      await follower.close()
    }
  }

  /// Subscribes to account 7 on a shared connection.
  private final class Follower: @unchecked Sendable {
    let addresses: Mutex<[Address]>
    private let events = Mutex<[String]>([])
    private let executor = LoopExecutor(MultiThreadedEventLoopGroup.singleton.next())
    private var connection: SharedConnection?
    private var lane: AccountLane?

    var reported: [String] { events.withLock { $0 } }

    init(at address: Address) async throws {
      addresses = Mutex([address])
      connection = SharedConnection(
        to: .any { self.addresses.withLock { $0 } }, name: "test", credential: nil, on: executor.loop,
        patienceMilliseconds: Patience.milliseconds, onEvent: { _ in })
      try await Task(executorPreference: executor) { [self] in
        connection?.start()
        try await connection?.node()
        lane = connection?.open(AccountID(7), onUpdates: { _ in }, onEvent: record)
      }.value
    }

    private func record(_ event: AccountFeedEvent) {
      var words = ["\(event)"]
      if case .opened(let orders, _, _) = event { words = ["opened \(orders.count)"] }
      if case .entries(let entries) = event {
        words = entries.flatMap(\.events).map { "\($0.order.detail.priceTicks)" }
      }
      events.withLock { $0 += words }
    }

    func close() async { await Task(executorPreference: executor) { await self.connection?.close() }.value }
  }
}
