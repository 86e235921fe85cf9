/// One price level on one side of a book.
public struct MarketLevel: Hashable, Sendable, ByteRecord {
  public var priceTicks: Int64
  /// The visible open quantity. In a change, 0 removes the level.
  public var quantityLots: UInt128
  /// The number of orders at this price.
  public var orders: UInt32

  public init(priceTicks: Int64, quantityLots: UInt128, orders: UInt32) {
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.orders = orders
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      priceTicks: field(\.priceTicks), quantityLots: field(\.quantityLots),
      orders: field.varint(\.orders, "level orders"))
  }
}

/// The new state of a price level on one side of a book.
///
/// Unlike the engine's `LevelChange`, it does not carry an instrument id.
public struct MarketLevelChange: Hashable, Sendable, ByteRecord {
  public var side: Side
  public var level: MarketLevel
  public init(side: Side, level: MarketLevel) {
    self.side = side
    self.level = level
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(side: field(\.side), level: field(\.level))
  }
}

/// A trade, as public market data shows it.
public struct MarketTrade: Hashable, Sendable {
  public var symbol: Symbol
  public var maker: Dot
  public var taker: Dot
  public var takerSide: Side
  public var priceTicks: Int64
  public var quantityLots: Int64
  /// The timestamp of the entry that caused the trade.
  public var stamp: Stamp
  /// Whether the trade is final, so that no rollback can undo it.
  public var isFinal: Bool

  public init(
    symbol: Symbol, maker: Dot, taker: Dot, takerSide: Side, priceTicks: Int64, quantityLots: Int64, stamp: Stamp,
    isFinal: Bool = true
  ) {
    self.isFinal = isFinal
    self.symbol = symbol
    self.maker = maker
    self.taker = taker
    self.takerSide = takerSide
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.stamp = stamp
  }

  /// All but the symbol.
  func write(to writer: inout ByteWriter) {
    writer.write(maker)
    writer.write(taker)
    writer.write(takerSide.rawValue | (isFinal ? 2 : 0))
    writer.writeSigned(priceTicks)
    writer.writeLots(quantityLots)
    writer.writeVarint(stamp.value)
  }

  init(_ reader: inout ByteReader, symbol: Symbol) throws(CodecError) {
    self.symbol = symbol
    maker = try reader.readSomeEntry("maker")
    taker = try reader.readSomeEntry("taker")
    let shape = try reader.readFlags("trade shape", known: 3)
    takerSide = Side(rawValue: shape & 1) ?? .buy
    isFinal = shape & 2 != 0
    priceTicks = try reader.readSigned("trade price")
    quantityLots = try reader.readLots("trade quantity")
    stamp = Stamp(try reader.readVarint("trade stamp"))
  }
}

/// The price levels of both sides of a book, best first: the list of bids, then the list of asks.
///
/// Each level is encoded as these varints:
///
/// ```
/// price · quantity, low 64 bits · quantity, high 64 bits · orders
/// ```
///
/// The first price of a side is signed. Each further price is encoded as its distance (≥ 1) from the previous price,
/// moving away from the best.
public struct MarketSides: Hashable, Sendable, ByteCodable {
  /// Descending in price; at most `ClientLimits.levelsPerSideMax`.
  public var bids: [MarketLevel]
  /// Ascending in price; at most `ClientLimits.levelsPerSideMax`.
  public var asks: [MarketLevel]

  public init(bids: [MarketLevel] = [], asks: [MarketLevel] = []) {
    self.bids = bids
    self.asks = asks
  }

  public func write(to writer: inout ByteWriter) {
    for (levels, isDescending) in [(bids, true), (asks, false)] {
      precondition(levels.count <= ClientLimits.levelsPerSideMax)
      var last: Int64?
      writer.writeList(levels) { writer, level in
        if let last {
          writer.writeVarint(UInt64(isDescending ? last - level.priceTicks : level.priceTicks - last))
        } else {
          writer.writeSigned(level.priceTicks)
        }
        last = level.priceTicks
        writer.writeQuantity(level.quantityLots)
        writer.writeVarint(UInt64(level.orders))
      }
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    bids = try Self.readSide(&reader, isDescending: true)
    asks = try Self.readSide(&reader, isDescending: false)
  }

  private static func readSide(
    _ reader: inout ByteReader, isDescending: Bool
  ) throws(CodecError) -> [MarketLevel] {
    var last: Int64?
    return try reader.readList("levels", max: ClientLimits.levelsPerSideMax) { (reader) throws(CodecError) in
      let price: Int64
      if let last {
        let gap = Int64(try reader.readVarint("level price", max: UInt64(Int64.max)))
        let (sum, overflow) = isDescending ? last.subtractingReportingOverflow(gap) : last.addingReportingOverflow(gap)
        guard gap > 0, !overflow else { throw .invalid(field: "level price") }
        price = sum
      } else {
        price = try reader.readSigned("level price")
      }
      last = price
      let quantity = try reader.readQuantity("level quantity")
      guard quantity > 0 else { throw .invalid(field: "level quantity") }
      let orders = try reader.readVarint("level orders", max: UInt64(UInt32.max))
      return MarketLevel(priceTicks: price, quantityLots: quantity, orders: UInt32(orders))
    }
  }
}

/// A snapshot of one instrument's market data, to which later `MarketChange`s apply.
///
/// Frame `0x44`, node to client: `subscription · symbol · sequence u64 · book hash 32 bytes · sides`.
///
/// The sides are empty if the subscription is for trades only. Levels deeper than `ClientLimits.levelsPerSideMax` are
/// omitted until they change. The first change after the snapshot has the next sequence number.
public struct MarketSnapshot: Hashable, Sendable, ByteRecord {
  /// Request number of the subscription.
  public var subscription: UInt64
  public var symbol: Symbol
  public var sequence: UInt64
  public var bookHash: Hash256
  public var sides: MarketSides

  public init(subscription: UInt64, symbol: Symbol, sequence: UInt64, bookHash: Hash256, sides: MarketSides) {
    self.subscription = subscription
    self.symbol = symbol
    self.sequence = sequence
    self.bookHash = bookHash
    self.sides = sides
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      subscription: field(\.subscription), symbol: field(\.symbol), sequence: field.fixed(\.sequence, "sequence"),
      bookHash: field(\.bookHash), sides: field(\.sides))
  }
}

/// An incremental update of one instrument's market data. Frame `0x45`, node to client:
///
/// ```
/// subscription · symbol · sequence u64 · flags u8 (1: book hash) · [book hash 32 bytes]
/// · changed levels: list of (side u8 · price signed · quantity low 64 bits · quantity high 64 bits · orders)
/// · trades withdrawn · trades: list of (maker id · taker id · taker side u8 · price signed · quantity · timestamp)
/// ```
///
/// Sequence numbers are consecutive for each subscription and symbol. A gap means that the node skipped updates because
/// the reader was slow: unsubscribe and subscribe again.
///
/// Levels are absolute values, not deltas: each replaces the previous level at its price, and a quantity of 0 removes
/// the level. "Trades withdrawn" is the number of most recently reported trades that a rollback has undone. Remove
/// those trades before you add the new ones.
public struct MarketChange: Hashable, Sendable, ByteRecord {
  public var subscription: UInt64
  public var symbol: Symbol
  public var sequence: UInt64
  /// The hash of the book after this change, if the node had already computed it.
  public var bookHash: Hash256?
  /// At most `ClientLimits.levelChangesMax`.
  public var levels: [MarketLevelChange]
  public var tradesWithdrawn: UInt64
  /// At most `ClientLimits.tradesMax`, oldest first, all of `symbol`.
  public var trades: [MarketTrade]

  public init(
    subscription: UInt64, symbol: Symbol, sequence: UInt64, bookHash: Hash256? = nil, levels: [MarketLevelChange] = [],
    tradesWithdrawn: UInt64 = 0, trades: [MarketTrade] = []
  ) {
    self.subscription = subscription
    self.symbol = symbol
    self.sequence = sequence
    self.bookHash = bookHash
    self.levels = levels
    self.tradesWithdrawn = tradesWithdrawn
    self.trades = trades
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      subscription: field(\.subscription), symbol: field(\.symbol), sequence: field.fixed(\.sequence, "sequence"),
      bookHash: field(\.bookHash), levels: field.list(\.levels, "changed levels", max: ClientLimits.levelChangesMax),
      tradesWithdrawn: field(\.tradesWithdrawn))
    if field.isReading {
      trades = try field.reader.readList("trades", max: ClientLimits.tradesMax) {
        [symbol] (reader) throws(CodecError) in
        try MarketTrade(&reader, symbol: symbol)
      }
    } else {
      trades = field.write(\.trades) { $0.writeList($1) { $1.write(to: &$0) } }
    }
    precondition(levels.count <= ClientLimits.levelChangesMax && trades.count <= ClientLimits.tradesMax)
  }
}
