import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import RialtoClient

/// An account's feed delivers each entry exactly once when a new subscription replaces a lost one.
@Suite(.takesTurns) struct AccountFeedTests {
  private static let open = AccountUpdate.open([], isTruncated: false, trades: 0, through: .zero)
  /// Two entries share a stamp, and the third comes in two parts.
  private static let entries = [(1, 10, false), (2, 20, false), (3, 20, true), (3, 20, false), (4, 30, false)].map {
    AccountEntry(entry: Dot(origin: OriginIndex(0), sequence: $0), stamp: Stamp($1), isTruncated: $2)
  }

  private func at(_ entries: UInt64) -> FeedPosition { FeedPosition(entries: entries, stamp: .zero) }

  private func liveFeed() -> AccountFeed {
    var feed = AccountFeed()
    feed.buffer(Self.open)
    #expect(feed.release(at: at(0)) == [.opened([], through: .zero)])
    return feed
  }

  @Test func everyEntryComesOnceWhereverTheConnectionEnds() throws {
    // Each part, and after each whole entry its position.
    let frames = Self.entries.flatMap { $0.isTruncated ? [($0, false)] : [($0, false), ($0, true)] }
    for end in 0...frames.count {
      var (feed, events) = (liveFeed(), [AccountFeedEvent]())
      for (entry, isPosition) in frames[..<end] {
        if isPosition {
          events += feed.release(at: at(entry.entry.sequence))
        } else {
          feed.buffer(.entries([entry]))
        }
      }
      #expect(feed.interrupt(reported: nil) == [.interrupted])
      let after = try #require(feed.position).entries
      feed.buffer(.entries(Self.entries.filter { $0.entry.sequence > after }))
      events += feed.release(at: at(4))
      let reported = events.flatMap { event -> [AccountEntry] in if case .entries(let some) = event { some } else { [] }
      }
      #expect(reported == Self.entries && events.last == .resumed, "after \(end) frames")
    }
  }

  @Test func aLongRunStaysEncodedAndIsLostWhole() throws {
    var feed = liveFeed()
    let updates = Self.entries.map { AccountUpdate.entries([$0]).bytes }
    let reported: [AccountFeedEvent] = [.entries(Array(Self.entries[..<2])), .moreEntries(Array(updates[2...]))]
    for bytes in updates { try feed.buffer(bytes: bytes) }
    _ = feed.interrupt(reported: nil)
    for expected in [reported + [.resumed], reported] {
      for bytes in updates { try feed.buffer(bytes: bytes) }
      #expect(feed.release(at: at(4)) == expected)
    }
  }

  @Test func thePositionOfTheConnectionCountsOnlyOnceTheFeedHasCaughtUp() {
    var feed = liveFeed()
    _ = feed.interrupt(reported: at(7))
    #expect(feed.position == at(7))
    #expect(feed.interrupt(reported: at(9)).isEmpty)
    #expect(feed.position == at(7))
  }

  @Test func theFramesHaveTheirDocumentedBytes() throws {
    let requests: [(Request, [UInt8])] = [
      (.lane(300, AccountID(7)), [0x26, 0xac, 2, 7]), (.closeLane, [0x27]),
      (.followAccount(request: 3, after: nil), [0x28, 3, 0]), (.followAccount(request: 3, after: 9), [0x28, 3, 1, 9]),
    ]
    let responses: [(Response, [UInt8])] = [
      (.lane(5), [0x48, 5]), (.position(subscription: 3, nil), [0x49, 3, 0]),
      (.position(subscription: 0, FeedPosition(entries: 9, stamp: Stamp(4))), [0x49, 0, 1, 9, 4]),
    ]
    for (request, bytes) in requests {
      var writer = ByteWriter()
      request.write(to: &writer)
      #expect(Array(writer.bytes.dropFirst(4)) == bytes)
      let read = try bytes.decode { reader throws(CodecError) in try Request.read(reader.readByte("type"), &reader) }
      #expect(read == request)
    }
    for (response, bytes) in responses {
      var writer = ByteWriter()
      response.write(to: &writer)
      #expect(Array(writer.bytes.dropFirst(4)) == bytes)
      let read = try bytes.decode { reader throws(CodecError) in try Response.read(reader.readByte("type"), &reader) }
      #expect(read == response)
    }
  }

  @Test func whatANodeHasWithdrawnIsNotResumed() {
    var feed = liveFeed()
    feed.distrust()
    _ = feed.interrupt(reported: at(7))
    #expect(feed.position == nil)
    feed.buffer(Self.open)
    #expect(feed.release(at: at(8)) == [.opened([], through: .zero)])
  }
}

/// Commands that the previous node accepted, but whose final entries had not arrived when the connection was lost.
@Suite(.takesTurns, .endsIfItHangs) struct AwaitedCommandTests {
  private final class Waiter: FinalityWaiter {
    var isAwaited = true
    func noteRepeat() {}
  }

  private actor Trader {
    private let executor: any SerialExecutor
    private let connection: SharedConnection
    private var lane: AccountLane?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(_ addresses: [Address]) {
      let loop = MultiThreadedEventLoopGroup.singleton.next()
      executor = loop.executor
      connection = SharedConnection(
        to: .any { addresses }, name: "test", credential: nil, on: loop, patienceMilliseconds: 60_000, onEvent: { _ in }
      )
    }

    /// - Returns: the positions of the commands, each time that one is accepted.
    func submit(_ commands: [EngineCommand]) async throws -> AsyncStream<Int> {
      let (accepted, writer) = AsyncStream.makeStream(of: Int.self)
      connection.start()
      try await connection.node()
      lane = connection.open(AccountID(7), onUpdates: { _ in }, onEvent: { _ in })
      for (position, command) in commands.enumerated() {
        let waiter = Waiter()
        lane?.submit([command], for: waiter, until: .distantFuture) { outcome, _ in
          if case .accepted = outcome { writer.yield(position) } else { waiter.isAwaited = false }
        }
      }
      return accepted
    }

    func close() async { await connection.close() }
  }

  private func node(isCaughtUp: Bool) async throws -> StandInNode {
    try await StandInNode { request, link, _ in
      if case .subscribe(let subscribe) = request { link.send(.answer(request: subscribe.request, .subscribed)) }
      if case .followAccount(let number, _) = request {
        let open = AccountUpdate.open([], isTruncated: false, trades: 0, through: .zero)
        link.send(.answer(request: number, .subscribed))
        link.send(.answer(request: number, .record(open.bytes)))
        link.send(.position(subscription: number, FeedPosition(entries: 0, stamp: .zero)))
      }
      guard case .query(let number, .finality) = request, isCaughtUp else { return false }
      link.send(.answer(request: number, .finality(Stamp(9_000))))
      return true
    }
  }

  @Test(arguments: [true, false])
  func aCancelAllIsSentAgainOnlyIfItCannotBecomeFinal(isCaughtUp: Bool) async throws {
    let (first, second) = (try await node(isCaughtUp: true), try await node(isCaughtUp: isCaughtUp))
    second.set { $0.isDead = true }
    let trader = Trader([first.address, second.address])
    let cancel = Cancel(account: AccountID(7), target: .client(ClientOrderID(1)))
    var accepted = try await trader.submit([.cancelAll(CancelAll(account: AccountID(7))), .cancel(cancel)])
      .makeAsyncIterator()
    #expect(await [accepted.next(), accepted.next()] == [0, 1])
    second.set { $0.isDead = false }
    first.set { $0.isDead = true }
    #expect(await accepted.next() == (isCaughtUp ? 0 : 1))
    #expect(second.commands.count == (isCaughtUp ? 2 : 1))
    await trader.close()
  }
}

extension AccountFeed {
  fileprivate mutating func release(at reached: FeedPosition) -> [AccountFeedEvent] {
    var events: [AccountFeedEvent] = []
    release(at: reached, into: &events)
    return events
  }
}
