import Primitives

/// A reusable buffer that collects the bytes to be hashed, as fixed-width little-endian fields.
struct HashInput: ~Copyable {
  private var bytes = Slab<UInt8>(capacity: 4096)
  private(set) var count = 0

  @inline(__always) mutating func put<T: FixedWidthInteger>(_ value: T) {
    let width = MemoryLayout<T>.size
    if count + width > bytes.capacity { bytes.reserve(count + width) }
    UnsafeMutableRawPointer(bytes.address(covered: count)).storeBytes(of: value.littleEndian, as: T.self)
    count += width
  }

  @inline(__always) mutating func put(_ dot: Dot) {
    put(dot.sequence)
    put(dot.origin.value)
  }

  @inline(__always) mutating func put(_ hash: Hash256) {
    put(hash.word0.byteSwapped)
    put(hash.word1.byteSwapped)
    put(hash.word2.byteSwapped)
    put(hash.word3.byteSwapped)
  }

  /// Appends the root hash of a trie, in a field where older protocol versions have a 64-bit checksum. An empty trie is
  /// still written as 8 zero bytes, so that a book that does not use the trie hashes as in those versions.
  mutating func put(trieTop top: Hash256) { if top == .zero { put(UInt64(0)) } else { put(top) } }

  /// Appends the canonical encoding of a value.
  mutating func put(record: some ByteEncodable) {
    var writer = ByteWriter()
    record.write(to: &writer)
    for byte in writer.bytes { put(byte) }
  }

  mutating func put(_ asset: Asset) {
    put(asset.name.low)
    put(asset.name.high)
  }

  /// Appends a client order id, beginning with a byte for its kind. An absent id takes 1 byte, an integer takes 9
  /// bytes, and a text takes 2 bytes plus the text. An id that holds an entry id (`Dot`) takes 13 bytes.
  @inline(__always) mutating func put(_ id: ClientOrderID) {
    if id.holdsDot {
      put(id.heldKind)
      return put(id.namedDot)
    }
    put(id.kind.rawValue)
    switch id.kind {
    case .none: break
    case .integer: put(id.word0)
    case .text:
      put(id.length)
      let start = count
      put(id.word0)
      put(id.word1)
      put(id.word2)
      put(id.word3)
      put(id.tail)
      count = start + Int(id.length)
    }
  }

  /// Overwrites four bytes that were appended earlier, such as the placeholder for a count.
  mutating func set(_ value: UInt32, at offset: Int) {
    precondition(offset >= 0 && offset + 4 <= count, "outside what was put")
    UnsafeMutableRawPointer(bytes.address(offset)).storeBytes(of: value.littleEndian, as: UInt32.self)
  }

  mutating func removeAll() { count = 0 }

  /// Returns the hash of the buffer's contents, and empties the buffer.
  mutating func hash(with sha: SHA256) -> Hash256 {
    defer { count = 0 }
    return sha.hash(UnsafeRawBufferPointer(start: bytes.address(0), count: count))
  }
}
