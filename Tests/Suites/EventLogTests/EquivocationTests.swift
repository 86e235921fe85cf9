import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

/// Proofs of equivocation: two signed batches of one author for the same log position. Also similar pairs that prove
/// nothing.
@Suite(.takesTurns) struct EquivocationTests {
  private let sha = SHA256()
  private let cluster = SHA256().hash(Array("cluster".utf8))
  private let key = Ed25519(seed: [UInt8](repeating: 7, count: 32))!
  private var author: Origin { Origin(node: key.publicKey.nodeID, incarnation: 3) }
  private var before: Hash256 { HashChain.start(cluster: cluster, origin: author, sha) }

  /// `lots` tells two stories apart.
  private func batch(
    _ lots: Int64, first: UInt64 = 1, before: Hash256? = nil, signedBy signer: Ed25519? = nil
  ) -> SealedBatch {
    var builder = BatchBuilder(origin: OriginIndex(2), firstSequence: first)
    for entry in 0..<3 as Range<UInt64> {
      builder.append(
        Entry(
          stamp: Stamp(milliseconds: 1_000 + entry),
          payload: .fill(
            FillAttestation(
              maker: Dot(origin: OriginIndex(1), sequence: 1), taker: Dot(origin: OriginIndex(2), sequence: 2),
              priceTicks: 5, quantityLots: lots))))
    }
    let bytes = builder.canonicalBytes()
    let head = Head(
      sequence: first + 2, hash: HashChain.link(previous: before ?? self.before, bytes: bytes, sha))
    let message = HashChain.signedHead(cluster: cluster, origin: author, view: 4, head: head)
    return SealedBatch(bytes: bytes, view: 4, signature: (signer ?? key).sign(message))
  }

  private func proof(
    _ one: SealedBatch, _ other: SealedBatch, sequence: UInt64 = 1, origin: UInt32 = 2, before: Hash256? = nil
  ) -> Equivocation {
    Equivocation(
      origin: OriginIndex(origin), sequence: sequence, before: before ?? self.before, one, other, sha)
  }

  private func isProof(_ proof: Equivocation, author other: Origin? = nil) -> Bool {
    proof.isProof(cluster: cluster, author: other ?? author, key: key.publicKey, signatures: key, sha)
  }

  @Test func twoSignedStoriesAreProof() throws {
    let proof = proof(batch(5), batch(6))
    #expect(isProof(proof))
    // Every node that detects it has the same proof, whichever of the two it holds.
    #expect(proof == self.proof(batch(6), batch(5)))
    let branches = proof.branches(sha)
    #expect(branches.first < branches.second)
    var writer = ByteWriter()
    proof.write(to: &writer)
    let read = try writer.bytes.withReader { (reader) throws(CodecError) in try Equivocation(from: &reader) }
    #expect(read == proof && isProof(read))
  }

  @Test func whatOneAuthorMayHaveSaidIsNoProof() throws {
    let mallory = try #require(Ed25519(seed: [UInt8](repeating: 8, count: 32)))
    #expect(!isProof(proof(batch(5), batch(5))))
    #expect(!isProof(proof(batch(5), batch(6, signedBy: mallory))))
    // Signed for another place of the log, or after something else.
    #expect(!isProof(proof(batch(5), batch(6, first: 4))))
    #expect(!isProof(proof(batch(5, first: 4), batch(6, first: 4))))
    #expect(!isProof(proof(batch(5), batch(6, before: cluster))))
    #expect(!isProof(proof(batch(5), batch(6)), author: Origin(node: author.node, incarnation: 4)))
    #expect(!isProof(proof(batch(5), batch(6), origin: 1)))
    #expect(!isProof(proof(batch(5), batch(6), before: cluster)))
    #expect(
      !isProof(
        proof(batch(5), SealedBatch(bytes: [1, 2, 3], view: 4, signature: batch(6).signature))))
  }

  @Test func bytesOfNoProofAreRefused() {
    var writer = ByteWriter()
    proof(batch(5), batch(6)).write(to: &writer)
    for count in 0..<writer.bytes.count {
      #expect(throws: CodecError.self) {
        _ = try Array(writer.bytes.prefix(count)).withReader { (reader) throws(CodecError) in
          try Equivocation(from: &reader)
        }
      }
    }
  }
}
