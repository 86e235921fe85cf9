import Primitives

/// Queries for how far the log and the history tables reach.
extension StoreReader {
  /// How many batches the log has, and how many are kept aside.
  public func batchCounts() throws(StoreError) -> (log: UInt64, aside: UInt64) {
    try database.first("SELECT (SELECT count(*) FROM log), (SELECT count(*) FROM void_log)") {
      ($0.bits(0), $0.bits(1))
    } ?? (0, 0)
  }

  /// The newest order of an origin that the derived tables know, by its sequence; nil if they know none.
  public func newestOrder(of origin: OriginIndex) throws(StoreError) -> UInt64? {
    let last = Dot(origin: origin, sequence: PackedDot.sequenceMax)
    let newest = try database.integer(
      "SELECT max(dot) FROM orders WHERE dot BETWEEN ? AND ?", [Dot(origin: origin, sequence: 0), last])
    return newest.flatMap { PackedDot.decode($0)?.sequence }
  }

  /// Whether the newest entry that the derived tables know is in its log.
  public func holdsNewestAudited() throws(StoreError) -> Bool {
    try database.integer(
      "SELECT 1 FROM log WHERE origin = ?1 AND first_stamp <= ?2 AND last_stamp >= ?2",
      [historyPosition.origin, historyPosition.stamp]) != nil
  }
}
