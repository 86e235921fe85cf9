import Measuring
import Membership
import OrderBook
import Primitives
import Replica
import Simulator

/// Rialto's side of a comparison: complete replicas in the simulator.
final class ReplicaCluster {
  private static let patienceMicroseconds: UInt64 = 60_000_000

  let world: Simulation
  /// Between the nodes, frame headers included.
  private(set) var sentBytes = 0

  /// Starts the nodes, and waits until they are idle and have an instrument.
  init(_ profile: SimulationProfile, seed: UInt64, checkers: [any Checker]) throws {
    world = Simulation(seed: seed, profile: profile, checkers: checkers)
    for node in world.nodes {
      node.timeline.listener = { [unowned self] in
        if case .sent(_, _, let bytes) = $0 { sentBytes += SentFrames.headerBytes + bytes }
      }
    }
    try wait(for: "the start") { world.isEverybodyReady && world.views.newest.rules == .newest }
    try wait(for: "the instrument") { !world.clients.instrument.isNone && world.isEverythingFinal }
    idle(2_000_000)
  }

  func idle(_ microseconds: UInt64) { world.advance(until: world.now + microseconds) }

  /// - Throws: `BenchFailure` if an invariant is violated, or the condition does not hold within a virtual minute.
  func wait(for step: String, everyMicroseconds pause: UInt64 = 100, until isDone: () -> Bool) throws {
    let deadline = world.now + Self.patienceMicroseconds
    while world.violation == nil, !isDone() {
      guard world.now < deadline else { throw BenchFailure("Rialto's nodes waited in vain for \(step)") }
      idle(pause)
    }
    if let violation = world.violation { throw BenchFailure(violation.description) }
  }

  func submit(_ orders: [Order], to node: Int, wantsReports: Bool = false) {
    let submission = ClientSubmission(
      client: wantsReports ? 0 : 1, commands: orders.map { .order($0) }, after: .zero, node: node, isRepeatable: false)
    world.receive(world.clients.add(submission), at: node)
  }

  /// Waits until every node has finalised exactly this many orders, and checks that all have the same book.
  func verify(orders: Int) throws {
    try wait(for: "finality of \(orders) orders") {
      world.nodes.allSatisfy { $0.process?.replica.status.finalOrders == UInt64(orders) }
    }
    world.check(nil) { $0.end(world) }
    if let violation = world.violation { throw BenchFailure(violation.description) }
  }
}
