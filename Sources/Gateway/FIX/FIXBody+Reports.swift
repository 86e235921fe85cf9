import FIX

/// ExecutionReports and TradeCaptureReports. An ExecID is made only of replicated values, so all nodes give the same.
extension FIXBody {
  static let noSymbol = "[N/A]"

  /// - Parameter ending: the request that has ended the order, if the report goes to its sender.
  init(report event: AccountEvent, of news: EntryNews, _ market: Market, _ ending: FIXOrderNames.Ending?) {
    let (order, type) = (event.order, ending?.isReplace == true ? "5" : event.execType)
    let name = ending?.id.description ?? order.name
    self.init(order.ended(by: ending), named: name, market, execType: type, id: event.execID(in: news.entry.entry))
    switch event.kind {
    case _ where type == "D":
      add(.execRestatementReason, event.restatementReason)
      add(.text, event.restatement)
    case .amended: add(.origClOrdID, news.formerNames[order.dot] ?? order.name)
    case .cancelled where ending != nil:
      add(.origClOrdID, order.name)
      // Only this text distinguishes such an order from one that a trade has filled.
      if ending?.isReplace == true { add(remarkOn: order) }
    case .traded:
      guard let trade = event.trade else { break }
      add(priceAndQuantityOf: trade, market)
      add(.lastLiquidityInd, trade.isMaker ? 1 : 2)
      add(feeOf: trade, market)
    default: add(remarkOn: order)
    }
  }

  /// - Parameter askedAs: the ClOrdID by which the client knows the order, which may have been replaced since.
  init(
    status found: AccountOrder, _ market: Market, askedAs: String? = nil, _ ending: FIXOrderNames.Ending? = nil,
    note: String? = nil
  ) {
    let order = found.ended(by: ending)
    if let askedAs, askedAs == ending?.id.description {
      self.init(order, named: askedAs, market, execType: "I", id: "0")
      add(.origClOrdID, found.name)
    } else {
      self.init(order, named: order.name, market, execType: "I", id: "0")
      if askedAs != order.name { add(.origClOrdID, askedAs) }
    }
    if let note { add(.text, (found.detail.cancelCause.map { "\($0): " } ?? "") + note) } else { add(remarkOn: found) }
  }

  /// Rejects a new order, with the state of the order that has its ClOrdID.
  /// - Source: FIX 4.4, volume 4, Order State Change Matrices, F.1.
  init(duplicate request: FIXMessage, of first: AccountOrder, _ market: Market, id: String, _ error: APIError) {
    self.init(first, named: request.text(.clOrdID) ?? first.name, market, execType: "8", id: id)
    add(.ordRejReason, APIError.duplicate.orderRejectReason)
    add(.text, error == .duplicate ? RejectCause.duplicateID.fixText : error.message)
  }

  init(reportWithoutOrder request: FIXMessage, execType: String, id: String) {
    self.init(.executionReport)
    add(.orderID, "NONE")
    echo(.clOrdID, of: request)
    add(.execID, id)
    add(.execType, execType)
    add(.ordStatus, "8")
    add(.symbol, request.symbol ?? Self.noSymbol)
    add(.side, request.text(.side) ?? "7")
    for tag: FIXTag in [.leavesQty, .cumQty, .avgPx] { add(tag, 0) }
  }

  private init(_ order: AccountOrder, named name: String, _ market: Market, execType: String, id: String) {
    let detail = order.detail
    self.init(.executionReport)
    add(.orderID, order.dot.orderNumber)
    add(.clOrdID, name)
    add(.execID, id)
    add(.execType, execType)
    add(.ordStatus, detail.fixStatus)
    add(.account, detail.account.value)
    add(.symbol, market.instrument.symbol.description)
    add(.side, detail.side.fixCode)
    add(.orderQty, market.quantity(detail.quantityLots))
    add(.ordType, detail.type.fixCode)
    add(.timeInForce, detail.timeInForce.fixCode)
    if detail.priceTicks != 0 { add(.price, market.price(detail.priceTicks)) }
    if detail.stopPriceTicks != 0 { add(.stopPx, market.price(detail.stopPriceTicks)) }
    if detail.expiry != .zero { add(.expireTime, FIXTime(detail.expiry)) }
    if detail.postOnly { add(.execInst, 6) }
    if detail.displayLots != 0 { add(.maxFloor, market.quantity(detail.displayLots)) }
    if detail.quoteValue != 0 { add(.cashOrderQty, order.originalMoney(market)) }
    if !detail.list.isNone { add(.listID, detail.list.orderNumber) }
    let isWaiting = detail.stamp == .zero ? detail.isWaiting : order.workingTime < 0
    if isWaiting, !detail.status.isTerminal { add(.workingIndicator, false) }
    add(.leavesQty, detail.status.isTerminal ? "0" : market.quantity(detail.openLots))
    add(.cumQty, market.quantity(detail.filledLots))
    add(.avgPx, order.averagePrice(market))
    add(.transactTime, FIXTime(order.changed))
  }

  /// Says why an order has ended, or what FIX has no tag for.
  private mutating func add(remarkOn order: AccountOrder) {
    let detail = order.detail
    if let cause = detail.rejectCause {
      add(.ordRejReason, cause.apiError.orderRejectReason)
      add(.text, cause.fixText)
    } else if let cause = detail.cancelCause {
      add(.text, "\(cause)")
    } else if detail.protection.isTakeProfit || detail.protection.isTrailing {
      let trail = detail.protection.isTrailing ? ", trailing by \(detail.protection.trailingBasisPoints) bp" : ""
      add(.text, (detail.protection.isTakeProfit ? "take-profit" : "stop-loss") + trail)
    }
  }

  // MARK: Fills

  /// - Parameter result: TradeRequestResult (749).
  init(acknowledging request: FIXMessage, result: Int) {
    self.init(.tradeRequestAck)
    echo(.tradeRequestID, .tradeRequestType, of: request)
    add(.tradeRequestResult, result)
    add(.tradeRequestStatus, result == 0 ? 0 : 2)
    add(.symbol, request.symbol ?? Self.noSymbol)
  }

  init(_ trade: AccountTrade, _ market: Market, for request: FIXMessage, count: Int, isLast: Bool) {
    self.init(.tradeReport)
    add(.tradeReportID, trade.execID)
    echo(.tradeRequestID, of: request)
    add(.execID, trade.execID)
    add(.execType, "F")
    add(.totNumTradeReports, count)
    if isLast { add(.lastRptRequested, true) }
    add(.previouslyReported, true)
    add(.symbol, market.instrument.symbol.description)
    add(priceAndQuantityOf: trade, market)
    add(.tradeDate, dateOf: FIXTime(trade.stamp))
    add(.transactTime, FIXTime(trade.stamp))
    add(.noSides, 1)
    add(.side, trade.side.fixCode)
    add(.orderID, trade.order.orderNumber)
    add(feeOf: trade, market)
  }

  private mutating func add(priceAndQuantityOf trade: AccountTrade, _ market: Market) {
    add(.lastPx, market.price(trade.priceTicks))
    add(.lastQty, market.quantity(trade.quantityLots))
  }

  private mutating func add(feeOf trade: AccountTrade, _ market: Market) {
    add(.commission, trade.commission(market))
    add(.commType, 3)
    add(.commCurrency, trade.commissionAsset(market))
    guard let (asset, amount) = trade.rebate(in: market.instrument) else { return }
    add(.noMiscFees, 1)
    add(.miscFeeAmt, "-\(amount)")
    add(.miscFeeCurr, asset.description)
    add(.miscFeeType, 4)
  }

  /// - Parameter reason: MDReqRejReason (281), which has no value for "other".
  init(endingMarketData id: String?, _ reason: Int?, _ text: String) {
    self.init(.marketDataReject)
    add(.mdReqID, id)
    if let reason { add(.mdReqRejReason, reason) }
    add(.text, text)
  }
}

extension AccountTrade {
  /// A self-trade gives its account two fills with one number.
  fileprivate var execID: String { String(number) + (side == .buy ? "-B" : "-S") }
}

extension AccountEvent {
  /// A repeat is no order. A reduction to nothing is reported by the cancel that follows it.
  var isReported: Bool { order.detail.rejectCause != .repeated && (kind != .prevented || order.detail.openLots > 0) }

  /// ExecType (150). FIX 4.4 has none for a trigger, so that restates the order.
  fileprivate var execType: String {
    switch kind {
    case .placed: "0"
    case .traded: "F"
    case .amended: beginsTracking || isRelease || isAdjustment ? "D" : "5"
    case .triggered, .prevented: "D"
    case .cancelled: "4"
    case .expired: "C"
    case .rejected: "8"
    }
  }

  fileprivate var restatement: String {
    if isAdjustment { return order.detail.isHeld ? "shrunk" : "bandEdge" }
    return beginsTracking ? "tracking" : isRelease ? "released" : kind == .triggered ? "triggered" : "selfTrade"
  }

  /// ExecRestatementReason (378): a partial decline, a repricing, or another one.
  fileprivate var restatementReason: Int {
    if isAdjustment { return order.detail.isHeld ? 5 : 3 }
    return kind == .prevented ? 5 : 99
  }

  fileprivate func execID(in entry: Dot) -> String {
    if let trade { return trade.execID }
    let once = String(order.dot.orderNumber) + "-" + execType
    return switch kind {
    case .prevented: "\(once)-\(entry.orderNumber)-\(order.detail.openLots)"
    case .amended where isAdjustment: "\(once)-\(restatement)-\(entry.orderNumber)"
    case .triggered, .amended: "\(once)-\(execType == "D" ? restatement : String(entry.orderNumber))"
    case .placed, .traded, .cancelled, .expired, .rejected: once
    }
  }
}

extension AccountOrder {
  private static let averageDecimals = 8
  private static let averageFactor: UInt128 = 100_000_000

  /// 0 without fills, and if the node lacks the first ones.
  fileprivate func averagePrice(_ market: Market) -> String {
    guard detail.filledLots > 0, !lacksFills else { return "0" }
    let (lots, tick) = (UInt128(detail.filledLots), market.instrument.tick)
    let (ticks, rest) = filledValue.quotientAndRemainder(dividingBy: lots)
    if rest == 0 { return market.price(Int64(clamping: ticks)) }
    return Increment.decimal(
      ticks * Self.averageFactor + (rest * Self.averageFactor + lots / 2) / lots, times: UInt128(tick.mantissa),
      decimals: Int(tick.scale) + Self.averageDecimals)
  }
}

extension RejectCause {
  /// Its name, and HTTP's sentence unless that speaks of HTTP's parameters.
  var fixText: String {
    let sentence =
      switch self {
      case .stale: "TransactTime (60) is too old to tell whether this repeats an order."
      case .invalidExpiry: "ExpireTime (126) has passed."
      case .onlyReducible:
        "A queued order or a waiting trailing stop can only be reduced, and an order of a list cannot be replaced."
      default: apiError.message
      }
    return "\(self): \(sentence)"
  }
}
