import Primitives

/// A cheap substitute for signatures: a keyed checksum that anybody could compute.
///
/// The simulator injects faults but no forgeries. A flipped bit invalidates the checksum, as it would invalidate an
/// Ed25519 signature.
struct SimulatedSignatures: Signatures {
  let publicKey: PublicKey

  init(node: Int) {
    var bytes = [UInt8](repeating: 0x52, count: PublicKey.byteCount)
    bytes[0] = UInt8(truncatingIfNeeded: node)
    bytes[1] = UInt8(truncatingIfNeeded: node >> 8)
    publicKey = PublicKey(bytes: bytes)!
  }

  func sign(_ message: [UInt8]) -> Signature { Self.signature(of: message, by: publicKey) }

  func isValid(_ signature: Signature, of message: [UInt8], by key: PublicKey) -> Bool {
    signature == Self.signature(of: message, by: key)
  }

  private static func signature(of message: [UInt8], by key: PublicKey) -> Signature {
    var checksum = RunHash()
    checksum.mix(message)
    checksum.mix(key.bytes)
    let sum = withUnsafeBytes(of: (checksum.first.littleEndian, checksum.second.littleEndian)) { [UInt8]($0) }
    return Signature(bytes: sum + repeatElement(0, count: Signature.byteCount - sum.count))!
  }
}

/// A running checksum of everything that happens in a run. Identical runs have the same checksum.
package struct RunHash: Hashable, Sendable, CustomStringConvertible {
  private(set) var first: UInt64 = 0x243F_6A88_85A3_08D3
  private(set) var second: UInt64 = 0x1319_8A2E_0370_7344

  package init() {}

  @inline(__always) package mutating func mix(_ value: UInt64) {
    first = (first ^ value) &* 0x9FB2_1C65_1E98_DF25
    first ^= first >> 29
    second = (second &+ value) &* 0xD6E8_FEB8_6659_FD93
    second ^= second >> 32
  }

  mutating func mix(_ bytes: [UInt8]) {
    bytes.withUnsafeBytes { raw in
      var offset = 0
      while offset + 8 <= raw.count {
        mix(raw.loadUnaligned(fromByteOffset: offset, as: UInt64.self).littleEndian)
        offset += 8
      }
      var last = UInt64(raw.count)
      while offset < raw.count {
        last = last << 8 | UInt64(raw[offset])
        offset += 1
      }
      mix(last)
    }
  }

  mutating func mix(_ hash: Hash256) {
    mix(hash.word0)
    mix(hash.word1)
    mix(hash.word2)
    mix(hash.word3)
  }

  /// 32 hexadecimal digits.
  package var description: String {
    [first, second].map { String($0, radix: 16) }.map { String(repeating: "0", count: 16 - $0.count) + $0 }.joined()
  }
}
