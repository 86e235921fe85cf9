import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Commands
@testable import Reports
@testable import RialtoPeer
@testable import Server

/// The messages and decisions of `rialto peer`, given the status outlines of its node.
@Suite(.takesTurns) struct PeerStoryTests {
  /// - Parameter others: a name in capitals is not connected.
  private func outline(_ others: [String], isMember: Bool = true, books: [(UInt64, Int)] = []) -> NodeOutline {
    var outline = NodeOutline()
    outline.others = others.map { .init(name: $0.lowercased(), isWriter: true, isConnected: $0 == $0.lowercased()) }
    (outline.isMember, outline.refusal) = (isMember, isMember ? nil : "not yet")
    outline.books = books.map { .init(checkpoint: $0, hash: Self.hash($0), attestations: $1) }
    return outline
  }

  private static func hash(_ checkpoint: UInt64) -> Hash256 { SHA256().hash([UInt8(checkpoint)]) }

  @Test func aJoinerSkipsTheViewsBeforeItsOwn() {
    var story = PeerStory(found: ["n2"])
    #expect(story.lines(for: outline(["N1"], isMember: false)) == [])
    var next = outline(["n2"], isMember: false)
    (next.view, next.leases, next.entries) = (3, 1, 40)
    #expect(story.lines(for: next) == ["took the join mutex"])
    (next.view, next.isMember, next.refusal, next.entries) = (4, true, nil, 42)
    #expect(story.lines(for: next) == ["joined n2, and released the join mutex", "fetched 42 entries"])
  }

  @Test func peersComeAndGo() {
    var story = PeerStory(found: [])
    let steps: [([String], [String])] = [
      ([], []), (["N2"], ["n2 joined: 2 members"]), (["n2"], []), (["N2"], ["n2 is unreachable; it stays a member"]),
      (["N2"], []), (["n2", "n3"], ["n2 is back", "n3 joined: 3 members"]), (["n3"], ["n2 left: 2 members"]),
    ]
    for (others, lines) in steps { #expect(story.lines(for: outline(others)) == lines) }
  }

  @Test func aBookWaitsForAttestationsUntilTheNextOneIsDue() {
    var story = PeerStory(found: ["n2", "n3"])
    func lines(_ books: (UInt64, Int)...) -> [String] { story.lines(for: outline(["n2", "n3"], books: books)) }
    func line(_ checkpoint: UInt64, _ count: Int) -> String {
      "book \(Self.hash(checkpoint).prefix(8)): \(count) of 3 peers agree" + (count < 3 ? ", 1 not compared" : "")
    }
    _ = lines()
    #expect(lines((6, 2), (11, 2)) == [])
    #expect(lines((6, 3), (11, 3), (12, 3)) == [line(11, 3)])
    #expect(lines((11, 3), (12, 3), (14, 3), (15, 1)) == [])
    #expect(lines((14, 3), (15, 2), (19, 2), (20, 1)) == [line(15, 2)])
    for (checkpoint, count): (UInt64, Int) in [(20, 1), (25, 0)] {
      #expect(
        lines((checkpoint, count), (checkpoint + 5, 0)) == ["book \(Self.hash(checkpoint).prefix(8)): not compared"])
    }
  }

  @Test func aVerdictIsShownOnceAndAPartitionOnlyIfItLasts() {
    var watch = VerdictWatch()
    let kinds: [ClusterVerdict.Kind] = [
      .good, .partitioned, .good, .partitioned, .partitioned, .behind, .good, .wrong, .wrong, .repaired, .good,
    ]
    let shown = kinds.indices.filter { !watch.lines(for: ClusterVerdict(kinds[$0])).isEmpty }
    #expect(shown == [4, 6, 7, 9])
  }

  @Test func aPeerLeavesOnlyIfTheOthersKeepAQuorum() {
    #expect(PeerDeparture.obstacle(outline([])) == .last)
    #expect(PeerDeparture.obstacle(outline(["n1"], isMember: false)) == .notJoined)
    for others in [["n1"], ["n1", "n2"], ["n1", "n2", "N3"]] { #expect(PeerDeparture.obstacle(outline(others)) == nil) }
    for others in [["N1"], ["n1", "N2"], ["n1", "n2", "N3", "N4"]] {
      #expect(PeerDeparture.obstacle(outline(others)) != nil, "\(others)")
    }
  }

  @Test func aMissingQuorumIsCountedDownAndAShortOneIsNotMentioned() {
    var (watch, node) = (QuorumWatch(command: "go"), outline(["N2"]))
    #expect(watch.line(for: node, lacking: 0) == nil)
    let lines = [2, 2, 1].map { watch.line(for: node, lacking: $0) }
    #expect(lines == ["no quorum: start 2 more peers with `go`", nil, "no quorum: start 1 more peer with `go`"])
    node.hasQuorum = true
    #expect([0, 0].map { watch.line(for: node, lacking: $0) } == ["the quorum is back", nil])
  }

  // MARK: Orders

  @Test(arguments: 0..<20 as Range<UInt64>) func theFirstChanceToTradeIsTaken(seed: UInt64) throws {
    let symbol = try #require(Symbol("BTC-USD"))
    let market = InstrumentRecord(dot: Dot(origin: OriginIndex(0), sequence: 1), instrument: Instrument(symbol: symbol))
    var strategy = RandomStrategy(market, account: AccountID(7), seed: seed)
    func level(_ price: Int64) -> MarketLevel { MarketLevel(priceTicks: price, quantityLots: 1, orders: 1) }
    func own(_ number: Int, _ side: Side, _ price: Int64) -> OrderDetail {
      OrderDetail(
        dot: Dot(origin: OriginIndex(0), sequence: UInt64(number)), stamp: Stamp(UInt64(number)), symbol: symbol,
        account: AccountID(7), side: side, type: .limit, timeInForce: .goodTillCancel, priceTicks: price,
        quantityLots: 1, selfTradePrevention: .cancelOldest, openLots: 1, filledLots: 0, status: .open)
    }
    func order(_ book: MarketSides, _ open: [OrderDetail]) throws -> Order {
      let commands = strategy.commands(book: book, open: open)
      guard commands.count == 1, case .order(let order) = commands[0] else {
        throw TimedOut(description: "\(commands)")
      }
      return order
    }
    // With nothing but its own orders in the book, it only quotes.
    let (alone, open) = (MarketSides(bids: [level(100)], asks: [level(101)]), [own(2, .buy, 100), own(3, .sell, 101)])
    for _ in 0...seed {
      let quote = try order(alone, open)
      #expect(quote.side == .buy ? quote.priceTicks < 101 : quote.priceTicks > 100)
    }
    let take = try order(MarketSides(bids: [level(100), level(90)], asks: [level(101)]), open)
    #expect(take.side == .sell && take.priceTicks == 90 && take.selfTradePrevention == .cancelOldest)

    let full = (2..<2 + RandomStrategy.openOrdersMax).map { own($0, .buy, 100) }
    let cancel = Cancel(account: AccountID(7), target: .dot(full[0].dot))
    #expect(strategy.commands(book: alone, open: full.reversed()).first == .cancel(cancel))
  }
}
