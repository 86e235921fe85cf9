import Primitives

/// HMAC-SHA256, as RFC 2104 defines it. Belongs to one thread.
package final class HMAC {
  private let sha = SHA256()

  package init() {}

  package func code(of payload: [ArraySlice<UInt8>], secret: [UInt8]) -> Hash256 {
    var block = secret.count > 64 ? sha.hash(secret).bytes : secret
    block += repeatElement(0, count: 64 - block.count)
    sha.begin()
    sha.update(block.map { $0 ^ 0x36 })
    for part in payload { part.withUnsafeBytes { sha.update($0) } }
    let inner = sha.finish()
    sha.begin()
    sha.update(block.map { $0 ^ 0x5c })
    sha.update(inner)
    return sha.finish()
  }
}

extension Hash256 {
  /// Compares all words, wherever the first difference is: the time that it takes tells nothing of a secret.
  package func equalsInConstantTime(_ other: Hash256) -> Bool {
    (word0 ^ other.word0) | (word1 ^ other.word1) | (word2 ^ other.word2) | (word3 ^ other.word3) == 0
  }
}
