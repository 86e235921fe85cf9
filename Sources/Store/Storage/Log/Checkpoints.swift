import EventLog
import Primitives

/// A row of the table `checkpoints`, as it was read. The row may be corrupted.
public struct CheckpointRow: Hashable, Sendable {
  public var number: UInt64
  /// The stored hash; nil if it is invalid.
  public var hash: Hash256?
  /// Built from the other columns, with a computed hash; nil if one of them is invalid.
  public var checkpoint: Checkpoint?
  /// Whether the stored hash matches the other columns.
  public var isSound: Bool { checkpoint != nil && checkpoint?.hash == hash }
}

/// The table `checkpoints`: what a replica's `CheckpointList` keeps.
extension StoreReader {
  /// All rows, by rising number, whether or not they are what was written.
  /// - Complexity: O(rows), a few hundred at most in a file that a node wrote.
  public func checkpoints() throws(StoreError) -> [CheckpointRow] {
    try database.rows("\(StoreSchema.checkpoints.select) ORDER BY number") { select in
      var row = CheckpointRow(number: select.bits(0), hash: select.hash(1), checkpoint: nil)
      if row.number > 0, let previous = select.hash(2), let book = select.hash(3), let log = select.hash(4),
        let fills = select.hash(5)
      {
        row.checkpoint = Checkpoint(
          number: row.number, previous: previous, bookHash: book, logHash: log, fillsHash: fills,
          fills: select.bits(6), sha)
      }
      return row
    }
  }
}

extension StoreLog {
  func loadCheckpoints() throws(StoreError) {
    checkpointRows = try reader.checkpoints().map { ($0.number, $0.isSound ? $0.hash ?? .zero : .zero) }
  }

  /// After the transaction.
  func noteRows(_ list: CheckpointList) { checkpointRows = list.kept.map { ($0.number, $0.hash) } }

  /// Makes the table what `list` is: mostly one row more, and a few that are thinned out.
  /// - Complexity: O(kept).
  func replace(with list: CheckpointList) throws(StoreError) {
    let kept = Set(list.kept.map(\.hash))
    for row in checkpointRows where !kept.contains(row.hash) {
      try database.run("DELETE FROM checkpoints WHERE number = ?", [row.number])
    }
    let stored = Set(checkpointRows.map(\.hash))
    for checkpoint in list.kept where !stored.contains(checkpoint.hash) {
      try database.run(
        StoreSchema.checkpoints.insertOrReplace,
        [
          checkpoint.number, checkpoint.hash, checkpoint.previous, checkpoint.bookHash, checkpoint.logHash,
          checkpoint.fillsHash, checkpoint.fills,
        ])
    }
  }
}
