import Primitives

/// Proof that an origin has signed two different batches for the same position in its log.
///
/// Both batches continue the same head, so the origin's public key is enough to verify the proof. No log is needed.
///
/// ```
/// origin varint, sequence varint, hash of the chain before it 32, batch, batch
/// ```
/// Each batch is encoded as a `SealedBatch`. The batch with the lower chain hash comes first.
public struct Equivocation: Hashable, Sendable, ByteRecord {
  public let origin: OriginIndex
  /// The first one of which there are two.
  public let sequence: UInt64
  /// The chain hash that both continue.
  public let before: Hash256
  public let first: SealedBatch
  public let second: SealedBatch

  public init(
    origin: OriginIndex, sequence: UInt64, before: Hash256, _ one: SealedBatch, _ other: SealedBatch, _ sha: SHA256
  ) {
    self.origin = origin
    self.sequence = sequence
    self.before = before
    let isOrdered =
      HashChain.link(previous: before, bytes: one.bytes, sha)
      < HashChain.link(previous: before, bytes: other.bytes, sha)
    first = isOrdered ? one : other
    second = isOrdered ? other : one
  }

  /// Chain hashes that the two lead to: they name the branches.
  public func branches(_ sha: SHA256) -> (first: Hash256, second: Hash256) {
    (
      HashChain.link(previous: before, bytes: first.bytes, sha),
      HashChain.link(previous: before, bytes: second.bytes, sha)
    )
  }

  /// Whether the author has signed both, and they differ.
  public func isProof(
    cluster: Hash256, author: Origin, key: PublicKey, signatures: any Signatures, _ sha: SHA256
  ) -> Bool {
    let hashes = branches(sha)
    guard hashes.first < hashes.second else { return false }
    for (batch, hash) in [(first, hashes.first), (second, hashes.second)] {
      guard let header = try? BatchHeader(canonicalBytes: batch.bytes), header.origin == origin,
        header.firstSequence == sequence
      else { return false }
      let message = HashChain.signedHead(
        cluster: cluster, origin: author, view: batch.view,
        head: Head(sequence: header.lastSequence, hash: hash))
      guard signatures.isValid(batch.signature, of: message, by: key) else { return false }
    }
    return true
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    origin = try field(\.origin)
    sequence = try field.varint(\.sequence, "equivocation sequence", in: 1...UInt64.max)
    before = try field(\.before)
    (first, second) = try (field(\.first), field(\.second))
  }
}
