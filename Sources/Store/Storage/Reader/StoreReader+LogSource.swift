import EventLog
import Primitives

/// A position in a stored log. It reads as `LogRecovery` does, and throws the store's errors.
package struct LogCursor {
  private var recovery: LogRecovery<StoreReader>

  package var report: RecoveryReport { recovery.report }

  package init(
    _ store: StoreReader, own: OriginIndex? = nil, chainStart: (OriginIndex) -> Hash256, base: [LogBase]
  ) throws(StoreError) {
    do throws(LogRecoveryError<StoreError>) {
      recovery = try LogRecovery<StoreReader>(store, own: own, chainStart: chainStart, base: base, store.sha)
    } catch {
      throw Self.storeError(error)
    }
  }

  /// The next intact batch; nil when none is left.
  package mutating func next() throws(StoreError) -> Batch? {
    do throws(LogRecoveryError<StoreError>) { return try recovery.next() } catch { throw Self.storeError(error) }
  }

  private static func storeError(_ error: LogRecoveryError<StoreError>) -> StoreError {
    switch error {
    case .damagedOwnLog(let damage): .damagedOwnLog(damage)
    case .unknownEntry(let origin, let sequence, let detail):
      .unknownEntry(origin: origin, sequence: sequence, detail: detail)
    case .source(let error): error
    }
  }
}

extension StoreReader {
  /// Reads the log as `recover` does, but changes nothing.
  /// - Parameter body: returns false to stop.
  package func readLog(
    own: OriginIndex? = nil, chainStart: (OriginIndex) -> Hash256, base: [LogBase], _ body: (Batch) throws -> Bool
  ) throws -> RecoveryReport {
    var cursor = try LogCursor(self, own: own, chainStart: chainStart, base: base)
    while let batch = try cursor.next(), try body(batch) {}
    return cursor.report
  }

  /// Continues a scrub of the stored log.
  /// - Parameters:
  ///   - start: where an origin's log begins.
  ///   - isSigned: whether the author has signed a batch.
  ///   - bytesMax: roughly how much to read; at least one batch is read.
  /// - Throws: `StoreError` if the store cannot be read.
  public func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) throws(StoreError) -> [LogHole] {
    // In one transaction: the file is locked once, not for each row.
    let isReading = !database.isInTransaction
    if isReading { try database.run("BEGIN") }
    defer { if isReading { try? database.run("COMMIT") } }
    return try scrubber.step(self, start: start, end: { heads[$0] }, isSigned: isSigned, bytesMax: bytesMax, sha)
  }
}

/// The table `log`, unchecked.
extension StoreReader: LogSource {
  public typealias Failure = StoreError

  /// Ascending.
  public func origins() -> [OriginIndex] { heads.keys.sorted() }

  public func places(of origin: OriginIndex, after sequence: UInt64, max: Int) throws(StoreError) -> [BatchLocation] {
    let row = try database.statement(
      """
      SELECT rowid, first_sequence, first_stamp FROM log INDEXED BY log_by_origin
      WHERE origin = ?1 AND first_sequence > ?2 ORDER BY first_sequence
      """)
    defer { row.reset() }
    _ = origin.bind(to: row.handle, at: 1)
    _ = Int64(clamping: sequence).bind(to: row.handle, at: 2)
    var places: [BatchLocation] = []
    while places.count < max, try row.step() {
      if places.isEmpty { places.reserveCapacity(min(max, 64)) }
      places.append(BatchLocation(row: row.int(0), firstSequence: row.bits(1), firstStamp: row.stamp(2)))
    }
    return places
  }

  public func row(_ place: BatchLocation) throws(StoreError) -> LogRow? {
    let row = try database.statement(Self.rowSQL)
    defer { row.reset() }
    _ = place.row.bind(to: row.handle, at: 1)
    return try row.step() ? LogRow(row) : nil
  }

  private static let rowSQL = "SELECT \(LogRow.columns) FROM log WHERE rowid = ?"

  public func extent(
    of origin: OriginIndex, from sequence: UInt64
  ) throws(StoreError) -> (batches: Int, entries: UInt64) {
    try database.first(
      """
      SELECT count(*), coalesce(max(last_sequence) - ?2 + 1, 0) FROM log WHERE origin = ?1 AND first_sequence >= ?2
      """, [origin, Int64(clamping: sequence)]
    ) { (Int($0.int(0)), UInt64(clamping: $0.int(1))) } ?? (0, 0)
  }
}
