import CSodium
import Primitives

/// HMAC-SHA256 with one secret. It keeps the state that follows from the secret, so each code hashes only its payload.
///
/// It uses libsodium, because OpenSSL allocates twice for each code, even in a context that is kept.
@usableFromInline package final class HMAC: Hashable, Sendable {
  package let secret: [UInt8]
  @usableFromInline let keyed: crypto_auth_hmacsha256_state

  package init(secret: [UInt8]) {
    Sodium.start()
    var state = crypto_auth_hmacsha256_state()
    crypto_auth_hmacsha256_init(&state, secret, secret.count)
    self.secret = secret
    keyed = state
  }

  @inlinable package func code(of payload: some Sequence<ArraySlice<UInt8>>) -> Hash256 {
    var state = keyed
    for part in payload {
      _ = part.withUnsafeBufferPointer { crypto_auth_hmacsha256_update(&state, $0.baseAddress, UInt64($0.count)) }
    }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Hash256.byteCount) { code in
      crypto_auth_hmacsha256_final(&state, code.baseAddress!)
      return Hash256(bytes: UnsafeRawBufferPointer(code))
    }
  }

  @usableFromInline package static func == (left: HMAC, right: HMAC) -> Bool { left.secret == right.secret }

  @usableFromInline package func hash(into hasher: inout Hasher) { hasher.combine(secret) }
}
