import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Gossip
@testable import Replica

/// Eight writers, whose heartbeats are aggregated in tallies.
@Suite(.takesTurns) struct TallyTests {
  private let cluster: VirtualCluster
  private let instrument: Dot

  init() throws {
    cluster = try VirtualCluster(nodes: 8, observers: 1, seed: 54)
    cluster.run(milliseconds: 1_000)
    instrument = cluster.defineInstrument()
  }

  private var members: ArraySlice<VirtualCluster.Node> { cluster.nodes.prefix(8) }
  private var collector: Int { cluster.nodes[0].replica.gossip.collector?.int ?? 0 }

  /// - Returns: the milliseconds until the order is final at these nodes.
  @discardableResult private func order(at node: Int, finalAt nodes: [Int] = Array(0..<8)) -> Int {
    let order = Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
    cluster.submit([.order(order)], to: node)
    let stamp = cluster.nodes[node].accepted.last?.stamp ?? Stamp(.max)
    var milliseconds = 0
    while milliseconds < 3_000, nodes.contains(where: { cluster.nodes[$0].replica.finalStamp < stamp }) {
      cluster.run(milliseconds: 5)
      milliseconds += 5
    }
    return milliseconds
  }

  private func awaitNextTurn() {
    let before = collector
    for _ in 0..<200 where collector == before { cluster.run(milliseconds: 5) }
    cluster.run(milliseconds: 10)
  }

  @Test func allWritersTakeTurnsAndAnOrderCostsFewFrames() {
    let before = cluster.messagesSent
    var collectors = Set<Int>()
    for number in 0..<50 {
      #expect(order(at: number % 8) <= 20)
      cluster.run(milliseconds: 80)
      collectors.insert(collector)
      #expect(!members.contains { $0.replica.gossip.hasFallenBack })
    }
    #expect(collectors.count == 8)
    #expect((cluster.messagesSent - before) / 50 < 80)
  }

  @Test(arguments: [0, 1, 4].inDebugOnly(1)) func onlyTheSilentWriterIsDropped(placesAfterCollector: Int) {
    awaitNextTurn()
    let silent = (collector + placesAfterCollector) % 8
    let others = (0..<8).filter { $0 != silent }
    cluster.cut = Set(others.flatMap { [$0 * 1_000 + silent, silent * 1_000 + $0] })
    #expect(order(at: (silent + 2) % 8, finalAt: others) <= (placesAfterCollector == 0 ? 900 : 500))
    #expect(cluster.nodes[others[0]].replica.view.writers.map(\.int) == others)
  }

  @Test(.needsOptimisedCode, arguments: [[1], [1_000], [1, 1_000], [4, 4_000]]) func aSilentLinkDropsNobody(
    cut: Set<Int>
  ) {
    let view = cluster.nodes[0].replica.view
    cluster.cut = cut
    let start = cluster.nowMicroseconds
    for number in 0..<200 where cluster.nowMicroseconds < start + 10_000_000 {
      // After a turn of each writer, the silent link is known.
      let most = cluster.nowMicroseconds < start + 5_000_000 ? 700 : 250
      #expect(order(at: number % 8) <= most)
      cluster.run(milliseconds: 150)
    }
    #expect(members.allSatisfy { $0.replica.view == view })
  }

  @Test func allClocksMayJumpTogether() {
    let view = cluster.nodes[0].replica.view
    for node in cluster.nodes { node.clockSkewMilliseconds = 3_600_000 }
    cluster.run(milliseconds: 500)
    for node in 0..<8 { #expect(order(at: node) <= 100) }
    cluster.run(milliseconds: 4_000)
    // One late tally makes a writer fall back for a moment.
    for _ in 0..<10 where members.contains(where: { $0.replica.gossip.hasFallenBack }) { cluster.run(milliseconds: 20) }
    #expect(members.allSatisfy { $0.replica.view == view && !$0.replica.gossip.hasFallenBack })
  }

  @Test(arguments: ["genuine", "observer", "view", "hash", "minority", "strangers"])
  func aTallyCountsOnlyFromAWriterAndForThisLog(kind: String) {
    cluster.link(0, 8)
    cluster.run(milliseconds: 100)
    cluster.cut = Set(1...8)
    let order = Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
    cluster.submit([.order(order)], to: 0)
    cluster.run(milliseconds: 10)
    let node = cluster.nodes[0]
    let (view, stamp) = (node.replica.view, node.replica.orderedLog[OriginIndex(0)].heldStamp)
    var ack = Ack(origin: OriginIndex(0), head: node.replica.orderedLog[OriginIndex(0)].held)
    if kind == "hash" { ack.head.hash = .zero }
    let holders = MemberSet(rawValue: ["minority": 0x0F, "strangers": 0xFF0F][kind] ?? 0x1F)
    let tally = Tally(
      view: view.number + (kind == "view" ? 1 : 0), turn: 0, heard: [],
      beats: view.writers.map { WriterBeat(writer: $0, promise: stamp, sequence: 0) },
      acks: [SharedAck(ack, by: holders)])
    cluster.give(.message(from: cluster.peer(kind == "observer" ? 8 : 1), .tally(tally)), to: 0)
    #expect((node.replica.finalStamp >= stamp) == (kind == "genuine"))
  }
}

@Suite(.takesTurns) struct LogAcksTests {
  @Test(arguments: 1...20 as ClosedRange<UInt64>) func equalsATableOfAllMembers(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    let count = seed == 1 ? 128 : generator.pick(1...128)
    var (acks, table) = (LogAcks(), [UInt64](repeating: 0, count: count))
    for step in 0..<60 as Range<UInt64> {
      let sequence = step + generator.below(20)
      let places = table.indices.filter { _ in generator.below(4) == 0 }
      let ack = Ack(origin: OriginIndex(0), head: Head(sequence: sequence, hash: .zero))
      let isNews = acks.count(
        SharedAck(ack, by: MemberSet(places.map(MemberSet.init(position:)))), quorum: count / 2 + 1)
      #expect(isNews == places.contains { table[$0] < sequence })
      for index in places { table[index] = max(table[index], sequence) }
      #expect(table.indices.map(acks.sequence) == table && acks.majority == table.sorted(by: >)[count / 2])
    }
  }
}
