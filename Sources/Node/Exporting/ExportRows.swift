import Formats
import OrderBook
import Primitives

extension ExportTable {
  package var columns: [String] {
    let own =
      switch self {
      case .fills:
        """
        symbol price quantity value base_asset quote_asset taker_side maker_order maker_account maker_fee \
        maker_fee_asset taker_order taker_account taker_fee taker_fee_asset
        """
      case .orders:
        """
        id first_id client_id account symbol side type tif price stop quantity display quote_amount expires \
        post_only stp placed triggered filled status reason
        """
      case .transfers: "entry id type from_account to_account asset amount status reason"
      case .admin:
        """
        entry author author_fingerprint via via_fingerprint action account to_account symbol asset amount id terms \
        status reason
        """
      }
    return ["number", "cursor", "time"] + own.split(separator: " ").map(String.init)
  }
}

extension ExportQuery {
  package static let protectionColumns = [
    "take_profit", "trail_bps", "tracking", "held", "list", "list_kind", "list_role", "list_client_id",
  ]

  package var columns: [String] { table.columns + (addsProtection ? Self.protectionColumns : []) }
}

/// The rows of an export. A row's text depends on nothing that changes later, or differs between nodes.
extension RowWriter {
  init(_ query: ExportQuery) { self.init(query.format == .csv ? .csv : .jsonLines, columns: query.columns) }

  // MARK: Rows

  mutating func add(_ owned: OwnedFill, _ cursor: ExportCursor, _ instrument: Instrument) {
    let (fill, tick, lot) = (owned.fill, instrument.tick, instrument.lot)
    begin(cursor, fill.stamp)
    put(text: instrument.symbol.description)
    put(tick.decimal(fill.priceTicks))
    put(lot.decimal(fill.quantityLots))
    put(Self.value(fill.value, in: instrument))
    put(text: instrument.funding?.base.description)
    put(text: instrument.funding?.quote.description)
    put(fill.takerSide.word)
    for (order, owner, side, rate) in [
      (fill.maker, owned.maker, fill.takerSide.opposite, fill.fees.maker),
      (fill.taker, owned.taker, fill.takerSide, fill.fees.taker),
    ] {
      let fee = rate.commission(for: side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, in: instrument)
      let rebate = rate.rebate(for: side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, in: instrument)
      put(id: order)
      put(number: owner.account.value)
      // A reader books each fee from its account to account 0. So the sign keeps its balances right, whereas it would
      // miss a further column.
      if let rebate, rebate.amount > .zero {
        put("-\(rebate.amount)")
        put(text: rebate.asset.description)
      } else {
        put(fee?.amount.description)
        put(text: fee?.asset.description)
      }
    }
    endRow()
  }

  /// - Parameters:
  ///   - instrument: nil if the order's instrument did not exist. Its ticks and lots then have no meaning.
  ///   - list: nil unless the book accepted the order's list, and the request asks for it.
  mutating func add(
    _ state: OrderState, _ cursor: ExportCursor, _ instrument: Instrument?, _ list: ListState?, addsProtection: Bool
  ) {
    let order = state.order
    func price(_ ticks: Int64) -> String? { ticks == 0 ? nil : instrument?.tick.decimal(ticks) }
    begin(cursor, state.changedStamp)
    put(id: state.dot)
    put(id: order.firstDot.isNone ? nil : order.firstDot)
    put(text: order.clientOrderID.isNone ? nil : order.clientOrderID.description)
    put(number: order.account.value)
    put(text: instrument?.symbol.description)
    put(order.side.word)
    put(order.type.exportedName)
    put(order.timeInForce.word)
    put(price(order.priceTicks))
    put(price(order.stopPriceTicks))
    put(instrument?.lot.decimal(order.quantityLots))
    put(order.displayLots == 0 ? nil : instrument?.lot.decimal(order.displayLots))
    put(order.quoteValue > 0 ? instrument.map { Self.value(UInt128(order.quoteValue), in: $0) } : nil)
    put(time: order.expiry)
    put(bare: order.postOnly.description)
    put(order.selfTradePrevention.word)
    put(time: state.stamp)
    put(time: state.triggeredStamp)
    put(instrument?.lot.decimal(state.filledLots))
    put(state.status.exportedName)
    put(state.rejectCause.map { "\($0)" } ?? state.cancelCause.map { "\($0)" })
    if addsProtection { putProtection(of: state, list) }
    endRow()
  }

  private mutating func putProtection(of state: OrderState, _ list: ListState?) {
    let protection = state.order.protection
    put(bare: protection.isTakeProfit.description)
    put(bare: protection.isTrailing ? protection.trailingBasisPoints.description : nil)
    put(time: state.trackingStamp)
    put(bare: state.isHeld.description)
    put(id: state.list.isNone ? nil : state.list)
    put(protection.listKind?.description)
    put(protection.role?.word)
    put(text: list.flatMap { $0.clientID.isNone ? nil : $0.clientID.description })
  }

  mutating func add(_ record: TransferRecord, _ cursor: ExportCursor) {
    let transfer = record.transfer
    begin(cursor, record.stamp)
    put(id: record.entry)
    put(text: transfer.id.description)
    put(transfer.from == nil ? "deposit" : transfer.to == nil ? "withdrawal" : "payment")
    put(number: transfer.from?.value)
    put(number: transfer.to?.value)
    put(text: transfer.asset.description)
    put(transfer.amount.description)
    put(record.rejectCause == nil ? "done" : "rejected")
    put(record.rejectCause.map { "\($0)" })
    endRow()
  }

  mutating func add(_ row: AdminEntry, _ cursor: ExportCursor) {
    begin(cursor, row.stamp)
    put(id: row.entry)
    for name in [row.author, row.via] {
      put(text: name?.label)
      put(name?.fingerprint)
    }
    put(text: row.action)
    put(number: row.account?.value)
    put(number: row.toAccount?.value)
    put(text: row.symbol?.description)
    put(text: row.asset?.description)
    put(row.amount?.description)
    put(text: row.id?.description)
    put(text: row.terms)
    put(row.rejectCause == nil ? "done" : "rejected")
    put(row.rejectCause.map { "\($0)" })
    endRow()
  }

  private mutating func begin(_ cursor: ExportCursor, _ stamp: Stamp) {
    put(number: cursor.number)
    put(cursor.description)
    put(time: stamp)
  }

  // MARK: Values

  /// Zero is no time.
  private mutating func put(time stamp: Stamp) {
    guard stamp != .zero else { return put(bare: nil) }
    put(time(milliseconds: stamp.milliseconds))
  }

  /// Ticks × lots in the quote asset.
  private static func value(_ steps: UInt128, in instrument: Instrument) -> String {
    let (tick, lot) = (instrument.tick, instrument.lot)
    return Increment.decimal(
      steps, times: UInt128(tick.mantissa) * UInt128(lot.mantissa), decimals: Int(tick.scale) + Int(lot.scale))
  }
}

// Interpolating these enums would find the same names by reflection, which is slow.

extension OrderType {
  var exportedName: String {
    switch self {
    case .limit: "limit"
    case .market: "market"
    case .stop: "stop"
    case .stopLimit: "stopLimit"
    }
  }
}

extension OrderStatus {
  var exportedName: String {
    switch self {
    case .pending: "pending"
    case .open: "open"
    case .partiallyFilled: "partiallyFilled"
    case .filled: "filled"
    case .cancelled: "cancelled"
    case .expired: "expired"
    case .rejected: "rejected"
    }
  }
}
