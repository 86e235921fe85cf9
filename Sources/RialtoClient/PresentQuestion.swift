/// A question about what a node keeps in memory, in the bytes of an `inspect` query: `253 · kind u8 · fields`.
///
/// | kind | asks | fields |
/// |---|---|---|
/// | 1 | the newest candles of an instrument before a period | instrument · length u8 · period |
/// | 2 | a piece of the node's whole present | offset; 0 takes a new copy |
///
/// A node of an earlier version refuses it with `unsupported`.
package enum PresentQuestion: Hashable, Sendable {
  case candles(instrument: Dot, CandleLength, before: UInt64)
  case piece(offset: UInt64)

  package static let mark = TunnelledProtocol.present.rawValue
  /// A shorter piece is the last one.
  package static let pieceBytes = 128 * 1024

  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(Self.mark)
    switch self {
    case .candles(let instrument, let length, let period):
      writer.write(1)
      writer.write(instrument)
      writer.write(length.rawValue)
      writer.writeVarint(period)
    case .piece(let offset):
      writer.write(2)
      writer.writeVarint(offset)
    }
    return writer.bytes
  }

  package init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      guard try reader.readByte("mark") == Self.mark else { throw .invalid(field: "mark") }
      let kind = try reader.readByte("present question")
      switch kind {
      case 1:
        let instrument = try reader.readSomeEntry("instrument")
        return .candles(instrument: instrument, try reader.readCase("length"), before: try reader.readVarint("period"))
      case 2: return .piece(offset: try reader.readVarint("offset"))
      default: throw .unknown(field: "present question", value: UInt64(kind))
      }
    }
  }
}

/// The answer to `PresentQuestion.candles`:
/// `number of the last trade · stamp of the first · older u8 · list of Candle`.
package struct CandlePage: Hashable, Sendable {
  /// So many fit a frame.
  package static let candlesMax = 1_500

  /// What lies before the first candle.
  package enum Older: UInt8, Sendable {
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
  /// Those with trades, oldest first.
  package var candles: [Candle]

  package init(through: UInt64, firstStamp: Stamp, older: Older, candles: [Candle]) {
    (self.through, self.firstStamp, self.older, self.candles) = (through, firstStamp, older, candles)
  }

  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.writeVarint(through)
    writer.writeVarint(firstStamp.value)
    writer.write(older.rawValue)
    writer.writeList(candles) { $1.write(to: &$0) }
    return writer.bytes
  }

  package init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      CandlePage(
        through: try reader.readVarint("last trade"), firstStamp: Stamp(try reader.readVarint("first stamp")),
        older: try reader.readCase("older"),
        candles: try reader.readList("candles", max: Self.candlesMax))
    }
  }
}

extension RialtoClient {
  package func candles(
    of instrument: Dot, _ length: CandleLength, before period: UInt64
  ) async throws(ClientError) -> CandlePage {
    let bytes = try await inspect(PresentQuestion.candles(instrument: instrument, length, before: period).bytes)
    do throws(CodecError) {
      return try CandlePage(bytes: bytes)
    } catch {
      throw .protocolViolation("\(error)")
    }
  }
}
