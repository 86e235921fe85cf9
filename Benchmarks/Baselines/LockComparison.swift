import Measuring
import OrderBook
import Primitives
import Simulator

/// Orders without a lock against a lock from a quorum: the same orders at three nodes, until they are final.
///
/// Source: `docs/baselines.md#no-lock-against-a-lock-for-orders`.
package struct LockComparison: Sendable {
  package struct Design: Sendable {
    /// The median with one order in flight.
    package let aloneMicroseconds: UInt64
    /// The median with 100 orders in flight.
    package let loadedMicroseconds: UInt64
    /// With 100 orders in flight, in tenths.
    package let ordersPerSecondTenths: UInt64
  }

  package let delayMilliseconds: Int
  package let rialto: Design
  package let lockPerOrder: Design
  /// The holder of the lock logs all orders that wait at its node.
  package let lockPerBatch: Design

  /// - Throws: `BenchFailure` if an order is lost or doubled, or the nodes disagree.
  package init(delayMilliseconds: Int, seed: UInt64) throws {
    let profile = SimulationProfile(measuring: 3, delayMicroseconds: UInt64(delayMilliseconds) * 1_000)
    func measure(_ run: (OrderLoad) throws -> LoadTimes) throws -> Design {
      let alone = try run(OrderLoad(count: 100, inFlight: 1, seed: seed))
      let loaded = try run(OrderLoad(count: 3_000, inFlight: 100, seed: seed))
      return Design(
        aloneMicroseconds: alone.latencies.median, loadedMicroseconds: loaded.latencies.median,
        ordersPerSecondTenths: UInt64(loaded.latencies.count) * 10_000_000 / loaded.microseconds)
    }
    self.delayMilliseconds = delayMilliseconds
    rialto = try measure { try Self.runReplicas(profile, $0, seed: seed) }
    lockPerOrder = try measure { try LockedLog(profile, $0, ordersPerLock: 1, seed: seed).run() }
    lockPerBatch = try measure { try LockedLog(profile, $0, ordersPerLock: .max, seed: seed).run() }
  }

  private static func runReplicas(_ profile: SimulationProfile, _ load: OrderLoad, seed: UInt64) throws -> LoadTimes {
    let timer = FinalityTimer()
    let cluster = try ReplicaCluster(profile, seed: seed, checkers: Checkers.ofBooks + [timer])
    let (world, begin) = (cluster.world, cluster.world.now)
    var generator = SeededGenerator(seed: seed)
    for (index, node) in load.nodes.enumerated() {
      try cluster.wait(for: "a final order", everyMicroseconds: 10) { timer.waitingCount < load.inFlight }
      var order = Order(
        instrument: world.clients.instrument, account: AccountID(UInt64(generator.pick(1...100))),
        side: generator.chance(1, of: 2) ? .buy : .sell, priceTicks: Int64(generator.pick(95...105)), quantityLots: 1)
      (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID(UInt64(index + 1)), world.wallMilliseconds)
      timer.start(order.clientOrderID, at: world.now)
      cluster.submit([order], to: node, wantsReports: true)
    }
    try cluster.wait(for: "the last order", everyMicroseconds: 10) { timer.waitingCount == 0 }
    let times = LoadTimes(latencies: timer.microseconds(sentIn: begin..<UInt64.max), microseconds: world.now - begin)
    try cluster.verify(orders: load.nodes.count)
    return times
  }
}

/// A closed loop: each order that becomes final lets the next one start.
struct OrderLoad {
  /// The node of each order.
  let nodes: [Int]
  let inFlight: Int

  init(count: Int, inFlight: Int, seed: UInt64) {
    var generator = SeededGenerator(seed: ~seed)
    nodes = (0..<count).map { _ in generator.pick(0...2) }
    self.inFlight = inFlight
  }
}

struct LoadTimes {
  /// From each order's arrival at its node until that node knows it to be final.
  let latencies: [UInt64]
  /// Until the last order is final.
  let microseconds: UInt64
}
