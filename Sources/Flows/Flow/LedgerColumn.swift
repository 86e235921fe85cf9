import OrderBook

/// The columns that only rows about money, terms and trailing stops use, by their names in the header.
///
/// Exports of orders also have columns such as `amount` and `status`. So the reader ignores these columns in a file
/// that has no such rows.
enum LedgerColumn: String, CaseIterable {
  case asset
  case amount
  case toAccount = "to_account"
  case status
  case base
  case quote
  case makerFee = "maker_fee"
  case takerFee = "taker_fee"
  case minNotional = "min_notional"
  case feeRounding = "fee_rounding"
  case frozen
  case maxOpenOrders = "max_open_orders"
  case priceStep = "price_step"
  case quantityStep = "quantity_step"
  case priceBand = "price_band"
  case limitBidDown = "limit_bid_down"
  case limitBidUp = "limit_bid_up"
  case limitAskDown = "limit_ask_down"
  case limitAskUp = "limit_ask_up"
  case fillBidDown = "fill_bid_down"
  case fillBidUp = "fill_bid_up"
  case fillAskDown = "fill_ask_down"
  case fillAskUp = "fill_ask_up"
  /// A file skips it unless it has a row `TP` or `TS`.
  case trail = "trail_bps"

  /// The word that removes a term. Some tools write `none` for an empty field.
  static let off = "off"
  /// In the order of `PriceBound.allCases`.
  static let ofBounds: [LedgerColumn] = [
    .limitBidDown, .limitBidUp, .limitAskDown, .limitAskUp, .fillBidDown, .fillBidUp, .fillAskDown, .fillAskUp,
  ]
  /// The columns of a `T` row.
  static let ofDefinition: [LedgerColumn] = [.base, .quote, .makerFee, .takerFee, .minNotional]

  /// A file skips such a column unless it has a row `N` or `G`.
  var isControl: Bool {
    switch self {
    case .asset, .amount, .toAccount, .status, .base, .quote, .makerFee, .takerFee, .minNotional, .feeRounding, .trail:
      false
    default: true
    }
  }

  fileprivate var group: FlowColumns {
    isControl ? .controls : self == .feeRounding ? .feeRounding : self == .trail ? .trail : .ledger
  }

  var bound: PriceBound? { Self.ofBounds.firstIndex(of: self).map { PriceBound.allCases[$0] } }
}

extension FlowColumns {
  /// The columns to write. A band is written as its bounds.
  var ledgerColumns: [LedgerColumn] {
    LedgerColumn.allCases.filter { $0 != .priceBand && contains($0.group) }
  }
}

extension FlowOperation.Kind {
  var ledgerColumns: [LedgerColumn] {
    switch self {
    case .deposit, .withdrawal: [.asset, .amount]
    case .payment: [.asset, .amount, .toAccount]
    case .change: [.status, .makerFee, .takerFee, .minNotional, .feeRounding]
    case .gridChange: [.priceStep, .quantityStep, .priceBand] + LedgerColumn.ofBounds
    case .accountChange: [.frozen, .makerFee, .takerFee, .maxOpenOrders]
    case .quoteOrder: [.amount]
    case .takeProfit, .trailingStop: [.trail]
    case .limit, .market, .immediateOrCancel, .fillOrKill, .cancel, .replace, .amend, .partialCancel, .cancelAll,
      .cancelAfter, .oco, .oto, .otoco:
      []
    }
  }
}
