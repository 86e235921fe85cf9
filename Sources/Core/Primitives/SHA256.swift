import COpenSSL

/// A reusable SHA-256 context, implemented with OpenSSL's libcrypto.
///
/// Only one thread may use an instance at a time. For each hash, call `begin`, then `update` any number of times, then
/// `finish`.
public final class SHA256 {
  private let context = UnsafeMutablePointer<SHA256_CTX>.allocate(capacity: 1)

  public init() { begin() }

  deinit { context.deallocate() }

  public func begin() {
    let done = SHA256_Init(context)
    precondition(done == 1, "SHA-256 could not start")
  }

  @inline(__always) public func update(_ bytes: UnsafeRawBufferPointer) {
    let done = SHA256_Update(context, bytes.baseAddress, bytes.count)
    precondition(done == 1, "SHA-256 update failed")
  }

  public func update(_ bytes: [UInt8]) { bytes.withUnsafeBytes { update($0) } }

  public func update(_ hash: Hash256) { hash.withBytes { update($0) } }

  public func finish() -> Hash256 { Self.finish(context) }

  /// The value the bytes given so far have, without ending the computation.
  public func valueSoFar() -> Hash256 {
    var copy = context.pointee
    return Self.finish(&copy)
  }

  private static func finish(_ context: UnsafeMutablePointer<SHA256_CTX>) -> Hash256 {
    withUnsafeTemporaryAllocation(byteCount: Hash256.byteCount, alignment: 8) { out in
      let done = SHA256_Final(out.baseAddress?.assumingMemoryBound(to: UInt8.self), context)
      precondition(done == 1, "SHA-256 could not finish")
      return Hash256(bytes: UnsafeRawBufferPointer(out))
    }
  }

  /// One whole input.
  public func hash(_ bytes: UnsafeRawBufferPointer) -> Hash256 {
    begin()
    update(bytes)
    return finish()
  }

  /// One whole input.
  public func hash(_ bytes: [UInt8]) -> Hash256 { bytes.withUnsafeBytes { hash($0) } }
}
