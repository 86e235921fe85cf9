import EventLog
import OrderBook
import Primitives
import Replica
import Storage

/// Finds the fills that a copy's log leads to after the last timestamp that the copy knows to be final.
///
/// An earlier entry of another writer may be missing there. So customers may have seen such a fill as final under its
/// number, or another fill under that number, and the copy cannot tell which.
struct UnprovenFills: HistoryObserver {
  private let final: Stamp
  private(set) var count: UInt64 = 0
  /// The number of the last fill before them.
  private(set) var proven: UInt64 = 0
  /// The last point before the first of them that splits no batch, and the number of fills up to there.
  private(set) var cut: (stamp: Stamp, fills: UInt64) = (.zero, 0)

  /// Replays the log from the newest snapshot on, without the batches that end after `limit`.
  init(_ file: NodeFile, final: Stamp, through limit: Stamp) throws {
    self.final = final
    var replay = try file.replay(
      from: try file.store.snapshots.last.map { try file.store.snapshot($0) }, finalThrough: .zero)
    var cursor = try file.logCursor(from: replay.bases)
    var newest = Stamp.zero
    while let batch = try cursor.next() {
      guard batch.lastStamp <= limit, batch.origin.int < file.origins.count else { continue }
      try replay.add(batch, &self)
      if count == 0, batch.firstStamp > newest { cut = (Stamp(batch.firstStamp.value - 1), replay.fills) }
      newest = max(newest, batch.lastStamp)
    }
    try replay.finish(&self)
    proven = replay.fills - count
  }

  mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) {
    guard entry.stamp > final else { return }
    for case .filled in events { count += 1 }
  }
}
