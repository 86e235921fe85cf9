/// An order's state after all final entries, with the totals and times that its owner needs for bookkeeping.
///
/// ```
/// OrderDetail without fills · filled value, low 64 bits, high 64 bits · prevented · triggered · changed
/// · first order with the client order id, or none
/// ```
public struct AccountOrder: Hashable, Sendable, ByteRecord {
  /// The order's details, without its fills. Its `dot` is the order's original id, which the client knows, even if the
  /// node had to resubmit the order under a new id.
  public var detail: OrderDetail
  /// Price × quantity, in ticks × lots, summed over all its fills. 0 if the node no longer has the first ones.
  public var filledValue: UInt128
  /// The lots that self-trade prevention has removed since the order's quantity was last set. The placed or amended
  /// quantity is `detail.quantityLots` plus this value.
  public var preventedLots: Int64
  /// The timestamp of the entry that triggered this stop or, for another type of order, released it from being held.
  /// Otherwise zero.
  public var triggered: Stamp
  /// The timestamp of the last entry that changed the order.
  public var changed: Stamp
  /// If the order was rejected because its client order id is in use, the order that has that id. Otherwise none.
  public var refersTo: Dot

  public init(
    detail: OrderDetail, filledValue: UInt128 = 0, preventedLots: Int64 = 0, triggered: Stamp = .zero,
    changed: Stamp, refersTo: Dot = .none
  ) {
    self.detail = detail
    self.filledValue = filledValue
    self.preventedLots = preventedLots
    self.triggered = triggered
    self.changed = changed
    self.refersTo = refersTo
  }

  public var dot: Dot { detail.dot }
  public var instrument: Dot { detail.instrument }
  public var quoteValue: Int64 { detail.quoteValue }

  /// Encodes the value without a `FieldCoder`, for speed, as `OrderDetail` does.
  public func write(to writer: inout ByteWriter) {
    detail.write(to: &writer)
    // Five varints and an entry id.
    writer.write(atMost: 50 + ByteCursor.dotBytesMax) { cursor in
      cursor.writeQuantity(filledValue)
      cursor.writeVarint(UInt64(preventedLots))
      cursor.writeVarint(triggered.value)
      cursor.writeVarint(changed.value)
      cursor.write(refersTo)
    }
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      detail: field(\.detail), filledValue: field(\.filledValue),
      preventedLots: field.varint(\.preventedLots, "prevented quantity"), triggered: field(\.triggered),
      changed: field(\.changed), refersTo: field.entryOrNone(\.refersTo, "first order"))
  }
}

/// A final trade, from the perspective of one of its two orders.
///
/// ```
/// number · timestamp · order · counterparty · u8 side | maker << 1 | has a fee << 2 | in a list << 3
/// · price signed · quantity · [fee rate, not 0] · [list]
/// ```
public struct AccountTrade: Hashable, Sendable, ByteRecord {
  /// The trade's id. Ids count from 1 in the cluster's execution order, and jump ahead at a restore.
  public var number: UInt64
  /// The timestamp of the entry that caused the trade.
  public var stamp: Stamp
  /// The original id of the account's order.
  public var order: Dot
  public var counterparty: Dot
  /// The side of `order`.
  public var side: Side
  public var isMaker: Bool
  public var priceTicks: Int64
  public var quantityLots: Int64
  /// The fee rate that applied to this side: the account's own rate, or else the instrument's. `FeeRate.commission`
  /// computes the fee. A maker's rate may be negative: the fee is then 0, and there is a `rebate`.
  public var feeRate = FeeRate.zero
  /// The id of the order list that `order` belongs to; none if it is in no list.
  public var list = Dot.none

  public init(
    number: UInt64, stamp: Stamp, order: Dot, counterparty: Dot, side: Side, isMaker: Bool, priceTicks: Int64,
    quantityLots: Int64
  ) {
    self.number = number
    self.stamp = stamp
    self.order = order
    self.counterparty = counterparty
    self.side = side
    self.isMaker = isMaker
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    number = try field(\.number)
    stamp = try field(\.stamp)
    order = try field.entry(\.order, "order")
    counterparty = try field.entry(\.counterparty, "counterparty")
    let shape = try field.flags("trade shape", known: 15) {
      $0.side.rawValue | ($0.isMaker ? 2 : 0) | ($0.feeRate != .zero ? 4 : 0) | ($0.list.isNone ? 0 : 8)
    }
    side = Side(rawValue: shape & 1) ?? .buy
    isMaker = shape & 2 != 0
    priceTicks = try field(\.priceTicks)
    quantityLots = try field.varint(\.quantityLots, "trade quantity")
    if shape & 4 != 0 {
      feeRate = try field(\.feeRate)
      try field.require(feeRate != .zero, "fee rate")
    }
    if shape & 8 != 0 { list = try field.entry(\.list, "list") }
  }

  /// The part of the taker's fee that this side received, in the asset that it paid with; nil unless its rate is
  /// negative.
  public func rebate(in instrument: Instrument) -> (asset: Asset, amount: Amount)? {
    feeRate.rebate(for: side, priceTicks: priceTicks, quantityLots: quantityLots, in: instrument)
  }
}

/// The totals that an account has bought and sold in one instrument.
///
/// `instrument · bought lots, value · sold lots, value`. Each total is encoded as two 64-bit halves.
public struct AccountHolding: Hashable, Sendable, ByteRecord {
  public var instrument: Dot
  public var boughtLots: UInt128
  /// Price × quantity, in ticks × lots.
  public var boughtValue: UInt128
  public var soldLots: UInt128
  public var soldValue: UInt128

  public init(
    instrument: Dot, boughtLots: UInt128 = 0, boughtValue: UInt128 = 0, soldLots: UInt128 = 0, soldValue: UInt128 = 0
  ) {
    self.instrument = instrument
    self.boughtLots = boughtLots
    self.boughtValue = boughtValue
    self.soldLots = soldLots
    self.soldValue = soldValue
  }

  public mutating func add(_ side: Side, lots: Int64, priceTicks: Int64) {
    let value = UInt128(priceTicks.magnitude) * UInt128(lots.magnitude)
    switch side {
    case .buy:
      boughtLots += UInt128(lots.magnitude)
      boughtValue += value
    case .sell:
      soldLots += UInt128(lots.magnitude)
      soldValue += value
    }
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      instrument: field.entry(\.instrument, "instrument"), boughtLots: field(\.boughtLots),
      boughtValue: field(\.boughtValue), soldLots: field(\.soldLots), soldValue: field(\.soldValue))
  }
}
