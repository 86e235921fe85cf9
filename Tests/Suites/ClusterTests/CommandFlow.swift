import EventLog
import OrderBook
import Primitives
import Storage

/// A seeded flow of commands of all kinds around one price, applied to a real engine.
///
/// Seeds above 100 add take-profits, trailing stops and order lists, whose entries alternate with entries of other
/// origins. Seeds above 200 also fund the instrument. Above 300, most amends assign a new client order id. Above 400,
/// each entry has a budget of one matching step, so stops are queued, and ticks and rejected entries have fills.
struct CommandFlow: ~Copyable {
  static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  private var engine = MatchingEngine()
  private var generator: SeededGenerator
  private var sequences: [UInt64] = [0, 0, 0]
  private var milliseconds: UInt64 = 1_700_000_000_000
  private var placed: [(dot: Dot, order: Order)] = []

  private let (hasLists, isFunded, renames): (Bool, Bool, Bool)
  private let hasBudgets: Bool
  /// By origin, the entries that its list still lacks.
  private var unsent: [[EngineCommand]] = [[], [], []]
  private var lastList: OrderList?

  var openOrders: [RestingOrder] { engine.openOrders }
  var pendingOrders: [OrderState] { engine.pendingOrders }
  var balances: [Balance] { engine.allBalances }

  var stamp: Stamp { Stamp(milliseconds: milliseconds) }
  /// Where the logs end, as a snapshot would say now.
  var bases: [LogBase] { sequences.map { LogBase(head: Head(sequence: $0, hash: .zero), stamp: stamp) } }

  func historySeed(_ counts: HistoryCounts) -> HistorySeed { HistorySeed(bases: bases, counts: counts, book: engine) }

  init(seed: UInt64) {
    (generator, hasLists, isFunded, renames) = (SeededGenerator(seed: seed), seed > 100, seed > 200, seed > 300)
    hasBudgets = seed > 400
  }

  mutating func run(_ entries: Int) -> AppliedRun {
    var run = AppliedRun()
    if sequences[0] == 0 { for command in opening { apply(command, at: 0, &run) } }
    for _ in 0..<entries {
      guard hasLists else {
        apply(command(), at: Int(generator.below(3)), &run)
        continue
      }
      let origin = Int(generator.below(3))
      if unsent[origin].isEmpty, generator.chance(1, of: 4) { unsent[origin] = protectiveCommands() }
      apply(unsent[origin].isEmpty ? command() : unsent[origin].removeFirst(), at: origin, &run)
    }
    return run
  }

  private var opening: [EngineCommand] {
    guard isFunded else { return [.instrument(Instrument(symbol: TestCluster.symbol))] }
    let rules: [EngineCommand] = hasBudgets ? [.adoptRules(.budgets(StepBudget(slicedSteps: 1, stepsMax: 1)))] : []
    return [.instrument(.funded)] + rules
      + (1...4).flatMap { account -> [EngineCommand] in
        [
          .transfer(Transfer(.deposit, 150_000, of: account, id: "usd\(account)")),
          .transfer(Transfer(.deposit, 150, btc, of: account, id: "btc\(account)")),
        ]
      }
  }

  private mutating func apply(_ command: EngineCommand?, at origin: Int, _ run: inout AppliedRun) {
    sequences[origin] += 1
    milliseconds += generator.below(50) + 1
    let dot = Dot(origin: OriginIndex(UInt32(origin)), sequence: sequences[origin])
    let stamp = Stamp(milliseconds: milliseconds)
    if case .order(let order)? = command { placed.append((dot, order)) }
    var tape = EventTape()
    engine.apply(command, at: dot, stamp: stamp, into: &tape)
    let other = CheckpointAttestation(number: 1, fills: 0, bookHash: .zero, checkpointHash: .zero)
    let entry = Entry(stamp: stamp, payload: command.map { .command($0) } ?? .checkpoint(other))
    run.append(dot: dot, entry: entry, events: tape.run(from: 0, to: tape.end))
  }

  private mutating func account() -> AccountID { AccountID(generator.below(4) + 1) }

  private mutating func command() -> EngineCommand? {
    switch generator.below(20) {
    case 0: return hasBudgets ? .tick : nil
    case 1: return .cancelAll(CancelAll(account: account()))
    case 2, 3, 4: return target().map { .cancel(Cancel(account: $0.account, target: $0.target)) }
    case 5, 6, 7:
      return target().map {
        let quantity = generator.chance(2, of: 3) ? Int64(generator.pick(1...12)) : nil
        let price = generator.chance(1, of: 2) ? 1_000 + Int64(generator.pick(0...10)) : nil
        var amend = Amend(account: $0.account, target: $0.target, priceTicks: price, quantityLots: quantity)
        if renames, generator.chance(3, of: 4), let open = openOrders.randomElement(using: &generator) {
          (amend.account, amend.target, amend.newClientOrderID) = (open.account, .dot(open.dot), name())
        }
        return .amend(amend)
      }
    case 8:
      // The same order once more, under its first dot or its client order id.
      guard let (dot, before) = placed.randomElement(using: &generator) else { return nil }
      var order = before
      if generator.chance(2, of: 3) { order.firstDot = order.firstDot.isNone ? dot : order.firstDot }
      return .order(order)
    default: return .order(order())
    }
  }

  /// Mostly an open order's, and mostly by its owner.
  private mutating func target() -> (account: AccountID, target: OrderReference)? {
    guard let (dot, order) = placed.suffix(60).randomElement(using: &generator) else { return nil }
    let owner = generator.chance(1, of: 10) ? account() : order.account
    let isByID = !order.clientOrderID.isNone && generator.chance(1, of: 2)
    return (owner, isByID ? .client(order.clientOrderID) : .dot(dot))
  }

  private mutating func order() -> Order {
    let type = OrderType.allCases[generator.chance(2, of: 3) ? 0 : generator.pick(0...3)]
    let timeInForce = TimeInForce.allCases[generator.chance(1, of: 2) ? 0 : generator.pick(0...3)]
    let hasID = generator.chance(2, of: 3)
    var order = Order(
      instrument: Self.instrument, account: account(), side: generator.chance(1, of: 2) ? .buy : .sell, type: type,
      timeInForce: timeInForce,
      priceTicks: type == .limit || type == .stopLimit ? 1_000 + Int64(generator.pick(0...10)) : 0,
      quantityLots: Int64(generator.pick(0...12)),
      selfTradePrevention: SelfTradePrevention.allCases[generator.pick(0...4)], postOnly: generator.chance(1, of: 9),
      stopPriceTicks: type == .stop || type == .stopLimit ? 1_000 + Int64(generator.pick(0...10)) : 0,
      displayLots: generator.chance(1, of: 6) ? 2 : 0,
      expiry: timeInForce == .goodTillDate ? Stamp(milliseconds: milliseconds + generator.below(2_000)) : .zero,
      clientOrderID: hasID ? ClientOrderID(generator.below(1 << 40) + 1) : .none,
      clientTimeMilliseconds: hasID ? milliseconds : 0)
    // Of a dot that is void: its node has sent it again.
    if generator.chance(1, of: 12) {
      order.firstDot = Dot(origin: OriginIndex(7), sequence: generator.below(1 << 30) + 1)
    }
    return order
  }
}

extension CommandFlow {
  /// A stop, or a list. Some lists are repeats, and some lack their last entry.
  private mutating func protectiveCommands() -> [EngineCommand] {
    let (owner, lots) = (account(), Int64(generator.pick(1...6)))
    let side: Side = generator.chance(1, of: 2) ? .buy : .sell
    let working = order(owner, side.opposite, lots, ticks: 1_000 + Int64(generator.pick(0...10)))
    let (stop, target) = (leg(owner, side, lots, isTarget: false), leg(owner, side, lots, isTarget: true))
    var list: OrderList
    switch generator.below(8) {
    case 0: return [.order(generator.chance(1, of: 2) ? stop : target)]
    case 1: return lastList?.commands ?? []
    case 2: list = .oto(working, then: generator.chance(1, of: 2) ? stop : target)
    case 3, 4: list = .oco(stop, target)
    default: list = .otoco(working, then: target, or: stop)
    }
    if generator.chance(3, of: 4) { (list.clientID, list.clientTimeMilliseconds) = (name(), milliseconds) }
    lastList = list
    return generator.chance(1, of: 12) ? list.commands.dropLast() : list.commands
  }

  private mutating func name() -> ClientOrderID { ClientOrderID("n\(generator.below(1 << 40))")! }

  private mutating func order(_ owner: AccountID, _ side: Side, _ lots: Int64, ticks: Int64) -> Order {
    Order(
      instrument: Self.instrument, account: owner, side: side, priceTicks: ticks, quantityLots: lots,
      selfTradePrevention: SelfTradePrevention.allCases[generator.pick(0...4)], clientOrderID: name(),
      clientTimeMilliseconds: milliseconds)
  }

  private mutating func leg(_ owner: AccountID, _ side: Side, _ lots: Int64, isTarget: Bool) -> Order {
    let distance = Int64(generator.pick(1...7))
    let ticks = 1_005 + (isTarget == (side == .sell) ? distance : -distance)
    var leg = order(owner, side, lots, ticks: ticks)
    leg.postOnly = isTarget && generator.chance(1, of: 2)
    guard !leg.postOnly else { return leg }
    (leg.type, leg.stopPriceTicks) = (generator.chance(1, of: 3) ? .stop : .stopLimit, ticks)
    if leg.type == .stop { leg.priceTicks = 0 }
    leg.protection.isTakeProfit = isTarget
    guard generator.chance(1, of: 2) else { return leg }
    leg.protection.trailingBasisPoints = generator.pick(10...90)
    if !isTarget, generator.chance(1, of: 2) { leg.stopPriceTicks = 0 }
    return leg
  }
}
