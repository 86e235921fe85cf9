import RialtoClient

// Serves clients of 0.1.0 and 0.3.0, which close their connection at a reason, rate or field that they cannot decode.
// They get the nearest reason that they know, and 0.1.0 gets no money fields.
//
// For an exact fee rate, 0.3.0 gets only the number. A fee that it computes from that is too high by less than a step,
// so it never counts on money that the account lacks. For the same reason it gets a negative rate as 0. It sees no
// steps or bands.
//
// These clients see a take-profit or a trailing stop as a stop, and an order of a list as a standalone order. A held
// order waits like a stop, and its release appears as its trigger.
//
// Clients of 0.4.0 lack only the cancel reasons of protocol version 5. They would mistake an unknown reason for a
// cancel-all.

extension RejectReason {
  var withoutMoney: RejectReason {
    switch self {
    case .insufficientFunds, .belowMinimum, .invalidAmount: .invalidQuantity
    case .notTrading: .unknownInstrument
    case .tooManyAssets: .tooManyInstruments
    case .invalidTransfer, .invalidInstrument, .notFunded, .tooManyTransfers, .tooManyCancelAfters: .invalidCombination
    case .unknownInstrument, .invalidPrice, .invalidQuantity, .duplicateID, .repeated, .stale, .unknownOrder, .notOwner,
      .notOpen, .wouldTrade, .invalidExpiry, .invalidDisplay, .invalidStop, .invalidCombination, .instrumentExists,
      .tooManyInstruments, .sealed, .unsupported, .clientTimeAhead, .notionalOverflow:
      self
    }
  }
}

extension CancelReason {
  var withoutMoney: CancelReason {
    switch self {
    case .insufficientFunds: .market
    case .delisted, .cancelAfter: .cancelAll
    case .requested, .immediateOrCancel, .fillOrKill, .market, .selfTrade, .cancelAll, .tombstone: self
    }
  }
}

extension Features {
  var isCurrent: Bool { contains(.budgets) }
  var knowsRules4: Bool { isSuperset(of: [.shares, .lists]) }

  func known(_ cause: RejectCause?) -> RejectCause? {
    knowsRules4 ? cause : cause.map { RejectCause(contains(.money) ? $0.nearest : $0.nearest.withoutMoney) }
  }

  private func known(_ cause: CancelCause) -> CancelCause {
    if knowsRules4, !cause.isOfRules5 { return cause }
    return CancelCause(contains(.money) ? cause.nearest : cause.nearest.withoutMoney)
  }

  func reason(_ rejection: RejectCause?, _ cancel: CancelCause?) -> UInt8? {
    known(rejection)?.rawValue ?? cancel.map { known($0).rawValue }
  }
}

// MARK: Orders

extension OrderUpdate {
  func known(to features: Features) -> OrderUpdate {
    guard !features.isCurrent else { return self }
    var update = self
    update.reason = features.reason(rejectCause, cancelCause) ?? reason
    return update
  }
}

extension OrderDetail {
  fileprivate func known(to features: Features) -> OrderDetail {
    var detail = self
    detail.reason = features.reason(rejectCause, cancelCause) ?? reason
    if !features.contains(.money) { (detail.quoteValue, detail.instrument) = (0, .none) }
    if !features.knowsRules4 { detail.protection = Protection() }
    return detail
  }
}

extension AccountOrder {
  fileprivate func known(to features: Features) -> AccountOrder {
    var order = self
    order.detail = detail.known(to: features)
    return order
  }
}

extension AccountTrade {
  func known(to features: Features) -> AccountTrade {
    guard !features.knowsRules4 else { return self }
    var trade = self
    trade.feeRate = features.contains(.money) ? feeRate.released : .zero
    trade.list = .none
    return trade
  }
}

extension AccountEvent {
  /// Nil if nothing changes for a released client: the order still waits.
  fileprivate var releasedKind: Kind? {
    guard beginsTracking || isRelease else { return kind }
    return order.detail.isWaiting ? nil : .triggered
  }
}

extension AccountEntry {
  fileprivate func known(to features: Features) -> AccountEntry {
    var entry = self
    entry.rejectCause = features.known(rejectCause)
    entry.events = events.compactMap { event in
      var known = event
      (known.order, known.trade) = (event.order.known(to: features), event.trade?.known(to: features))
      if features.knowsRules4 { return known }
      return event.releasedKind.map { AccountEvent($0, known.order, lots: known.lots, trade: known.trade) }
    }
    return entry
  }
}

extension AccountUpdate {
  func known(to features: Features) -> AccountUpdate {
    guard !features.isCurrent else { return self }
    return switch self {
    case .open(let orders, let isTruncated, let trades, let through):
      .open(orders.map { $0.known(to: features) }, isTruncated: isTruncated, trades: trades, through: through)
    case .entries(let entries): .entries(entries.map { $0.known(to: features) })
    }
  }
}

extension EncodedUpdate {
  /// Decoding takes longer than all the rest of a report, so it is done only where the result may differ.
  func bytes(knownTo features: Features) -> [UInt8] {
    let isKnown = hasCauseOfRules5 ? features.isCurrent : features.knowsRules4
    guard !isKnown, let update = try? AccountUpdate(bytes: bytes) else { return bytes }
    return update.known(to: features).bytes
  }
}

extension CancelCause {
  var isOfRules5: Bool { self == .tooManySteps || self == .stopsWaiting }
}

extension HistoryAnswer {
  fileprivate func known(to features: Features) -> HistoryAnswer {
    switch self {
    case .order(let order, let trades): .order(order?.known(to: features), trades.map { $0.known(to: features) })
    case .orders(let orders): .orders(orders.map { $0.known(to: features) })
    case .accountTrades(let trades): .accountTrades(trades.map { $0.known(to: features) })
    case .trades, .holdings, .checkpoints: self
    }
  }
}

extension ClientCall {
  /// Answers a read of orders or trades in the form that the client knows.
  /// - Precondition: a `record` holds a `HistoryAnswer`.
  func answer(history answer: QueryAnswer) {
    let features = session.features
    guard !features.isCurrent else { return self.answer(answer) }
    switch answer {
    case .order(let detail): self.answer(.order(detail.known(to: features)))
    case .orders(let page, let isTruncated):
      self.answer(.orders(page.map { $0.known(to: features) }, isTruncated: isTruncated))
    case .record(let bytes):
      self.answer(.record((try? HistoryAnswer(bytes: bytes))?.known(to: features).bytes ?? bytes))
    default: self.answer(answer)
    }
  }
}

// MARK: Money

extension FeeRate {
  var released: FeeRate { isNegative ? .zero : exact(false) }
}

extension Listing {
  var released: Listing {
    Listing(dot: dot, instrument: instrument.withExactFees(false), status: TradingStatus(status))
  }
}

extension TransferRecord {
  func known(to features: Features) -> TransferRecord {
    TransferRecord(transfer, entry: entry, stamp: stamp, rejection: features.known(rejectCause))
  }
}

extension MoneyAnswer {
  func known(to features: Features) -> MoneyAnswer {
    guard !features.knowsRules4 else { return self }
    switch self {
    case .listings(let listings): return .listings(listings.map(\.released))
    case .transfer(let record): return .transfer(record?.known(to: features))
    case .transfers(var page):
      page.records = page.records.map { $0.known(to: features) }
      return .transfers(page)
    default: return self
    }
  }
}

extension FundsUpdate {
  func known(to features: Features) -> FundsUpdate {
    guard !features.knowsRules4 else { return self }
    var update = self
    update.transfers = transfers.map { $0.known(to: features) }
    return update
  }
}

extension CatalogUpdate {
  func known(to features: Features) -> CatalogUpdate {
    guard !features.knowsRules4 else { return self }
    return CatalogUpdate(listings: listings.map(\.released), assets: assets, isTruncated: isTruncated)
  }
}
