import Membership
import Primitives
import TestSupport
import Testing

@testable import Provisioning
@testable import Server

/// How empty nodes decide to found a cluster, tested without sockets or files.
@Suite(.takesTurns) struct FoundingTests {
  fileprivate static let keys = (1...6).map { Ed25519(seed: Array(repeating: UInt8($0), count: 32))! }

  fileprivate static func candidate(_ index: Int, expected: Int = 3, name: String? = nil) -> Candidate {
    let token = StoreToken(UInt64(index + 1) << 40)
    return Candidate(
      .init(publicKey: keys[index].publicKey, name: name ?? "n\(index)", token: token), expected: expected)
  }

  private func step(_ contents: [Founding.Reply.Content], as own: Candidate = candidate(0)) -> Founding.Step {
    var founding = Founding(own)
    return founding.decide(contents.enumerated().map { .init(address: "a\($0.offset)", content: $0.element) })
  }

  private func empty(_ indices: Int...) -> [Founding.Reply.Content] { indices.map { .empty(Self.candidate($0)) } }

  private func running(_ index: Int, in cluster: UInt8) -> Founding.Reply.Content {
    .running(Self.keys[index].publicKey, cluster: SHA256().hash([cluster]))
  }

  @Test func signsOnlyForExactlyTheExpectedNodes() {
    #expect(step(empty(0, 1, 2)) == .persist)
    #expect(step(empty(1, 2, 2)) == .persist)
    #expect(step(empty(0, 1)) == .wait(.tooFew(["n0", "n1"], expected: 3)))
    #expect(step(empty(0, 1, 2, 3, 4, 5)) == .wait(.tooMany(6, expected: 3)))
    #expect(step(empty(1, 2) + [.silent(reason: "down")]) == .wait(.unanswered(["a2 (down)"])))
    #expect(step(empty(1, 2) + [.denied(reason: "no")]) == .wait(.denied("a2", reason: "no")))
    #expect(step(empty(1) + [.empty(Self.candidate(2, expected: 5))]) == .wait(.otherExpectation("n2", 5, own: 3)))
    #expect(step(empty(1) + [.empty(Self.candidate(2, name: "n1"))]) == .wait(.sameName("n1")))
    #expect(step(empty(1, 2) + [.empty(Self.candidate(0, name: "copy"))]) == .wait(.sameKey("copy")))
    #expect(step(empty(1, 2), as: Self.candidate(0, expected: 0)) == .wait(.noCluster(unanswered: [])))
  }

  @Test func joinsOneClusterButNeitherOfTwo() {
    #expect(step(empty(1, 2) + [running(3, in: 1), .silent(reason: "down")]) == .join(["a2"]))
    #expect(step([running(1, in: 1), running(2, in: 2)]) == .wait(.twoClusters("a0", "a1")))
  }

  /// The cluster may have run on that disk, so the signer must remain its member.
  @Test func aSignerKeepsItsListIfAFounderLosesItsDisk() throws {
    var own = Self.candidate(0)
    own.list = try Genesis(members: (0..<3).map { Self.candidate($0).member })
    let wiped = Candidate(.init(publicKey: Self.keys[1].publicKey, name: "n1", token: StoreToken(5)), expected: 3)
    guard case .wait(.unsigned(let names)) = step([.empty(wiped)] + empty(3), as: own) else {
      Issue.record("it does not wait")
      return
    }
    #expect(names.sorted() == ["n1", "n2"])
  }

  @Test func aSignedCandidateSurvivesAndNoChangedBitDoes() throws {
    var own = Self.candidate(0)
    own.list = try Genesis(members: (0..<2).map { Self.candidate($0).member })
    let bytes = own.signed(by: Self.keys[0])
    #expect(Candidate(signed: bytes, Self.keys[1]) == own)
    #expect(Candidate(signed: own.signed(by: Self.keys[1]), Self.keys[1]) == nil)
    var generator = SeededGenerator(seed: 1)
    for index in bytes.indices {
      var changed = bytes
      changed[index] ^= 1 << UInt8(generator.below(8))
      #expect(Candidate(signed: changed, Self.keys[1]) == nil)
      #expect(Candidate(signed: Array(bytes.prefix(index)), Self.keys[1]) == nil)
    }
  }

  @Test func noTwoClustersShareANodeAndOneFormsInTheEnd() {
    var withdrawals = 0
    for seed in UInt64(1)...300 {
      var world = World(seed: seed)
      for _ in 0..<world.generator.pick(20...300) { world.step(isCalm: false) }
      world.calmDown()
      for _ in 0..<5_000 where !world.isSettled { world.step(isCalm: true) }
      #expect(world.faults == [], "seed \(seed)")
      #expect(world.isSettled, "seed \(seed)")
      withdrawals += world.withdrawals
    }
    #expect(withdrawals > 30, "the seeds must reach conflicting lists")
  }
}

/// Three to six empty nodes with `--expect 3`. A round queries one peer per step, so rounds overlap.
private struct World {
  private struct Node {
    var disk: Candidate
    var founding: Founding
    var cluster: Hash256?
    var toAsk: [Int]?
    var replies: [Founding.Reply] = []

    init(_ disk: Candidate) { (self.disk, founding) = (disk, Founding(disk)) }
  }

  var generator: SeededGenerator
  private var nodes: [Node]
  private var clusters: [Genesis] = []
  private(set) var faults: [String] = []
  private(set) var withdrawals = 0

  init(seed: UInt64) {
    generator = SeededGenerator(seed: seed)
    nodes = (0..<generator.pick(3...6)).map { Node(FoundingTests.candidate($0)) }
  }

  /// Six nodes whose peers hide each other may found two clusters. Both are then complete.
  var isSettled: Bool { nodes.allSatisfy { $0.cluster != nil } }

  /// From now on all nodes see each other, and expect as many as they are.
  mutating func calmDown() {
    for index in nodes.indices where nodes[index].cluster == nil {
      nodes[index].disk.expected = nodes.count
      nodes[index] = Node(nodes[index].disk)
    }
  }

  mutating func step(isCalm: Bool) {
    let index = generator.pick(0...nodes.count - 1)
    guard nodes[index].cluster == nil else { return }
    if !isCalm, generator.chance(1, of: 30) { return nodes[index] = Node(nodes[index].disk) }
    guard let toAsk = nodes[index].toAsk else {
      var peers = Array(nodes.indices.filter { $0 != index })
      while !isCalm, peers.count > 2 { peers.remove(at: generator.pick(0...peers.count - 1)) }
      (nodes[index].toAsk, nodes[index].replies) = (peers, [])
      return
    }
    guard let peer = toAsk.last else { return decide(index, mayCrash: !isCalm) }
    nodes[index].toAsk?.removeLast()
    let key = nodes[peer].disk.member.publicKey
    var content = nodes[peer].cluster.map { Founding.Reply.Content.running(key, cluster: $0) }
    if !isCalm, generator.chance(1, of: 8) { content = .silent(reason: "cut off") }
    let reply = Founding.Reply(address: "\(peer)", content: content ?? .empty(nodes[peer].disk))
    nodes[index].replies.append(reply)
  }

  private mutating func decide(_ index: Int, mayCrash: Bool) {
    nodes[index].toAsk = nil
    let replies = nodes[index].replies
    let step = nodes[index].founding.decide(replies)
    if mayCrash, generator.chance(1, of: 10) { return nodes[index] = Node(nodes[index].disk) }
    switch step {
    case .wait: return
    case .persist:
      let (old, new) = (nodes[index].disk, nodes[index].founding.own)
      if old.member == new.member, old.list != nil { faults.append("n\(index) signs twice") }
      if old.member != new.member { withdrawals += 1 }
      nodes[index].disk = new
    case .join(let addresses): nodes[index].cluster = nodes[Int(addresses[0])!].cluster
    case .start(let list):
      nodes[index].cluster = list.clusterID
      if !clusters.contains(list) { clusters.append(list) }
    }
    for list in clusters {
      for node in nodes where list.members.contains(where: { $0.publicKey == node.disk.member.publicKey }) {
        let isLoyal = node.disk.list == list && (node.cluster == nil || node.cluster == list.clusterID)
        if !isLoyal { faults.append("\(node.disk.member.name) has deserted a cluster that runs") }
      }
    }
  }
}
