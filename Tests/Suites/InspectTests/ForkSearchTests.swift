import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Captures
@testable import Inspect

/// A log whose author has signed two versions. The search reports both versions, and reports a divergence if the two
/// replicas hold different versions.
@Suite(.takesTurns) struct ForkSearchTests {
  private static var sha: SHA256 { SHA256() }
  private static let cluster = sha.hash(Array("cluster".utf8))
  private static let key = Ed25519(seed: [UInt8](repeating: 7, count: 32))!
  private static let mallory = Ed25519(seed: [UInt8](repeating: 8, count: 32))!
  private static let author = Origin(node: key.publicKey.nodeID, incarnation: 0)
  private static let origin = OriginIndex(2)
  private static var before: Hash256 { HashChain.start(cluster: cluster, origin: author, sha) }

  /// Three orders, of which the second has this price.
  private static func batch(_ price: Int64, signedBy signer: Ed25519 = key) -> SealedBatch {
    var builder = BatchBuilder(origin: origin, firstSequence: 1)
    for entry in 0..<3 as Range<UInt64> {
      let order = Order(
        instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(1), side: .buy,
        priceTicks: entry == 1 ? price : 9, quantityLots: 5)
      builder.append(Entry(stamp: Stamp(milliseconds: 1_000 + entry), payload: .command(.order(order))))
    }
    let bytes = builder.canonicalBytes()
    let head = Head(sequence: 3, hash: HashChain.link(previous: before, bytes: bytes, sha))
    let message = HashChain.signedHead(cluster: cluster, origin: author, view: 4, head: head)
    return SealedBatch(bytes: bytes, view: 4, signature: signer.sign(message))
  }

  private static func proof(_ one: SealedBatch, _ other: SealedBatch, end: UInt64? = nil) throws -> ForkedLog {
    let proof = Equivocation(origin: origin, sequence: 1, before: before, one, other, sha)
    return try #require(ForkedLog(proof, author: author, name: "n3", publicKey: key.publicKey, end: end))
  }

  private static func stored(_ sealed: SealedBatch) -> StoredBatch {
    StoredBatch(
      origin: author, name: "n3", publicKey: key.publicKey, firstSequence: 1, lastSequence: 3, previous: before,
      hash: HashChain.link(previous: before, bytes: sealed.bytes, sha), sealed: sealed)
  }

  /// A fake node that gives the configured answers, and empty answers to all other queries.
  private struct Reported: ReplicaSource {
    var label: String
    var isStored = false
    var fork: ForkedLog?
    var batch: StoredBatch?

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      switch query {
      case .overview:
        .overview(
          Overview(
            name: label, node: NodeID(.zero), cluster: cluster, isRunning: true, view: 1, members: 2,
            finalStamp: .zero, finalEntries: 0, finalVector: .zero, checkpoint: nil, attestedByMajority: 0,
            logBegins: .zero, fills: 0, snapshots: [], tables: OrderKey(stamp: .zero, origin: OriginIndex(0)),
            health: ""))
      case .fork(let from): .fork(fork.flatMap { $0.origin >= from ? $0 : nil })
      case .batch: .batch(batch)
      // An empty one.
      case .book:
        .book(
          BookSummary(id: 1, stamp: .zero, finalVector: .zero, root: .zero, ids: .zero, stones: .zero, books: []))
      case .ledger: Self.emptyBook().answer(query)
      default: .unavailable("not told")
      }
    }

    private static func emptyBook() -> BookCapture {
      var engine = MatchingEngine()
      return BookCapture(BookImage(&engine, levels: []), id: 1, stamp: .zero, finalVector: .zero)
    }
  }

  /// A fake node that returns a different batch after the first query for it.
  private actor Repairing: ReplicaSource {
    nonisolated let label = "n2"
    nonisolated let isStored = false
    private var batch: StoredBatch?
    private let later: StoredBatch?

    init(_ batch: StoredBatch, later: StoredBatch?) { (self.batch, self.later) = (batch, later) }

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      let reported = Reported(label: label, batch: batch)
      if case .batch = query { batch = later }
      return try await reported.ask(query)
    }
  }

  private func search(
    _ fork: ForkedLog?, _ one: SealedBatch?, _ other: SealedBatch?, suspects: [Dot] = []
  ) async throws -> Divergence {
    var options = DivergenceSearch.Options()
    options.suspects = suspects
    return try await DivergenceSearch.run(
      Reported(label: "n1", fork: fork, batch: one.map(Self.stored)),
      Reported(label: "n2", batch: other.map(Self.stored)), signatures: Self.key, options: options)
  }

  @Test func differentVersionsAreADivergence() async throws {
    let (one, other) = (Self.batch(10), Self.batch(11))
    let found = try await search(try Self.proof(one, other), one, other)
    #expect(found.verdict == .divergent && found.cause == .equivocation && found.culprit == .author)
    #expect(found.entry?.dot == Dot("2-2") && found.entry?.author == "n3")
    #expect(Self.price(found.entry?.entries.left) == 10 && Self.price(found.entry?.entries.right) == 11)
    let fork = try #require(found.forks.first)
    #expect(fork.isProven && fork.dot == Dot("2-2") && fork.left != fork.right)
    #expect(Set([Self.price(fork.entries.left), Self.price(fork.entries.right)]) == [10, 11])
  }

  @Test(arguments: [true, false])
  func theVerdictFitsTheVersionsShownIfANodeDropsItsOwnMeanwhile(hasFetched: Bool) async throws {
    let (one, other) = (Self.batch(10), Self.batch(11))
    let found = try await DivergenceSearch.run(
      Reported(label: "n1", fork: try Self.proof(one, other), batch: Self.stored(one)),
      Repairing(Self.stored(other), later: hasFetched ? Self.stored(one) : nil), signatures: Self.key)
    let fork = try #require(found.forks.first)
    #expect(Set([fork.left, fork.right]) == [.first, .second])
    #expect(found.verdict == .divergent && found.cause == .equivocation)
  }

  @Test func oneVersionInBothIsNone() async throws {
    let (one, other) = (Self.batch(10), Self.batch(11))
    for kept in [one, other, nil] {
      let found = try await search(try Self.proof(one, other, end: 0), kept, kept)
      let fork = try #require(found.forks.first)
      #expect(found.verdict == .equal && found.entry == nil && fork.left == fork.right && fork.log.end == 0)
      #expect((fork.left == .neither) == (kept == nil))
    }
    // Not yet, or not any more: that alone is no other version.
    #expect(try await search(try Self.proof(one, other), one, nil).verdict == .equal)
    #expect(try await search(nil, one, other).forks.isEmpty)
  }

  @Test func aProofOfNothingIsNotTold() async throws {
    let (one, other) = (Self.batch(10), Self.batch(11, signedBy: Self.mallory))
    let found = try await search(try Self.proof(one, other), one, one)
    #expect(found.forks.isEmpty && found.verdict == .equal)
    #expect(found.remarks.contains { $0.contains("proves nothing") })
  }

  /// A node has said that an entry is damaged: it is compared, though the checkpoints do not lead there.
  @Test func whatANodeSuspectsIsCompared() async throws {
    let (one, other) = (Self.batch(10), Self.batch(11, signedBy: Self.mallory))
    #expect(try await search(nil, one, other).verdict == .equal)
    let found = try await search(nil, one, other, suspects: [Dot("2-1")!])
    #expect(found.verdict == .divergent && found.cause == .altered && found.culprit == .right)
    #expect(found.entry?.dot == Dot("2-2"))
    #expect(try await search(nil, one, one, suspects: [Dot("2-1")!]).verdict == .equal)
  }

  private static func price(_ entry: Entry?) -> Int64? {
    if case .command(.order(let order))? = entry?.payload { order.priceTicks } else { nil }
  }
}
