import EventLog
import Primitives

extension Store {
  /// Makes a read-only store see the file as it is now, until it is closed. A running node cannot truncate its
  /// write-ahead log meanwhile.
  package func freeze() throws(StoreError) {
    try database.run("BEGIN")
    try load()
  }

  /// Runs `body` while SQLite keeps its temporary files in a directory, in the whole process. They grow as large as a
  /// table, and a container may have no other place for them.
  package static func withTemporaryFiles<Value>(in directory: String, _ body: () throws -> Value) throws -> Value {
    settings
    let database = try SQLiteConnection(":memory:")
    try? database.execute("PRAGMA temp_store_directory = '\(directory.replacing("'", with: "''"))'")
    defer { try? database.execute("PRAGMA temp_store_directory = ''") }
    return try body()
  }

  /// The first and the last sequence of an origin's last batch that begins at or before a stamp. Without such a batch,
  /// both are where the stored log begins.
  /// - Complexity: O(later batches).
  package func lastBatch(
    of origin: OriginIndex, through stamp: Stamp
  ) throws(StoreError) -> (first: UInt64, last: UInt64) {
    let base = logBases[origin]?.head.sequence ?? 0
    return try database.first(
      """
      SELECT first_sequence, last_sequence FROM log
      WHERE origin = ? AND first_stamp <= ? ORDER BY first_sequence DESC LIMIT 1
      """, [origin, Int64(clamping: stamp.value)]
    ) { ($0.bits(0), $0.bits(1)) } ?? (base, base)
  }
}

/// Counts a file's orders and transfers: those in its tables, and in small steps those that only its log has.
package struct CommandTally {
  private static let batchesAtOnce = 64

  package private(set) var orders: UInt64
  /// A repeated transfer counts again while the tables lack it.
  package private(set) var transfers: UInt64
  private let store: Store
  private let logEnd: Stamp
  /// For each log that is left, the sequence after which its next batch begins.
  private var places: [(origin: OriginIndex, after: UInt64)] = []

  package init(_ store: Store, logThrough logEnd: Stamp) throws(StoreError) {
    (self.store, self.logEnd) = (store, logEnd)
    orders = store.counts().orders
    transfers = UInt64(try store.database.integer("SELECT count(*) FROM transfers") ?? 0)
    for origin in store.origins() {
      places.append((origin, max(try store.lastBatch(of: origin, through: store.auditPosition.stamp).first, 1) - 1))
    }
  }

  /// - Returns: false if everything is counted.
  package mutating func step() throws(StoreError) -> Bool {
    guard let (origin, after) = places.popLast() else { return false }
    let rows = try store.logRows(of: origin, after: after, max: Self.batchesAtOnce).prefix { $0.firstStamp <= logEnd }
    if rows.count == Self.batchesAtOnce, let last = rows.last { places.append((origin, last.firstSequence)) }
    for row in rows {
      // Damage is a matter for verification.
      guard let sealed = row.sealed, let batch = try? Batch.decode(sealed, previous: .zero, store.sha) else { continue }
      for entry in batch.entries where OrderKey(stamp: entry.stamp, origin: origin) > store.auditPosition {
        if case .command(.order) = entry.payload { orders += 1 }
        if case .command(.transfer) = entry.payload { transfers += 1 }
      }
    }
    return true
  }
}
