/// Why bytes could not be decoded.
public enum CodecError: Error, Equatable, Sendable {
  /// The bytes end inside `field`.
  case truncated(field: StaticName)
  /// `field` holds a value outside its range, or one that the canonical form writes differently.
  case invalid(field: StaticName)
  /// Bytes are left over after the last field.
  case trailing(count: Int)
  /// A payload kind or version that this build does not know: upgrade it.
  case unknown(field: StaticName, value: UInt64)
}

/// A name that is known at compile time. It keeps `CodecError` comparable and free of allocations.
public struct StaticName: ExpressibleByStringLiteral, Equatable, Sendable, CustomStringConvertible {
  public let text: StaticString
  public init(stringLiteral value: StaticString) { text = value }
  public var description: String { "\(text)" }
  public static func == (left: StaticName, right: StaticName) -> Bool { left.description == right.description }
}

extension CodecError: CustomStringConvertible {
  public var description: String {
    switch self {
    case .truncated(let field): "ends inside \(field)"
    case .invalid(let field): "\(field) is out of range or not in canonical form"
    case .trailing(let count): "\(count.counted("byte")) too many"
    case .unknown(let field, let value): "\(field) \(value) is not known to this version; upgrade this node"
    }
  }
}

/// Appends canonical fields to a byte array.
public struct ByteWriter: Sendable {
  public var bytes: [UInt8]

  @inlinable public init(reserving capacity: Int = 0) {
    bytes = []
    if capacity > 0 { bytes.reserveCapacity(capacity) }
  }

  @inlinable public var count: Int { bytes.count }

  @inlinable public mutating func write(_ byte: UInt8) { bytes.append(byte) }
  @inlinable public mutating func write(_ more: [UInt8]) { more.withUnsafeBytes { write($0) } }
  @inlinable public mutating func write(_ more: UnsafeRawBufferPointer) { write(atMost: more.count) { $0.write(more) } }

  /// Fixed-width little-endian integer.
  @inlinable public mutating func writeFixed<T: FixedWidthInteger>(_ value: T) {
    write(atMost: T.bitWidth / 8) { $0.writeFixed(value) }
  }

  /// Appends what `body` puts down, all at once: an array is asked for room once, not for each byte.
  @inline(__always) @inlinable public mutating func write(atMost count: Int, _ body: (inout ByteCursor) -> Void) {
    bytes.append(addingCapacity: count) { span in
      span.withUnsafeMutableBufferPointer { room, used in
        var cursor = ByteCursor(room)
        body(&cursor)
        used = cursor.count
      }
    }
  }

  /// LEB128, 1 to 10 bytes, always the shortest form.
  @inlinable public mutating func writeVarint(_ value: UInt64) {
    if value < 0x80 { return bytes.append(UInt8(truncatingIfNeeded: value)) }
    write(atMost: 10) { $0.writeVarint(value) }
  }

  /// Zigzag, then LEB128: small magnitudes of either sign are short.
  @inlinable public mutating func writeSigned(_ value: Int64) {
    writeVarint(UInt64(bitPattern: (value << 1) ^ (value >> 63)))
  }

  @inlinable public mutating func write(_ hash: Hash256) { write(atMost: 32) { $0.write(hash) } }

  /// A length (varint), then the bytes.
  @inlinable public mutating func writePrefixed(_ more: [UInt8]) {
    writeVarint(UInt64(more.count))
    write(more)
  }
}

/// Writes canonical fields into space that has already been reserved; see `ByteWriter.write(atMost:_:)`.
public struct ByteCursor {
  @usableFromInline let room: UnsafeMutableBufferPointer<UInt8>
  @usableFromInline var used = 0

  @inlinable init(_ room: UnsafeMutableBufferPointer<UInt8>) { self.room = room }

  @inlinable public var count: Int { used }

  @inline(__always) @inlinable public mutating func write(_ byte: UInt8) {
    precondition(used < room.count, "the cursor is out of room")
    room[used] = byte
    used &+= 1
  }

  @inlinable package mutating func write(_ bytes: UnsafeRawBufferPointer) {
    precondition(bytes.count <= room.count &- used, "the cursor is out of room")
    guard let start = room.baseAddress, let source = bytes.baseAddress else { return }
    UnsafeMutableRawPointer(start + used).copyMemory(from: source, byteCount: bytes.count)
    used &+= bytes.count
  }

  @inlinable package mutating func write(_ hash: Hash256) {
    // Big-endian words: the hash's own byte order.
    writeFixed(hash.word0.byteSwapped)
    writeFixed(hash.word1.byteSwapped)
    writeFixed(hash.word2.byteSwapped)
    writeFixed(hash.word3.byteSwapped)
  }

  @inline(__always) @inlinable public mutating func writeFixed<T: FixedWidthInteger>(_ value: T) {
    let width = T.bitWidth / 8
    precondition(used &+ width <= room.count, "the cursor is out of room")
    UnsafeMutableRawPointer(room.baseAddress.unsafelyUnwrapped + used).storeBytes(of: value.littleEndian, as: T.self)
    used &+= width
  }

  @inline(__always) @inlinable public mutating func writeVarint(_ value: UInt64) {
    // Whether a price or a quantity takes one byte or two is unpredictable, so no branch asks.
    if value < 0x4000, used &+ 2 <= room.count {
      let more = (value &+ 0x3F80) &>> 14
      writeFixed(UInt16(truncatingIfNeeded: value &+ (value & 0x3F80) &+ more &<< 7))
      used &-= Int(truncatingIfNeeded: more ^ 1)
      return
    }
    var rest = value
    while rest >= 0x80 {
      write(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    write(UInt8(truncatingIfNeeded: rest))
  }

  @inline(__always) @inlinable public mutating func writeSigned(_ value: Int64) {
    writeVarint(UInt64(bitPattern: (value << 1) ^ (value >> 63)))
  }
}

/// Decodes canonical fields. It checks every length against the remaining bytes before it allocates or advances.
///
/// A reader is valid only inside the `withUnsafeBytes` call that provided its buffer.
public struct ByteReader {
  @usableFromInline let base: UnsafeRawBufferPointer
  @usableFromInline var position: Int

  @inlinable public init(_ bytes: UnsafeRawBufferPointer) {
    base = bytes
    position = 0
  }

  @inlinable public var offset: Int { position }
  @inlinable public var remaining: Int { base.count - position }

  @inlinable public mutating func readByte(_ field: StaticName) throws(CodecError) -> UInt8 {
    guard position < base.count else { throw .truncated(field: field) }
    defer { position += 1 }
    return base[position]
  }

  /// The next two bytes as a little-endian integer, which stay where they are; nil if there are fewer.
  @inlinable public var nextTwo: UInt16? {
    remaining < 2 ? nil : UInt16(littleEndian: base.loadUnaligned(fromByteOffset: position, as: UInt16.self))
  }

  /// Fixed-width little-endian integer.
  @inlinable public mutating func readFixed<T: FixedWidthInteger>(
    _ field: StaticName, as type: T.Type = T.self
  ) throws(CodecError) -> T {
    let width = T.bitWidth / 8
    guard remaining >= width else { throw .truncated(field: field) }
    defer { position += width }
    return T(littleEndian: base.loadUnaligned(fromByteOffset: position, as: T.self))
  }

  /// LEB128 in its shortest form; a longer form of the same number is not canonical and is refused.
  @inline(__always) @inlinable public mutating func readVarint(_ field: StaticName) throws(CodecError) -> UInt64 {
    // Most numbers take a byte.
    if position < base.count, base[position] < 0x80 {
      defer { position &+= 1 }
      return UInt64(base[position])
    }
    return try readLongVarint(field)
  }

  /// As `readVarint`, but without a branch between one byte and two: for the numbers of every entry.
  @inline(__always) @inlinable package mutating func readShortVarint(_ field: StaticName) throws(CodecError) -> UInt64 {
    if position &+ 2 <= base.count {
      let (first, second) = (UInt64(base[position]), UInt64(base[position &+ 1]))
      let more = first &>> 7
      // A second byte must be the last one, and not zero.
      if (second &- 1) & (0 &- more) < 0x7F {
        position &+= 1 &+ Int(truncatingIfNeeded: more)
        return first & 0x7F | (second &<< 7) & (0 &- more)
      }
    }
    return try readLongVarint(field)
  }

  @usableFromInline mutating func readLongVarint(_ field: StaticName) throws(CodecError) -> UInt64 {
    var (value, next): (UInt64, Int) = (0, position)
    defer { position = next }
    for index in 0..<10 {
      guard next < base.count else { throw .truncated(field: field) }
      let byte = base[next]
      next &+= 1
      value |= UInt64(byte & 0x7f) &<< UInt64(truncatingIfNeeded: 7 &* index)
      guard byte < 0x80 else { continue }
      // The tenth byte has room for one bit.
      if byte == 0 && index > 0 || byte > 1 && index == 9 { throw .invalid(field: field) }
      return value
    }
    throw .invalid(field: field)
  }

  @inlinable public mutating func readSigned(_ field: StaticName) throws(CodecError) -> Int64 {
    let raw = try readShortVarint(field)
    return Int64(bitPattern: raw >> 1) ^ -Int64(bitPattern: raw & 1)
  }

  /// A varint that must not exceed `limit`.
  @inlinable public mutating func readVarint(_ field: StaticName, max limit: UInt64) throws(CodecError) -> UInt64 {
    let value = try readVarint(field)
    guard value <= limit else { throw .invalid(field: field) }
    return value
  }

  @inlinable public mutating func readHash(_ field: StaticName) throws(CodecError) -> Hash256 {
    Hash256(bytes: try readRaw(Hash256.byteCount, field))
  }

  /// A view of the next `count` bytes, not a copy.
  @inlinable public mutating func readRaw(
    _ count: Int, _ field: StaticName
  ) throws(CodecError) -> UnsafeRawBufferPointer {
    guard count >= 0, count <= remaining else { throw .truncated(field: field) }
    defer { position += count }
    return UnsafeRawBufferPointer(rebasing: base[position..<position + count])
  }

  @inlinable public mutating func readBytes(_ count: Int, _ field: StaticName) throws(CodecError) -> [UInt8] {
    [UInt8](try readRaw(count, field))
  }

  /// A length (varint, at most `limit`), then that many bytes.
  @inlinable public mutating func readPrefixed(_ field: StaticName, max limit: Int) throws(CodecError) -> [UInt8] {
    let count = try readVarint(field, max: UInt64(limit))
    return try readBytes(Int(count), field)
  }

  @inlinable public mutating func expectEnd() throws(CodecError) {
    guard remaining == 0 else { throw .trailing(count: remaining) }
  }
}
