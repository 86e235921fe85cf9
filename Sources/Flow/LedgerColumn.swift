/// The columns of rows about money, by header name.
///
/// Exports of orders have columns such as `amount` and `status`, too. So a file without such rows skips them.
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

  /// Those of the row `T`.
  static let ofDefinition: [LedgerColumn] = [.base, .quote, .makerFee, .takerFee, .minNotional]
}

extension FlowColumns {
  var ledgerColumns: [LedgerColumn] {
    LedgerColumn.allCases.filter { contains($0 == .feeRounding ? .feeRounding : .ledger) }
  }
}

extension FlowOperation.Kind {
  var ledgerColumns: [LedgerColumn] {
    switch self {
    case .deposit, .withdrawal: [.asset, .amount]
    case .payment: [.asset, .amount, .toAccount]
    case .change: [.status, .makerFee, .takerFee, .minNotional, .feeRounding]
    case .quoteOrder: [.amount]
    case .limit, .market, .immediateOrCancel, .fillOrKill, .cancel, .replace, .amend, .partialCancel, .cancelAll,
      .cancelAfter:
      []
    }
  }
}
