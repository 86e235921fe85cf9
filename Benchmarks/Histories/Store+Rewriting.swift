import EventLog
import OrderBook
import Primitives
import Storage

extension StoreReader {
  /// The index entry of every stored batch, by origin and first sequence.
  func batchPositions() throws -> [(origin: OriginIndex, place: BatchLocation)] {
    try origins().flatMap { origin in try places(of: origin, after: 0, max: .max).map { (origin, $0) } }
  }

  func fill(_ number: UInt64) throws -> StoredFill? { try fills(from: number, count: 1).first { $0.number == number } }
}

extension FaultInjector {
  /// Replaces the rows of the same origin and first sequence.
  func replaceRows(_ rows: [LogRow]) throws { try edit(rows.map(Self.deletion).joined(), inserting: rows) }

  func removeRow(_ row: LogRow) throws { try edit(Self.deletion(of: row)) }

  private static func deletion(of row: LogRow) -> String {
    "DELETE FROM log WHERE origin = \(row.origin) AND first_sequence = \(row.firstSequence);"
  }
}
