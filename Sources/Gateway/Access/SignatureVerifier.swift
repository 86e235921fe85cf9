import NIOCore

/// Verifies Ed25519 and RSA signatures before their requests are served. Belongs to the gateway's event loop.
///
/// Verifying a signature, valid or not, costs as much as processing many orders. So accounts are served round robin, in
/// short time slices.
final class SignatureVerifier: @unchecked Sendable {
  /// The limit on waiting requests, and each account's quota of them. A connection has at most one.
  private static let waitingMax = 2_048
  private static let waitingQuota = 64
  private static let slice = TimeAmount.microseconds(250)

  final class Verdict {
    let key: AccountPublicKey
    /// The hash of a valid signature's bytes, which is the same however a request spells them.
    let result: Result<Hash256, APIError>

    init(_ key: AccountPublicKey, _ result: Result<Hash256, APIError>) { (self.key, self.result) = (key, result) }
  }

  private let slicer: TimeSlicer
  private var places = SharedLimit<AccountID>(waitingMax, quota: waitingQuota)
  private let sha = SHA256()

  init(on loop: any EventLoop) { slicer = TimeSlicer(on: loop, slice: Self.slice) }

  /// Leaves the verdict in `parameters`, and calls `done`: at once if no signatures wait.
  func verify(
    _ parameters: Parameters, _ payload: [ArraySlice<UInt8>], by key: AccountPublicKey, of account: AccountID,
    done: @escaping () -> Void
  ) {
    func finish(_ result: Result<Hash256, APIError>) {
      parameters.verdict = Verdict(key, result)
      done()
    }
    guard let signature = parameters.peek("signature").flatMap(Self.bytes) else { return finish(.failure(.signature)) }
    guard places.acquire(for: account) else { return finish(.failure(.crowded)) }
    let isTaken = slicer.run(for: account) { [self] in
      places.release(account)
      let isValid = key.isValid(signature, of: payload.reduce(into: []) { $0 += $1 })
      finish(isValid ? .success(sha.hash(signature)) : .failure(.signature))
      return true
    }
    guard !isTaken else { return }
    places.release(account)
    finish(.failure(.closing))
  }

  func stop() { slicer.stop() }

  /// A `Form` leaves the signature percent-encoded. Base64 has no spaces, so a bare plus sign stands for itself.
  private static func bytes(_ signature: String) -> [UInt8]? {
    let digits = Form.decoded(Array(signature.utf8))?.utf8.map { $0 == UInt8(ascii: " ") ? UInt8(ascii: "+") : $0 }
    return digits.flatMap { [UInt8](base64: String(decoding: $0, as: UTF8.self)) }
  }
}
