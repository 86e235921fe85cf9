import EventLog
import Primitives

/// Queries for verification and repair.
extension Store {
  /// Rows of an origin's log, by first sequence, whatever they hold.
  /// - Parameters:
  ///   - sequence: first sequences are above it.
  ///   - max: so many at most.
  /// - Complexity: O(log batches + bytes).
  public func logRows(
    of origin: OriginIndex, after sequence: UInt64, max: Int
  ) throws(StoreError) -> [LogRow] {
    try database.rows(
      "SELECT \(LogRow.columns) FROM log WHERE origin = ? AND first_sequence > ? ORDER BY first_sequence LIMIT ?",
      [origin, Int64(clamping: sequence), max]
    ) { LogRow($0) }
  }

  /// Like `batches`, but returns the batches before a damaged one: together with a peer's they may complete a log.
  public func soundBatches(
    of origin: OriginIndex, from sequence: UInt64, through: UInt64? = nil, bytesMax: Int
  ) throws(StoreError) -> [SealedBatch] {
    do throws(StoreError) {
      return try batches(of: origin, from: sequence, through: through, bytesMax: bytesMax)
    } catch {
      guard case .damagedBatch(let damage) = error, damage.sequence > sequence else { throw error }
      return try batches(of: origin, from: sequence, through: damage.sequence - 1, bytesMax: bytesMax)
    }
  }

  /// How many batches the log has, and how many are kept aside.
  public func batchCounts() throws(StoreError) -> (log: UInt64, aside: UInt64) {
    try database.first("SELECT (SELECT count(*) FROM log), (SELECT count(*) FROM void_log)") {
      ($0.bits(0), $0.bits(1))
    } ?? (0, 0)
  }

  /// The newest order of an origin that the derived tables know, by its sequence; nil if they know none.
  public func newestOrder(of origin: OriginIndex) throws(StoreError) -> UInt64? {
    let last = Dot(origin: origin, sequence: AuditDot.sequenceMax)
    let newest = try database.integer(
      "SELECT max(dot) FROM orders WHERE dot BETWEEN ? AND ?", [Dot(origin: origin, sequence: 0), last])
    return newest.flatMap { AuditDot.decode($0)?.sequence }
  }

  /// Whether the newest entry that the derived tables know is in its log.
  public func holdsNewestAudited() throws(StoreError) -> Bool {
    try database.integer(
      "SELECT 1 FROM log WHERE origin = ?1 AND first_stamp <= ?2 AND last_stamp >= ?2",
      [auditPosition.origin, auditPosition.stamp]) != nil
  }
}
