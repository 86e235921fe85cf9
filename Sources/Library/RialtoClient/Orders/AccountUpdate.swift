/// An update from a subscription to an account's orders. It is sent in a `record` answer to the subscription.
///
/// ```
/// 1 · list of AccountOrder · u8 1 = there are more · trades so far · timestamp
/// 2 · list of AccountEntry
/// ```
///
/// The subscription starts with a snapshot of all open orders, in as many parts as needed. It then reports each final
/// entry that affects the account's orders, in final order, whichever node received the entry. No update is ever rolled
/// back.
///
/// A good-till-date order is reported as expired when a final entry removes it from the book. If nobody trades, that
/// may be long after its expiry time. Until then it counts as open.
public enum AccountUpdate: Hashable, Sendable, ByteMessage {
  /// A snapshot of the account's open orders, or one part of it.
  /// - Parameters:
  ///   - trades: the number of the cluster's last trade before the updates that follow.
  ///   - through: the snapshot includes everything up to this timestamp.
  case open([AccountOrder], isTruncated: Bool, trades: UInt64, through: Stamp)
  case entries([AccountEntry])

  /// Orders or events in one of them, at most: it fits a frame.
  package static let eventsMax = 512

  public func write(to writer: inout ByteWriter) {
    switch self {
    case .open(let orders, let isTruncated, let trades, let through):
      Self.write(open: orders.count, isTruncated: isTruncated, trades: trades, through: through, to: &writer) {
        for order in orders { order.write(to: &$0) }
      }
    case .entries(let entries):
      Self.writeHead(entries: entries.count, to: &writer)
      for entry in entries { entry.write(to: &writer) }
    }
  }

  /// Writes an `open` whose orders are in no array.
  package static func write(
    open count: Int, isTruncated: Bool, trades: UInt64, through: Stamp, to writer: inout ByteWriter,
    orders: (inout ByteWriter) -> Void
  ) {
    writer.write(1)
    writer.writeVarint(UInt64(count))
    orders(&writer)
    writer.writeFields(isTruncated, trades, through)
  }

  /// Begins an `entries` message. `count` entries MUST follow.
  package static func writeHead(entries count: Int, to writer: inout ByteWriter) {
    writer.write(2)
    writer.writeVarint(UInt64(count))
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("account update") {
    case 1:
      self = try .open(
        reader.readList("orders", max: Self.eventsMax), isTruncated: reader.readField(), trades: reader.readField(),
        through: reader.readField())
    case 2: self = .entries(try reader.readList("entries", max: Self.eventsMax))
    case let kind: throw .unknown(field: "account update", value: UInt64(kind))
    }
  }
}

/// The effect of one final entry on the orders of an account.
///
/// ```
/// entry · timestamp · list of AccountEvent · u8 reject reason or 0 · order concerned, or none · u8 1 = more follows
/// ```
public struct AccountEntry: Hashable, Sendable, ByteRecord {
  /// The entry's id. The entry is the account's own, or that of another account whose order traded with this account's.
  /// A resubmitted order is identified by its original id.
  public var entry: Dot
  public var stamp: Stamp
  /// The events, in the order in which they happened.
  public var events: [AccountEvent]
  /// Why a cancel, amend, cancel-all, order list or replacement of the account had no effect. A rejected order has an
  /// event instead, unless it is the new order of a replacement.
  public var rejectCause: RejectCause?
  /// The order that a rejected entry refers to, if it is known.
  public var target: Dot
  /// Whether the rest follows in another `AccountEntry` with the same entry id.
  public var isTruncated: Bool

  public init(
    entry: Dot, stamp: Stamp, events: [AccountEvent] = [], rejection: RejectCause? = nil, target: Dot = .none,
    isTruncated: Bool = false
  ) {
    self.entry = entry
    self.stamp = stamp
    self.events = events
    rejectCause = rejection
    self.target = target
    self.isTruncated = isTruncated
  }

  /// Encodes the value without a `FieldCoder`, for speed, as `OrderDetail` does.
  public func write(to writer: inout ByteWriter) {
    write(to: &writer, eventCount: events.count) { for index in events.indices { events[index].write(to: &$0) } }
  }

  /// Writes it with other events than its own.
  package func write(to writer: inout ByteWriter, eventCount: Int, events: (inout ByteWriter) -> Void) {
    writer.write(entry)
    stamp.write(to: &writer)
    writer.writeVarint(UInt64(eventCount))
    events(&writer)
    writer.write(rejectCause?.rawValue ?? 0)
    writer.write(target)
    writer.write(isTruncated)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    entry = try field.entry(\.entry, "entry")
    stamp = try field(\.stamp)
    events = try field.list(\.events, "events", max: AccountUpdate.eventsMax)
    let reason: UInt8 = try field { $0.rejectCause?.rawValue ?? 0 }
    rejectCause = reason == 0 ? nil : RejectCause(rawValue: reason)
    target = try field.entryOrNone(\.target, "order concerned")
    isTruncated = try field(\.isTruncated)
  }
}

/// One event in an order's lifecycle: `kind u8 · AccountOrder · quantity · AccountTrade, if it is a trade`.
public struct AccountEvent: Hashable, Sendable, ByteRecord {
  public enum Kind: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
    /// The order entered the book, waits for its stop price, or is held. Its immediate trades follow as further events.
    case placed = 1
    /// The order's stop price was reached, and the order enters the book.
    case triggered = 2
    case traded = 3
    case amended = 4
    /// Self-trade prevention removed `lots` from the order.
    case prevented = 5
    case cancelled = 6
    case expired = 7
    case rejected = 8
  }
  /// Newer kinds of event. They are separate because the public `Kind` can never get another case.
  package enum LaterKind: UInt8 {
    case tracking = 9
    case released = 10
    case adjusted = 11
  }
  /// The kind of event. Kinds that `Kind` has no case for appear as `amended`, and `order` shows the result: see
  /// `beginsTracking`, `isRelease` and `isAdjustment`.
  public var kind: Kind {
    get { Kind(rawValue: kindByte) ?? .amended }
    set { kindByte = newValue.rawValue }
  }
  var kindByte: UInt8
  /// Whether a trailing stop has begun to track the trade price.
  public var beginsTracking: Bool { kindByte == LaterKind.tracking.rawValue }
  /// Whether a held order has been placed, because the working order of its list was filled.
  public var isRelease: Bool { kindByte == LaterKind.released.rawValue }
  /// Whether the book has reduced an exit order on its release, or has repriced a triggered stop to the edge of a price
  /// band.
  public var isAdjustment: Bool { kindByte == LaterKind.adjusted.rawValue }
  /// The order's state after this event.
  public var order: AccountOrder
  /// The quantity that `prevented` removed; otherwise 0.
  public var lots: Int64
  public var trade: AccountTrade?

  public init(_ kind: Kind, _ order: AccountOrder, lots: Int64 = 0, trade: AccountTrade? = nil) {
    kindByte = kind.rawValue
    self.order = order
    self.lots = lots
    self.trade = trade
  }

  package init(later kind: LaterKind, _ order: AccountOrder) {
    self.init(.amended, order)
    kindByte = kind.rawValue
  }

  /// Encodes the value without a `FieldCoder`, for speed, as `OrderDetail` does.
  public func write(to writer: inout ByteWriter) {
    writer.write(kindByte)
    order.write(to: &writer)
    writer.writeLots(lots)
    trade?.write(to: &writer)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let kindByte = try field(\.kindByte)
    self.kindByte = kindByte
    order = try field(\.order)
    lots = try field.varint(\.lots, "quantity taken")
    trade = try field.optional(\.trade, if: kindByte == Kind.traded.rawValue)
  }
}

/// An update from a subscription to the trade tape: the trades of all instruments, as they become final.
///
/// It is sent in a `record` answer: `number of the last trade so far · list of StoredFill`. The first update has no
/// trades.
public struct TapeUpdate: Hashable, Sendable, ByteRecord, ByteMessage {
  /// The number of the last trade so far. Trade numbers are consecutive, also across updates.
  public var through: UInt64
  /// The trades, oldest first. The last has the number `through`.
  public var trades: [StoredFill]

  package static let tradesMax = ClientLimits.tradesMax

  public init(through: UInt64, trades: [StoredFill] = []) {
    self.through = through
    self.trades = trades
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(through: field(\.through), trades: field.list(\.trades, "trades", max: Self.tradesMax))
  }
}

/// `number · instrument · maker · taker · taker side u8 · price signed · quantity · stamp`.
extension StoredFill: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let (number, instrument) = try (field(\.number), field.entry(\.instrument, "instrument"))
    let (maker, taker) = try (field.entry(\.maker, "maker"), field.entry(\.taker, "taker"))
    let side = try field(\.takerSide)
    try self.init(
      number: number, instrument: instrument, maker: maker, taker: taker, priceTicks: field(\.priceTicks),
      quantityLots: field.varint(\.quantityLots, "trade quantity"), takerSide: side, stamp: field(\.stamp))
  }
}
