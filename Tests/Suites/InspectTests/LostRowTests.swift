import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Inspect
@testable import Storage

/// Two replicas have a long history, and one has lost a row of a table. The search must identify that row with few
/// queries.
@Suite(.takesTurns) struct LostRowTests {
  private static var sha: SHA256 { SHA256() }
  private static let cluster = sha.hash(Array("cluster".utf8))
  private static let key = Ed25519(seed: [UInt8](repeating: 7, count: 32))!
  private static let author = Origin(node: key.publicKey.nodeID, incarnation: 0)
  private static let origin = OriginIndex(0)
  private static let entries: UInt64 = 20_000
  private static let fills: UInt64 = 60
  private static let firstCheckpoint: UInt64 = 1_001
  private static let newestCheckpoint: UInt64 = 3_000

  /// Ten entries a second, each a batch.
  private static func stamp(_ sequence: UInt64) -> Stamp { Stamp(milliseconds: 1_000_000 + 100 * sequence) }

  private static func checkpoint(_ number: UInt64) -> Checkpoint {
    Checkpoint(
      number: number, previous: .zero, bookHash: .zero, logHash: .zero, fillsHash: .zero, fills: 0, sha)
  }

  private static func batch(_ sequence: UInt64) -> StoredBatch {
    let before = HashChain.start(cluster: cluster, origin: author, sha)
    let order = Order(
      instrument: Dot(origin: origin, sequence: 1), account: AccountID(1), side: .buy, priceTicks: 9, quantityLots: 5)
    var builder = BatchBuilder(origin: origin, firstSequence: sequence)
    builder.append(Entry(stamp: stamp(sequence), payload: .command(.order(order))))
    let bytes = builder.canonicalBytes()
    let head = Head(sequence: sequence, hash: HashChain.link(previous: before, bytes: bytes, sha))
    let message = HashChain.signedHead(cluster: cluster, origin: author, view: 1, head: head)
    return StoredBatch(
      origin: author, name: "n1", publicKey: key.publicKey, firstSequence: sequence, lastSequence: sequence,
      previous: before, hash: head.hash, sealed: SealedBatch(bytes: bytes, view: 1, signature: key.sign(message)))
  }

  private static func fill(_ number: UInt64) -> StoredFill {
    StoredFill(
      number: number, instrument: Dot(origin: origin, sequence: 1), maker: Dot(origin: origin, sequence: number),
      taker: Dot(origin: origin, sequence: number + 1), priceTicks: 9, quantityLots: 5, takerSide: .buy,
      stamp: stamp(number + 1))
  }

  private struct Holder: ReplicaSource {
    var label: String
    var isStored = false
    var lostBatch: UInt64 = 0
    var lostFill: UInt64 = 0
    var firstFill: UInt64 = 1
    var logBegins = Stamp.zero

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      switch query {
      case .overview:
        .overview(
          Overview(
            name: label, node: NodeID(.zero), cluster: cluster, isRunning: !isStored, view: 1, members: 2,
            finalStamp: stamp(entries), finalEntries: entries, finalVector: .zero,
            checkpoint: checkpoint(newestCheckpoint), attestedByMajority: 0, logBegins: logBegins,
            fills: LostRowTests.fills, snapshots: [], tables: OrderKey(stamp: stamp(entries), origin: origin),
            health: ""))
      case .checkpoints(let after, let through):
        .checkpoints(
          CheckpointName.spread(
            (firstCheckpoint...newestCheckpoint).filter { $0 > after && $0 <= through }.map {
              CheckpointName(number: $0, hash: checkpoint($0).hash)
            }))
      case .checkpointHashes(let numbers): .checkpointHashes(numbers.map { checkpoint($0).hash })
      case .checkpoint(let number): .checkpoint(checkpoint(number))
      case .fork: .fork(nil)
      case .heads(let after, let through, _): .heads(head(after, through))
      case .places(_, let after, _, let sequences): .places(sequences.map { place($0, after: after) })
      case .batch(_, let sequence): .batch(sequence == lostBatch ? nil : batch(sequence))
      case .fillHashes(let after, let numbers):
        .fillHashes(
          numbers.map { number in
            let held = (after + 1...number).filter { $0 != lostFill && $0 >= firstFill }
            return number == lostFill ? nil : sha.hash(held.map { UInt8($0) })
          })
      case .fills(let first, let count):
        .fills((max(first, firstFill)...LostRowTests.fills).filter { $0 != lostFill }.prefix(count).map { fill($0) })
      default: .unavailable("not told")
      }
    }

    private func head(_ after: Stamp, _ through: Stamp) -> [LogPosition] {
      let held = (1...entries).filter { $0 != lostBatch && stamp($0) > after && stamp($0) <= through }
      guard let first = held.first, let last = held.last, var head = place(last, after: first - 1) else { return [] }
      head.firstSequence = first
      return [head]
    }

    /// The hash is not that of the others behind a row that is gone.
    private func place(_ sequence: UInt64, after: UInt64) -> LogPosition? {
      if sequence == lostBatch { return nil }
      let isBehind = after < lostBatch && lostBatch < sequence
      return LogPosition(
        origin: origin, firstSequence: sequence, lastSequence: sequence,
        batches: sequence - after - (isBehind ? 1 : 0), hash: isBehind ? .zero : cluster)
    }
  }

  private static func search(_ other: Holder, isDeep: Bool = false) async throws -> Divergence {
    var options = DivergenceSearch.Options()
    options.isDeep = isDeep
    return try await DivergenceSearch.run(Holder(label: "n1"), other, signatures: key, options: options)
  }

  /// Of nodes that run: what one lacks is asked for again, and not the whole search done again for it.
  @Test(arguments: [7_777, 12_345, 20_000] as [UInt64]) func aLostBatchIsNamed(_ lost: UInt64) async throws {
    let found = try await Self.search(Holder(label: "n2", lostBatch: lost), isDeep: true)
    #expect(found.verdict == .divergent && found.cause == .missing && found.culprit == .right)
    #expect(found.entry?.dot == Dot(origin: Self.origin, sequence: lost))
    #expect(found.cost.exchanges <= 40)
    // The checkpoints are alike beyond it: they say what was applied.
    let number = Checkpoint.number(closing: Self.stamp(lost))
    #expect(found.checkpoint == number && found.agreed?.number == number - 1)
  }

  /// The snapshot covers 20 fills. Only a later one counts as lost.
  @Test func aTableMayBeginAtASnapshot() async throws {
    var joiner = Holder(label: "n2", isStored: true, firstFill: 21, logBegins: Self.fill(20).stamp)
    let whole = try await Self.search(joiner)
    #expect(whole.verdict != .divergent && whole.fill == nil)
    joiner.lostFill = 40
    #expect(try await Self.search(joiner).fill?.number == 40)
    (joiner.lostFill, joiner.firstFill) = (0, 22)
    #expect(try await Self.search(joiner).verdict == .divergent)
  }

  /// The rows after it have kept their numbers.
  @Test func aLostFillIsNamed() async throws {
    let found = try await Self.search(Holder(label: "n2", isStored: true, lostFill: 40))
    #expect(found.verdict == .divergent && found.cause == .missing && found.culprit == .right)
    #expect(found.fill?.number == 40 && found.fill?.fills.left == Self.fill(40) && found.fill?.fills.right == nil)
    let number = Checkpoint.number(closing: Self.fill(40).stamp)
    #expect(found.checkpoint == number && found.agreed?.number == number - 1)
  }
}
