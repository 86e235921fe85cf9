import CSodium

/// A 32-byte SHA-256 value.
///
/// It is stored as four big-endian words instead of an array. So it needs no allocation, is compared a word at a time,
/// and sorts in the same order as its bytes.
public struct Hash256: Hashable, Comparable, Sendable, CustomStringConvertible {
  public var word0, word1, word2, word3: UInt64

  /// Thirty-two zero bytes: "no hash yet"; also the book hash of nothing at all never equals it.
  public static let zero = Hash256(word0: 0, word1: 0, word2: 0, word3: 0)
  public static let byteCount = 32

  @inlinable public init(word0: UInt64, word1: UInt64, word2: UInt64, word3: UInt64) {
    self.word0 = word0
    self.word1 = word1
    self.word2 = word2
    self.word3 = word3
  }

  /// Reads 32 bytes.
  /// - Precondition: `bytes.count == 32`.
  @inlinable public init(bytes: UnsafeRawBufferPointer) {
    precondition(bytes.count == Self.byteCount)
    self.init(
      word0: UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 0, as: UInt64.self)),
      word1: UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self)),
      word2: UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 16, as: UInt64.self)),
      word3: UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 24, as: UInt64.self)))
  }

  /// Reads 64 hexadecimal digits; nil if `hex` is anything else.
  public init?(hex: String) {
    guard let hash = Array(hex.utf8).withUnsafeBytes(Hash256.init(digits:)) else { return nil }
    self = hash
  }

  /// As `init(hex:)`. It allocates nothing.
  package init?(digits: UnsafeRawBufferPointer) {
    var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
    guard withUnsafeMutableBytes(of: &words, { readHex(digits, into: $0) }) else { return nil }
    self = withUnsafeBytes(of: words) { Hash256(bytes: $0) }
  }

  /// The 32 bytes, first byte first.
  public var bytes: [UInt8] { withBytes { Array($0) } }

  /// As `bytes`, for use within `body`. It allocates nothing.
  @inlinable package func withBytes<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    withUnsafeBytes(of: (word0.bigEndian, word1.bigEndian, word2.bigEndian, word3.bigEndian), body)
  }

  /// 64 lowercase hexadecimal digits.
  public var description: String { bytes.hex }

  /// The first digits, for tables that a person reads.
  public func prefix(_ digits: Int) -> String { String(description.prefix(digits)) }

  /// The time that this takes does not depend on the values, so it reveals nothing about a secret.
  package func equalsInConstantTime(_ other: Hash256) -> Bool {
    Sodium.start()
    var (left, right) = (self, other)
    return sodium_memcmp(&left, &right, Self.byteCount) == 0
  }

  @inlinable public static func < (left: Hash256, right: Hash256) -> Bool {
    (left.word0, left.word1, left.word2, left.word3) < (right.word0, right.word1, right.word2, right.word3)
  }
}

extension Array where Element == UInt8 {
  /// Lowercase hexadecimal digits, two a byte.
  public var hex: String {
    Sodium.start()
    // A zero follows the digits.
    let text = [UInt8](unsafeUninitializedCapacity: 2 * count + 1) { text, length in
      sodium_bin2hex(text.baseAddress!, 2 * count + 1, self, count)
      length = 2 * count
    }
    return String(decoding: text, as: UTF8.self)
  }

  /// Reads hexadecimal digits of either case; nil at an odd count or any other character.
  public init?(hex: String) {
    var bytes = [UInt8](repeating: 0, count: hex.utf8.count / 2)
    let isValid = [UInt8](hex.utf8).withUnsafeBytes { digits in
      bytes.withUnsafeMutableBytes { readHex(digits, into: $0) }
    }
    guard isValid else { return nil }
    self = bytes
  }
}

/// - Returns: whether `digits` are hexadecimal digits that fill `bytes` exactly.
private func readHex(_ digits: UnsafeRawBufferPointer, into bytes: UnsafeMutableRawBufferPointer) -> Bool {
  guard digits.count == 2 * bytes.count else { return false }
  guard let source = digits.baseAddress, let target = bytes.baseAddress else { return true }
  Sodium.start()
  return sodium_hex2bin(target, bytes.count, source, digits.count, nil, nil, nil) == 0
}
