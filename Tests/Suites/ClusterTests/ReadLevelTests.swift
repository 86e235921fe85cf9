import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing

/// Every result that a client receives says whether it is final, and the client can wait until it is final.
@Suite(.takesTurns) struct ReadLevelTests {
  /// With everybody on their own nothing becomes final, and nobody is sealed.
  private func apart(_ cluster: TestCluster) async throws { try await cluster.partition(cluster.names.map { [$0] }) }

  @Test func whatIsTentativeIsSaidSoUntilItIsFinal() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let updates = UpdateRecorder()
      let client = try await cluster.connect("n2", onUpdates: updates.record)
      let old = try await client.accepted(.limit(instrument, .sell, 20, 3))
      try await client.waitUntilFinal(old, timeoutMilliseconds: UInt64(Patience.milliseconds))
      try await apart(cluster)

      let maker = try await client.accepted(.limit(instrument, .sell, 10, 5))
      let taker = try await client.accepted(.limit(instrument, .buy, 10, 2))
      let reported = try await updates.last(of: taker.dot, is: .filled)
      #expect(!reported.flags.contains(.final), "one node alone makes nothing final")
      let book = try await client.book(symbol: TestCluster.symbol)
      #expect(!book.isFinal && book.asks.map(\.quantityLots) == [3, 3])
      let final = try await client.book(symbol: TestCluster.symbol, level: .final)
      #expect(final.isFinal && final.asks.map(\.quantityLots) == [3], "without what is tentative")
      #expect(final.bookHash != book.bookHash)
      #expect(try await client.openOrders().map(\.dot) == [old.dot, maker.dot])
      #expect(try await client.openOrders(level: .atLeast(old.stamp, waitMilliseconds: 1)).map(\.dot) == [old.dot])
      #expect(try await client.order(.dot(taker.dot)).isFinal == false)
      #expect(try await refusalCode { _ = try await client.order(.dot(taker.dot), level: .final) } == .notReady)
      #expect(try await client.trades().isEmpty)
      let trades = try await client.trades(level: .tentative)
      #expect(trades.map(\.taker) == [taker.dot] && trades.allSatisfy { !$0.isFinal })
      let late = try await refusalCode { try await client.waitUntilFinal(taker, timeoutMilliseconds: 200) }
      #expect(late == .timedOut)
      #expect(try await client.finalStamp() < maker.stamp)

      let waiting = Task { try await client.waitUntilFinal(taker, timeoutMilliseconds: 60_000) }
      // Else the other two might meet first, and seal its node without the order.
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await cluster.connect("n1").order(taker.dot, is: .filled)
      try await cluster.partition([])
      #expect(try await waiting.value >= taker.stamp)
      #expect(try await client.order(.dot(taker.dot), level: .final).status == .filled)
      #expect(try await client.trades().map(\.isFinal) == [true])
      let last = try await eventually("its client is told that it is final") {
        updates.all(of: taker.dot).last.flatMap { $0.flags.contains(.final) ? $0 : nil }
      }
      #expect(last.state == .filled && last.fillsStanding == 1 && last.newFills.isEmpty, "the same, once more")
      try await eventually("the one that rests is final, too") {
        updates.all(of: maker.dot).last?.flags.contains(.final) == true
      }
      #expect(try await client.book(symbol: TestCluster.symbol, level: .final).asks.map(\.quantityLots) == [3, 3])
    }
  }

  @Test func whoHearsNoMajoritySaysThatFinalityStandsStill() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1")
      try await expectMembers(cluster, cluster.names)
      try await eventually("it hears the others") { try await !client.status().isFinalityStopped }
      try await apart(cluster)
      try await eventually("an idle node notices") { try await client.status().isFinalityStopped }
      try await cluster.partition([])
      try await eventually("it goes on") { try await !client.status().isFinalityStopped }
    }
  }

  /// Nothing is written, so nothing would be promised, were it not for those who read.
  @Test func aTimeIsReachedAlthoughNothingHappens() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n2")
      let accepted = try await client.accepted(.limit(try await cluster.defineInstrument(), .sell, 20, 3))
      try await client.waitUntilFinal(accepted, timeoutMilliseconds: UInt64(Patience.milliseconds))
      try await eventually("the last second is closed") { try await client.status().tentative == 0 }
      for _ in 1...3 {
        try await Task.sleep(for: .milliseconds(1_200))
        let later = Stamp(milliseconds: try await client.finalStamp().milliseconds + 1_000)
        #expect(try await client.finalStamp(level: .atLeast(later, waitMilliseconds: 60_000)) >= later)
      }
    }
  }

  @Test func anyNodeShowsWhatOneHasWrittenElsewhere() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let writer = try await cluster.connect("n1")
      let reader = try await cluster.connect("n3")
      for price in 1...40 {
        let acceptance = try await writer.accepted(.limit(instrument, .buy, Int64(price), 1))
        let level = ReadLevel.atLeast(acceptance.stamp, waitMilliseconds: 30_000)
        let book = try await reader.book(symbol: TestCluster.symbol, level: level)
        #expect(book.isFinal && book.bids.first?.priceTicks == Int64(price) && book.applied >= acceptance.stamp)
        #expect(try await reader.order(.dot(acceptance.dot), level: level).status == .open)
        #expect(try await reader.openOrders(level: level).count == price)
      }
    }
  }

  /// A closed connection's reads are forgotten; the others are answered.
  @Test func whoGoesAwayLeavesNoReadBehind() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let leaving = try await cluster.connect("n1")
      let staying = try await cluster.connect("n1")
      let ahead = ReadLevel.atLeast(Stamp(milliseconds: 1 << 47), waitMilliseconds: 60_000)
      let reads = (1...5).map { _ in Task { try? await leaving.finalStamp(level: ahead) } }
      try await eventually("they wait") { try await staying.status().queues.reads == 5 }
      await leaving.close()
      for read in reads { #expect(await read.value == nil) }
      try await eventually("none is left") { try await staying.status().queues.reads == 0 }
    }
  }

  @Test func onlyADemoTakesFaults() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", isDemo: false)
      let client = try await cluster.connect("n1")
      #expect(try await refusalCode { try await client.inject(.links([])) } == .notADemo)
    }
  }

  /// A node with this fault loses all messages from the named nodes.
  private static func deafness(to names: [String], _ cluster: TestCluster) -> InjectedFault {
    .links(names.map { CutLink(node: cluster.key($0).publicKey.nodeID, direction: .inbound) })
  }

  @Test func aOneWayCutLosesOneDirection() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let first = try await cluster.connect("n1")
      let third = try await cluster.connect("n3")
      // It takes no orders before it has heard both others.
      try await expectMembers(cluster, cluster.names)
      try await third.inject(Self.deafness(to: ["n1", "n2"], cluster))
      #expect(try await third.status().cutFrom.sorted() == ["n1", "n2"])
      let unheard = try await first.accepted(.limit(instrument, .buy, 5, 1)).dot
      let heard = try await third.accepted(.limit(instrument, .buy, 4, 1)).dot
      try await first.order(heard, is: .open)
      #expect(try await third.orderIfAny(.dot(unheard)) == nil)
      try await third.inject(.links([]))
      try await third.order(unheard, is: .open)
    }
  }

  /// It says that it lives, and nothing that it says helps: the others go on without it, and it comes back.
  @Test func aWriterThatHearsNobodyIsDropped() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let first = try await cluster.connect("n1")
      let third = try await cluster.connect("n3")
      try await third.inject(Self.deafness(to: ["n1", "n2"], cluster))
      try await expectWriters(cluster, ["n1", "n2"])
      let acceptance = try await first.accepted(.limit(instrument, .buy, 5, 1))
      let stamp = try await first.finalStamp(level: .atLeast(acceptance.stamp, waitMilliseconds: 30_000))
      #expect(stamp >= acceptance.stamp)
      try await third.inject(.links([]))
      try await expectWriters(cluster, cluster.names)
    }
  }

  /// It has forgotten the cut, the others have not.
  @Test func whoIsRestartedStaysCutOff() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await cluster.stop("n3")
      try await cluster.start("n3", peers: ["n1", "n2"])
      let third = try await cluster.connect("n3")
      try await eventually("the others refuse it") { cluster.log.count("cut by an injected fault") > 2 }
      let status = try await third.status()
      #expect(status.cutFrom.isEmpty && status.peers.allSatisfy { !$0.connected } && !status.ready)
      try await cluster.partition([])
      try await eventually("it is heard again") { try await third.status().ready }
    }
  }
}
