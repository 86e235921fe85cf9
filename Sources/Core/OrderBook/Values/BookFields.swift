import Primitives

// The book's vocabulary as fields of messages.

extension BookQueue: ByteCodable {}
extension EntryState: ByteCodable {}
extension OrderStatus: ByteCodable {}
extension OrderType: ByteCodable {}
extension SelfTradePrevention: ByteCodable {}
extension Side: ByteCodable {}
extension TimeInForce: ByteCodable {}

extension AccountID: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) { try self.init(field(\.value)) }
}

extension Symbol: ByteCodable {
  public func write(to writer: inout ByteWriter) { withText { writer.writePrefixed(text: $0) } }
  public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readSymbol() }
}

extension ClientOrderID: ByteCodable {
  public func write(to writer: inout ByteWriter) { withText { writer.writePrefixed(text: $0) } }
  public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readClientOrderID() }
}

extension Instrument: ByteCodable {
  public func write(to writer: inout ByteWriter) { writer.write(self) }
  public init(from reader: inout ByteReader) throws(CodecError) { self = try reader.readInstrument() }
}

extension ByteWriter {
  fileprivate mutating func writePrefixed(text: UnsafeRawBufferPointer) {
    write(atMost: 10 + text.count) { $0.writePrefixed(text) }
  }
}
