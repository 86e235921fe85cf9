import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// What became of orders, and what was traded.
///
/// Final things come from the audit tables, and from memory what these do not have yet. What had ended before the
/// snapshot that this node joined from, other members are asked for.
extension NodeServer {
  /// Before the final trades, if asked for, come those of the tentative tail.
  func answerTrades(
    _ symbol: Symbol?, _ count: Int, _ number: UInt64, _ session: ClientSession, isFinal: Bool
  ) throws {
    let dot = symbol.flatMap { instrument($0)?.dot }
    if let symbol, dot == nil {
      session.refuse(number, .unknownSymbol, "no instrument \(symbol)")
      return
    }
    let lag = unknownEntries()
    var trades: [MarketTrade] = []
    if !isFinal {
      trades = replica.tentativeTrades(of: dot, newest: count).map { fill, stamp in
        MarketTrade(
          symbol: self.symbol(of: fill.instrument) ?? .unknown, maker: fill.maker, taker: fill.taker,
          takerSide: fill.takerSide, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, stamp: stamp,
          isFinal: false)
      }
    }
    if trades.count < count {
      guard lag == 0 else { return refuse(number, session, tablesBehind: lag) }
      let unwritten =
        unwrittenRows()?.fills(after: disk.store.counts().fills) { dot == nil || $0.instrument == dot } ?? []
      trades += unwritten.reversed().prefix(count - trades.count).map(marketTrade)
      trades += try disk.store.trades(symbol: symbol, newest: count - trades.count).map(marketTrade)
    }
    let (here, known) = (ClientAnswer.trades(trades), trades.count)
    guard known < count, try mayAskOthers(for: session) else {
      return session.say(.answer(request: number, here))
    }
    askOthers(session, number) { client in
      let others = try await client.trades(symbol: symbol, count: count, level: isFinal ? .final : .tentative)
      return others.count > known ? .trades(others) : nil
    } otherwise: { _, _ in
      here
    }
  }

  func answerOrder(
    _ reference: OrderReference, _ number: UInt64, _ session: ClientSession, isFinal: Bool
  ) throws {
    let lag = unknownEntries()
    let account = session.account
    let named = try dot(of: reference, account)
    let now = try named.map { try present($0, account) }
    let found = try now.flatMap {
      try detail(of: $0.dot, withFills: true, isFinal: isFinal, unwritten: unwrittenRows())
    }
    if found == nil, let named, let end = replica.end(ofSealed: named.origin), named.sequence > end {
      return session.refuse(
        number, .notFound, "\(named) is void: the log of origin \(named.origin) was sealed after entry \(end)")
    }
    guard let named, let now, var detail = found, detail.account == account else {
      guard lag == 0 else { return refuse(number, session, tablesBehind: lag) }
      let missing = isFinal ? "no such order of account \(account) is final" : "no such order of account \(account)"
      guard found == nil, try mayAskOthers(for: session) else { return session.refuse(number, .notFound, missing) }
      return askOthers(for: reference, session, number, isFinal: isFinal, otherwise: nil, missing)
    }
    // What became of it since the tables end is not known, unless all of it is tentative or its end is in them.
    let hasEnded = detail.isFinal && detail.status.isTerminal
    guard lag == 0 || hasEnded || detail.stamp > replica.finalStamp else {
      return refuse(number, session, tablesBehind: lag)
    }
    // The client goes on to know an order that was sent again by its node as it asked for it. A repetition of its own
    // is answered with the order that it repeats.
    if !now.isRepetition { detail.dot = named }
    // Of an order that was open in the snapshot, the time and what came before are not here.
    if detail.stamp == .zero, try mayAskOthers(for: session) {
      return askOthers(for: reference, session, number, isFinal: isFinal, otherwise: detail, "")
    }
    session.say(.answer(request: number, .order(detail)))
  }

  func dot(of reference: OrderReference, _ account: AccountID) throws -> Dot? {
    switch reference {
    case .dot(let named): named
    case .client(let id):
      // What the book remembers is the order that has the id; then comes what asked for it.
      try replica.withBook { $0.order(account: account, clientOrderID: id) }
        ?? namesake(disk.store.order(account: account, clientOrderID: id)) {
          !id.isNone && $0.account == account && $0.clientOrderID == id
        }?.dot
        ?? disk.store.voidOrder(account: account, clientOrderID: id)
    }
  }

  func answerOpenOrders(
    _ after: Dot, _ number: UInt64, _ session: ClientSession, isFinal: Bool
  ) throws {
    if isFinal { _ = unknownEntries() }
    let account = session.account
    let stamp = replica.viewStamp
    var orders =
      isFinal
      ? replica.withFinalBook { book in book.orders(of: account, asOf: stamp) }
      : replica.openOrders(of: account, asOf: stamp)
    orders = orders.filter { after < $0.dot }
    orders.sort { $0.dot < $1.dot }
    let isTruncated = orders.count > ClientLimits.ordersPerPageMax
    let page = orders.prefix(ClientLimits.ordersPerPageMax)
    let unwritten = page.isEmpty ? nil : unwrittenRows()
    let details = try page.compactMap { resting in
      var detail = try detail(of: resting.dot, withFills: false, isFinal: isFinal, unwritten: unwritten)
      detail?.openLots = resting.openLots
      detail?.filledLots = resting.filledLots
      return detail
    }
    let lag = pendingAudit
    // Of final ones only the tables know all.
    guard details.count == page.count || lag == 0 else {
      return refuse(number, session, tablesBehind: lag)
    }
    session.say(.answer(request: number, .orders(details, isTruncated: isTruncated)))
  }

  func refuse(_ number: UInt64, _ session: ClientSession, tablesBehind lag: UInt64) {
    session.refuse(
      number, .busy,
      "order history is \(lag.counted("entry")) behind here; retry in a few seconds, or ask another node")
  }

  // MARK: One order

  /// The order that a name stands for, in the tables or on its way there.
  private func namesake(_ stored: AuditOrder?, where hasName: (Order) -> Bool) -> AuditOrder? {
    unwrittenRows().map { $0.order(besides: stored, where: hasName) } ?? stored
  }

  /// An order as it stands now: what the tables say of it, or the log if it is younger, what tentative entries have
  /// made of it since, and whether its date is final.
  /// - Parameters:
  ///   - wantsFinal: leaves out what tentative entries have done; nil for an order that is one itself.
  ///   - unwritten: what is final and not in the tables.
  func detail(
    of dot: Dot, withFills: Bool, isFinal wantsFinal: Bool, unwritten: UnwrittenRows?
  ) throws -> OrderDetail? {
    let written = try disk.store.order(dot)
    let stored = unwritten.map { $0.order(dot, stored: written) } ?? written
    let void = stored == nil && replica.entry(dot) == nil ? try disk.store.voidEntry(dot) : nil
    if wantsFinal, stored == nil, void == nil { return nil }
    let order: Order
    let stamp: Stamp
    if let stored {
      (order, stamp) = (stored.order, stored.stamp)
    } else if let entry = replica.entry(dot), case .command(.order(let young)) = entry.payload {
      (order, stamp) = (young, entry.stamp)
    } else if let void, case .command(.order(let cutOff)) = void.payload {
      (order, stamp) = (cutOff, void.stamp)
    } else {
      return nil
    }
    guard let symbol = symbol(of: order.instrument) else { return nil }
    let report = stored.map { OrderReport($0) } ?? OrderReport(entry: dot, state: .pending)
    var fills: [OrderFill] = []
    if withFills, stored != nil {
      fills = try disk.store.fills(of: dot).map { OrderFill($0, of: dot) }
      fills += unwritten?.fills(after: 0) { $0.maker == dot || $0.taker == dot }.map { OrderFill($0, of: dot) } ?? []
    }
    let tentative = withFills && !wantsFinal ? replica.tentativeReport(of: dot, after: report) : nil
    if let tentative { fills += tentative.newFills }
    var now = tentative ?? report
    var isFinal = stored != nil && tentative == nil
    let resting = replica.withBook { $0.order(dot) }
    let isDue = order.expiry != .zero && order.expiry <= replica.viewStamp
    // Of a log that was signed twice, its node sends nothing again.
    let comesAgain = order.isResubmittable && !replica.forkProofs.contains { $0.origin == dot.origin }
    if void != nil, !comesAgain {
      (now.state, now.reason) = (.rejected, RejectReason.sealed.rawValue)
      isFinal = true
    }
    if isDue && (resting != nil || now.state == .expired || void != nil && comesAgain) {
      // It has expired for good, whether or not there is a final entry yet that takes it out of the book.
      now.state = .expired
      now.filledLots = resting?.filledLots ?? now.filledLots
      now.openLots = 0
      now.reason = 0
      isFinal = true
    }
    guard let status = now.state.orderStatus else { return nil }
    var detail = OrderDetail(order, dot, stamp, symbol)
    detail.isFinal = isFinal
    detail.isWaiting = !isDue && resting?.isWaiting ?? false
    detail.openLots = now.openLots
    detail.filledLots = now.filledLots
    detail.status = status
    detail.reason = now.reason
    detail.fills = fills.suffix(ClientLimits.fillsMax)
    detail.fillsOmitted = UInt64(max(0, fills.count - ClientLimits.fillsMax))
    return detail
  }

  /// The order that a dot stands for now: another one if that was void and was sent again, or only repeats it.
  func present(_ dot: Dot, _ account: AccountID) throws -> (dot: Dot, isRepetition: Bool) {
    let written = try disk.store.order(dot)
    let stored = unwrittenRows().map { $0.order(dot, stored: written) } ?? written
    if stored != nil || replica.entry(dot) != nil {
      let remembered = replica.withBook { $0.order(account: account, named: dot) }
      let first = stored?.rejectReason == .repeated ? stored?.refersTo : remembered
      guard let first, !first.isNone, first != dot else { return (dot, false) }
      return (first, true)
    }
    if let now = replica.withBook({ $0.order(account: account, named: dot) }) { return (now, false) }
    let again = namesake(try disk.store.order(account: account, firstDot: dot)) {
      !dot.isNone && $0.account == account && $0.firstDot == dot
    }
    guard let again else { return (dot, false) }
    return (again.rejectReason == .repeated ? again.refersTo : again.dot, false)
  }

  private func marketTrade(_ fill: StoredFill) -> MarketTrade {
    MarketTrade(
      symbol: symbol(of: fill.instrument) ?? .unknown, maker: fill.maker, taker: fill.taker,
      takerSide: fill.takerSide, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, stamp: fill.stamp)
  }
}

extension OrderReport {
  init(_ stored: AuditOrder) {
    self.init(entry: stored.dot, state: EntryState(stored.status))
    openLots = stored.openLots
    filledLots = stored.filledLots
    reason = stored.cancelReason?.rawValue ?? stored.rejectReason?.rawValue ?? 0
  }
}

extension OrderFill {
  /// A fill as one of its two orders sees it.
  init(_ fill: StoredFill, of dot: Dot) {
    let isMaker = fill.maker == dot
    self.init(
      priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, counterparty: isMaker ? fill.taker : fill.maker,
      isMaker: isMaker)
  }
}
