import EventLog
import Primitives

/// A node's diagnostic record of when each batch arrived and from which peer, when timestamps became final, and which
/// entries were rolled back. Order traces read it.
///
/// Records are evicted as new ones arrive, once they are an hour old by this node's clock or exceed their size limit.
/// They describe only this node and differ from node to node. The protocol does not depend on them.
public struct ArrivalHistory: Sendable {
  public static let keptMilliseconds: UInt64 = 3_600_000
  public static let arrivalsMax = 262_144
  static let finalsMax = 393_216
  static let rollbacksMax = 16_384
  /// The timestamp up to which entries are final is sampled at most once in this interval. So the time at which an
  /// entry is reported to have become final may be this much late.
  static let finalMilliseconds: UInt64 = 10

  /// The arrival of one batch at this node.
  public struct Arrival: Equatable, Sendable {
    public var origin: OriginIndex
    public var firstSequence: UInt64
    public var lastSequence: UInt64
    /// The member that delivered the batch. Nil for this node's own batches, and if the sender has no member id. If
    /// several peers delivered batches of one log in the same event-loop iteration, all are attributed to the last
    /// peer.
    public var source: OriginIndex?
    /// The arrival time by this node's clock, in milliseconds since 1970.
    public var milliseconds: UInt64
  }

  /// A range of applied entries that were rolled back because an earlier entry arrived late or a log was truncated.
  /// Other rollbacks, such as those for a checkpoint, are not recorded.
  public struct Rollback: Hashable, Sendable {
    /// The sort key of the first entry that was rolled back.
    public var first: OrderKey
    public var last: OrderKey
    public var depth: UInt64
    public var milliseconds: UInt64
  }

  private var arrivals = TimedRows(columns: 5, rowsMax: arrivalsMax, keptMilliseconds: keptMilliseconds)
  /// Samples of the final frontier. Each row holds the local time and the timestamp up to which entries were final.
  private var finals = TimedRows(columns: 2, rowsMax: finalsMax, keptMilliseconds: keptMilliseconds)
  private var rollbacks = TimedRows(columns: 6, rowsMax: rollbacksMax, keptMilliseconds: keptMilliseconds)
  private var ends: [OriginIndex: UInt64] = [:]

  public init() {}

  // MARK: Writing

  mutating func recordArrival(_ batch: Batch, from source: OriginIndex?, _ milliseconds: UInt64) {
    let arrival = Arrival(
      origin: batch.origin, firstSequence: batch.firstSequence, lastSequence: batch.lastSequence, source: source,
      milliseconds: milliseconds)
    arrivals.append(arrival.row)
  }

  mutating func recordFinal(_ stamp: Stamp, _ milliseconds: UInt64) {
    // Right after startup the final timestamp is zero, although older entries became final long ago. Do not record it.
    guard stamp > .zero else { return }
    if let last = finals.blocks.last?.last {
      guard stamp.value > last[1] else { return }
      // Limit the sampling rate, unless the clock has been set back.
      guard milliseconds < last[0] || milliseconds - last[0] >= Self.finalMilliseconds else { return }
    }
    finals.append(TimedRows.Row(milliseconds, stamp.value, 0, 0, 0, 0, 0, 0))
  }

  mutating func recordRollback(first: OrderKey, last: OrderKey, depth: Int, _ milliseconds: UInt64) {
    rollbacks.append(Rollback(first: first, last: last, depth: UInt64(depth), milliseconds: milliseconds).row)
  }

  /// Records that `view` ended an origin's log, temporarily or for good. `openIn` is the last view in which the log was
  /// open. An end that is already recorded is replaced only if the log has been reopened since.
  mutating func recordEnd(of origin: OriginIndex, view: UInt64, openIn: UInt64) {
    if ends[origin] ?? 0 <= openIn { ends[origin] = view }
  }

  // MARK: Reading

  /// When and from which member the entry with this id arrived. Nil if its record is no longer kept.
  /// - Complexity: O(batches kept).
  public func arrival(of dot: Dot) -> Arrival? {
    for block in arrivals.blocks.reversed() {
      let found = arrivals.rows(of: block).lazy.map(Arrival.init(row:)).last {
        $0.origin == dot.origin && $0.firstSequence <= dot.sequence && dot.sequence <= $0.lastSequence
      }
      if let found { return found }
    }
    return nil
  }

  /// The number of the view that last closed an origin's log to further entries, even if the log was reopened later.
  /// Nil if no view has closed the log since this node started.
  public func end(of origin: OriginIndex) -> UInt64? { ends[origin] }

  /// The local time of the first sample in which this timestamp was final. Samples are at least 10 ms apart. Nil if no
  /// sample covers the timestamp yet, or if its record is no longer kept.
  /// - Complexity: O(log finals).
  public func finalMilliseconds(of stamp: Stamp) -> UInt64? {
    let block = finals.blocks.indices.firstInOrder { finals.blocks[$0].last[1] >= stamp.value }
    guard block < finals.blocks.count else { return nil }
    let rows = finals.rows(of: finals.blocks[block])
    guard let position = rows.firstIndex(where: { $0[1] >= stamp.value }) else { return nil }
    // If the timestamp is below the oldest remaining sample, the time at which it became final is unknown.
    return block > 0 || position > 0 || rows[0][1] == stamp.value ? rows[position][0] : nil
  }

  /// The recorded rollbacks whose range covers this sort key, oldest first. Some may predate the entry's arrival.
  public func rollbacks(of key: OrderKey) -> [Rollback] {
    rollbacks.blocks.flatMap { block in
      rollbacks.rows(of: block).map(Rollback.init(row:)).filter { !(key < $0.first) && !($0.last < key) }
    }
  }
}

extension ArrivalHistory.Arrival {
  var row: TimedRows.Row {
    let source = source.map { UInt64($0.value) + 1 } ?? 0
    return TimedRows.Row(
      milliseconds, UInt64(origin.value), firstSequence, lastSequence &- firstSequence, source, 0, 0, 0)
  }

  fileprivate init(row: TimedRows.Row) {
    self.init(
      origin: OriginIndex(column: row[1]), firstSequence: row[2], lastSequence: row[2] &+ row[3],
      source: row[4] == 0 ? nil : OriginIndex(column: row[4] - 1), milliseconds: row[0])
  }
}

extension ArrivalHistory.Rollback {
  fileprivate var row: TimedRows.Row {
    TimedRows.Row(
      milliseconds, first.stamp.value, UInt64(first.origin.value), last.stamp.value, UInt64(last.origin.value), depth,
      0, 0)
  }

  fileprivate init(row: TimedRows.Row) {
    self.init(
      first: OrderKey(stamp: Stamp(row[1]), origin: OriginIndex(column: row[2])),
      last: OrderKey(stamp: Stamp(row[3]), origin: OriginIndex(column: row[4])), depth: row[5], milliseconds: row[0])
  }
}

extension OriginIndex {
  fileprivate init(column: UInt64) { self.init(UInt32(truncatingIfNeeded: column)) }
}
