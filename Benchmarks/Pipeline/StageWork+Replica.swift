import EventLog
import Measuring
import OrderBook
import Primitives
import Replica

extension StageWork {
  /// A cluster of one member takes the flow, one batch a turn, and keeps what becomes final for tables and market data.
  /// - Returns: the CPU time of its steps, and its book hash.
  func replicate() throws -> (nanoseconds: UInt64, hash: Hash256) {
    let node = LoneNode()
    var final = FinalBook()
    let nanoseconds = submit(to: node) { for item in node.final.items { final.apply(item) } }
    let hash = node.runtime.replica.bookHash()
    guard final.commands == entries.reduce(0, { $0 + $1.count }) else {
      throw BenchFailure("only \(final.commands) entries became final")
    }
    guard final.engine.listings.first?.dot == PipelineFlow.instrument else {
      throw BenchFailure("the node has defined the instrument with another entry than the flow names")
    }
    guard hash == final.engine.bookHash() else { throw BenchFailure("stage 'replica' ends with another book: \(hash)") }
    return (nanoseconds, hash)
  }

  /// The same without keeping what becomes final, as on a node that nobody asks for market data.
  /// - Returns: the CPU time of its steps, and the entries of its log, including the replica's own.
  func replicateAlone(expecting expected: Hash256) throws -> (nanoseconds: UInt64, entries: UInt64) {
    var entries: UInt64 = 0
    let node = LoneNode(keepsFinalRun: false) { entries = max(entries, $0.lastSequence) }
    let nanoseconds = submit(to: node) {}
    let hash = node.runtime.replica.bookHash()
    guard hash == expected else { throw BenchFailure("stage 'replica' ends with another book: \(hash)") }
    return (nanoseconds, entries)
  }

  /// Times codec, chain, signature, book, frontiers and effects together. Commits are answered at once.
  private func submit(to node: LoneNode, afterTurn: () -> Void) -> UInt64 {
    var nanoseconds: UInt64 = 0
    for batch in entries {
      // The node has adopted the rules by itself.
      let commands = batch.compactMap(\.command).filter { !$0.isAdoption }
      nanoseconds += CPUTime.of { node.submit(commands) }
      afterTurn()
      node.pass()
    }
    return nanoseconds
  }
}

/// The book that results from the final entries. The replica's own entries are interleaved with those of the flow, so
/// orders have other ids than in the earlier stages, and the book has another hash.
private struct FinalBook: ~Copyable {
  var engine = MatchingEngine()
  private(set) var commands = 0
  private var tape = EventTape()

  mutating func apply(_ item: AppliedRun.Item) {
    let command = item.entry.command
    if command != nil { commands += 1 }
    engine.apply(command, at: item.dot, stamp: item.entry.stamp, into: &tape)
    tape.removeAll()
    engine.settle(through: engine.undoMark)
  }
}
