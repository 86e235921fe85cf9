/// A query of the final history, of this account or of the whole market: `255 · kind u8 · fields`.
///
/// | kind | returns | fields |
/// |---|---|---|
/// | 1 | an order of the account | u8 1 by order id, 2 by client order id · that id |
/// | 2 | orders of the account | instrument · `HistoryWindow` |
/// | 3 | trades of the account | instrument · order or none · `HistoryWindow` |
/// | 4 | trades of all accounts | instrument · `HistoryWindow` |
/// | 5 | the account's traded totals | |
/// | 6 | the newest checkpoints up to a given one | its number, varint |
/// | 7 | orders of the account by time, from a timestamp | instrument · `HistoryWindow` · timestamp |
package enum HistoryQuery: Hashable, Sendable, ByteMessage {
  case order(OrderReference)
  case orders(instrument: Dot, HistoryWindow)
  case accountTrades(instrument: Dot, order: Dot, HistoryWindow)
  case trades(instrument: Dot, HistoryWindow)
  case holdings
  case checkpoints(through: UInt64)

  static let mark: UInt8 = 255

  package func write(to writer: inout ByteWriter) {
    writer.write(Self.mark)
    switch self {
    case .order(.dot(let dot)): writer.writeKind(1, 1 as UInt8, dot)
    case .order(.client(let id)): writer.writeKind(1, 2 as UInt8, id)
    case .orders(let instrument, let window):
      writer.writeKind(window.start == nil ? 2 : 7, instrument, window)
      if let start = window.start { start.write(to: &writer) }
    case .accountTrades(let instrument, let order, let window): writer.writeKind(3, instrument, order, window)
    case .trades(let instrument, let window): writer.writeKind(4, instrument, window)
    case .holdings: writer.write(5)
    case .checkpoints(let last): writer.writeKind(6, last)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    guard try reader.readByte("mark") == Self.mark else { throw .invalid(field: "mark") }
    let kind = try reader.readByte("history query")
    switch kind {
    case 1:
      switch try reader.readByte("order reference") {
      case 1: self = .order(.dot(try reader.readSomeEntry("order id")))
      case 2: self = .order(.client(try reader.readSomeClientOrderID()))
      default: throw .invalid(field: "order reference")
      }
    case 2, 7:
      let instrument = try reader.readSomeEntry("instrument")
      var window = try HistoryWindow(from: &reader)
      if kind == 7 { window.start = try Stamp(from: &reader) }
      self = .orders(instrument: instrument, window)
    case 3:
      self = try .accountTrades(
        instrument: reader.readSomeEntry("instrument"), order: reader.readEntry("order id"), reader.readField())
    case 4: self = try .trades(instrument: reader.readSomeEntry("instrument"), reader.readField())
    case 5: self = .holdings
    case 6: self = .checkpoints(through: try reader.readVarint("checkpoint number"))
    default: throw .unknown(field: "history query", value: UInt64(kind))
    }
  }
}

/// Selects a page of a long list. It is encoded as `first · since · until · count`, all varints.
///
/// If `first` is set, the page starts at the row with that number. Otherwise, if `since` is set, it starts at that
/// time. Otherwise it holds the last rows up to `until`. Rows are always in ascending order, and never later than
/// `until`.
public struct HistoryWindow: Hashable, Sendable, ByteRecord {
  public static let countMax = 1_000

  /// The first row to return: a trade's number, or an order's `Dot.orderNumber`; 0 for none.
  public var first: UInt64
  /// The start time, in milliseconds since 1970, inclusive.
  public var since: UInt64
  public var until: UInt64
  /// The maximum number of rows to return, 1 to `countMax`.
  public var count: Int
  /// Only for orders and lists: they are returned in time order from this timestamp, and `first` only filters out lower
  /// numbers.
  package var start: Stamp?

  public init(first: UInt64 = 0, since: UInt64 = 0, until: UInt64 = Self.timeMax, count: Int = 500) {
    self.first = first
    self.since = since
    self.until = min(until, Self.timeMax)
    self.count = min(max(count, 1), Self.countMax)
  }

  /// The largest time in milliseconds that a timestamp can hold.
  public static let timeMax: UInt64 = UInt64.max >> 16

  /// Whether the rows are counted backwards from the newest row.
  public var isFromEnd: Bool { first == 0 && since == 0 && start == nil }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    first = try field.varint(\.first, "first")
    since = try field.varint(\.since, "since", in: 0...Self.timeMax)
    until = try field.varint(\.until, "until", in: 0...Self.timeMax)
    count = try field.varint(\.count, "count", in: 1...Self.countMax)
  }
}

/// The answer to a `HistoryQuery`, in the bytes of a `record` answer: `kind u8 · body`.
package enum HistoryAnswer: Equatable, Sendable, ByteMessage {
  /// With the trades that the order made as it came, at most `HistoryWindow.countMax`; nil if there is none that is
  /// final.
  indirect case order(AccountOrder?, [AccountTrade])
  case orders([AccountOrder])
  case accountTrades([AccountTrade])
  case trades([StoredFill])
  /// - Parameter through: the number of the last trade that is included.
  case holdings([AccountHolding], through: UInt64)
  case checkpoints([CheckpointHashes])

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .order(let order, let trades): writer.writeKind(1, order, trades)
    case .orders(let orders): writer.writeKind(2, orders)
    case .accountTrades(let trades): writer.writeKind(3, trades)
    case .trades(let trades): writer.writeKind(4, trades)
    case .holdings(let holdings, let through): writer.writeKind(5, holdings, through)
    case .checkpoints(let checkpoints): writer.writeKind(6, checkpoints)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("history answer") {
    case 1: self = try .order(reader.readField(), reader.readList("trades", max: HistoryWindow.countMax))
    case 2: self = .orders(try reader.readList("orders", max: HistoryWindow.countMax))
    case 3: self = .accountTrades(try reader.readList("trades", max: HistoryWindow.countMax))
    case 4: self = .trades(try reader.readList("trades", max: HistoryWindow.countMax))
    case 5: self = try .holdings(reader.readList("holdings", max: Limits.instrumentsMax), through: reader.readField())
    case 6: self = .checkpoints(try reader.readList("checkpoints", max: CheckpointHashes.countMax))
    case let kind: throw .unknown(field: "history answer", value: UInt64(kind))
    }
  }
}

extension Dot {
  /// The order id as one integer: sequence × 65,536 + origin. It stays below 2^53 for 137 billion entries per origin,
  /// so every programming language can represent it exactly.
  public var orderNumber: UInt64 { sequence << 16 | UInt64(origin.value) }

  /// - Returns: nil for a number that no order has.
  public init?(orderNumber: UInt64) {
    guard orderNumber >> 16 > 0 else { return nil }
    self.init(origin: OriginIndex(UInt32(orderNumber & 0xffff)), sequence: orderNumber >> 16)
  }
}
