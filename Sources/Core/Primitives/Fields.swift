// The forms that `ByteCodable` is built from. Hand-tuned codecs call them directly.

extension ByteWriter {
  /// Begins bytes that will be signed: a tag for their kind, and the cluster in which they are valid.
  package init(signing tag: StaticString, cluster: Hash256, reserving capacity: Int = 256) {
    self.init(reserving: capacity)
    tag.withUTF8Buffer { write(UnsafeRawBufferPointer($0)) }
    write(cluster)
  }

  /// A u8, 0 or 1.
  @inlinable package mutating func write(_ flag: Bool) { write(flag ? 1 : 0) }

  @inlinable package mutating func write(_ origin: OriginIndex) { writeVarint(UInt64(origin.value)) }

  /// Origin, then sequence.
  @inlinable package mutating func write(_ dot: Dot) { write(atMost: ByteCursor.dotBytesMax) { $0.write(dot) } }

  /// The low 64 bits, then the high ones.
  @inlinable package mutating func writeQuantity(_ lots: UInt128) { write(atMost: 20) { $0.writeQuantity(lots) } }

  /// A length (varint), then the text's UTF-8.
  public mutating func writeText(_ text: String) { writePrefixed(Array(text.utf8)) }

  /// A count (varint), then the elements.
  @inlinable package mutating func writeList<List: Collection>(
    _ list: List, _ write: (inout ByteWriter, List.Element) -> Void
  ) {
    writeVarint(UInt64(list.count))
    for element in list { write(&self, element) }
  }

  /// A flag, then the value if there is one.
  @inlinable package mutating func writeOptional<Value>(
    _ value: Value?, _ write: (inout ByteWriter, Value) -> Void
  ) {
    self.write(value != nil)
    if let value { write(&self, value) }
  }
}

/// The same forms.
extension ByteCursor {
  @inlinable package static var dotBytesMax: Int { 15 }

  @inlinable package mutating func write(_ dot: Dot) {
    writeVarint(UInt64(dot.origin.value))
    writeVarint(dot.sequence)
  }

  @inlinable package mutating func writePrefixed(_ bytes: UnsafeRawBufferPointer) {
    writeVarint(UInt64(bytes.count))
    write(bytes)
  }

  @inlinable package mutating func writeQuantity(_ lots: UInt128) {
    writeVarint(UInt64(truncatingIfNeeded: lots))
    writeVarint(UInt64(truncatingIfNeeded: lots >> 64))
  }
}

extension ByteReader {
  @inlinable package mutating func readFlag(_ field: StaticName) throws(CodecError) -> Bool {
    try readFlags(field, known: 1) == 1
  }

  /// A varint within `range`, which has no negative numbers.
  @inlinable package mutating func readVarint<Number: FixedWidthInteger>(
    _ field: StaticName, in range: ClosedRange<Number>
  ) throws(CodecError) -> Number {
    let number = Number(try readVarint(field, max: UInt64(range.upperBound)))
    guard number >= range.lowerBound else { throw .invalid(field: field) }
    return number
  }

  @inlinable package mutating func readQuantity(_ field: StaticName) throws(CodecError) -> UInt128 {
    let low = try readVarint(field)
    return UInt128(try readVarint(field)) << 64 | UInt128(low)
  }

  /// A byte of flags, none of them outside `known`.
  @inlinable package mutating func readFlags(_ field: StaticName, known: UInt8) throws(CodecError) -> UInt8 {
    let byte = try readByte(field)
    guard byte & ~known == 0 else { throw .invalid(field: field) }
    return byte
  }

  /// A value of an enumeration, as a byte.
  @inlinable package mutating func readCase<Value: RawRepresentable<UInt8>>(
    _ field: StaticName, as type: Value.Type = Value.self
  ) throws(CodecError) -> Value {
    guard let value = Value(rawValue: try readByte(field)) else { throw .invalid(field: field) }
    return value
  }

  /// Any origin that a `Dot` can hold: a client may name one that the register does not have, and its entry must still
  /// be readable to all. The book then rejects the order as unknown.
  @inlinable public mutating func readOrigin(_ field: StaticName) throws(CodecError) -> OriginIndex {
    OriginIndex(UInt32(try readVarint(field, max: UInt64(UInt32.max))))
  }

  /// Reads an entry id with any origin.
  @inlinable package mutating func readDot(_ field: StaticName) throws(CodecError) -> Dot {
    let origin = try readOrigin(field)
    return Dot(origin: origin, sequence: try readVarint(field))
  }

  /// An origin's place in the register.
  @inlinable package mutating func readPlace(_ field: StaticName = "origin") throws(CodecError) -> OriginIndex {
    OriginIndex(UInt32(try readVarint(field, max: UInt64(Limits.originsMax - 1))))
  }

  /// Reads an entry id whose origin is within the limits of the register.
  @inlinable package mutating func readPlacedDot(_ field: StaticName) throws(CodecError) -> Dot {
    Dot(origin: try readPlace(), sequence: try readVarint(field))
  }

  @inlinable package mutating func readPublicKey() throws(CodecError) -> PublicKey {
    guard let key = PublicKey(bytes: try readBytes(PublicKey.byteCount, "public key")) else {
      throw .invalid(field: "public key")
    }
    return key
  }

  @inlinable package mutating func readSignature(_ field: StaticName = "signature") throws(CodecError) -> Signature {
    guard let signature = Signature(raw: try readRaw(Signature.byteCount, field)) else {
      throw .invalid(field: field)
    }
    return signature
  }

  /// A length (varint, at most `limit` bytes), then valid UTF-8.
  public mutating func readText(_ field: StaticName, max limit: Int) throws(CodecError) -> String {
    let bytes = try readPrefixed(field, max: limit)
    guard let text = String(validating: bytes, as: UTF8.self) else { throw .invalid(field: field) }
    return text
  }

  /// A count that is within `limit` and for which enough bytes remain, one an element: only then may room be reserved.
  @inlinable package mutating func readCount(_ field: StaticName, max limit: Int) throws(CodecError) -> Int {
    let count = Int(try readVarint(field, max: UInt64(limit)))
    guard count <= remaining else { throw .truncated(field: field) }
    return count
  }

  @inlinable package mutating func readList<Element>(
    _ field: StaticName, max limit: Int, _ read: (inout ByteReader) throws(CodecError) -> Element
  ) throws(CodecError) -> [Element] {
    let count = try readCount(field, max: limit)
    var list: [Element] = []
    list.reserveCapacity(count)
    for _ in 0..<count { list.append(try read(&self)) }
    return list
  }
}

extension UnsafeRawBufferPointer {
  /// Reads all of these bytes with `read`.
  /// - Throws: what `read` throws; `CodecError.trailing`.
  @inlinable package func decode<Value>(
    _ read: (inout ByteReader) throws(CodecError) -> Value
  ) throws(CodecError) -> Value {
    var reader = ByteReader(self)
    let value = try read(&reader)
    try reader.expectEnd()
    return value
  }
}

extension [UInt8] {
  /// Runs `read` with a reader over these bytes; it may leave some unread.
  public func withReader<Value>(_ read: (inout ByteReader) throws(CodecError) -> Value) throws(CodecError) -> Value {
    try withUnsafeBufferPointer { (bytes) throws(CodecError) in
      var reader = ByteReader(UnsafeRawBufferPointer(bytes))
      return try read(&reader)
    }
  }

  /// Reads all of these bytes with `read`.
  package func decode<Value>(_ read: (inout ByteReader) throws(CodecError) -> Value) throws(CodecError) -> Value {
    try withUnsafeBufferPointer { (bytes) throws(CodecError) in try UnsafeRawBufferPointer(bytes).decode(read) }
  }
}

extension String {
  /// The longest prefix of whole characters that takes at most `limit` bytes of UTF-8.
  public func clipped(utf8Max limit: Int) -> String {
    if utf8.count <= limit { return self }
    var out = ""
    var count = 0
    for character in self {
      count += character.utf8.count
      if count > limit { break }
      out.append(character)
    }
    return out
  }
}
