import Primitives
import TestSupport

@testable import OrderBook

/// A small funded market with one order of each kind, the requests that use them, and the memory that holds them.
struct FlipMarket {
  enum Kind: UInt64, CaseIterable {
    case plain = 1
    case iceberg, distant, stop, trailing, target, leg, working, held, queued

    /// The orders of one list share an account.
    var owner: AccountID { AccountID(self == .leg || self == .held ? rawValue - 1 : rawValue) }
  }

  static let budget = StepBudget(slicedSteps: 8, stepsMax: 16)
  static let taker = AccountID(20)
  private static let base = Asset("BTC")!
  private static let quote = Asset("USD")!
  private static let deposit = Amount(units: 100_000 * 1_000_000_000_000_000_000)

  let milliseconds: UInt64
  private(set) var funded = Dot.none
  private var halted = Dot.none
  private var dots: [Kind: Dot] = [:]

  /// - Parameter apply: logs commands together, and returns the id of the last one.
  init(milliseconds: UInt64, apply: ([EngineCommand]) -> Dot) {
    self.milliseconds = milliseconds
    let funding = Funding(base: Self.base, quote: Self.quote, makerFee: .zero, takerFee: .zero, minNotional: .zero)
    let one = Increment(mantissa: 1, scale: 0)!
    halted = apply([
      .instrument(Instrument(symbol: Symbol("BTC-USD")!, tick: one, lot: one, funding: funding)),
      .instrument(Instrument(symbol: Symbol("HALTED")!)),
    ])
    funded = Dot(origin: halted.origin, sequence: halted.sequence - 1)
    let steps = setUp
    let last = apply(steps.map(\.command))
    for (distance, step) in steps.reversed().enumerated() {
      if let kind = step.kind { dots[kind] = Dot(origin: last.origin, sequence: last.sequence - UInt64(distance)) }
    }
  }

  subscript(kind: Kind) -> Dot { dots[kind]! }

  private func order(
    _ account: AccountID, _ side: Side, _ ticks: Int64, lots: Int64 = 6, _ change: (inout Order) -> Void = { _ in }
  ) -> Order {
    var order = Order(instrument: funded, account: account, side: side, priceTicks: ticks, quantityLots: lots)
    change(&order)
    return order
  }

  private func stop(_ kind: Kind, at ticks: Int64, limit: Int64 = 0, trail: Int = 0) -> Order {
    order(kind.owner, .sell, limit) {
      $0.type = limit == 0 ? .stop : .stopLimit
      $0.stopPriceTicks = ticks
      $0.protection = Protection(trailingBasisPoints: trail)
    }
  }

  private var setUp: [(kind: Kind?, command: EngineCommand)] {
    var steps: [(kind: Kind?, command: EngineCommand)] = []
    func add(_ order: Order, as kind: Kind? = nil) { steps.append((kind, .order(order))) }
    for account in Set(Kind.allCases.map(\.owner.value)).sorted().map({ AccountID($0) }) + [Self.taker] {
      for asset in [Self.base, Self.quote] {
        let id = TransferID(UInt64(steps.count + 1))
        steps.append((nil, .transfer(Transfer(.deposit, Self.deposit, asset, account: account, id: id))))
      }
    }
    let plain = order(Kind.plain.owner, .sell, 1_000) {
      $0.clientOrderID = ClientOrderID(7)
      $0.clientTimeMilliseconds = milliseconds
    }
    add(plain, as: .plain)
    add(order(Self.taker, .buy, 1_000, lots: 2))
    add(order(Kind.distant.owner, .sell, 1_000))
    let iceberg = order(Kind.iceberg.owner, .sell, 1_020, lots: 9) {
      $0.displayLots = 4
      $0.timeInForce = .goodTillDate
      $0.expiry = Stamp(milliseconds: milliseconds + 3_600_000)
    }
    add(iceberg, as: .iceberg)
    add(order(Kind.distant.owner, .sell, 900_000, lots: 1), as: .distant)
    for ticks: Int64 in [950, 900] { add(order(Kind.distant.owner, .buy, ticks, lots: 20)) }
    add(stop(.stop, at: 950, limit: 890), as: .stop)
    add(stop(.trailing, at: 0, trail: 300), as: .trailing)
    let oco = OrderList.oco(order(Kind.target.owner, .sell, 1_040) { $0.postOnly = true }, stop(.leg, at: 950))
    steps += zip([.target, .leg, nil], oco.commands).map { ($0, $1) }
    let oto = OrderList.oto(order(Kind.working.owner, .sell, 1_060), then: order(Kind.held.owner, .buy, 800))
    steps += zip([.working, .held, nil], oto.commands).map { ($0, $1) }
    // More stops trigger than the budget lets enter, and a halt keeps the last ones in the queue.
    let queue = (0..<18).map { _ in stop(.queued, at: 100) } + [Side.buy, .sell].map { order(Self.taker, $0, 100) }
    for (index, var order) in queue.enumerated() {
      order.instrument = halted
      add(order, as: index == 17 ? .queued : nil)
    }
    return steps + [(nil, .change(InstrumentChange(instrument: halted, status: TradingStatus.cancelOnly)))]
  }

  // MARK: Requests

  /// Each request uses the book in another way. Together they use every order and the balances of `plain`.
  var requests: [[EngineCommand]] { trades + amends + cancels + payments }

  private var trades: [[EngineCommand]] {
    let orders = [
      order(Self.taker, .buy, 1_000, lots: 1), order(Kind.plain.owner, .sell, 1_000),
      order(Self.taker, .buy, 1_000) { $0.postOnly = true },
      order(Self.taker, .buy, 1_060, lots: 12) { $0.timeInForce = .fillOrKill },
      Order(instrument: funded, account: Self.taker, side: .buy, quoteValue: 15_000),
      order(Self.taker, .buy, 0, lots: 3) { $0.type = .market }, order(Self.taker, .buy, 1_060, lots: 40),
      order(Self.taker, .sell, 0, lots: 3) { $0.type = .market }, stop(.stop, at: 950),
      stop(.trailing, at: 0, trail: 300), order(Kind.distant.owner, .sell, 900_001),
    ]
    let resume = InstrumentChange(instrument: halted, status: TradingStatus.trading)
    return orders.map { [.order($0)] } + [[.change(resume), .tick]]
  }

  private var amends: [[EngineCommand]] {
    func amend(_ kind: Kind, ticks: Int64?, lots: Int64) -> EngineCommand {
      .amend(Amend(account: kind.owner, target: .dot(self[kind]), priceTicks: ticks, quantityLots: lots))
    }
    let replacement = Replacement(Cancel(account: Kind.plain.owner, target: .dot(self[.plain])))
    return [
      Kind.allCases.map { amend($0, ticks: nil, lots: 4) }, [amend(.plain, ticks: 1_001, lots: 8)],
      [amend(.stop, ticks: 880, lots: 9), amend(.iceberg, ticks: 1_021, lots: 9)],
      replacement.commands(placing: order(Kind.plain.owner, .sell, 1_002)),
    ]
  }

  private var cancels: [[EngineCommand]] {
    [
      [.cancel(Cancel(account: Kind.plain.owner, target: .client(ClientOrderID(7))))],
      Kind.allCases.map { .cancel(Cancel(account: $0.owner, target: .dot(self[$0]))) },
      Kind.allCases.map { .cancelAll(CancelAll(account: $0.owner)) },
      [.change(InstrumentChange(instrument: funded, status: TradingStatus.delisted))],
    ]
  }

  /// The first one is not covered, by one unit, and the second takes all that is free.
  private var payments: [[EngineCommand]] {
    let free = Self.deposit.units - 6 * 1_000_000_000_000_000_000
    let kinds: [(Transfer.Kind, UInt128)] = [(.payment(to: Self.taker), free + 1), (.withdrawal, free)]
    return kinds.enumerated().map { index, transfer in
      let id = TransferID(UInt64(100 + index))
      return [.transfer(Transfer(transfer.0, Amount(units: transfer.1), Self.base, account: Kind.plain.owner, id: id))]
    }
  }

  // MARK: Reads

  /// One read of each kind that a node serves from its book.
  static let readCount = 6

  func read(_ number: Int, in engine: inout MatchingEngine) -> AnyHashable {
    let owners = Kind.allCases.map(\.owner)
    switch number {
    case 0: return Side.allCases.map { engine.levels(of: funded, $0, limit: .max) }
    case 1: return Kind.allCases.map { engine.order(self[$0]) }
    case 2:
      let keys = owners.map { engine.orderKeys(of: $0).sorted() }
      return [AnyHashable(keys), AnyHashable(owners.map { engine.orders(of: $0) })]
    case 3: return owners.map { engine.balances(of: $0) }
    case 4: return engine.auditFunds()
    default: return engine.levels(of: funded, .sell, limit: 2, asOf: Stamp(milliseconds: milliseconds + 7_200_000))
    }
  }

  // MARK: Memory

  /// A record in the engine's memory, and those of its bits that are no links.
  struct Target: CustomStringConvertible, Sendable {
    let description: String
    let bits: [Int]
    let address: @Sendable (FlipMarket, inout MatchingEngine) -> UnsafeMutableRawPointer

    fileprivate init<Record>(
      _ name: String, links: [PartialKeyPath<Record>] = [], linkBytes: Range<Int> = 0..<0,
      _ address: @escaping @Sendable (FlipMarket, inout MatchingEngine) -> UnsafeMutablePointer<Record>
    ) {
      let skipped = links.map { MemoryLayout<Record>.offset(of: $0)! }.flatMap { $0..<$0 + 4 } + linkBytes
      description = name
      // A debug build is too slow for all of them.
      bits = stride(
        from: 0, to: 8 * MemoryLayout<Record>.size, by: isDebugBuild ? 31 : 1
      ).filter {
        !skipped.contains($0 / 8)
      }
      self.address = { UnsafeMutableRawPointer(address($0, &$1)) }
    }

    func flip(_ bit: Int, of market: FlipMarket, in engine: inout MatchingEngine) {
      address(market, &engine).assumingMemoryBound(to: UInt8.self)[bit / 8] ^= 1 << (bit % 8)
    }
  }

  /// A resting order, a stop, a level's price and a balance.
  static let mainTargets: [Target] = [
    slot(of: .plain), slot(of: .stop), terms(of: .stop), page(of: .plain),
    Target("the best ask", links: [\PriceLadder.SideRow.best, \.words], linkBytes: 8..<16) {
      $1.ladder.address(0, .sell)
    },
    Target("a balance", links: [\BalanceSlot.formerPlace]) { market, engine in
      let slot = engine.orders[engine.index.slot(of: market[.plain])].balance
      return withUnsafeMutablePointer(to: &engine.ledger[slot]) { $0 }
    },
  ]

  static let otherTargets: [Target] =
    [Kind.iceberg, .trailing, .target, .leg, .working, .held, .queued].flatMap { [slot(of: $0), terms(of: $0)] }
    + [Kind.distant, .stop, .trailing, .queued].map { page(of: $0) } + [
      Target("the totals of a level", linkBytes: 8..<16) { $1.ladder.pages.address($1.level(of: $0[.plain])) },
      Target("the hidden lots of a level") { $1.ladder.pages.hidden.address($1.level(of: $0[.iceberg])) },
      Target("the best stop", links: [\PriceLadder.SideRow.best, \.words], linkBytes: 8..<16) {
        $1.stops.address(Queue.falling.row(of: 0), .buy)
      },
    ]

  private static func slot(of kind: Kind) -> Target {
    let links: [PartialKeyPath<OrderSlot>] = [\.level, \.previous, \.next, \.clientRecord, \.terms, \.block]
    return Target("the order '\(kind)'", links: links) { $1.orders.address($1.index.slot(of: $0[kind])) }
  }

  private static func terms(of kind: Kind) -> Target {
    Target("the terms of '\(kind)'", links: [\OrderTerms.expiryIndex, \.group, \.secondRecord]) {
      $1.orders.terms.address($1.orders[$1.index.slot(of: $0[kind])].terms)
    }
  }

  private static func page(of kind: Kind) -> Target {
    Target("the price of '\(kind)'", linkBytes: 8..<14) { market, engine in
      let level = engine.level(of: market[kind])
      return kind == .plain || kind == .distant
        ? engine.ladder.pages.header(of: level) : engine.stops.pages.header(of: level)
    }
  }
}

extension MatchingEngine {
  fileprivate func level(of order: Dot) -> UInt32 { orders[index.slot(of: order)].level }
}
