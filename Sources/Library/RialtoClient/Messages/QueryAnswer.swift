/// The answer to a `Query` or `SubscribeRequest`. Frame `0x43`, node to client:
///
/// ```
/// request number · kind u8 · body
/// ```
///
/// An answer has the same kind as its query, but kind 2 also answers query 3. Kinds 9 (`subscribed`) and 11 (`done`)
/// have no body.
///
/// | kind | body |
/// |---|---|
/// | 1 | `BookAnswer` |
/// | 2 | `OrderDetail`, then the list of its fills |
/// | 4 | list of `OrderDetail` without their fills · u8 1 = there are more |
/// | 5 | list of (symbol · trade as in `MarketChange`), newest first |
/// | 6 | JSON text of a `NodeStatus` |
/// | 7 | list of (id · symbol · tick mantissa · tick scale u8 · lot mantissa · lot scale u8), ascending by id |
/// | 8 | JSON text of a list of `PeerStatus` |
/// | 10 | timestamp up to which everything is final and applied |
/// | 12 | length · bytes |
/// | 13 | last sequence that the node has stored · list of `LoggedBatch`, ascending, without a gap |
/// | 14 | JSON text of a list of `NodeFinding`, oldest first |
/// | 15 | the effect of an injected fault, as text of at most `ClientLimits.jsonBytesMax` bytes |
package enum QueryAnswer: Equatable, Sendable, ByteMessage {
  indirect case book(BookAnswer)
  indirect case order(OrderDetail)
  /// A list of orders omits the fills, and gives only their number (`fillsOmitted`).
  case orders([OrderDetail], isTruncated: Bool)
  case trades([MarketTrade])
  case status(json: String)
  case instruments([InstrumentRecord])
  case peers(json: String)
  case subscribed
  case finality(Stamp)
  case done
  /// A value whose type follows from the request, in at most `ClientLimits.inspectionBytesMax` bytes.
  case record([UInt8])
  case log([LoggedBatch], held: UInt64)
  case findings(json: String)
  case damaged(String)
  /// An answer of a later program. A subscription skips it; a call that waits for it fails.
  case unknown(kind: UInt8, [UInt8])

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .book(let book): writer.writeKind(1, book)
    case .order(let detail):
      precondition(detail.fills.count <= ClientLimits.fillsMax)
      writer.writeKind(2, detail)
      writer.writeList(detail.fills) { $1.write(to: &$0) }
    case .orders(let orders, let isTruncated):
      precondition(orders.count <= ClientLimits.ordersPerPageMax)
      writer.writeKind(4, orders.map(\.omittingFills), isTruncated)
    case .trades(let trades):
      precondition(trades.count <= ClientLimits.tradesMax)
      writer.write(5)
      writer.writeList(trades) { writer, trade in
        trade.symbol.write(to: &writer)
        trade.write(to: &writer)
      }
    case .status(let json): writer.writeKind(6, json)
    case .instruments(let records):
      precondition(records.count <= Limits.instrumentsMax)
      writer.writeKind(7, records)
    case .peers(let json): writer.writeKind(8, json)
    case .subscribed: writer.write(9)
    case .finality(let stamp): writer.writeKind(10, stamp)
    case .done: writer.write(11)
    case .record(let answer):
      writer.write(12)
      writer.writePrefixed(answer)
    case .log(let batches, let held):
      precondition(batches.count <= ClientLimits.batchesMax)
      writer.writeKind(13, held, batches)
    case .findings(let json): writer.writeKind(14, json)
    case .damaged(let text): writer.writeKind(15, text)
    case .unknown(let kind, let body): writer.write([kind] + body)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    let kind = try reader.readByte("answer kind")
    switch kind {
    case 1: self = .book(try reader.readField())
    case 2:
      var detail = try OrderDetail(from: &reader)
      detail.fills = try reader.readList("fills", max: ClientLimits.fillsMax, OrderFill.init)
      self = .order(detail)
    case 4:
      self = try .orders(reader.readList("orders", max: ClientLimits.ordersPerPageMax), isTruncated: reader.readField())
    case 5:
      self = .trades(
        try reader.readList("trades", max: ClientLimits.tradesMax) { (reader) throws(CodecError) in
          let symbol = try reader.readSymbol()
          return try MarketTrade(&reader, symbol: symbol)
        })
    case 6: self = .status(json: try reader.readText("status", max: ClientLimits.jsonBytesMax))
    case 7: self = .instruments(try reader.readList("instruments", max: Limits.instrumentsMax))
    case 8: self = .peers(json: try reader.readText("peers", max: ClientLimits.jsonBytesMax))
    case 9: self = .subscribed
    case 10: self = .finality(try reader.readField())
    case 11: self = .done
    case 12: self = .record(try reader.readPrefixed("inspection", max: ClientLimits.inspectionBytesMax))
    case 13:
      let held = try reader.readVarint("sequence held", max: UInt64.max >> 1)
      self = .log(try reader.readList("batches", max: ClientLimits.batchesMax), held: held)
    case 14: self = .findings(json: try reader.readText("findings", max: ClientLimits.jsonBytesMax))
    case 15: self = .damaged(try reader.readText("damage", max: ClientLimits.jsonBytesMax))
    default: self = .unknown(kind: kind, try reader.readBytes(reader.remaining, "answer"))
    }
  }
}

/// One instrument's order book, as the answering node has it.
///
/// `symbol · u8 1 = final · timestamp u64 · book hash 32 bytes · sides` (see `MarketSides`).
public struct BookAnswer: Hashable, Sendable, ByteRecord {
  public var symbol: Symbol
  /// Whether the book contains only final results.
  public var isFinal: Bool
  /// For a final book, the timestamp up to which everything is final. Otherwise the newest timestamp that the node has
  /// seen.
  public var applied: Stamp
  /// The hash of the applied book, over all instruments; zero if the node did not compute it for this answer.
  ///
  /// `sides` omits orders whose expiry time is final, even if no entry has removed them from the book yet.
  public var bookHash: Hash256
  public var sides: MarketSides

  public init(symbol: Symbol, isFinal: Bool = false, applied: Stamp, bookHash: Hash256, sides: MarketSides) {
    self.symbol = symbol
    self.isFinal = isFinal
    self.applied = applied
    self.bookHash = bookHash
    self.sides = sides
  }

  public var bids: [MarketLevel] { sides.bids }
  public var asks: [MarketLevel] { sides.asks }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      symbol: field(\.symbol), isFinal: field(\.isFinal), applied: Stamp(field.fixed(\.applied.value, "stamp")),
      bookHash: field(\.bookHash), sides: field(\.sides))
  }
}

/// An instrument's definition, and the id (`dot`) by which orders refer to it.
public struct InstrumentRecord: Hashable, Sendable, ByteRecord {
  public var dot: Dot
  public var instrument: Instrument

  public init(dot: Dot, instrument: Instrument) {
    self.dot = dot
    self.instrument = instrument
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(dot: field.entry(\.dot, "instrument dot"), instrument: field(\.instrument))
  }
}

/// A stored batch of an origin's log: `view varint · signature 64 bytes · length varint · canonical bytes`.
///
/// A reader does not have to trust the node: it can verify the batch with the author's public key and the preceding
/// chain hash.
public struct LoggedBatch: Hashable, Sendable, ByteRecord {
  /// The number of the view in which the author signed the batch.
  public var view: UInt64
  public var signature: Signature
  public var bytes: [UInt8]

  public init(view: UInt64, signature: Signature, bytes: [UInt8]) {
    self.view = view
    self.signature = signature
    self.bytes = bytes
  }

  /// The maximum number of bytes that the batch takes in an answer.
  public var byteCountMax: Int { bytes.count + Signature.byteCount + 20 }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    view = try field(\.view)
    signature = try field(\.signature)
    bytes =
      try field.isReading
      ? field.reader.readPrefixed("batch", max: Limits.clientFrameBytesMax)
      : field.write(\.bytes) { $0.writePrefixed($1) }
  }
}
