import EventLog
import OrderBook
import Primitives
import Replica
import Storage

/// Derives the missing rows of the history tables from the log. It reads the entries back, and applies them to a
/// separate book.
///
/// So a node under load buffers no entries for the history tables, however far they lag. The cost is the memory of one
/// more book while they lag.
struct BacklogReplay: ~Copyable {
  /// The effort of one step. It keeps a run to some 40,000 fills, however few entries have caused them.
  static let effortMax = 1 << 20

  private var replay: HistoryReplay
  /// The position of the next read in each origin's log.
  private var bases: [LogBase]

  /// - Parameter state: a snapshot that the history tables have reached; nil for the beginning of the log.
  init(from state: consuming SnapshotContents?) {
    // This replay closes no checkpoints, so it needs neither the cluster id nor the final timestamp.
    replay = HistoryReplay(cluster: .zero, finalThrough: .zero, from: state)
    bases = replay.bases
  }

  /// Reads and applies some more of the log.
  /// - Parameters:
  ///   - final: everything through this key is final and in the store.
  ///   - position: what entries through it did is known.
  ///   - count: of the run, at most, but for what one more batch gives.
  /// - Returns: what entries after `position` did, in order; and whether the log has no more through `final`.
  /// - Throws: what the store says; `Inconclusive` if the log is damaged. The replay is unusable afterwards.
  mutating func advance(
    _ store: StoreReader, chainStart: (OriginIndex) -> Hash256, through final: OrderKey, after position: OrderKey,
    atMost count: Int
  ) throws -> (run: AppliedRun, isAtEnd: Bool) {
    var recorder = Recorder(position: position)
    // A new one each time: it sees what was written since.
    var reader = try LogRecovery(store, chainStart: chainStart, base: bases)
    var applied = 0
    let effortEnd = replay.effort + Self.effortMax
    while recorder.run.items.count < count, applied < 8 * count {
      let batch = try reader.next()
      if let damage = reader.report.damages.first { throw ReplayFailure(description: "it is damaged: \(damage)") }
      guard let batch, batch.firstKey <= final else {
        // Nothing that is final comes before what is read later.
        let end = OrderKey(stamp: final.stamp, origin: OriginIndex(final.origin.value + 1))
        let isAtEnd = try replay.apply(below: end, effortEnd: effortEnd, &recorder)
        return (recorder.run, isAtEnd)
      }
      // The next step reads this batch again.
      guard try replay.apply(below: batch.firstKey, effortEnd: effortEnd, &recorder) else { break }
      try replay.add(batch, &recorder)
      bases.advance(past: batch)
      applied += batch.entries.count
    }
    return (recorder.run, false)
  }

  /// Records the effects of the entries after a given position.
  private struct Recorder: HistoryObserver {
    let position: OrderKey
    var run = AppliedRun()

    mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) {
      guard OrderKey(stamp: entry.stamp, origin: dot.origin) > position else { return }
      run.append(dot: dot, entry: entry, events: events)
    }
  }
}

/// Why the history tables cannot be derived from the log yet.
struct ReplayFailure: Error, CustomStringConvertible {
  let description: String
}
