/// A query of the state that a node keeps in memory: `kind u8 · fields`.
///
/// | kind | returns | fields |
/// |---|---|---|
/// | 1 | the newest candles of an instrument before a period | instrument · length u8 · period |
/// | 2 | a piece of the node's encoded read model | offset; 0 makes a new copy |
/// | 3 | where logs begin and end, starting at an origin | origin |
package enum ReadModelQuery: Equatable, Sendable, ByteMessage {
  case candles(instrument: Dot, CandleLength, before: UInt64)
  case piece(offset: UInt64)
  case logs(from: OriginIndex)

  /// A shorter piece is the last one.
  package static let pieceBytes = 128 * 1024

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .candles(let instrument, let length, let period): writer.writeKind(1, instrument, length, period)
    case .piece(let offset): writer.writeKind(2, offset)
    case .logs(let first): writer.writeKind(3, first)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("read model query") {
    case 1:
      self = try .candles(
        instrument: reader.readSomeEntry("instrument"), reader.readField(), before: reader.readField())
    case 2: self = .piece(offset: try reader.readVarint("offset"))
    case 3: self = .logs(from: try reader.readField())
    case let kind: throw .unknown(field: "read model query", value: UInt64(kind))
    }
  }
}

/// The answer to `ReadModelQuery.candles`: `number of the last trade · timestamp of the first trade · older u8 · list
/// of Candle`.
package struct CandlePage: Equatable, Sendable, ByteRecord, ByteMessage {
  /// This many candles fit in a frame.
  package static let candlesMax = 1_500

  /// The kind of data that exists before the page's first candle.
  package enum Older: UInt8, Sendable, ByteCodable {
    case nothing = 0
    /// The node has more candles.
    case candles = 1
    /// There are older trades, but no candles of them. The first candle may lack some of its own.
    case trades = 2
  }

  /// The candles have every trade through this number.
  package var through: UInt64
  /// When the instrument first traded; zero if it never did, or the node does not know it.
  package var firstStamp: Stamp
  package var older: Older
  /// The candles that have trades, oldest first.
  package var candles: [Candle]

  package init(through: UInt64, firstStamp: Stamp, older: Older, candles: [Candle]) {
    (self.through, self.firstStamp, self.older, self.candles) = (through, firstStamp, older, candles)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      through: field(\.through), firstStamp: field(\.firstStamp), older: field(\.older),
      candles: field.list(\.candles, "candles", max: Self.candlesMax))
  }
}

extension RialtoClient {
  package func candles(
    of instrument: Dot, _ length: CandleLength, before period: UInt64
  ) async throws(ClientError) -> CandlePage {
    try await CandlePage(received: record(.readModel(.candles(instrument: instrument, length, before: period))))
  }
}
