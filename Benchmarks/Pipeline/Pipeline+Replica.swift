import EventLog
import OrderBook
import Primitives
import Replica

extension Pipeline {
  /// A cluster of one member takes the flow, a batch a turn, until all of it is final: codec, chain, signature, book,
  /// frontiers and effects together. Commits are answered at once.
  func replicate(_ batches: [ContiguousArray<Entry>], _ report: inout PipelineReport) throws(PipelineError) {
    let node = LoneNode()
    var final = FinalBook()
    var nanoseconds: UInt64 = 0
    for batch in batches {
      let commands = batch.compactMap(\.command)
      let start = CPUTime.now()
      node.submit(commands)
      nanoseconds += CPUTime.now() - start
      for item in node.final.items { final.apply(item) }
      node.pass()
    }
    report.add(.replica, nanoseconds)
    let hash = node.runtime.replica.bookHash()
    guard final.commands == operations + 1 else { throw .notFinal(final.commands) }
    guard hash == final.engine.bookHash() else { throw .otherBook(.replica, hash) }
    report.replicaHash = hash
  }

  /// The same as a node does it that nobody asks for market data: what becomes final is not kept for others.
  /// - Parameter hash: of the book that it must lead to.
  /// - Returns: CPU of the steps, and entries of the log, those that the replica wrote of its own accord included.
  func replicateAlone(
    _ batches: [ContiguousArray<Entry>], hash: Hash256
  ) throws(PipelineError) -> (nanoseconds: UInt64, entries: UInt64) {
    var entries: UInt64 = 0
    let node = LoneNode(keepsFinalRun: false) { entries = max(entries, $0.lastSequence) }
    var nanoseconds: UInt64 = 0
    for batch in batches {
      let commands = batch.compactMap(\.command)
      let start = CPUTime.now()
      node.submit(commands)
      nanoseconds += CPUTime.now() - start
      node.pass()
    }
    let found = node.runtime.replica.bookHash()
    guard found == hash else { throw .otherBook(.replica, found) }
    return (nanoseconds, entries)
  }
}

extension Entry {
  fileprivate var command: Command? { if case .command(let command) = payload { command } else { nil } }
}

/// What final entries lead to. Entries of the replica's own stand between those of the flow, so orders have other names
/// than in the stages before, and the book another hash.
private struct FinalBook: ~Copyable {
  var engine = MatchingEngine()
  private(set) var commands = 0
  private var tape = EventTape()

  mutating func apply(_ item: AppliedRun.Item) {
    var command: Command?
    if case .command(let value) = item.entry.payload {
      command = value
      commands += 1
    }
    engine.apply(command, at: item.dot, stamp: item.entry.stamp, into: &tape)
    tape.removeAll()
    engine.settle(through: engine.undoMark)
  }
}
