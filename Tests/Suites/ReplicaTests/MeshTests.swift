import Membership
import Primitives
import TestSupport
import Testing

@testable import Gossip

/// Which nodes gossip with each other. Frames arrive at once, and a node's index is the same at all its peers.
@Suite(.takesTurns) struct MeshTests {
  private struct Network {
    var nodes: [Gossip]
    private(set) var frames = 0
    private var now: UInt64 = 0
    private let members: Int

    init(members: Int, observers: Int = 0, seed: UInt64 = 1) {
      self.members = members
      let view = View(number: 0, members: (0..<members).map { OriginIndex(UInt32($0)) })
      nodes = (0..<members + observers).map {
        Gossip(
          me: $0 < members ? view.members[$0] : nil, view: view, origins: members,
          configuration: GossipConfiguration(), seed: seed * 1_000 + UInt64($0))
      }
    }

    func links(of node: Int) -> [Int] { nodes.indices.filter { nodes[node].gossips(with: PeerIndex(UInt32($0))) } }
    var links: [[Int]] { nodes.indices.map(links(of:)) }

    mutating func connect(_ one: Int, to others: Range<Int>) {
      for (here, there) in others.flatMap({ [(one, $0), ($0, one)] }) {
        nodes[here].linkUp(PeerIndex(UInt32(there)), isMember: there < members)
      }
    }

    mutating func startOneByOne(_ range: Range<Int>) {
      for node in range {
        connect(node, to: range.lowerBound..<min(node, members))
        run(draws: 2)
      }
      run(draws: 50)
    }

    mutating func run(draws: Int, batchesEach: Int = 0) {
      for _ in 0..<draws {
        now += Mesh.drawMicroseconds
        for node in nodes.indices {
          for _ in 0..<batchesEach { nodes[node].mesh.countBatch() }
          var actions: [GossipAction] = []
          nodes[node].flush(nowMicroseconds: now, &actions)
          for case .send(let peer, let message) in actions { deliver(message, from: PeerIndex(UInt32(node)), to: peer) }
        }
      }
    }

    private mutating func deliver(_ message: PeerMessage, from sender: PeerIndex, to peer: PeerIndex) {
      frames += 1
      if case .announce(let greeting) = message { return nodes[peer.int].receive(greeting, from: sender) }
      #expect(message == .release)
      nodes[peer.int].receiveRelease(from: sender)
    }

    mutating func expectRest() {
      let (before, links) = (frames, links)
      run(draws: 30)
      #expect(frames == before)
      #expect(links.indices.allSatisfy { node in links[node].allSatisfy { links[$0].contains(node) } })
    }
  }

  @Test(arguments: [8, 9, 25, 128], (1...3 as ClosedRange<UInt64>).inDebugOnly(1))
  func everyNodeHasSixOrSevenLinksWheneverItStarted(members: Int, seed: UInt64) {
    var network = Network(members: members, seed: seed)
    network.startOneByOne(0..<members)
    #expect(network.links.allSatisfy { (6...7).contains($0.count) })
    network.expectRest()
    // The first seven knew only each other. By chance, two of their links would stay among them.
    if members == 128 { #expect(network.links.prefix(7).joined().count { $0 < 7 } <= 8) }
  }

  @Test func theSidesOfAPartitionAreJoinedAgain() {
    var network = Network(members: 24)
    for side in [0..<12, 12..<24] { network.startOneByOne(side) }
    for node in 0..<12 { network.connect(node, to: 12..<24) }
    network.run(draws: 1)
    #expect(network.links.prefix(12).joined().count { $0 >= 12 } >= 20)
  }

  @Test func linksAreReplacedOnlyWhileBatchesFlow() {
    var network = Network(members: 16)
    network.startOneByOne(0..<16)
    let before = network.links
    network.run(draws: 600)
    #expect(network.links == before)
    network.run(draws: 600, batchesEach: 10)
    #expect(zip(network.links, before).count { $0 != $1 } >= 14)
  }

  @Test func observersDisplaceNoLinkBetweenMembers() {
    var network = Network(members: 10, observers: 20)
    network.startOneByOne(0..<30)
    #expect(network.links.allSatisfy { (6...7).contains($0.count { $0 < 10 }) })
    network.expectRest()
  }

  @Test func aContactServesAllNodesUntilTheyKnowEachOther() {
    var network = Network(members: 20)
    network.connect(0, to: 1..<20)
    for _ in 0..<50 {
      network.run(draws: 1)
      #expect(network.links(of: 0) == Array(1..<20))
    }
    network.startOneByOne(1..<20)
    #expect(network.links.allSatisfy { (6...7).contains($0.count) })
    network.expectRest()
  }
}
