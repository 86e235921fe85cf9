import EventLog
import Gossip
import Primitives

/// This node's cluster time, and the timestamps that it assigns.
struct NodeClock: Sendable {
  /// The time according to most members.
  var median: MedianClock
  private var stamps = HybridClock()
  /// The reading of this node's own clock.
  private(set) var ownMilliseconds: UInt64 = 0
  /// The time that this node uses in the current step.
  private(set) var now = LogicalTime(wallMilliseconds: 0, monotonicMicroseconds: 0)
  /// After a restart, timestamps must be above this ceiling, because the previous run may have promised up to it.
  private let ceiling: Stamp
  private(set) var isPastCeiling = false
  private let seam: Seam

  /// - Parameter ceiling: the durable promise limit of the last run.
  init(ceiling: Stamp, seam: Seam) {
    self.seam = seam
    self.ceiling = ceiling
    // The ceiling was that far ahead of this node's timestamps and promises, which track its time closely.
    let promised = ceiling.milliseconds - min(ceiling.milliseconds, Commits.ceilingAheadMilliseconds)
    median = MedianClock(promisedMilliseconds: seam(.promisedTime, promised))
  }

  /// A step begins.
  mutating func show(_ clocks: LogicalTime) {
    ownMilliseconds = clocks.wallMilliseconds
    now = seam(.time, median.time(clocks), with: clocks)
  }

  /// The clock reading that this node sends to the others.
  var reading: ClockReading {
    let own = LogicalTime(wallMilliseconds: ownMilliseconds, monotonicMicroseconds: now.monotonicMicroseconds)
    return seam(.clockReading, median.reading(own))
  }

  // MARK: Ceiling

  private var isBeyondCeiling: Bool { median.isSet && now.wallMilliseconds > ceiling.milliseconds }

  mutating func begin() { isPastCeiling = isBeyondCeiling }

  mutating func checkCeiling() { isPastCeiling = isPastCeiling || isBeyondCeiling }

  /// The ceiling was promised under another name, which binds this node no more.
  mutating func forgetCeiling() { isPastCeiling = true }

  /// How long the time still needs to pass the ceiling, in milliseconds.
  func untilCeiling(_ clocks: LogicalTime) -> UInt64 {
    let now = median.time(clocks).wallMilliseconds
    return isPastCeiling || ceiling.milliseconds < now ? 0 : ceiling.milliseconds - now
  }

  // MARK: Stamps

  /// The newest timestamp that this node has assigned, promised or seen.
  var last: Stamp { stamps.last }

  /// Returns a timestamp later than all previous ones.
  mutating func next() -> Stamp { stamps.next(nowMilliseconds: now.wallMilliseconds) }

  /// The timestamp that would be assigned next, later than `target` unless that is too far ahead. `merge` it to assign
  /// it.
  func proposal(after target: Stamp = .zero) -> Stamp {
    var next = stamps
    if !isTooFarAhead(target) { next.merge(target) }
    return next.next(nowMilliseconds: now.wallMilliseconds)
  }

  /// No later timestamp will be at or below the result.
  mutating func promise() -> Stamp { stamps.advance(nowMilliseconds: now.wallMilliseconds) }

  /// Whether a promise would reach this timestamp.
  func reaches(_ stamp: Stamp) -> Bool {
    var next = stamps
    return stamp <= next.advance(nowMilliseconds: now.wallMilliseconds)
  }

  /// Makes the next timestamp later than this one.
  mutating func merge(_ stamp: Stamp) { stamps.merge(stamp) }

  /// Whether a timestamp is too far ahead of this node's time to be accepted yet.
  func isTooFarAhead(_ stamp: Stamp) -> Bool {
    HybridClock.isQuarantined(stamp, nowMilliseconds: now.wallMilliseconds)
  }

  /// Resets the clock for a new origin, which must not start from timestamps that no other node accepts.
  mutating func dropUnbelieved() { if isTooFarAhead(last) { stamps = HybridClock() } }
}
