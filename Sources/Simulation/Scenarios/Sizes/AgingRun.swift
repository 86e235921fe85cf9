import Gossip
import Membership
import OrderBook
import Primitives
import Replica
import Simulator

/// Ages a cluster of three nodes until it has used a given number of origins. It measures the cost of a restart before
/// and after.
///
/// To use up an origin, the run pauses a writer while an order is in flight to that writer, and the other members drop
/// the writer. When the writer resumes, it signs the order beyond the end of its closed log. So it must take a new
/// origin, under which it resubmits the order. At the end, two nodes join, and one of them misses many views.
package final class AgingRun {
  /// The bytes that all nodes send during one node's restart, from its exit until it accepts orders again.
  package struct RestartBytes: Hashable, Sendable {
    package var stop = 0
    package var kill = 0
  }

  package struct Result: Sendable {
    package var origins: Int
    package var views: UInt64
    package var first: RestartBytes
    package var last: RestartBytes
    package var failure: String?
  }

  /// Origins that are spent while one of the joiners is down.
  static let missedOrigins = 40
  package static let originsAllowed = 10...Limits.originsMax - 2 * missedOrigins
  /// Most checkers walk all origins at every step, so a larger run has only those that the simulation itself has.
  static let checkedOriginsMax = 500
  private static let patienceMicroseconds: UInt64 = 60_000_000

  private final class Traffic: Checker {
    let name = "traffic"
    let hearsMessages = true
    /// Nil while nothing is measured.
    var bytes: Int?

    func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? {
      bytes? += SentFrames.headerBytes + message.body.count
      return nil
    }
  }

  private let world: Simulation
  private let traffic = Traffic()

  private init(origins: Int, seed: UInt64) {
    var profile = SimulationProfile()
    (profile.nodes, profile.spares, profile.seconds) = (3, 2, 1)
    (profile.latencyMax, profile.probationMicroseconds) = (300, 0)
    // Only the instrument.
    profile.commandsMax = 1
    profile.scrubMicroseconds = 600_000_000
    let checkers = origins <= Self.checkedOriginsMax ? Checkers.all(nodes: profile.machines) : Checkers.ofLimits
    world = Simulation(seed: seed, profile: profile, checkers: checkers + [traffic])
  }

  package static func run(origins: Int, seed: UInt64) -> Result { AgingRun(origins: origins, seed: seed).run(origins) }

  private func run(_ origins: Int) -> Result {
    wait("the start") { !world.clients.instrument.isNone }
    let first = measureRestarts()
    spendOrigins(origins - world.views.newest.origins.count)
    let last = measureRestarts()
    for joiner in world.nodes[3...] { start(joiner) }
    world.nodes[4].isWanted = false
    world.end(world.nodes[4], "killed")
    spendOrigins(Self.missedOrigins)
    start(world.nodes[4])
    if world.violation == nil { world.run() }
    let isCheap = last.stop <= 2 * first.stop && last.kill <= 2 * first.kill
    return Result(
      origins: world.views.newest.origins.count, views: world.views.newest.number, first: first, last: last,
      failure: world.violation?.description ?? (isCheap ? nil : "a restart sends more than twice as much as at first"))
  }

  // MARK: Steps

  private func measureRestarts() -> RestartBytes {
    let node = world.nodes[1]
    return RestartBytes(
      stop: measure(.stop, node) { world.restart(node, after: 50_000) },
      kill: measure(.crash, node) {
        world.end(node, "killed")
        world.scheduleStart(of: node.index, after: 50_000)
      })
  }

  private func measure(_ kind: FaultKind, _ node: SimulatedNode, _ restart: () -> Void) -> Int {
    order(.sell, at: node.index)
    order(.buy, at: 0)
    world.advance(until: world.now + 3_000_000)
    let boots = node.boots
    traffic.bytes = 0
    world.count(kind)
    restart()
    wait("a restart") { node.boots > boots }
    return traffic.bytes.take() ?? 0
  }

  private func spendOrigins(_ count: Int) {
    for round in 0..<max(0, count) where world.violation == nil {
      let node = world.nodes[1 + round % 2]
      guard let origin = node.process?.replica.member else { return world.fail("aging", "\(node.name) is no member") }
      node.pauses += 1
      order(.sell, at: node.index)
      order(.buy, at: 0)
      advance("the drop of \(node.name)") { !world.views.newest.isWriter(origin) }
      node.pauses -= 1
      world.resume(node)
      wait("a new origin for \(node.name)") { world.views.newest.isSealed(origin) }
      world.views.forgetValues(keeping: 256)
    }
  }

  private func start(_ node: SimulatedNode) {
    node.isWanted = true
    world.scheduleStart(of: node.index, after: 0)
    wait("the start of \(node.name)") { true }
  }

  private func order(_ side: Side, at node: Int) {
    let order = Order(
      instrument: world.clients.instrument, account: AccountID(side == .buy ? 1 : 2), side: side, priceTicks: 100,
      quantityLots: 1)
    world.receive(
      world.clients.add([.order(order)], client: side == .buy ? 0 : 1, node: node, isRepeatable: false), at: node)
  }

  // MARK: Waiting

  /// Runs until the condition holds, and every node that should run takes orders in the newest view.
  private func wait(_ what: @autoclosure () -> String, until condition: () -> Bool) {
    advance(what()) {
      condition()
        && world.nodes.allSatisfy { node in
          guard let process = node.process else { return !node.isWanted }
          return process.replica.isReady && process.replica.viewValue.number == world.views.newest.number
        }
    }
  }

  private func advance(_ what: @autoclosure () -> String, until condition: () -> Bool) {
    let deadline = world.now + Self.patienceMicroseconds
    while world.violation == nil, !condition() {
      guard world.now < deadline else {
        return world.fail("aging", "waited in vain for \(what()), at \(world.views.newest.origins.count) origins")
      }
      world.advance(until: world.now + 2_000)
    }
  }
}
