import Captures
import EventLog
import OrderBook
import Primitives
import Replica

/// Checks a running node against a replay of its own log. That settles a difference without a majority.
package struct LogReplayCheck: Sendable {
  private static let attemptsMax = 3

  private let node: any ReplicaSource
  private let divergence: Divergence
  private let fetch: DirectorySource.Later

  /// - Parameters:
  ///   - divergence: between this node and another one.
  ///   - fetch: reads the node's log.
  package init(_ node: any ReplicaSource, _ divergence: Divergence, fetch: @escaping DirectorySource.Later) {
    (self.node, self.divergence, self.fetch) = (node, divergence, fetch)
  }

  /// Whether the node's book, and the checkpoint or fill that differs, follow from its log.
  /// - Throws: if the node no longer has its whole log, or does not answer.
  package func passes() async throws -> Bool {
    for _ in 0..<Self.attemptsMax {
      let answer = try await node.ask(.book(.now, .rawWithNames, levels: []))
      guard case .book(let book) = answer, case .ledger(let ledger) = try await node.ask(.ledger(book: book.id)) else {
        throw SearchError("\(node.label) sent no copy of its book: \(DivergenceSearch.reasons(answer))")
      }
      let replayed = try replay(try await fetch(VersionVector()), through: book.stamp)
      guard replayed.book.summary.finalVector == book.finalVector else { continue }
      let expected = replayed.book.ledger.summary
      let parts = LedgerPart.causal.filter { ledger.has($0) && expected.has($0) }
      guard replayed.book.summary.isSame(as: book), parts.allSatisfy({ ledger[$0] == expected[$0] }) else {
        return false
      }
      if let checkpoint = replayed.checkpoint {
        return try await node.ask(.checkpointHashes([checkpoint.number])) == .checkpointHashes([checkpoint.hash])
      }
      guard let number = divergence.fill?.number,
        case .fills(let fills) = try await node.ask(.fills(from: number, count: 1))
      else { return true }
      return fills.first?.content == replayed.fill?.content
    }
    throw SearchError("the log of \(node.label) does not reach as far as its book")
  }

  private func replay(
    _ log: [SealedBatch], through stamp: Stamp
  ) throws -> (book: BookCapture, checkpoint: Checkpoint?, fill: StoredFill?) {
    let sha = SHA256()
    var (batches, held) = ([Batch](), VersionVector())
    for sealed in log {
      let batch = try Batch.decode(sealed, previous: .zero, sha)
      guard batch.firstSequence == held[batch.origin] + 1 else {
        throw SearchError("\(node.label) no longer has its whole log")
      }
      held[batch.origin] = batch.lastSequence
      batches.append(batch)
    }
    var fills = DerivedHistory.FillCollector()
    if let number = divergence.fill?.number { (fills.fillsFrom, fills.fillsMax) = (number, 1) }
    var replay = HistoryReplay(
      cluster: divergence.left.cluster, finalThrough: stamp, until: OrderKey(stamp: stamp, origin: OriginIndex(.max)))
    for batch in batches.sorted(by: { $0.firstKey < $1.firstKey }) { try replay.add(batch, &fills) }
    try replay.finish(&fills)
    let book = replay.withBook { engine in
      let applied = (0..<Limits.originsMax).map { engine.appliedSequence(OriginIndex(UInt32($0))) }
      return BookCapture(
        BookImage(&engine, isRaw: true), id: 0, stamp: stamp, finalVector: VersionVector(applied).hash(sha))
    }
    let checkpoint = replay.checkpoints.kept.first { $0.number == divergence.differing?.left?.number }
    return (book, checkpoint, fills.fills.first)
  }
}
