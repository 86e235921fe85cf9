import Membership
import OrderBook
import Primitives
import Replica
import Simulator

/// The settings of a `ScaleRun`.
package struct ScalePlan: Sendable {
  package enum Outage: String, CaseIterable, Sendable { case crash, pause }

  package static let accounts = 100

  package var members: Int
  /// This many of the members join one after the other, once the founders accept orders.
  var joiners: Int
  package var ordersPerSecond = 1_000
  /// Each origin's first batches flood the mesh, until its tree has formed.
  var warmUpMicroseconds: UInt64 = 1_000_000
  package var measuredMicroseconds: UInt64 = 1_000_000
  /// One way. A frame takes up to a fifth more or less.
  package var delayMicroseconds: UInt64 = 500
  /// Hits one member after the measurement.
  package var outage: Outage?
  package var seed: UInt64 = 1

  package init(members: Int) { (self.members, joiners) = (members, min(members / 8, 4)) }
}

/// The measurements of a `ScaleRun`. A step that the run did not finish has no measurements.
package struct ScaleOutcome: Sendable {
  package struct Step: Sendable {
    package let span: Range<UInt64>
    package let sent: SentFrames
    package let viewChanges: UInt64
    /// The time to finality of each order that was sent in it.
    package var finalMicroseconds: [UInt64] = []
    /// The tentative answers that were given in it.
    package var answers: CorrectionMeter.Counts?
  }

  package let plan: ScalePlan
  /// From the first process until every founder takes orders.
  package var start: Step?
  package var steady: Step?
  /// From the fault until its victim takes orders again.
  package var outage: Step?
  package var victim: String?
  /// The name of a writer for each time that it was dropped.
  package var dropped: [String] = []
  /// The book of all nodes; nil unless they ended with the same one.
  package var bookHash: Hash256?
  package var failure: String?
}

/// Measures a new simulated cluster of complete replicas with default settings. Clients send single orders to random
/// nodes.
///
/// The run omits the checkers that visit all members after every step.
package final class ScaleRun {
  private static let patienceMicroseconds: UInt64 = 15_000_000
  private static let lookMicroseconds: UInt64 = 10_000
  /// The founders start one after the other within this time.
  private static let startMicroseconds: UInt64 = 1_500_000

  private let plan: ScalePlan
  private let world: Simulation
  private let timer = FinalityTimer()
  private let corrections = CorrectionMeter()
  private let progress: (_ step: String, _ virtualMicroseconds: UInt64) -> Void
  private var generator: SeededGenerator
  private var sent: SentFrames
  private var orderCount: UInt64 = 0
  /// Nil while no orders are sent.
  private var nextOrderMicroseconds: UInt64?
  /// Clients avoid it.
  private var victim: SimulatedNode?

  private init(_ plan: ScalePlan, progress: @escaping (String, UInt64) -> Void) {
    var profile = SimulationProfile(measuring: plan.members - plan.joiners, delayMicroseconds: plan.delayMicroseconds)
    profile.spares = plan.joiners
    profile.startGapMicroseconds = Self.startMicroseconds / UInt64(profile.nodes)
    (self.plan, self.progress) = (plan, progress)
    generator = SeededGenerator(seed: ~plan.seed)
    sent = SentFrames(nodes: plan.members)
    world = Simulation(seed: plan.seed, profile: profile, checkers: Checkers.ofBooks + [timer, corrections])
    for index in world.nodes.indices {
      world.nodes[index].timeline.listener = { [unowned self] in
        if case .sent(_, let type, let bytes) = $0 { sent.add(type: type, bodyBytes: bytes, from: index) }
      }
    }
  }

  package static func run(
    _ plan: ScalePlan, progress: @escaping (_ step: String, _ virtualMicroseconds: UInt64) -> Void = { _, _ in }
  ) -> ScaleOutcome {
    ScaleRun(plan, progress: progress).run()
  }

  private func run() -> ScaleOutcome {
    var outcome = ScaleOutcome(plan: plan)
    outcome.start = measure {
      wait(for: "the start") { world.isEverybodyReady && world.views.newest.rules == .newest }
    }
    wait(for: "the instrument") { !world.clients.instrument.isNone && world.isEverythingFinal }
    for node in world.nodes.suffix(plan.joiners) {
      node.isWanted = true
      world.start(node)
      wait(for: "the join of \(node.name)") { world.isEverybodyReady }
    }
    nextOrderMicroseconds = world.now
    advance("the warm-up", by: plan.warmUpMicroseconds)
    let steady = measure { advance("the measurement", by: plan.measuredMicroseconds) }
    let outage = plan.outage.flatMap(inflict)
    nextOrderMicroseconds = nil
    wait(for: "finality of the last orders") { timer.waitingCount == 0 && world.isEverythingFinal }
    world.check(nil) { $0.end(world) }
    (outcome.steady, outcome.outage) = (steady.map(withTimes), outage.map(withTimes))
    outcome.victim = victim?.name
    outcome.dropped = world.nodes.flatMap { repeatElement($0.name, count: world.views.drops[$0.index]) }
    outcome.failure = world.violation?.description
    if outcome.failure == nil { outcome.bookHash = world.nodes[0].process?.replica.bookHash() }
    return outcome
  }

  // MARK: Steps

  private func measure(_ step: () -> Void) -> ScaleOutcome.Step? {
    let (begin, view) = (world.now, world.views.newest.number)
    sent = SentFrames(nodes: plan.members)
    step()
    guard world.violation == nil else { return nil }
    return ScaleOutcome.Step(span: begin..<world.now, sent: sent, viewChanges: world.views.newest.number - view)
  }

  private func withTimes(_ step: ScaleOutcome.Step) -> ScaleOutcome.Step {
    var step = step
    step.finalMicroseconds = timer.microseconds(sentIn: step.span)
    step.answers = corrections.counts(answeredIn: step.span)
    return step
  }

  /// Takes a random member away until the others have finalised without it, and waits until it writes again.
  private func inflict(_ outage: ScalePlan.Outage) -> ScaleOutcome.Step? {
    let node = world.nodes[generator.pick(0...plan.members - 1)]
    victim = node
    // A crash would lose the reports of its orders.
    let (lastOrder, count) = (world.now, orderCount)
    wait(for: "finality before the fault") { timer.microseconds(sentIn: 0..<lastOrder + 1).count == count }
    return measure {
      let begin = world.now
      if outage == .crash { world.end(node, "killed") } else { node.pauses += 1 }
      wait(for: "finality without \(node.name)") {
        world.views.drops[node.index] > 0 && !timer.microseconds(sentIn: begin..<UInt64.max).isEmpty
      }
      if outage == .crash {
        world.start(node)
      } else {
        node.pauses -= 1
        world.resume(node)
      }
      wait(for: "the return of \(node.name)") { world.isEverybodyReady }
    }
  }

  private func sendOrder() {
    var node = generator.pick(0...plan.members - 1)
    if node == victim?.index { node = (node + 1) % plan.members }
    orderCount += 1
    var order = Order(
      instrument: world.clients.instrument, account: AccountID(UInt64(generator.pick(1...ScalePlan.accounts))),
      side: generator.chance(1, of: 2) ? .buy : .sell, priceTicks: Int64(generator.pick(95...105)), quantityLots: 1)
    (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID(orderCount), world.wallMilliseconds)
    timer.start(order.clientOrderID, at: world.now)
    let submission = ClientSubmission(
      client: 0, commands: [.order(order)], after: .zero, node: node, isRepeatable: true)
    world.receive(world.clients.add(submission), at: node)
  }

  // MARK: Waiting

  private func wait(for step: String, until condition: () -> Bool) {
    let deadline = world.now + Self.patienceMicroseconds
    while world.violation == nil, !condition() {
      guard world.now < deadline else {
        return world.fail("liveness", "waited \(Self.patienceMicroseconds / 1_000_000) s in vain for \(step)")
      }
      advance(step, by: Self.lookMicroseconds)
    }
  }

  /// Lets time pass, and sends the orders that are due.
  private func advance(_ step: String, by microseconds: UInt64) {
    let end = world.now + microseconds
    while world.violation == nil, world.now < end {
      progress(step, world.now)
      world.advance(until: min(end, nextOrderMicroseconds ?? end))
      guard world.now == nextOrderMicroseconds else { continue }
      sendOrder()
      // Even intervals could keep one phase to the nodes' timers.
      let interval = 1_000_000 / UInt64(plan.ordersPerSecond)
      nextOrderMicroseconds = world.now + interval / 2 + generator.below(interval + 1)
    }
  }
}
