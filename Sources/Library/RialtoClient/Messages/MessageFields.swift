// The limits of the client protocol on fields that several messages share.

extension FieldCoder {
  /// An entry id that is not none.
  mutating func entry(_ get: (Record) -> Dot, _ name: StaticName) throws(CodecError) -> Dot {
    try isReading ? reader.readSomeEntry(name) : write(get)
  }

  mutating func entryOrNone(_ get: (Record) -> Dot, _ name: StaticName) throws(CodecError) -> Dot {
    try isReading ? reader.readEntry(name) : write(get)
  }
}

extension ByteWriter {
  /// - Precondition: `lots >= 0`.
  mutating func writeLots(_ lots: Int64) { writeVarint(UInt64(lots)) }
}

extension ByteReader {
  /// Reads an entry id, or none, whose only encoding is `0 0`.
  mutating func readEntry(_ field: StaticName) throws(CodecError) -> Dot {
    let origin = try readVarint(field, max: UInt64(Limits.originsMax))
    let sequence = try readVarint(field)
    guard sequence > 0 || origin == 0 else { throw .invalid(field: field) }
    return Dot(origin: OriginIndex(UInt32(origin)), sequence: sequence)
  }

  /// Reads an entry id that is not none.
  mutating func readSomeEntry(_ field: StaticName) throws(CodecError) -> Dot {
    let dot = try readEntry(field)
    guard !dot.isNone else { throw .invalid(field: field) }
    return dot
  }

  mutating func readSomeClientOrderID() throws(CodecError) -> ClientOrderID {
    let id = try readClientOrderID()
    guard !id.isNone else { throw .invalid(field: "client order id") }
    return id
  }

  /// Nil if the text is empty.
  mutating func readSymbolIfAny() throws(CodecError) -> Symbol? {
    let utf8 = try readPrefixed("symbol", max: Limits.symbolBytesMax)
    if utf8.isEmpty { return nil }
    guard let symbol = Symbol(String(decoding: utf8, as: UTF8.self)) else { throw .invalid(field: "symbol") }
    return symbol
  }

  mutating func readLots(_ field: StaticName) throws(CodecError) -> Int64 { try readVarint(field, in: 0...Int64.max) }
}
