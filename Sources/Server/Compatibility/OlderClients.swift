import OrderBook
import Primitives
import RialtoClient

// Serves clients of 0.1.0. Such a client ends its connection at a reason or a field that it cannot decode. It gets the
// nearest reason that it knows, and none of the newer fields.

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

extension OrderUpdate {
  var withoutMoney: OrderUpdate {
    var update = self
    update.reason = rejectReason?.withoutMoney.rawValue ?? cancelReason?.withoutMoney.rawValue ?? reason
    return update
  }
}

extension OrderDetail {
  fileprivate var withoutMoney: OrderDetail {
    var detail = self
    detail.reason = rejectReason?.withoutMoney.rawValue ?? cancelReason?.withoutMoney.rawValue ?? reason
    (detail.quoteValue, detail.instrument) = (0, .none)
    return detail
  }
}

extension AccountOrder {
  fileprivate var withoutMoney: AccountOrder {
    var order = self
    order.detail = detail.withoutMoney
    return order
  }
}

extension AccountTrade {
  fileprivate var withoutMoney: AccountTrade {
    var trade = self
    trade.feeRate = .zero
    return trade
  }
}

extension AccountEntry {
  fileprivate var withoutMoney: AccountEntry {
    var entry = self
    entry.rejection = rejection?.withoutMoney
    entry.events = events.map {
      AccountEvent($0.kind, $0.order.withoutMoney, lots: $0.lots, trade: $0.trade?.withoutMoney)
    }
    return entry
  }
}

extension AccountUpdate {
  var withoutMoney: AccountUpdate {
    switch self {
    case .open(let orders, let isTruncated, let trades, let through):
      .open(orders.map(\.withoutMoney), isTruncated: isTruncated, trades: trades, through: through)
    case .entries(let entries): .entries(entries.map(\.withoutMoney))
    }
  }
}

extension HistoryAnswer {
  fileprivate var withoutMoney: HistoryAnswer {
    switch self {
    case .order(let order, let trades): .order(order?.withoutMoney, trades.map(\.withoutMoney))
    case .orders(let orders): .orders(orders.map(\.withoutMoney))
    case .accountTrades(let trades): .accountTrades(trades.map(\.withoutMoney))
    case .trades, .holdings, .checkpoints: self
    }
  }
}

extension ClientCall {
  /// Answers a read of orders or trades in the form that the client knows.
  /// - Precondition: a `record` holds a `HistoryAnswer`.
  func answer(history answer: QueryAnswer) {
    guard !session.features.contains(.money) else { return self.answer(answer.withRates(for: session.features)) }
    switch answer {
    case .order(let detail): self.answer(.order(detail.withoutMoney))
    case .orders(let page, let isTruncated): self.answer(.orders(page.map(\.withoutMoney), isTruncated: isTruncated))
    case .record(let bytes):
      self.answer(.record((try? HistoryAnswer(bytes: bytes))?.withoutMoney.bytes ?? bytes))
    default: self.answer(answer)
    }
  }
}
