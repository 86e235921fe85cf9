import NIOCore

/// Replay protection: the signatures that were already used. Each is kept for as long as its request could still be
/// valid.
///
/// The size limit is per account, so that no account can prevent another from renewing its cancel-after timer.
struct SpentSignatures {
  static let perAccountMax = 100_000
  /// The longest time in which a signed request is fresh.
  private static let freshMilliseconds = Int64(Parameters.windowMillisecondsMax) + 1_000

  private var signatures: Set<Hash256> = []
  private var counts: [AccountID: Int] = [:]
  /// Oldest first.
  private var queue = CircularBuffer<(signature: Hash256, account: AccountID, end: NIODeadline)>()

  /// - Throws: -1022 if it is spent already; -1001 if the account is at its limit.
  mutating func spend(_ signature: Hash256, of account: AccountID, now: NIODeadline) throws(APIError) {
    // Accounts that share a key pair sign equal requests alike.
    var signature = signature
    signature.word3 ^= account.value
    guard !signatures.contains(signature) else { throw .signature }
    guard counts[account, default: 0] < Self.perAccountMax else {
      throw .unavailable("This account has sent too many logon, cancel-all and cancel-after requests in a minute.")
    }
    signatures.insert(signature)
    counts[account, default: 0] += 1
    queue.append((signature, account, now + .milliseconds(Self.freshMilliseconds)))
  }

  mutating func forget(_ now: NIODeadline) {
    while let oldest = queue.first, oldest.end <= now {
      queue.removeFirst()
      signatures.remove(oldest.signature)
      counts[oldest.account] = counts[oldest.account].flatMap { $0 > 1 ? $0 - 1 : nil }
    }
  }
}
