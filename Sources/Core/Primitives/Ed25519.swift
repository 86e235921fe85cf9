import CSodium

/// A 64-byte Ed25519 signature.
public struct Signature: Hashable, Sendable {
  public static let byteCount = 64
  /// Held in words, so that a signature needs no allocation.
  private let first, second: Hash256

  /// - Returns: nil unless `bytes` has 64 bytes.
  public init?(bytes: [UInt8]) {
    guard let signature = bytes.withUnsafeBytes(Signature.init(raw:)) else { return nil }
    self = signature
  }

  @usableFromInline package init?(raw: UnsafeRawBufferPointer) {
    guard raw.count == Self.byteCount else { return nil }
    first = Hash256(bytes: UnsafeRawBufferPointer(rebasing: raw[..<Hash256.byteCount]))
    second = Hash256(bytes: UnsafeRawBufferPointer(rebasing: raw[Hash256.byteCount...]))
  }

  public var bytes: [UInt8] { withBytes { Array($0) } }

  /// As `bytes`, for use within `body`. It allocates nothing.
  package func withBytes<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.byteCount) { room in
      var cursor = ByteCursor(room)
      cursor.write(first)
      cursor.write(second)
      return body(UnsafeRawBufferPointer(room))
    }
  }
}

/// A 32-byte Ed25519 public key; its hash is the node id.
public struct PublicKey: Hashable, Sendable, CustomStringConvertible {
  public static let byteCount = 32
  public let bytes: [UInt8]

  /// - Returns: nil unless `bytes` has 32 bytes.
  public init?(bytes: [UInt8]) {
    guard bytes.count == Self.byteCount else { return nil }
    self.bytes = bytes
  }

  public init?(hex: String) {
    guard let bytes = [UInt8](hex: hex) else { return nil }
    self.init(bytes: bytes)
  }

  public var description: String { bytes.hex }

  /// The node's identity: SHA-256 of its public key, tagged.
  public var nodeID: NodeID { NodeID(SHA256().hash(Array("rialto.node".utf8) + bytes)) }
}

/// Signs on behalf of a node, and verifies the signatures of other nodes.
///
/// It is a protocol so that a simulation of many nodes can use a cheaper scheme than Ed25519, which takes 50 to 80 µs
/// per verification.
public protocol Signatures: Sendable {
  var publicKey: PublicKey { get }
  func sign(_ message: [UInt8]) -> Signature
  func isValid(_ signature: Signature, of message: [UInt8], by key: PublicKey) -> Bool
}

/// Ed25519 signatures, implemented with libsodium.
///
/// Signing takes 20 to 30 µs and verifying takes 50 to 80 µs, which is half as long as with OpenSSL's libcrypto.
public final class Ed25519: Signatures {
  public static let seedByteCount = 32
  public let publicKey: PublicKey
  /// The seed and the public key, as libsodium wants them.
  private let secretKey: [UInt8]

  /// - Parameter seed: 32 secret bytes.
  /// - Returns: nil unless `seed` has 32 bytes.
  public init?(seed: [UInt8]) {
    Sodium.start()
    guard seed.count == Self.seedByteCount else { return nil }
    var raw = [UInt8](repeating: 0, count: PublicKey.byteCount)
    var secret = [UInt8](repeating: 0, count: crypto_sign_secretkeybytes())
    guard crypto_sign_seed_keypair(&raw, &secret, seed) == 0, let publicKey = PublicKey(bytes: raw) else { return nil }
    self.publicKey = publicKey
    secretKey = secret
  }

  public func sign(_ message: [UInt8]) -> Signature {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Signature.byteCount) { out in
      let code = crypto_sign_detached(out.baseAddress!, nil, message, UInt64(message.count), secretKey)
      precondition(code == 0, "Ed25519 could not sign")
      return Signature(raw: UnsafeRawBufferPointer(out))!
    }
  }

  public func isValid(_ signature: Signature, of message: [UInt8], by key: PublicKey) -> Bool {
    signature.withBytes { raw in
      let start = raw.baseAddress!.assumingMemoryBound(to: UInt8.self)
      return crypto_sign_verify_detached(start, message, UInt64(message.count), key.bytes) == 0
    }
  }
}
