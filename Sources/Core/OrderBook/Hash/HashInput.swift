import Primitives

/// Bytes that are about to be hashed: little-endian fields of fixed width in a buffer that is used again and again.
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

  /// The top of a trie that has replaced a checksum. An empty one stays 8 zero bytes, so old flows keep their hashes.
  mutating func put(topOrWord top: Hash256) { if top == .zero { put(UInt64(0)) } else { put(top) } }

  /// A value in its canonical bytes.
  mutating func put(record: some ByteEncodable) {
    var writer = ByteWriter()
    record.write(to: &writer)
    for byte in writer.bytes { put(byte) }
  }

  mutating func put(_ asset: Asset) {
    put(asset.name.low)
    put(asset.name.high)
  }

  /// Kind, length and bytes of a client order id: 1 byte if it is none, 9 if an integer, else 2 and its text; or a dot
  /// that is a name, 13.
  @inline(__always) mutating func put(_ id: ClientOrderID) {
    if id.holdsDot {
      put(id.namesDot ? HashTag.dotName : HashTag.cancelAllName)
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

  /// Replaces four bytes that were put before.
  mutating func set(_ value: UInt32, at offset: Int) {
    precondition(offset >= 0 && offset + 4 <= count, "outside what was put")
    UnsafeMutableRawPointer(bytes.address(offset)).storeBytes(of: value.littleEndian, as: UInt32.self)
  }

  mutating func removeAll() { count = 0 }

  /// The hash of what was put; then the buffer is empty again.
  mutating func hash(with sha: SHA256) -> Hash256 {
    defer { count = 0 }
    return sha.hash(UnsafeRawBufferPointer(start: bytes.address(0), count: count))
  }
}
