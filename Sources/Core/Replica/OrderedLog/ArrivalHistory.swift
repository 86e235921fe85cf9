import EventLog
import Primitives

/// Records when and through which peer batches arrived, when stamps became final, and what was rolled back. Order
/// traces read it.
///
/// Kept for an hour of this node's own clock, or as much of it as there is room for. It says what happened at this
/// node, differs from node to node, and nothing depends on it.
public struct ArrivalHistory: Sendable {
  public static let keptMilliseconds: UInt64 = 3_600_000
  public static let arrivalsMax = 262_144
  static let finalsMax = 393_216
  static let rollbacksMax = 16_384
  /// Final stamps are noted this often: so late a moment may be told.
  static let finalMilliseconds: UInt64 = 10

  /// A batch that came.
  public struct Arrival: Equatable, Sendable {
    public var origin: OriginIndex
    public var firstSequence: UInt64
    public var lastSequence: UInt64
    /// Over whom; nil for this node's own.
    public var source: OriginIndex?
    /// By this node's clock, since 1970.
    public var milliseconds: UInt64
  }

  /// Applied entries that were rolled back because an earlier one arrived.
  public struct Rollback: Hashable, Sendable {
    /// Key of the first entry that was rolled back.
    public var first: OrderKey
    public var last: OrderKey
    public var depth: UInt64
    public var milliseconds: UInt64
  }

  private var arrivals = TimedRows(columns: 5, rowsMax: arrivalsMax, keptMilliseconds: keptMilliseconds)
  /// Time and stamp.
  private var finals = TimedRows(columns: 2, rowsMax: finalsMax, keptMilliseconds: keptMilliseconds)
  private var rollbacks = TimedRows(columns: 6, rowsMax: rollbacksMax, keptMilliseconds: keptMilliseconds)
  private var ends: [OriginIndex: UInt64] = [:]

  public init() {}

  // MARK: Writing

  mutating func note(_ batch: Batch, from source: OriginIndex?, _ milliseconds: UInt64) {
    let arrival = Arrival(
      origin: batch.origin, firstSequence: batch.firstSequence, lastSequence: batch.lastSequence, source: source,
      milliseconds: milliseconds)
    arrivals.append(arrival.row)
  }

  mutating func noteFinal(_ stamp: Stamp, _ milliseconds: UInt64) {
    // After a start nothing is known to be final, and a moment later all that was final long before.
    guard stamp > .zero else { return }
    if let last = finals.blocks.last?.last {
      guard stamp.value > last[1] else { return }
      // A clock may be set back.
      guard milliseconds < last[0] || milliseconds - last[0] >= Self.finalMilliseconds else { return }
    }
    finals.append(TimedRows.Row(milliseconds, stamp.value, 0, 0, 0, 0, 0, 0))
  }

  mutating func noteRollback(first: OrderKey, last: OrderKey, depth: Int, _ milliseconds: UInt64) {
    rollbacks.append(Rollback(first: first, last: last, depth: UInt64(depth), milliseconds: milliseconds).row)
  }

  /// A view has closed or sealed a log. The first such view after `openIn` counts.
  mutating func noteEnd(of origin: OriginIndex, view: UInt64, openIn: UInt64) {
    if ends[origin] ?? 0 <= openIn { ends[origin] = view }
  }

  // MARK: Reading

  /// How the entry came here; nil if that is not known any more.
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

  /// The view that ended a log; nil if that was before this node was started, or never.
  public func end(of origin: OriginIndex) -> UInt64? { ends[origin] }

  /// When this stamp had become final here, 10 ms late at most; nil if that is not known any more, or not yet.
  /// - Complexity: O(log finals).
  public func finalMilliseconds(of stamp: Stamp) -> UInt64? {
    let block = finals.blocks.indices.firstInOrder { finals.blocks[$0].last[1] >= stamp.value }
    guard block < finals.blocks.count else { return nil }
    let rows = finals.rows(of: finals.blocks[block])
    guard let place = rows.firstIndex(where: { $0[1] >= stamp.value }) else { return nil }
    // Below the oldest that is kept it may have been any time.
    return block > 0 || place > 0 || rows[0][1] == stamp.value ? rows[place][0] : nil
  }

  /// Rollbacks that undid the entry with this key, oldest first.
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
