import Convergence
import Measuring
import Primitives
import Simulator

/// Gossip against flooding: the cost of delivering the same batches to every node.
///
/// Source: `docs/baselines.md#gossip-against-flooding`.
package struct GossipComparison: Sendable {
  package struct Cost: Sendable {
    /// All bytes sent, divided by the batches and their receivers.
    package let bytes: Int
    /// The median time until the last node has a batch.
    package let microseconds: UInt64
  }

  static let batches = 200
  static let delayMicroseconds: UInt64 = 10_000
  /// As many as Rialto's gossip has by default.
  static let neighbours = 6

  package let nodes: Int
  package let rialto: Cost
  /// Every node forwards to all.
  package let flooding: Cost
  /// Every node forwards to its random neighbours.
  package let sparseFlooding: Cost
  /// The author sends to all, and nobody forwards.
  package let direct: Cost

  /// - Throws: `BenchFailure` if a node lacks a batch in the end.
  package init(nodes: Int, seed: UInt64) throws {
    var plan = ConvergencePlan()
    (plan.nodes, plan.members, plan.entries, plan.seed) = (nodes, nodes, Self.batches, seed)
    (plan.latencyMicroseconds, plan.jitterPercent) = (Self.delayMicroseconds, 20)
    var run = ConvergenceRun(plan: plan)
    let outcome = run.run()
    guard outcome.missing == 0 else { throw BenchFailure("gossip among \(nodes) nodes left batches undelivered") }
    let traffic = outcome.traffic
    self.nodes = nodes
    rialto = Cost(
      bytes: Int(traffic.batchBytes + traffic.controlBytes + traffic.roundBytes) / (Self.batches * (nodes - 1)),
      microseconds: UInt64(outcome.everywhere.median))
    flooding = try Flood(outcome, over: .full, forwards: true).run()
    sparseFlooding = try Flood(outcome, over: .random(Self.neighbours), forwards: true).run()
    direct = try Flood(outcome, over: .full, forwards: false).run()
  }
}

/// Sends the batches of a gossip run again, from the same authors at the same times. A node forwards only its first
/// copy of a batch, and neither to the sender nor to the author.
private final class Flood {
  private let gossip: ConvergenceOutcome
  private let network: NaiveNetwork
  private let neighbours: [[Int]]
  private let forwards: Bool
  /// By batch and node: how long the first copy took.
  private var arrivals: [[UInt64?]]

  init(_ gossip: ConvergenceOutcome, over topology: Topology, forwards: Bool) {
    let plan = gossip.plan
    var generator = SeededGenerator(seed: plan.seed)
    (self.gossip, self.forwards) = (gossip, forwards)
    neighbours = topology.neighbours(count: plan.nodes, &generator)
    let profile = SimulationProfile(measuring: plan.nodes, delayMicroseconds: plan.latencyMicroseconds)
    network = NaiveNetwork(profile, seed: generator.next())
    arrivals = Array(repeating: Array(repeating: nil, count: plan.nodes), count: gossip.entries)
  }

  func run() throws -> GossipComparison.Cost {
    for (batch, frame) in gossip.frames.enumerated() {
      network.after(gossip.written[batch]) { self.receive(batch, at: frame.author, from: frame.author) }
    }
    network.run()
    guard !arrivals.joined().contains(nil) else { throw BenchFailure("flooding left batches undelivered") }
    let times: [UInt64] = arrivals.map { $0.compactMap(\.self).max() ?? 0 }
    let copies = gossip.entries * (network.nodes - 1)
    return GossipComparison.Cost(bytes: network.sentBytes / copies, microseconds: times.median)
  }

  private func receive(_ batch: Int, at node: Int, from sender: Int) {
    guard arrivals[batch][node] == nil else { return }
    arrivals[batch][node] = network.now - gossip.written[batch]
    let (author, bodyBytes) = gossip.frames[batch]
    guard forwards || node == author else { return }
    for peer in neighbours[node] where peer != sender && peer != author {
      network.send(bodyBytes: bodyBytes, from: node, to: peer) { self.receive(batch, at: peer, from: node) }
    }
  }
}
