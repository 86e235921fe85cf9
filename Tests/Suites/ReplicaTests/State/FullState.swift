import Primitives

@testable import OrderBook

/// Commands that create every kind of state in a book under protocol version 8. Each kind of order has its own account.
struct FullState {
  enum Owner: UInt64, CaseIterable {
    case plain = 1
    case iceberg, stop, trailing, laterTrailing, oco, oto, queued, alsoQueued, trader, canceller, renamed, resubmitted

    var id: AccountID { AccountID(rawValue) }
  }

  static let budget = StepBudget(slicedSteps: 2, stepsMax: 4)
  static let (base, quote) = (Asset("BTC")!, Asset("USD")!)

  private let milliseconds: UInt64
  private(set) var funded = Dot.none

  /// - Parameter apply: logs commands together, and returns the dot of the last one.
  init(milliseconds: UInt64, apply: ([EngineCommand]) -> Dot) {
    self.milliseconds = milliseconds
    let (tick, lot) = (Increment(mantissa: 5, scale: 1)!, Increment(mantissa: 1, scale: 2)!)
    let funding = Funding(
      base: Self.base, quote: Self.quote, makerFee: FeeRate(billionths: 1_000_000)!,
      takerFee: FeeRate(billionths: 2_000_000)!, minNotional: Amount(units: 5))
    funded = apply([.instrument(Instrument(symbol: Symbol("BTC-USD")!, tick: tick, lot: lot, funding: funding))])
    _ = apply(queue(in: apply([.instrument(Instrument(symbol: Symbol("PLAIN")!))])))
    for commands in [money, orders, names] { _ = apply(commands) }
  }

  static let incidents: [EngineCommand] = [
    .lockPayouts(Incident(since: Stamp(10), evidence: Stamp(200), through: Stamp(300), survivor: OriginIndex(2))),
    .reconcile(Incident(since: Stamp(2), evidence: Stamp(4), through: Stamp(4), survivor: nil)),
  ]

  /// The first order of a list whose other entries do not follow.
  var pendingOrder: EngineCommand {
    OrderList.oto(order(.oto, .buy, 800, id: "pending"), then: order(.oto, .sell, 1_500)).commands[0]
  }

  /// Likewise, the first entry of a replacement.
  var pendingReplacement: EngineCommand {
    let target = OrderReference.dot(Dot(origin: OriginIndex(3), sequence: 8))
    return .replace(Replacement(Cancel(account: Owner.plain.id, target: target, targetStamp: Stamp(4))))
  }

  /// Applies the commands to an engine by itself, a tenth of a second apart.
  static func engine(rules: BookRules = .version8(budget), withIncidents: Bool = true) -> MatchingEngine {
    var engine = MatchingEngine()
    var tape = EventTape()
    var stamp = Stamp(milliseconds: 1_700_000_000_000)
    var origin = OriginIndex(1)
    func apply(_ commands: [EngineCommand]) -> Dot {
      var dot = Dot.none
      for command in commands {
        stamp = Stamp(milliseconds: stamp.milliseconds + 100)
        dot = Dot(origin: origin, sequence: engine.appliedSequence(origin) + 1)
        engine.apply(command, at: dot, stamp: stamp, into: &tape)
      }
      return dot
    }
    _ = apply([.adoptRules(rules)])
    if withIncidents { _ = apply(incidents) }
    let state = FullState(milliseconds: stamp.milliseconds, apply: apply)
    let isVersion6 = rules.includesVersion6
    if isVersion6 { _ = apply([.rememberTransfers(seconds: 86_400)]) }
    if rules.version >= 8 {
      let refused = EngineCommand.change(InstrumentChange(instrument: .none))
      _ = apply([.cancelAll(CancelAll(account: AccountID(99))), refused].map { $0.with(requestID: .max) })
    }
    if rules != .shares { state.stallAndReduce(behindBid: isVersion6, apply: apply) }
    _ = apply([state.pendingOrder])
    origin = OriginIndex(2)
    if isVersion6 { _ = apply([state.pendingReplacement]) }
    engine.settle(through: engine.undoMark)
    return exchange(&engine, with: MatchingEngine())
  }

  private func order(
    _ owner: Owner, _ side: Side, _ ticks: Int64, lots: Int64 = 6, id: String = "",
    _ change: (inout Order) -> Void = { _ in }
  ) -> Order {
    var order = Order(
      instrument: funded, account: owner.id, side: side, priceTicks: ticks, quantityLots: lots,
      clientOrderID: ClientOrderID(id) ?? .none, clientTimeMilliseconds: id.isEmpty ? 0 : milliseconds)
    change(&order)
    return order
  }

  private func stop(_ owner: Owner, _ side: Side, at ticks: Int64, limit: Int64 = 0, trail: Int = 0) -> Order {
    order(owner, side, limit) {
      ($0.type, $0.stopPriceTicks) = (limit == 0 ? .stop : .stopLimit, ticks)
      $0.protection = Protection(trailingBasisPoints: trail)
    }
  }

  private func trade(at ticks: Int64) -> [Order] { [order(.trader, .buy, ticks), order(.trader, .sell, ticks)] }

  /// More stops trigger than the budget lets enter, and a halt keeps them in the queue.
  private func queue(in instrument: Dot) -> [EngineCommand] {
    var orders = (0..<10).map { stop($0 % 2 == 0 ? .queued : .alsoQueued, .sell, at: 100) } + trade(at: 100)
    for index in orders.indices { orders[index].instrument = instrument }
    return orders.map { .order($0) } + [
      .change(InstrumentChange(instrument: instrument, status: TradingStatus.cancelOnly))
    ]
  }

  /// Leaves a stop that uneven bounds have stalled, and a working order that an amend has reduced.
  /// - Parameter behindBid: in protocol version 6, only an opposite order beyond the band stalls a stop.
  private func stallAndReduce(behindBid: Bool, apply: ([EngineCommand]) -> Dot) {
    let instrument = apply([.instrument(Instrument(symbol: Symbol("BANDED")!))])
    var bands = InstrumentChange(instrument: instrument, status: TradingStatus.trading)
    bands.terms[.fillBidDown] = .set(Multiplier(millionths: 950_000)!)
    if behindBid { bands.terms[.fillAskUp] = .set(Multiplier(millionths: 1_050_000)!) }
    var orders = trade(at: 100) + (behindBid ? [order(.trader, .buy, 120)] : [])
    orders.append(stop(.trader, .sell, at: 100, limit: 80))
    for index in orders.indices { orders[index].instrument = instrument }
    var commands = orders.map { EngineCommand.order($0) }
    // The band would not let the bid rest.
    commands.insert(.change(bands), at: behindBid ? commands.count - 1 : 0)
    _ = apply(commands)
    let list = apply(OrderList.oto(order(.trader, .buy, 860), then: order(.trader, .sell, 1_410)).commands)
    let working = OrderReference.dot(ListRole.otoWorking.order(of: list))
    _ = apply([.amend(Amend(account: Owner.trader.id, target: working, priceTicks: nil, quantityLots: 4))])
  }

  private var money: [EngineCommand] {
    let (much, owners) = (Amount(units: 1 << 80), Owner.allCases)
    var transfers = (0..<70).map { number in
      Transfer(
        .deposit, much, number % 2 == 0 ? Self.base : Self.quote, account: owners[number / 2 % owners.count].id,
        id: TransferID(UInt64(number)))
    }
    for (id, amount) in [("paid", Amount(units: 9)), ("refused", Amount(units: 1 << 90))] {
      transfers.append(
        Transfer(.payment(to: Owner.stop.id), amount, Self.quote, account: Owner.plain.id, id: TransferID(id)!))
    }
    transfers.append(Transfer(.withdrawal, Amount(units: 3), Self.base, account: Owner.stop.id, id: TransferID(100)))
    var bands = InstrumentChange(instrument: funded, status: TradingStatus.trading)
    bands.terms.priceStepTicks = 5
    bands.terms[.limitBidDown] = .set(Multiplier(millionths: 500_000)!)
    let terms = AccountChange(
      account: Owner.plain.id, makerFee: .set(FeeRate(signedBillionths: -100)!),
      takerFee: .set(FeeRate(billionths: 1_234_567)!), openOrdersMax: .set(50))
    return transfers.map { .transfer($0) } + [
      .change(bands), .account(terms), .account(AccountChange(account: AccountID(99), isFrozen: true)),
      .cancelAfter(CancelAfter(account: Owner.plain.id, milliseconds: 500_000)),
      .cancelAfter(CancelAfter(account: Owner.stop.id, milliseconds: 550_000)),
    ]
  }

  private var orders: [EngineCommand] {
    var orders = trade(at: 1_050) + [500, 900, 900].map { stop(.trailing, .sell, at: 0, trail: $0 + 300) }
    orders += trade(at: 1_000) + [Side.sell, .buy].map { stop(.laterTrailing, $0, at: 0, trail: 800) }
    orders += [
      order(.plain, .buy, 990, id: "first"), order(.trader, .sell, 990, lots: 2),
      stop(.stop, .buy, at: 1_200, limit: 1_210), order(.renamed, .buy, 950, id: "7"),
      order(.iceberg, .sell, 1_100, lots: 40) {
        ($0.displayLots, $0.timeInForce, $0.expiry) = (8, .goodTillDate, Stamp(milliseconds: milliseconds + 3_600_000))
      },
      order(.resubmitted, .buy, 940, id: "again") { $0.firstDot = Dot(origin: OriginIndex(9), sequence: 4) },
    ]
    orders += (0..<40).map { _ in order(.trader, .buy, 900) }
    var takeProfit = stop(.trader, .sell, at: 1_250, trail: 100)
    (takeProfit.protection.isTakeProfit, takeProfit.selfTradePrevention) = (true, .decrement)
    orders += [takeProfit, stop(.trader, .sell, at: 650)]
    let bracket = OrderList.otoco(
      order(.trader, .sell, 1_450), then: order(.trader, .buy, 800) { $0.postOnly = true },
      or: stop(.trader, .buy, at: 1_500, limit: 1_505))
    var oco = OrderList.oco(order(.oco, .sell, 1_300) { $0.postOnly = true }, stop(.oco, .sell, at: 700))
    (oco.clientID, oco.clientTimeMilliseconds) = (ClientOrderID("pair")!, milliseconds)
    var amend = Amend(account: Owner.renamed.id, target: .client(ClientOrderID(7)), priceTicks: nil, quantityLots: 4)
    amend.newClientOrderID = ClientOrderID("renamed")!
    let others: [EngineCommand] = [.amend(amend), .cancelAll(CancelAll(account: Owner.canceller.id))]
    return orders.map { .order($0) } + oco.commands + bracket.commands + others
      + OrderList.oto(order(.oto, .buy, 850), then: order(.oto, .sell, 1_400)).commands
  }

  /// A low limit pushes the names above out of the window, and fills all four lists.
  private var names: [EngineCommand] {
    var targets = (0..<112).map { OrderReference.client(ClientOrderID("early-\($0)")!) }
    targets.append(.dot(Dot(origin: OriginIndex(2), sequence: 1_000_000)))
    var orders = (0..<8).map { order(.trader, .buy, 905, id: "new-\($0)") }
    // This leaves a gap in the numbers of a list.
    orders.append(order(.canceller, .buy, 905, id: "early-50"))
    return [.rememberIDs(atMost: 8)] + targets.map { .cancel(Cancel(account: Owner.canceller.id, target: $0)) }
      + orders.map { .order($0) }
  }
}

extension MatchingEngine {
  var savedBytes: [UInt8] {
    var out = PieceWriter(pieceBytes: 4_096)
    write(to: &out)
    return out.finish().flatMap { $0 }
  }
}
