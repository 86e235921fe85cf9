/// The state of an accepted order list after all final entries.
///
/// ```
/// id · instrument · symbol · kind u8 · client id · timestamp · changed · done u8
/// · list of (order id · client order id)
/// ```
/// - Source: `docs/protection.md`.
public struct ListDetail: Hashable, Sendable, ByteRecord {
  /// The order id and client order id of one order in the list. `RialtoClient.finalOrder` returns the order's other
  /// fields.
  public struct Member: Hashable, Sendable, ByteRecord {
    public var dot: Dot
    public var clientOrderID: ClientOrderID

    public init(dot: Dot, clientOrderID: ClientOrderID = .none) {
      (self.dot, self.clientOrderID) = (dot, clientOrderID)
    }

    public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      try self.init(dot: field.entry(\.dot, "order id"), clientOrderID: field(\.clientOrderID))
    }
  }

  private static let ordersMax = 8

  /// The list's id.
  public var dot: Dot
  public var instrument: Dot
  public var symbol: Symbol
  public var kind: ListKind
  public var clientID: ClientOrderID
  /// The timestamp of the entry that placed the list. Zero if the node knows the list only from a snapshot.
  public var stamp: Stamp
  /// The timestamp of the last entry that changed one of the list's orders. If the list is done, that entry completed
  /// it.
  public var changedStamp: Stamp
  /// Whether all the list's orders are closed.
  public var isDone: Bool
  /// The list's orders, sorted by id, as in `OrderList.orders`.
  public var orders: [Member]

  public init(
    dot: Dot, instrument: Dot, symbol: Symbol, kind: ListKind, clientID: ClientOrderID = .none, stamp: Stamp,
    changedStamp: Stamp, isDone: Bool, orders: [Member]
  ) {
    (self.dot, self.instrument, self.symbol, self.kind, self.clientID) = (dot, instrument, symbol, kind, clientID)
    (self.stamp, self.changedStamp, self.isDone, self.orders) = (stamp, changedStamp, isDone, orders)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      dot: field.entry(\.dot, "list id"), instrument: field.entry(\.instrument, "instrument"), symbol: field(\.symbol),
      kind: field(\.kind), clientID: field(\.clientID), stamp: field(\.stamp), changedStamp: field(\.changedStamp),
      isDone: field(\.isDone), orders: field.list(\.orders, "orders", max: Self.ordersMax))
  }
}

/// A query of the account's final order lists: `kind u8 · fields`.
///
/// | kind | returns | fields |
/// |---|---|---|
/// | 1 | a list by its id | list id |
/// | 2 | a list by its client id | length · bytes |
/// | 3 | open lists, ascending by id | id to start after, none at first |
/// | 4 | lists, open or done | `HistoryWindow` |
/// | 5 | the same by time, from a timestamp | `HistoryWindow` · timestamp |
package enum ListQuery: Equatable, Sendable, ByteCodable {
  case one(OrderReference)
  case open(after: Dot)
  case all(HistoryWindow)

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .one(.dot(let dot)): writer.writeKind(1, dot)
    case .one(.client(let id)): writer.writeKind(2, id)
    case .open(let after): writer.writeKind(3, after)
    case .all(let window):
      writer.writeKind(window.start == nil ? 4 : 5, window)
      window.start?.write(to: &writer)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("list query") {
    case 1: self = .one(.dot(try reader.readSomeEntry("list id")))
    case 2: self = .one(.client(try reader.readSomeClientOrderID()))
    case 3: self = .open(after: try reader.readEntry("list id"))
    case 4: self = .all(try reader.readField())
    case 5:
      var window = try HistoryWindow(from: &reader)
      window.start = try Stamp(from: &reader)
      self = .all(window)
    case let kind: throw .unknown(field: "list query", value: UInt64(kind))
    }
  }
}

/// The answer to a `ListQuery`: `list of ListDetail · truncated u8`.
package struct ListPage: Equatable, Sendable, ByteRecord, ByteMessage {
  /// This many of the longest lists fit in a frame.
  package static let countMax = HistoryWindow.countMax

  package var lists: [ListDetail]
  /// More open lists follow the last one.
  package var isTruncated: Bool

  package init(_ lists: [ListDetail], isTruncated: Bool = false) {
    (self.lists, self.isTruncated) = (lists, isTruncated)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field.list(\.lists, "lists", max: Self.countMax), isTruncated: field(\.isTruncated))
  }
}
