import COpenSSL
import Primitives

/// HMAC-SHA256, as RFC 2104 defines it, from OpenSSL. Belongs to one thread.
package final class HMAC {
  /// Kept from code to code, because it is costly to create.
  private let context: OpaquePointer?

  package init() {
    let algorithm = EVP_MAC_fetch(nil, "HMAC", nil)
    precondition(algorithm != nil, "libcrypto offers no HMAC")
    defer { EVP_MAC_free(algorithm) }
    context = EVP_MAC_CTX_new(algorithm)
    // The parameter only borrows its texts, so it is built and used within one call.
    func set(_ name: UnsafePointer<CChar>, _ value: UnsafePointer<CChar>) -> Bool {
      let parameter = OSSL_PARAM_construct_utf8_string(name, UnsafeMutablePointer(mutating: value), 0)
      return EVP_MAC_CTX_set_params(context, [parameter, OSSL_PARAM_construct_end()]) == 1
    }
    guard context != nil, set("digest", "SHA256") else { preconditionFailure("HMAC could not be set up") }
  }

  deinit { EVP_MAC_CTX_free(context) }

  package func code(of payload: [ArraySlice<UInt8>], secret: [UInt8]) -> Hash256 {
    // Without a key, OpenSSL would use the previous one. Keys are padded with zeros, so one zero equals none.
    var done = EVP_MAC_init(context, secret.isEmpty ? [0] : secret, max(1, secret.count), nil)
    for part in payload where !part.isEmpty {
      done &= part.withUnsafeBufferPointer { EVP_MAC_update(context, $0.baseAddress, $0.count) }
    }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Hash256.byteCount) { code in
      var count = 0
      done &= EVP_MAC_final(context, code.baseAddress, &count, code.count)
      precondition(done == 1, "HMAC failed")
      return Hash256(bytes: UnsafeRawBufferPointer(start: code.baseAddress, count: count))
    }
  }
}

extension Hash256 {
  /// Compares all words, wherever the first difference is: the time that it takes tells nothing of a secret.
  package func equalsInConstantTime(_ other: Hash256) -> Bool {
    (word0 ^ other.word0) | (word1 ^ other.word1) | (word2 ^ other.word2) | (word3 ^ other.word3) == 0
  }
}
