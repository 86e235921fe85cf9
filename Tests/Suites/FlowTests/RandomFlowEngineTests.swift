import Primitives
import TestSupport
import Testing

@testable import Flow
@testable import OrderBook

/// A random flow tracks its orders by order id. An engine that receives them by client order id must reach the same
/// market state.
@Suite("Random flow and engine", .takesTurns)
struct RandomFlowEngineTests {
  /// An engine to which a flow is applied, row n as entry n + 1.
  private struct Market: ~Copyable {
    var engine = MatchingEngine()
    private(set) var tape = EventTape()
    private(set) var fills: UInt64 = 0
    private var ids: [UInt64] = [0]
    static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
    private static let start = Stamp(milliseconds: 1_000_000_000)

    init() {
      let instrument = Instrument(symbol: Symbol("BTC-USD")!)
      engine.apply(.instrument(instrument), at: Self.instrument, stamp: Self.start, into: &tape)
    }

    /// - Returns: why it was rejected, if it was.
    mutating func apply(_ operation: FlowOperation) -> RejectCause? {
      let stamp = Stamp(Self.start.value + UInt64(ids.count) + 1)
      let list = operation.list(
        instrument: Self.instrument, account: AccountID(1), clientTimeMilliseconds: stamp.milliseconds)
      let commands =
        list?.commands ?? [
          operation.command(
            instrument: Self.instrument, account: AccountID(1), targetStamp: Stamp(stamp.value - 1),
            clientTimeMilliseconds: stamp.milliseconds, expiry: operation.expiry(after: stamp, unit: 1))
        ]
      tape.removeAll()
      for (command, row) in zip(commands, operation.orders + [operation]) {
        ids.append(row.id)
        let dot = Dot(origin: OriginIndex(0), sequence: UInt64(ids.count))
        engine.apply(command, at: dot, stamp: Stamp(Self.start.value + dot.sequence), into: &tape)
      }
      var reason: RejectCause?
      for event in tape.all {
        if case .filled = event { fills += 1 }
        if case .rejected(_, let why, _) = event { reason = why }
      }
      if ids.count % 4_096 == 0 { engine.settle(through: engine.undoMark) }
      return reason
    }

    /// Every open order in the order in which it trades or is triggered, as text.
    func openOrders() -> [String] {
      [Side.buy, .sell].flatMap { side -> [String] in
        let resting = engine.levels(of: Self.instrument, side, limit: .max).flatMap { level in
          engine.orders(of: Self.instrument, side, priceTicks: level.priceTicks)
        }
        return (resting + engine.stops(of: Self.instrument, side)).map { order in
          "\(ids[Int(order.dot.sequence) - 1]) of \(order.account) \(side) \(order.type) at \(order.priceTicks) "
            + "stop \(order.stopPriceTicks) open \(order.openLots) visible \(order.visibleLots)"
        }
      }
    }
  }

  @Test(
    "the engine rejects nothing and holds exactly what the flow believes",
    arguments: ([1, 2, 3] as [UInt64]).inDebugOnly(1))
  func agree(seed: UInt64) {
    var flow = RandomFlow(seed: seed).makeIterator()
    var market = Market()
    for number in 1..<60_000 {
      let operation = flow.nextOperation()
      if let reason = market.apply(operation) {
        Issue.record("seed \(seed), operation \(number), \(operation): rejected, \(reason)")
        return
      }
      if market.engine.restingOrders != flow.restingOrders {
        Issue.record(
          "seed \(seed), operation \(number): \(market.engine.restingOrders) rest, not \(flow.restingOrders)")
        return
      }
    }
    #expect(market.fills > 1_000)
  }

  /// The orders that a flow believes are open, as `Market.openOrders` lists them.
  private func openOrders(_ flow: RandomFlowIterator) -> [String] {
    flow.market.engine.openOrders.map {
      "\(flow.market.id(of: $0)) of \($0.account) \($0.side) \($0.type) at \($0.priceTicks) "
        + "stop \($0.stopPriceTicks) open \($0.openLots) visible \($0.visibleLots)"
    }
  }

  @Test(
    "with every type of order, too: the same fills, the same queues, the same stops",
    arguments: ([1, 2, 3, 4] as [UInt64]).inDebugOnly(1), [4_096, 200])
  func agreeOnAllTypes(seed: UInt64, restingOrdersMax: Int) {
    let configuration = RandomFlow.Configuration(
      cancelPermille: restingOrdersMax < 1_000 ? 300 : 450, restingOrdersMax: restingOrdersMax, mix: .all)
    var flow = RandomFlow(seed: seed, configuration: configuration).makeIterator()
    var market = Market()
    var wouldTrade = 0
    var fills: UInt64 = 0
    for number in 1..<40_000 {
      let operation = flow.nextOperation()
      for case .filled in flow.market.tape.all { fills += 1 }
      let reason = market.apply(operation)
      // An order that would trade although it is not to is not meant as a mistake.
      if reason == .wouldTrade { wouldTrade += 1 }
      let isRejected = reason != nil && reason != .wouldTrade
      let isSame =
        market.engine.restingOrders == flow.restingOrders && market.engine.waitingStops == flow.waitingStops
        && market.fills == fills && flow.market.count == flow.restingOrders + flow.waitingStops
      if isRejected || !isSame || number % 500 == 0 && market.openOrders() != openOrders(flow) {
        let (there, here) = (market.openOrders(), openOrders(flow))
        let first = zip(there, here).first { $0 != $1 }
        Issue.record(
          """
          seed \(seed), at most \(restingOrdersMax), operation \(number), \(operation), \(String(describing: reason))
          engine  \(market.fills) fills, \(there.count) open, \(first?.0 ?? "")
          flow    \(fills) fills, \(here.count) open, \(first?.1 ?? "")
          """)
        return
      }
    }
    #expect(market.fills > 1_000 && wouldTrade < 400)
  }

  @Test(
    "the protective mix has all its kinds, and they trigger, track and release",
    arguments: ([1, 2] as [UInt64]).inDebugOnly(1))
  func agreeOnProtectiveOrders(seed: UInt64) throws {
    var flow = RandomFlow(seed: seed, configuration: RandomFlow.Configuration(mix: .protective)).makeIterator()
    var market = Market()
    var kinds: [FlowOperation.Kind: Int] = [:]
    var trailing: Set<Dot> = []
    var (trailed, released, legs, refused) = (0, 0, 0, 0)
    for number in 1..<20_000 {
      let operation = flow.nextOperation()
      kinds[operation.kind, default: 0] += 1
      if let reason = market.apply(operation) {
        try #require(reason == .wouldTrade || reason == .legPrices, "operation \(number), \(operation): \(reason)")
        refused += 1
      }
      for event in market.tape.all {
        if case .tracking(let order) = event { trailing.insert(order) }
        if case .triggered(let order) = event, trailing.contains(order) { trailed += 1 }
        if case .released = event { released += 1 }
        if case .cancelled(_, .otherLeg, _) = event { legs += 1 }
      }
      let open = market.engine.restingOrders + market.engine.waitingStops
      try #require(flow.market.count == open && flow.restingOrders + flow.waitingStops == open, "operation \(number)")
    }
    #expect(FlowOperation.Kind.allCases.filter(\.isProtective).allSatisfy { kinds[$0, default: 0] > 200 }, "\(kinds)")
    #expect(trailed > 50 && released > 100 && legs > 100 && refused < 300, "\(trailed) \(released) \(legs) \(refused)")
  }
}
