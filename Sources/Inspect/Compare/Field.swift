import EventLog
import OrderBook
import Primitives

/// A value that questions and answers consist of.
///
/// | value | bytes |
/// |---|---|
/// | unsigned number, stamp, origin, account | varint |
/// | signed number | zigzag varint |
/// | flag, byte, case of an enumeration | u8 |
/// | hash | 32 bytes |
/// | text | length varint, UTF-8 |
/// | what may be missing | u8 that says whether it is there, then the value |
/// | list | count varint, then the elements |
/// | a type with several fields | its fields, in the order of its `write` |
protocol Field {
  /// How many of them a list holds at most.
  static var countMax: Int { get }
  func write(to writer: inout ByteWriter)
  init(_ reader: inout ByteReader) throws(CodecError)
}

extension Field {
  static var countMax: Int { Question.partsMax }

  var encoded: [UInt8] {
    var writer = ByteWriter(reserving: 256)
    write(to: &writer)
    return writer.bytes
  }

  /// - Throws: also if bytes are left over.
  init(encoded bytes: [UInt8]) throws(CodecError) {
    self = try bytes.withReader { (reader) throws(CodecError) in
      let value = try Self(&reader)
      try reader.expectEnd()
      return value
    }
  }
}

extension ByteWriter {
  mutating func write<each Value: Field>(fields: repeat each Value) {
    repeat (each fields).write(to: &self)
  }

  /// A case of an enumeration: its number, then what it carries.
  mutating func write<each Value: Field>(kind: UInt8, _ fields: repeat each Value) {
    write(kind)
    repeat (each fields).write(to: &self)
  }
}

extension ByteReader {
  mutating func read<Value: Field>(_ type: Value.Type = Value.self) throws(CodecError) -> Value { try Value(&self) }

  /// Reads what `make` takes, in its order.
  mutating func read<each Value: Field, Whole>(
    _ make: (repeat each Value) -> Whole
  ) throws(CodecError) -> Whole {
    make(repeat try (each Value)(&self))
  }
}

// MARK: Numbers

extension UInt8: Field {
  func write(to writer: inout ByteWriter) { writer.write(self) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.readByte("byte") }
}

extension UInt64: Field {
  func write(to writer: inout ByteWriter) { writer.writeVarint(self) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.readVarint("number") }
}

extension Int64: Field {
  func write(to writer: inout ByteWriter) { writer.writeSigned(self) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.readSigned("signed number") }
}

/// A count, as a varint.
extension Int: Field {
  func write(to writer: inout ByteWriter) { writer.writeVarint(UInt64(clamping: self)) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = Int(try reader.readVarint("count", max: UInt64(Int32.max)))
  }
}

/// Its upper half, then its lower half, 8 bytes each.
extension UInt128: Field {
  func write(to writer: inout ByteWriter) {
    writer.writeFixed(UInt64(truncatingIfNeeded: self >> 64))
    writer.writeFixed(UInt64(truncatingIfNeeded: self))
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = UInt128(try reader.readFixed("sum", as: UInt64.self)) << 64
    self |= UInt128(try reader.readFixed("sum", as: UInt64.self))
  }
}

extension Bool: Field {
  func write(to writer: inout ByteWriter) { writer.write(self ? 1 : 0) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    let byte = try reader.readByte("flag")
    guard byte < 2 else { throw .invalid(field: "flag") }
    self = byte == 1
  }
}

extension Field where Self: RawRepresentable, RawValue == UInt8 {
  init(_ reader: inout ByteReader) throws(CodecError) {
    guard let value = Self(rawValue: try reader.readByte("kind")) else { throw .invalid(field: "kind") }
    self = value
  }
}

extension BookQueue: Field {}
extension OrderStatus: Field {}
extension OrderType: Field {}
extension SelfTradePrevention: Field {}
extension Side: Field {}
extension TimeInForce: Field {}

// MARK: Texts and lists

extension String: Field {
  private static var bytesMax: Int { 1_024 }

  func write(to writer: inout ByteWriter) {
    // Cut between characters, so that what is left is text.
    var short = self
    while short.utf8.count > Self.bytesMax { short.removeLast() }
    writer.writePrefixed(Array(short.utf8))
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    guard let text = String(validating: try reader.readPrefixed("text", max: Self.bytesMax), as: UTF8.self) else {
      throw .invalid(field: "text")
    }
    self = text
  }
}

extension Optional: Field where Wrapped: Field {
  func write(to writer: inout ByteWriter) {
    writer.write(self == nil ? 0 : 1)
    self?.write(to: &writer)
  }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try Bool(&reader) ? try Wrapped(&reader) : nil }
}

extension Array: Field where Element: Field {
  func write(to writer: inout ByteWriter) {
    writer.writeVarint(UInt64(count))
    for element in self { element.write(to: &writer) }
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    // No element is shorter than a byte.
    let count = try reader.readVarint("list", max: UInt64(Swift.min(Element.countMax, reader.remaining)))
    self = []
    reserveCapacity(Int(count))
    for _ in 0..<count { append(try Element(&reader)) }
  }
}

// MARK: Words of the log

extension Hash256: Field {
  func write(to writer: inout ByteWriter) { writer.write(self) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.readHash("hash") }
}

extension NodeID: Field {
  func write(to writer: inout ByteWriter) { writer.write(hash) }
  init(_ reader: inout ByteReader) throws(CodecError) { self.init(try reader.readHash("node id")) }
}

extension PublicKey: Field {
  func write(to writer: inout ByteWriter) { writer.write(bytes) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    guard let key = PublicKey(bytes: try reader.readBytes(PublicKey.byteCount, "public key")) else {
      throw .invalid(field: "public key")
    }
    self = key
  }
}

extension Origin: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: node, UInt64(incarnation)) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(
      node: try reader.read(), incarnation: UInt32(try reader.readVarint("incarnation", max: UInt64(UInt32.max))))
  }
}

extension OriginIndex: Field {
  func write(to writer: inout ByteWriter) { writer.writeVarint(UInt64(value)) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(UInt32(try reader.readVarint("origin", max: UInt64(Limits.originsMax - 1))))
  }
}

extension Stamp: Field {
  func write(to writer: inout ByteWriter) { writer.writeVarint(value) }
  init(_ reader: inout ByteReader) throws(CodecError) { self.init(try reader.readVarint("stamp")) }
}

extension Dot: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: origin, sequence) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(Dot.init(origin:sequence:)) }
}

extension OrderKey: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: stamp, origin) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(OrderKey.init(stamp:origin:)) }
}

extension AccountID: Field {
  func write(to writer: inout ByteWriter) { writer.writeVarint(value) }
  init(_ reader: inout ByteReader) throws(CodecError) { self.init(try reader.readVarint("account")) }
}

extension ClientOrderID: Field {
  func write(to writer: inout ByteWriter) { writer.writePrefixed(utf8) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    let utf8 = try reader.readPrefixed("client order id", max: Limits.clientOrderIDBytesMax)
    guard let id = ClientOrderID(utf8: utf8) else { throw .invalid(field: "client order id") }
    self = id
  }
}

/// Its symbol, then tick and lot: mantissa, scale u8.
extension Instrument: Field {
  func write(to writer: inout ByteWriter) {
    writer.write(fields: symbol.description, tick.mantissa, tick.scale, lot.mantissa, lot.scale)
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    guard let symbol = Symbol(try reader.read(String.self)),
      let tick = Increment(mantissa: try reader.read(), scale: try reader.read()),
      let lot = Increment(mantissa: try reader.read(), scale: try reader.read())
    else { throw .invalid(field: "instrument") }
    self.init(symbol: symbol, tick: tick, lot: lot)
  }
}

extension Checkpoint: Field {
  init(_ reader: inout ByteReader) throws(CodecError) { try self.init(from: &reader, SHA256()) }
}

extension SealedBatch: Field {
  init(_ reader: inout ByteReader) throws(CodecError) { try self.init(from: &reader) }
}

extension HashedLevel: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: priceTicks, orders, sumLots, hash) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(HashedLevel.init(priceTicks:orders:sumLots:hash:))
  }
}

extension QueueName: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: instrument, kind) }
  init(_ reader: inout ByteReader) throws(CodecError) { self.init(try reader.read(), try reader.read()) }
}

extension LevelName: Field {
  static var countMax: Int { Question.namedLevelsMax }
  func write(to writer: inout ByteWriter) { writer.write(fields: queue, UInt64(clamping: priceTicks)) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(try reader.read(), priceTicks: Int64(try reader.readVarint("price", max: UInt64(Int64.max))))
  }
}
