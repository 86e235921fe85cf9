import OrderBook
import Primitives

/// A simulated customer that floods the tables that all accounts share, one table after another. Rounds alternate
/// between an account without money and an account with money.
///
/// The operator first lowers the limits so that a flood reaches them.
package struct HostileCustomer {
  enum Flood: CaseIterable {
    case clientIDs, cancelsByID, cancelsByDot, cancelAlls, stops, payments, cancelAfters, icebergs, tentativeEntries
  }

  static let poor = AccountID(2_001)
  static let rich = AccountID(2_002)
  package static let tentativeEntriesMax = 400
  private static let idsMax: UInt64 = 48
  private static let unbackedOrdersMax: UInt64 = 20
  private static let paymentsMax: UInt64 = 30
  private static let refusedPaymentsMax: UInt64 = 10
  private static let burstMilliseconds: UInt64 = 100
  private static let burstsPerFlood = 2
  /// Four bursts of cancels overflow both the shared room and the account's share.
  private static let burstCommands = 48

  private var generator: SeededGenerator
  private var bursts: Int
  private var dueMilliseconds: UInt64 = 0
  private var nextID: UInt64 = 0
  private var market: (dot: Dot, funding: Funding, symbol: Symbol)?
  private var newest = Dot.none
  /// The operator's commands that are not final yet. They are sent again every fifth turn.
  private var setup: [EngineCommand]
  private var setupTurns = 0
  /// Final orders of honest accounts that have ids.
  private var honestOrders: [Order] = []

  init(seed: UInt64) {
    generator = SeededGenerator(seed: seed ^ 0x48_4F53_5449_4C45)
    bursts = generator.pick(0...1) * Flood.allCases.count * Self.burstsPerFlood
    setup = [Self.poor, Self.rich].map {
      .account(
        AccountChange(
          account: $0, unbackedOrdersMax: Self.unbackedOrdersMax, paymentsMax: Self.paymentsMax,
          refusedPaymentsMax: Self.refusedPaymentsMax))
    }
    setup.append(.rememberIDs(atMost: Self.idsMax))
  }

  static func owns(_ account: AccountID) -> Bool { account == poor || account == rich }

  mutating func saw(_ item: FinalEntry) {
    newest = item.dot
    setup.removeAll { $0 == item.entry.command }
    switch item.entry.command {
    case .instrument(let instrument)? where item.rejection == nil:
      guard let funding = instrument.funding, market == nil || market?.symbol == instrument.symbol else { return }
      for asset in [funding.base, funding.quote] where market == nil {
        let id = TransferID("\(asset)-\(Self.rich)") ?? .none
        setup.append(.transfer(Transfer(.deposit, Amount(units: 1 << 80), asset, account: Self.rich, id: id)))
      }
      market = (item.dot, funding, instrument.symbol)
    case .order(let order)? where !Self.owns(order.account) && !order.clientOrderID.isNone && order.firstDot.isNone:
      // No client can send one order of a list alone.
      if order.protection.listKind == nil { honestOrders.append(order) }
      if honestOrders.count > 200 { honestOrders.removeFirst(100) }
    default: break
    }
  }

  /// The next submissions: the operator's, or a part of a flood and an honest account's late resend.
  /// - Parameter client: the number of this customer's own client.
  mutating func burst(nowMilliseconds now: UInt64, nodes: Int, client: Int) -> [ClientSubmission] {
    guard let market, now >= dueMilliseconds else { return [] }
    dueMilliseconds = max(dueMilliseconds + Self.burstMilliseconds, now)
    let node = generator.pick(0...(nodes - 1))
    func once(_ commands: [EngineCommand], client: Int) -> ClientSubmission {
      ClientSubmission(
        client: client, commands: commands, after: .zero, node: node, attempts: Clients.attemptsMax, isRepeatable: false
      )
    }
    guard setup.isEmpty else {
      setupTurns += 1
      return setupTurns % 5 == 1 ? [once(setup, client: client)] : []
    }
    let (round, place) = (bursts / Self.burstsPerFlood).quotientAndRemainder(dividingBy: Flood.allCases.count)
    let (flood, account) = (Flood.allCases[place], round % 2 == 0 ? Self.poor : Self.rich)
    let (count, size) = shape(of: flood)
    bursts += 1
    var submissions: [ClientSubmission] = []
    for _ in 0..<count {
      let commands = (0..<size).map { _ in command(of: flood, account, market.dot, market.funding.quote, now) }
      submissions.append(once(commands, client: client))
    }
    guard !honestOrders.isEmpty else { return submissions }
    let again = honestOrders[generator.pick(0...(honestOrders.count - 1))]
    // The accounts of protective and renaming traders have no client of their own.
    return submissions + [once([.order(again)], client: min(Int(again.account.value) - 1, client))]
  }

  private func shape(of flood: Flood) -> (submissions: Int, commands: Int) {
    switch flood {
    case .clientIDs, .cancelsByID, .cancelsByDot, .cancelAlls: (1, Self.burstCommands)
    case .stops, .cancelAfters: (1, Self.burstCommands / 2)
    // A node refuses payments one by one.
    case .payments: (Self.burstCommands / 2, 1)
    case .icebergs: (1, 2)
    // A single burst exceeds the limit plus an account's quota of the reserve.
    case .tentativeEntries: (bursts % Self.burstsPerFlood == 0 ? 15 : 0, Self.burstCommands)
    }
  }

  private mutating func command(
    of flood: Flood, _ account: AccountID, _ instrument: Dot, _ asset: Asset, _ now: UInt64
  ) -> EngineCommand {
    nextID += 1
    var order = Order(instrument: instrument, account: account, side: .buy, priceTicks: 500, quantityLots: 30)
    switch flood {
    case .clientIDs:
      (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID(nextID), now)
      order.timeInForce = .immediateOrCancel
    case .cancelsByID: return .cancel(Cancel(account: account, target: .client(ClientOrderID(nextID))))
    case .cancelsByDot:
      // Some wait for the next orders of other accounts.
      let ahead = generator.chance(1, of: 4) ? generator.below(100) : 1 << 30 + nextID
      return .cancel(
        Cancel(account: account, target: .dot(Dot(origin: newest.origin, sequence: newest.sequence + ahead))))
    case .cancelAlls: return .cancelAll(CancelAll(account: account, instrument: instrument))
    case .stops: (order.type, order.priceTicks, order.stopPriceTicks) = (.stop, 0, 1_000_000)
    case .payments:
      return .transfer(
        Transfer(.payment(to: AccountID(1)), Amount(units: 1), asset, account: account, id: TransferID(nextID)))
    case .cancelAfters: return .cancelAfter(CancelAfter(account: account, milliseconds: 1 + generator.below(20)))
    case .icebergs: (order.side, order.priceTicks, order.displayLots) = (.sell, 990, 1)
    case .tentativeEntries: order.timeInForce = .immediateOrCancel
    }
    return .order(order)
  }
}
