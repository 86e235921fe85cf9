import DequeModule
import EventLog
import Primitives

/// Records when and through which peer batches arrived, when stamps became final, and what was rolled back. Order
/// traces read it.
///
/// Kept for an hour of this node's own clock, or as much of it as there is room for. It says what happened at this
/// node, differs from node to node, and nothing depends on it.
public struct ArrivalHistory: Sendable {
  public static let keptMilliseconds: UInt64 = 3_600_000
  /// 40 bytes each.
  public static let arrivalsMax = 262_144
  /// 16 bytes each.
  static let finalsMax = 393_216
  static let rollbacksMax = 16_384
  /// Final stamps are noted this often: so late a moment may be told.
  static let finalMilliseconds: UInt64 = 10

  /// A batch that came.
  public struct Arrival: Hashable, Sendable {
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

  private var arrivals: Deque<Arrival> = []
  private var finals: Deque<(stamp: Stamp, milliseconds: UInt64)> = []
  private var rollbacks: Deque<Rollback> = []
  private var ends: [OriginIndex: UInt64] = [:]

  public init() {}

  // MARK: Writing

  mutating func note(_ batch: Batch, from source: OriginIndex?, _ milliseconds: UInt64) {
    while let first = arrivals.first, arrivals.count >= Self.arrivalsMax || isOld(first.milliseconds, milliseconds) {
      arrivals.removeFirst()
    }
    arrivals.append(
      Arrival(
        origin: batch.origin, firstSequence: batch.firstSequence, lastSequence: batch.lastSequence, source: source,
        milliseconds: milliseconds))
  }

  mutating func noteFinal(_ stamp: Stamp, _ milliseconds: UInt64) {
    // After a start nothing is known to be final, and a moment later all that was final long before.
    guard stamp > .zero else { return }
    if let last = finals.last {
      guard stamp > last.stamp else { return }
      // A clock may be set back.
      let passed = milliseconds > last.milliseconds ? milliseconds - last.milliseconds : 0
      guard passed >= Self.finalMilliseconds || milliseconds < last.milliseconds else { return }
    }
    while let first = finals.first, finals.count >= Self.finalsMax || isOld(first.milliseconds, milliseconds) {
      finals.removeFirst()
    }
    finals.append((stamp, milliseconds))
  }

  mutating func noteRollback(first: OrderKey, last: OrderKey, depth: Int, _ milliseconds: UInt64) {
    while let oldest = rollbacks.first,
      rollbacks.count >= Self.rollbacksMax || isOld(oldest.milliseconds, milliseconds)
    { rollbacks.removeFirst() }
    rollbacks.append(Rollback(first: first, last: last, depth: UInt64(depth), milliseconds: milliseconds))
  }

  /// A view has closed or sealed a log. The first such view after `openIn` counts.
  mutating func noteEnd(of origin: OriginIndex, view: UInt64, openIn: UInt64) {
    if ends[origin] ?? 0 <= openIn { ends[origin] = view }
  }

  private func isOld(_ then: UInt64, _ now: UInt64) -> Bool { now > then && now - then > Self.keptMilliseconds }

  // MARK: Reading

  /// How the entry came here; nil if that is not known any more.
  /// - Complexity: O(batches kept).
  public func arrival(of dot: Dot) -> Arrival? {
    arrivals.last { $0.origin == dot.origin && $0.firstSequence <= dot.sequence && dot.sequence <= $0.lastSequence }
  }

  /// The view that ended a log; nil if that was before this node was started, or never.
  public func end(of origin: OriginIndex) -> UInt64? { ends[origin] }

  /// When this stamp had become final here, 10 ms late at most; nil if that is not known any more, or not yet.
  /// - Complexity: O(log finals).
  public func finalMilliseconds(of stamp: Stamp) -> UInt64? {
    let low = finals.indices.firstInOrder { finals[$0].stamp >= stamp }
    // Below the oldest that is kept it may have been any time.
    guard low < finals.count, low > 0 || finals[0].stamp == stamp else { return nil }
    return finals[low].milliseconds
  }

  /// Rollbacks that undid the entry with this key, oldest first.
  public func rollbacks(of key: OrderKey) -> [Rollback] {
    rollbacks.filter { !(key < $0.first) && !($0.last < key) }
  }
}
