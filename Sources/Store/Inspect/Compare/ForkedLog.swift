import EventLog
import Primitives

/// A log whose author has signed two conflicting versions. It holds both batches as proof, and the point at which a
/// view change has ended the log.
package struct ForkedLog: Hashable, Sendable {
  package var origin: OriginIndex
  /// The first one of which there are two.
  package var sequence: UInt64
  package var first: StoredBatch
  package var second: StoredBatch
  /// Where a view has ended the log; nil if none has yet.
  package var end: UInt64?
}

extension ForkedLog {
  /// - Parameters:
  ///   - author: as the register has it.
  ///   - end: where a view has ended the log.
  /// - Returns: nil if the proof's batches cannot be read, as of one that was checked they can.
  package init?(_ proof: Equivocation, author: Origin, name: String, publicKey: PublicKey, end: UInt64?) {
    let hashes = proof.branches(SHA256())
    func stored(_ sealed: SealedBatch, _ hash: Hash256) -> StoredBatch? {
      guard let header = try? BatchHeader(canonicalBytes: sealed.bytes) else { return nil }
      return StoredBatch(
        origin: author, name: name, publicKey: publicKey, firstSequence: header.firstSequence,
        lastSequence: header.lastSequence, previous: proof.before, hash: hash, sealed: sealed)
    }
    guard let first = stored(proof.first, hashes.first), let second = stored(proof.second, hashes.second) else {
      return nil
    }
    self.init(origin: proof.origin, sequence: proof.sequence, first: first, second: second, end: end)
  }
}
