import Glibc
import NIOCore
import NIOPosix
import OrderBook
import Primitives
import TestSupport
import Testing
import Wire

@testable import RialtoClient

/// The information that a client receives from its node besides answers to orders, such as the node's time.
@Suite(.takesTurns, .endsIfItHangs)
struct NodeClockTests {
  private static func status(clock: UInt64) -> NodeStatus {
    var status = NodeStatus(
      name: "a", nodeID: "", clusterID: "", origin: 0, view: 1, entries: 0, orders: 0, fills: 0, applied: 0,
      tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
      uptimeSeconds: 0, version: "")
    status.clockMilliseconds = clock
    return status
  }

  private static func clock(_ reported: UInt64) async throws -> NodeClock {
    var found: NodeClock?
    try await withClient(script: { request, connection in
      guard case .query(let number, .briefStatus) = request, let answer = QueryAnswer.status(status(clock: reported))
      else {
        return
      }
      connection.send(.answer(request: number, answer))
    }) { client, _ in found = try await client.clock() }
    return try #require(found)
  }

  @Test func aNodesTimeContinuesFromWhereItWas() async throws {
    let clock = try await Self.clock(1_000)
    let first = clock.nowMilliseconds
    #expect(first >= 1_000)
    while clock.nowMilliseconds < first + 5 { await Task.yield() }
    // This machine's clock shows a later year.
    #expect(clock.machineAheadMilliseconds > 1_500_000_000_000)
  }

  @Test func rejectionsAreFollowedWithoutTheRest() async throws {
    let update = OrderUpdate(
      entry: Dot("1-4")!, state: .rejected, reason: RejectCause.notOpen.rawValue, flags: .final)
    try await withClient(script: { request, connection in
      guard case .subscribe(let subscribe) = request else { return }
      connection.send(.answer(request: subscribe.request, .subscribed))
      connection.send(.updates([update]))
    }) { client, node in
      try await client.followRejections()
      #expect(
        node.asked == [
          .ownUpdates(false), .subscribe(SubscribeRequest(request: 1, symbol: nil, content: .ownRejections)),
        ])
      for await reported in client.updates {
        #expect(reported == update)
        break
      }
    }
  }

  @Test func rejectionsStandAlone() throws {
    for (content, symbol, isFine) in [
      (SubscribeRequest.Content.ownRejections, nil, true), (.ownRejections, Symbol("A"), false),
      ([.ownRejections, .trades], nil, false),
    ] as [(SubscribeRequest.Content, Symbol?, Bool)] {
      var writer = ByteWriter()
      Request.subscribe(SubscribeRequest(request: 5, symbol: symbol, content: content)).write(to: &writer)
      let body = Array(writer.bytes.dropFirst(5))
      let found = try? AnyMessage.decode(type: Request.Kind.subscribe.rawValue, body: body)
      #expect((found != nil) == isFine)
    }
  }

  @Test func errorsOfTheSystemAreWords() {
    #expect(ErrorText.words(IOError(errnoCode: ECONNRESET, reason: "read(descriptor:)")) == "Connection reset by peer")
    #expect(ErrorText.words(ChannelError.ioOnClosedChannel) == "the connection was closed")
    #expect(ErrorText.words(ClientError.tooManyWaiting) == ClientError.tooManyWaiting.description)
  }
}
