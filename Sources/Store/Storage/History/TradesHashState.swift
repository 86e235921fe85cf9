import CSodium
import Primitives

/// The intermediate SHA-256 state after hashing the oldest trades. A node saves the state, so that it can continue the
/// hash after those trades have been pruned.
///
/// It uses libsodium, because OpenSSL does not expose the state of a digest.
package struct TradesHashState: Equatable, Sendable, ByteMessage {
  private static let blockBytes: UInt64 = 64

  /// The number of the last fill that it has taken.
  package var number: UInt64 = 0
  /// `count` is in bits, and `buf` begins with the input that does not fill a block yet.
  private var sha = crypto_hash_sha256_state()

  /// Before the first fill.
  init() {
    Sodium.start()
    crypto_hash_sha256_init(&sha)
  }

  mutating func update(_ bytes: [UInt8]) { crypto_hash_sha256_update(&sha, bytes, UInt64(bytes.count)) }

  /// The hash of the input so far.
  var value: Hash256 {
    var (copy, hash) = (sha, [UInt8](repeating: 0, count: Hash256.byteCount))
    crypto_hash_sha256_final(&copy, &hash)
    return hash.withUnsafeBytes { Hash256(bytes: $0) }
  }

  package static func == (left: Self, right: Self) -> Bool { left.bytes == right.bytes }

  private var pendingBytes: Int { Int(sha.count / 8 % Self.blockBytes) }

  /// `number varint, bytes of input varint, 8 × word u32, the input after the last whole block`
  package func write(to writer: inout ByteWriter) {
    writer.writeFields(number, sha.count / 8)
    for word in withUnsafeBytes(of: sha.state, { Array($0.bindMemory(to: UInt32.self)) }) { writer.writeFixed(word) }
    writer.write(withUnsafeBytes(of: sha.buf) { [UInt8]($0.prefix(pendingBytes)) })
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    self.init()
    number = try reader.readVarint("fill number", max: UInt64(Int64.max))
    sha.count = try 8 * reader.readVarint("hashed bytes", max: .max / 8)
    func word() throws(CodecError) -> UInt32 { try reader.readFixed("hash word") }
    sha.state = try (word(), word(), word(), word(), word(), word(), word(), word())
    let pending = try reader.readBytes(pendingBytes, "pending bytes")
    withUnsafeMutableBytes(of: &sha.buf) { $0.copyBytes(from: pending) }
  }
}
