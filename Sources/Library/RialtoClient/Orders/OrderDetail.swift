/// Everything that a node knows about one order.
///
/// ```
/// order id · timestamp · client order id (length, bytes) · symbol · account
/// · u8 side | type << 1 | time-in-force << 3 | post-only << 5 | final << 6
/// · u8 self-trade prevention | waits << 3 | has a quote value << 4 | has an instrument << 5
///   | is protective << 6
/// · price signed · quantity · stop price signed · display · expiry · open · filled
/// · status u8 · reason u8 · fills omitted here · [quote value signed, not 0] · [instrument]
/// · [protection, not 0 · held u8 · tracking timestamp · extreme signed · the list's client id]
/// ```
public struct OrderDetail: Hashable, Sendable, ByteRecord {
  public var dot: Dot
  /// The timestamp of the order's entry. A cancel or amend should pass it as its target timestamp.
  public var stamp: Stamp
  public var clientOrderID: ClientOrderID
  public var symbol: Symbol
  public var account: AccountID
  public var side: Side
  public var type: OrderType
  public var timeInForce: TimeInForce
  /// The order's self-trade prevention mode. A mode from a later version appears as `none`.
  public var selfTradePrevention: SelfTradePrevention {
    get { SelfTradePrevention(rawValue: preventionByte) ?? SelfTradePrevention.none }
    set { preventionByte = newValue.rawValue }
  }
  var preventionByte: UInt8
  public var postOnly: Bool
  /// Whether the order is an untriggered stop or a held order, as far as the node knows.
  public var isWaiting: Bool
  /// Whether status and fills can no longer change by a rollback.
  public var isFinal: Bool
  public var priceTicks: Int64
  /// The order's quantity as placed, as last amended, or as reduced by self-trade prevention.
  public var quantityLots: Int64
  public var stopPriceTicks: Int64
  public var displayLots: Int64
  public var expiry: Stamp
  public var openLots: Int64
  public var filledLots: Int64
  /// The order's status. A status from a later version appears as `pending`.
  public var status: OrderStatus {
    get { OrderStatus(rawValue: statusByte) ?? .pending }
    set { statusByte = newValue.rawValue }
  }
  var statusByte: UInt8
  /// Raw value of a `RejectCause` (rejected) or a `CancelCause` (cancelled); 0 for none.
  public var reason: UInt8
  /// The order's fills, oldest first, at most `ClientLimits.fillsMax`. Empty in results that list several orders.
  public var fills: [OrderFill]
  /// The number of the order's fills that `fills` omits.
  public var fillsOmitted: UInt64
  /// The same as `Order.quoteValue`. If it is not 0, the book has computed `quantityLots` from it.
  public var quoteValue: Int64 = 0
  /// The instrument's id, which is needed because a delisted instrument may have the same `symbol`. None if the node
  /// does not support funds, or if the instrument is undefined.
  public var instrument = Dot.none
  /// The same as `Order.protection`. If it is none, the fields below are unset too.
  public var protection = Protection()
  /// Whether the order waits for the working order of its list. This stays set if the order closes while it waits.
  public var isHeld = false
  /// When a trailing stop began to track; zero if it has not.
  public var trackingStamp = Stamp.zero
  /// For a trailing stop that is tracking: the highest trade price so far for a sell, or the lowest for a buy. It is 0
  /// where the node does not know it, as in updates and in lists of final orders.
  public var extremeTicks: Int64 = 0
  /// The client id of the order's list, if the list has one and the node knows it.
  public var listClientID = ClientOrderID.none

  /// The id of the order's list; none if it is in no list.
  public var list: Dot { protection.list(of: dot) }

  public init(
    dot: Dot, stamp: Stamp, clientOrderID: ClientOrderID = .none, symbol: Symbol, account: AccountID, side: Side,
    type: OrderType, timeInForce: TimeInForce, postOnly: Bool = false, isFinal: Bool = false, priceTicks: Int64,
    quantityLots: Int64, stopPriceTicks: Int64 = 0, displayLots: Int64 = 0, expiry: Stamp = .zero,
    selfTradePrevention: SelfTradePrevention = .none, isWaiting: Bool = false, openLots: Int64, filledLots: Int64,
    status: OrderStatus, reason: UInt8 = 0, fills: [OrderFill] = [], fillsOmitted: UInt64 = 0
  ) {
    preventionByte = selfTradePrevention.rawValue
    self.isWaiting = isWaiting
    self.dot = dot
    self.stamp = stamp
    self.clientOrderID = clientOrderID
    self.symbol = symbol
    self.account = account
    self.side = side
    self.type = type
    self.timeInForce = timeInForce
    self.postOnly = postOnly
    self.isFinal = isFinal
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.stopPriceTicks = stopPriceTicks
    self.displayLots = displayLots
    self.expiry = expiry
    self.openLots = openLots
    self.filledLots = filledLots
    statusByte = status.rawValue
    self.reason = reason
    self.fills = fills
    self.fillsOmitted = fillsOmitted
  }

  public var rejectCause: RejectCause? { status == .rejected && reason != 0 ? RejectCause(rawValue: reason) : nil }
  public var cancelCause: CancelCause? { status == .cancelled && reason != 0 ? CancelCause(rawValue: reason) : nil }

  /// As a list of orders has it: its fills are only counted.
  var omittingFills: OrderDetail {
    var detail = self
    (detail.fills, detail.fillsOmitted) = ([], fillsOmitted + UInt64(fills.count))
    return detail
  }

  private var shape: UInt8 {
    side.rawValue | type.rawValue << 1 | timeInForce.rawValue << 3 | (postOnly ? 32 : 0) | (isFinal ? 64 : 0)
  }

  private var moreShape: UInt8 {
    preventionByte | (isWaiting ? 8 : 0) | (quoteValue != 0 ? 16 : 0) | (instrument.isNone ? 0 : 32)
      | (protection.isNone ? 0 : 64)
  }

  /// Writes the same bytes as `init(coding:)`, but faster: the coder checks capacity for each field, and a node calls
  /// this for every event of a subscribed account.
  public func write(to writer: inout ByteWriter) {
    // Two entry ids, two texts, eleven varints and four bytes.
    let texts = 2 + Limits.clientOrderIDBytesMax + Limits.symbolBytesMax
    writer.write(atMost: 2 * ByteCursor.dotBytesMax + texts + 114) { cursor in
      cursor.write(dot)
      cursor.writeVarint(stamp.value)
      clientOrderID.withText { cursor.writePrefixed($0) }
      symbol.withText { cursor.writePrefixed($0) }
      cursor.writeVarint(account.value)
      cursor.write(shape)
      cursor.write(moreShape)
      cursor.writeSigned(priceTicks)
      cursor.writeSigned(quantityLots)
      cursor.writeSigned(stopPriceTicks)
      cursor.writeSigned(displayLots)
      cursor.writeVarint(expiry.value)
      cursor.writeVarint(UInt64(openLots))
      cursor.writeVarint(UInt64(filledLots))
      cursor.write(statusByte)
      cursor.write(reason)
      cursor.writeVarint(fillsOmitted)
      if quoteValue != 0 { cursor.writeSigned(quoteValue) }
      if !instrument.isNone { cursor.write(instrument) }
    }
    if !protection.isNone { writer.writeFields(protection, isHeld, trackingStamp, extremeTicks, listClientID) }
  }

  /// Encodes or decodes all fields except the fills.
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    dot = try field.entry(\.dot, "order id")
    stamp = try field(\.stamp)
    clientOrderID = try field(\.clientOrderID)
    symbol = try field(\.symbol)
    account = try field(\.account)
    let shape = try field.flags("order shape", known: 127, \.shape)
    let more = try field.flags("order shape", known: 127, \.moreShape)
    guard let side = Side(rawValue: shape & 1), let type = OrderType(rawValue: shape >> 1 & 3),
      let timeInForce = TimeInForce(rawValue: shape >> 3 & 3)
    else { throw .invalid(field: "order shape") }
    (self.side, self.type, self.timeInForce, preventionByte) = (side, type, timeInForce, more & 7)
    postOnly = shape & 32 != 0
    isFinal = shape & 64 != 0
    isWaiting = more & 8 != 0
    priceTicks = try field(\.priceTicks)
    quantityLots = try field(\.quantityLots)
    stopPriceTicks = try field(\.stopPriceTicks)
    displayLots = try field(\.displayLots)
    expiry = try field(\.expiry)
    openLots = try field.varint(\.openLots, "open quantity")
    filledLots = try field.varint(\.filledLots, "filled quantity")
    statusByte = try field(\.statusByte)
    reason = try field(\.reason)
    fillsOmitted = try field(\.fillsOmitted)
    fills = []
    if more & 16 != 0 {
      quoteValue = try field(\.quoteValue)
      try field.require(quoteValue != 0, "quote value")
    }
    if more & 32 != 0 { instrument = try field.entry(\.instrument, "instrument") }
    guard more & 64 != 0 else { return }
    (protection, isHeld, trackingStamp) = try (field(\.protection), field(\.isHeld), field(\.trackingStamp))
    (extremeTicks, listClientID) = try (field(\.extremeTicks), field(\.listClientID))
    try field.require(!protection.isNone, "protection")
  }
}
