/// A value with one canonical encoding for messages and stored records. The log and the engine's state have their own
/// codecs.
///
/// | value | bytes |
/// |---|---|
/// | unsigned number, timestamp, origin | varint |
/// | `Int64` | zigzag varint |
/// | `UInt128` | low 64 bits, then high 64 bits, as varints |
/// | flag, byte, case of an enumeration | u8 |
/// | hash, key, signature | its bytes |
/// | text | length varint, UTF-8 |
/// | optional | a flag, then the value if there is one |
/// | list | count varint, then the elements |
/// | `ByteRecord` | its fields in order |
///
/// Texts, lists and counts are encodable but not `ByteCodable`, because the code that decodes them must specify a
/// limit.
///
/// These protocols are public only so that the compiler can specialise them in other modules.
public protocol ByteEncodable {
  func write(to writer: inout ByteWriter)
}

/// A `ByteEncodable` value that can also be decoded. The decoder refuses every non-canonical encoding.
public protocol ByteCodable: ByteEncodable {
  init(from reader: inout ByteReader) throws(CodecError)
}

/// A value that is sent or stored as a complete byte array.
package protocol ByteMessage: ByteCodable {}

extension ByteMessage {
  package var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 256)
    write(to: &writer)
    return writer.bytes
  }

  /// - Throws: `CodecError`, also if bytes are left over.
  package init(bytes: [UInt8]) throws(CodecError) { self = try bytes.decode(Self.init(from:)) }
}

extension ByteWriter {
  package mutating func writeFields<each Value: ByteEncodable>(_ fields: repeat each Value) {
    repeat (each fields).write(to: &self)
  }

  /// A case of an enumeration: its number, then its associated values.
  package mutating func writeKind<each Value: ByteEncodable>(_ kind: UInt8, _ fields: repeat each Value) {
    write(kind)
    repeat (each fields).write(to: &self)
  }
}

extension ByteReader {
  @inlinable package mutating func readField<Value: ByteCodable>() throws(CodecError) -> Value {
    try Value(from: &self)
  }

  /// Reads the arguments of `make`, in order.
  package mutating func readFields<each Value: ByteCodable, Whole>(
    _ make: (repeat each Value) -> Whole
  ) throws(CodecError) -> Whole {
    make(repeat try (each Value)(from: &self))
  }

  @inlinable package mutating func readList<Element: ByteCodable>(
    _ field: StaticName, max limit: Int
  ) throws(CodecError) -> [Element] {
    try readList(field, max: limit, Element.init(from:))
  }
}

// MARK: Standard types

extension UInt8: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.write(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readByte("byte") }
}

extension Bool: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.write(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readFlag("flag") }
}

extension UInt64: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.writeVarint(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readVarint("number") }
}

extension Int64: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.writeSigned(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readSigned("number") }
}

extension UInt128: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.writeQuantity(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readQuantity("sum") }
}

extension Int: ByteEncodable {
  public func write(to writer: inout ByteWriter) { writer.writeVarint(UInt64(clamping: self)) }
}

extension String: ByteEncodable {
  public func write(to writer: inout ByteWriter) { writer.writeText(self) }
}

extension Array: ByteEncodable where Element: ByteEncodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.writeList(self) { $1.write(to: &$0) } }
}

extension Optional: ByteEncodable, ByteCodable where Wrapped: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.writeOptional(self) { $1.write(to: &$0) } }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) {
    self = try reader.readFlag("presence flag") ? try Wrapped(from: &reader) : nil
  }
}

extension ByteCodable where Self: RawRepresentable, RawValue == UInt8 {
  @inlinable public func write(to writer: inout ByteWriter) { writer.write(rawValue) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readCase("kind") }
}

// MARK: Identities

extension Hash256: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.write(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readHash("hash") }
}

extension PublicKey: ByteCodable {
  public func write(to writer: inout ByteWriter) { writer.write(bytes) }
  public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readPublicKey() }
}

extension Signature: ByteCodable {
  public func write(to writer: inout ByteWriter) { withBytes { writer.write($0) } }
  public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readSignature() }
}

extension Stamp: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.writeVarint(value) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self.init(try reader.readVarint("stamp")) }
}

/// Below `Limits.originsMax`.
extension OriginIndex: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.write(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readPlace() }
}

/// Its origin is below `Limits.originsMax`.
extension Dot: ByteCodable {
  @inlinable public func write(to writer: inout ByteWriter) { writer.write(self) }
  @inlinable public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readPlacedDot("dot") }
}

extension NodeID: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) { hash = try field(\.hash) }
}
