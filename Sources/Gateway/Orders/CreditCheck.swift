/// The funds that an open order reserves: lots for a sell order, price × lots for a buy order.
typealias Hold = (lots: UInt128, value: UInt128)

/// - Precondition: both are of one side.
func larger(_ one: Hold, _ other: Hold) -> Hold { one < other ? other : one }

/// Implements `--check-funds`: this gateway refuses an order in an unfunded instrument if it costs more than its
/// account's credit.
///
/// Belongs to the gateway's event loop.
final class CreditCheck: Sendable {
  private let sessions: AccountSessions
  private let marketData: MarketData
  private let catalog: MarketCatalog
  private let checksFunds: Bool
  private let initialCredit: UInt64

  init(_ configuration: GatewayConfiguration, _ sessions: AccountSessions, _ marketData: MarketData) {
    (self.sessions, self.marketData, catalog) = (sessions, marketData, marketData.catalog)
    (checksFunds, initialCredit) = (configuration.checksFunds, configuration.credit)
  }

  /// The ledger checks the orders of a funded instrument.
  func applies(in market: Market) -> Bool { checksFunds && !market.isFunded }

  /// Counts the account's final trades, its open orders, and the orders that are in flight at this gateway. It
  /// cannot count what other gateways have just taken. The caller must send the order before it suspends.
  /// - Parameter ended: an order, or those of one list, that will be cancelled first.
  /// - Returns: what the order holds back until it is final; nil if the account cannot pay for it.
  func hold(for order: Order, _ market: Market, in session: AccountSession, without ended: [AccountOrder] = []) -> Hold?
  {
    let symbol = market.instrument.symbol
    // Only one order with an id takes effect.
    let inFlight = session.ordersInFlight.filter { $0.clientOrderID != order.clientOrderID }
    var hold = AccountOrder(tentative: order, Acceptance(dot: .none, stamp: .zero), symbol).locked
    if order.quoteValue != 0 {
      let bids = marketData.assumeIsolated { $0.book(of: market).bids }
      let before = inFlight.reduce(0) { $0 + $1.marketLots(.sell, market, bids) }
      hold =
        order.side == .buy ? (0, UInt128(order.quoteValue)) : (bids.lots(worth: order.quoteValue, after: before), 0)
    } else if order.type == .market, order.side == .buy {
      let asks = marketData.assumeIsolated { $0.book(of: market).asks }
      let before = inFlight.reduce(0) { $0 + $1.marketLots(.buy, market, asks) }
      // If the earlier orders have traded already, these lots are the best ones, and cost less.
      let all = asks.value(ofBest: before + UInt128(order.quantityLots))
      hold.value = all == BookSide.valueMax ? all : all - asks.value(ofBest: before)
    }
    let freed: Hold = ended.reduce((0, 0)) { $1.detail.side == order.side ? larger($0, $1.locked) : $0 }
    return covers(hold, of: order.side, market, beside: inFlight, in: session, freeing: freed) ? hold : nil
  }

  /// The same for a list. Its held orders need nothing until they are released, and then nobody checks them.
  func hold(for list: OrderList, _ market: Market, in session: AccountSession) -> Hold? {
    let orders = list.tentativeOrders(Acceptance(dot: .none, stamp: .zero), market.instrument.symbol)
    let hold = orders.reduce((0, 0)) { larger($0, $1.locked) }
    let inFlight = session.ordersInFlight.filter { $0.clientOrderID != list.clientID }
    return covers(hold, of: list.orders[0].side, market, beside: inFlight, in: session) ? hold : nil
  }

  /// The same for an amend, which holds what its order would lock in addition.
  func hold(for amend: Amend, of order: AccountOrder, _ market: Market, in session: AccountSession) -> Hold? {
    var amended = order
    amended.detail.priceTicks = amend.priceTicks ?? order.detail.priceTicks
    if let lots = amend.quantityLots { amended.detail.openLots = max(0, lots - order.detail.filledLots) }
    let (old, new) = (order.locked, amended.locked)
    guard new > old, !order.detail.status.isTerminal else { return (0, 0) }
    let more = (new.lots - old.lots, min(new.value - old.value, BookSide.valueMax))
    return covers(more, of: order.detail.side, market, beside: session.ordersInFlight, in: session) ? more : nil
  }

  private func covers(
    _ hold: Hold, of side: Side, _ market: Market, beside inFlight: [InFlightCommand], in session: AccountSession,
    freeing freed: Hold = (0, 0)
  ) -> Bool {
    var held = AccountBook()
    for submission in inFlight {
      if let symbol = submission.symbol, let own = catalog.markets[symbol] { held.hold(submission.hold, of: own.dot) }
    }
    held.hold(hold, of: market.dot)
    let asset = side == .buy ? market.quote : market.base
    let costs = held.balances([asset], catalog.assets, catalog.markets, credit: 0)
    guard let balance = balances(in: session, [asset]).first, let cost = costs.first else { return true }
    var rest = balance.free - cost.locked
    if freed != (0, 0) {
      var ended = AccountBook()
      ended.hold(freed, of: market.dot)
      for part in ended.balances([asset], catalog.assets, catalog.markets, credit: 0) { rest += part.locked }
    }
    // A market order into an empty book needs something to pay with, too.
    return !rest.isNegative && !(hold == (0, 0) && rest == .zero)
  }

  func balances(in session: AccountSession, _ names: [String]) -> [AssetBalance] {
    session.book.balances(names, catalog.assets, catalog.markets, credit: initialCredit)
  }

  /// An account's session, once the totals of its trades are known.
  func sessionWithBalances(
    _ account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> AccountSession {
    while true {
      let session = try await sessions.session(account)
      if session.book.isCounted { return session }
      let openings = session.openings
      session.beginCounting()
      try await marketData.synchronize(withInstruments: true)
      var (sums, last): ([AccountHolding], UInt64) = ([], 0)
      // Only unfunded instruments need the totals, which a node may lack after it has joined.
      if !catalog.markets.includingDelisted.allSatisfy(\.isFunded) {
        (sums, last) = try await sessions.ask(account) { try await $0.holdings() }
      }
      // After missed entries the counting has to start again.
      guard session.openings == openings, session.phase != .closed else { continue }
      guard session.count(sums, through: last) else { throw .timeout }
      return session
    }
  }

  /// The account's session, once the gateway knows all that `OrderAdmission` needs.
  func session(
    _ account: AccountID, forOrder type: OrderType, in market: Market, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> AccountSession {
    guard applies(in: market) else { return try await sessions.session(account) }
    if type == .market { try await marketData.synchronizeBooks() }
    return try await sessionWithBalances(account)
  }
}

extension InFlightCommand {
  /// The lots that it takes from the opposite side of a book, if it is a market order of this side and instrument.
  fileprivate func marketLots(_ side: Side, _ market: Market, _ opposite: BookSide) -> UInt128 {
    guard case .order(let order) = command, order.instrument == market.dot, order.side == side, order.type == .market
    else { return 0 }
    return order.quoteValue == 0 ? UInt128(order.quantityLots) : opposite.lots(worth: order.quoteValue, after: 0)
  }
}

extension BookSide {
  /// Price × quantity of the best lots. Lots beyond the book count at its worst price, since icebergs may hide them.
  func value(ofBest lots: UInt128) -> UInt128 {
    var (left, value, price) = (lots, UInt128(0), UInt128(0))
    func add(_ lots: UInt128) {
      let (product, overflow) = lots.multipliedReportingOverflow(by: price)
      value = overflow ? Self.valueMax : min(value + min(product, Self.valueMax), Self.valueMax)
      left -= lots
    }
    for level in open where left > 0 {
      price = UInt128(level.priceTicks)
      add(min(left, level.quantityLots))
    }
    add(left)
    return value
  }

  /// The lots that a value in ticks × lots is worth, once the best lots are gone. The worst price never runs out.
  func lots(worth value: Int64, after gone: UInt128) -> UInt128 {
    var (left, skipped, lots, price) = (UInt128(value), gone, UInt128(0), UInt128(0))
    for level in open {
      price = UInt128(level.priceTicks)
      let available = level.quantityLots - min(skipped, level.quantityLots)
      skipped -= level.quantityLots - available
      if left / price < available { break }
      lots += available
      left -= available * price
    }
    return price == 0 ? 0 : lots + left / price
  }

  /// More than any order may be worth; sums of such values still fit.
  fileprivate static let valueMax: UInt128 = 1 << 110
}
