import Primitives

/// A hybrid logical clock. Each timestamp is later than all that it has issued or seen, and close to the node's time.
///
/// Source: `docs/internals/protocol.md`; Kulkarni et al., "Logical Physical Clocks", 2014.
public struct HybridClock: Sendable {
  /// The newest timestamp assigned, promised or merged.
  public private(set) var last: Stamp

  public init(last: Stamp = .zero) { self.last = last }

  /// Returns a timestamp later than all previous ones. A counter overflow carries into the milliseconds.
  /// - Parameter nowMilliseconds: the node's own time; may stand still or run backwards.
  public mutating func next(nowMilliseconds: UInt64) -> Stamp {
    precondition(last.value < UInt64.max, "stamps are used up")
    let physical = Stamp(milliseconds: min(nowMilliseconds, (1 << 48) - 1))
    last = max(Stamp(last.value + 1), physical)
    return last
  }

  /// Advances the clock without an entry. The result is a promise: every later timestamp will be above it.
  public mutating func advance(nowMilliseconds: UInt64) -> Stamp {
    let physical = Stamp(milliseconds: min(nowMilliseconds, (1 << 48) - 1))
    last = max(last, physical)
    return last
  }

  /// Whether a timestamp is too far ahead of this node's time to be accepted yet.
  public static func isQuarantined(_ stamp: Stamp, nowMilliseconds: UInt64) -> Bool {
    stamp.milliseconds > nowMilliseconds && stamp.milliseconds - nowMilliseconds > Limits.stampAheadMillisecondsMax
  }

  /// Merges another node's timestamp, so that the next local timestamp is later.
  /// - Precondition: the timestamp is not quarantined.
  public mutating func merge(_ stamp: Stamp) { last = max(last, stamp) }
}
