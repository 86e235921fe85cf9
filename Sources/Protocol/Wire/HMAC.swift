import Primitives

/// HMAC-SHA256, as RFC 2104 defines it. An instance is confined to one thread.
///
/// OpenSSL's implementation is not used, because it allocates six times for each HMAC.
@usableFromInline package final class HMAC {
  @usableFromInline static let blockBytes = 64
  @usableFromInline let sha = SHA256()

  package init() {}

  @inlinable package func code(of payload: some Sequence<ArraySlice<UInt8>>, secret: [UInt8]) -> Hash256 {
    let key = secret.count > Self.blockBytes ? sha.hash(secret).bytes : secret
    begin(key, mask: 0x36)
    for part in payload { part.withUnsafeBytes { sha.update($0) } }
    let inner = sha.finish()
    begin(key, mask: 0x5c)
    sha.update(inner)
    return sha.finish()
  }

  @usableFromInline func begin(_ key: [UInt8], mask: UInt8) {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.blockBytes) { block in
      block.initialize(repeating: mask)
      for place in key.indices { block[place] ^= key[place] }
      sha.begin()
      sha.update(UnsafeRawBufferPointer(block))
    }
  }
}

extension Hash256 {
  /// Compares all words, wherever the first difference is, so that the time taken reveals nothing about a secret.
  package func equalsInConstantTime(_ other: Hash256) -> Bool {
    (word0 ^ other.word0) | (word1 ^ other.word1) | (word2 ^ other.word2) | (word3 ^ other.word3) == 0
  }
}
