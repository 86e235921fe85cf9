import Gossip
import Membership
import Primitives

/// Computes cluster time from the median of the members' clocks. With three or more clocks, one wrong clock harms no
/// node, not even its own.
///
/// Every heartbeat carries its sender's clock reading. This node extrapolates each reading with its monotonic clock,
/// and takes the median of all members' clocks, including its own. It then uses its own clock, clamped to within 250 ms
/// of that median. With an even number of clocks, the median is the whole interval between the middle two. So if two
/// clocks disagree, nobody can tell which is right, and each node follows its own.
///
/// If most clocks jump backwards together, as when nodes share one clock, this node's time does not go back. It
/// advances at half speed until the clocks have caught up. Otherwise all earlier timestamps and promises would lie in
/// the future for every node, and no node's orders would be trusted.
///
/// A node that starts in that period has not seen the jump, and a node that was briefly away has seen it late. So every
/// heartbeat also carries its sender's cluster time, and a node keeps its time within 250 ms of the majority's.
///
/// Only raw clock readings determine the time. Timestamps and promises follow a clock that is ahead. If they counted,
/// that clock would hear its own echo from the other nodes, and would pull all of them ahead step by step.
///
/// Source: `docs/internals/protocol.md`.
struct MedianClock: Sendable {
  static let reachMilliseconds: Int64 = 250
  /// Clocks that went back together are as far apart as this at most.
  private static let togetherMilliseconds: Int64 = 1_000
  /// The length of a sampling window. A delayed message shows an old time, so use the maximum over the last two
  /// windows.
  static let spanMicroseconds: UInt64 = 1_000_000
  /// A reading that has been extrapolated for longer than this no longer counts.
  static let memoryMicroseconds: UInt64 = 600_000_000

  /// A time that some node has already used. It keeps advancing at no less than half speed.
  private struct Held: Sendable {
    /// By how many milliseconds it was ahead of the monotonic clock here.
    var ahead: Int64
    var microseconds: UInt64

    func ahead(_ now: LogicalTime) -> Int64 {
      ahead - Int64((now.monotonicMicroseconds - min(microseconds, now.monotonicMicroseconds)) / 2_000)
    }
  }

  private struct Sample: Sendable {
    var origin: OriginIndex
    var heardMicroseconds: UInt64
    var spanStartMicroseconds: UInt64
    /// By how many milliseconds its clock is ahead of the monotonic one here: highest of this span, and of the last.
    var highest: Int64
    var before: Int64?
    /// The time that it went by when it was heard last.
    var time: Held
    var ahead: Int64 { max(highest, before ?? highest) }
  }

  /// The members' samples, ascending.
  private var samples: [Sample] = []
  private var spareClocks = Spare<Int64>()
  private var spareTimes = Spare<Int64>()
  private var isDirty = false
  private var majoritySinceMicroseconds: UInt64?
  private var updatedMicroseconds: UInt64 = 0
  /// The range of offsets from the local monotonic clock, in milliseconds, within which this node's clock counts; nil
  /// for any offset. A held time counts as well.
  private var ahead: ClosedRange<Int64>?
  /// The lower one of these before most clocks went back.
  private var held: Held?
  /// A lower bound on this node's time when it was started.
  private var promised: Held?
  private let promisedMilliseconds: UInt64
  private var isSinking = false
  /// After a start, of three members two may show different times: the third is waited for as long as this.
  static let thirdMicroseconds: UInt64 = 500_000
  /// Whether this node has heard from a majority since it started. Until then, it neither promises nor assigns
  /// timestamps.
  private(set) var isSet = false

  /// - Parameter promisedMilliseconds: what this node's time had come to when it ran last; 0 if it never did.
  init(promisedMilliseconds: UInt64 = 0) { self.promisedMilliseconds = promisedMilliseconds }

  /// A member's clock, as it has just said.
  mutating func hear(_ origin: OriginIndex, _ clock: ClockReading, _ now: LogicalTime) {
    let micros = now.monotonicMicroseconds
    let ahead = Int64(clock.wallMilliseconds) - Int64(micros / 1_000)
    let time = Held(ahead: ahead + clock.leadMilliseconds, microseconds: micros)
    isDirty = true
    let index = samples.firstIndex { $0.origin >= origin } ?? samples.count
    guard index < samples.count, samples[index].origin == origin else {
      return samples.insert(
        Sample(origin: origin, heardMicroseconds: micros, spanStartMicroseconds: micros, highest: ahead, time: time),
        at: index)
    }
    if micros >= samples[index].spanStartMicroseconds + Self.spanMicroseconds {
      // However old it is: the first heartbeats after a pause or in a collector's turn may all have waited for long.
      samples[index].before = samples[index].highest
      samples[index].highest = ahead
      samples[index].spanStartMicroseconds = micros
    } else {
      samples[index].highest = max(samples[index].highest, ahead)
    }
    samples[index].heardMicroseconds = micros
    samples[index].time = time
  }

  /// A member continues as a new origin. Without its reading, a wrong clock would be one of two until it is heard.
  mutating func renew(_ old: OriginIndex, as new: OriginIndex) {
    guard let index = samples.firstIndex(where: { $0.origin == old }), !samples.contains(where: { $0.origin == new })
    else { return }
    samples[index].origin = new
    samples = samples.sorted(on: \.origin)
  }

  /// Recomputes the median, if something was heard.
  /// - Parameter now: what this node's own clocks show.
  /// - Complexity: O(members · log members).
  mutating func update(_ view: View, me: OriginIndex?, _ now: LogicalTime) {
    if promised == nil, promisedMilliseconds > 0 {
      let passed = Int64(now.monotonicMicroseconds / 1_000)
      promised = Held(ahead: Int64(promisedMilliseconds) - passed, microseconds: now.monotonicMicroseconds)
    }
    if view.members.count == 1, me != nil { isSet = true }
    if !isSet, let since = majoritySinceMicroseconds, now.monotonicMicroseconds >= since + Self.thirdMicroseconds {
      isSet = true
    }
    guard
      isDirty || isSinking || view.members.count == 1
        || now.monotonicMicroseconds >= updatedMicroseconds + Self.memoryMicroseconds / 10
    else { return }
    isDirty = false
    updatedMicroseconds = now.monotonicMicroseconds
    samples.removeAll { sample in
      !view.contains(sample.origin) || now.monotonicMicroseconds >= sample.heardMicroseconds + Self.memoryMicroseconds
    }
    samples.removeAll { $0.origin == me }
    var (clocks, times) = (spareClocks.take(), spareTimes.take())
    defer {
      spareClocks.keep(&clocks)
      spareTimes.keep(&times)
    }
    for sample in samples {
      clocks.append(sample.ahead)
      times.append(sample.time.ahead(now))
    }
    if me != nil {
      let own = Int64(clamping: now.wallMilliseconds) - Int64(now.monotonicMicroseconds / 1_000)
      clocks.append(own)
      let isDecisive = clocks.count == view.majority && (samples.count > 1 || view.members.count == 2)
      times.append(ownTime(own, isDecisive: isDecisive, now))
    }
    guard clocks.count >= view.majority else { return ahead = nil }
    majoritySinceMicroseconds = majoritySinceMicroseconds ?? now.monotonicMicroseconds
    if clocks.count >= min(3, view.members.count) { isSet = true }
    clocks.sort()
    times.sort()
    let lowest = clocks[(clocks.count - 1) / 2] - Self.reachMilliseconds
    // A correct clock shows this too, even if the wrong clocks (no more than are tolerated) were heard first.
    let wrongMax = view.members.count - view.majority
    let index = min((clocks.count - 1) / 2, clocks.count - 1 - wrongMax)
    let sure = clocks[index] - Self.reachMilliseconds
    let agreed = times[index] - Self.reachMilliseconds...times[times.count - 1 - index] + Self.reachMilliseconds
    let kept = held?.ahead(now) ?? sure
    let least = max(sure, min(max(kept, agreed.lowerBound), agreed.upperBound))
    isSinking = sure < least
    if !isSinking || least != kept { held = Held(ahead: least, microseconds: now.monotonicMicroseconds) }
    ahead = lowest...clocks[clocks.count / 2] + Self.reachMilliseconds
  }

  /// This node's own time, comparable to the times that the others report.
  ///
  /// A node whose clock is behind what it promised before a restart knows that clocks have gone back, but not how long
  /// it was away. If there is no majority without it, it trusts the peers whose clocks went back with its own. It takes
  /// the lowest time, since one clock may be wrong. It trusts a single clock only if there is no other.
  /// - Parameter isDecisive: no more than a majority is heard, this node included.
  private func ownTime(_ clock: Int64, isDecisive: Bool, _ now: LogicalTime) -> Int64 {
    let kept = max(clock, held?.ahead(now) ?? clock)
    guard let promised = promised?.ahead(now), promised > clock + Self.reachMilliseconds else { return kept }
    let known = max(kept, promised)
    guard isDecisive else { return known }
    let near = samples.filter { abs($0.ahead - clock) <= Self.togetherMilliseconds }
    return max(known, near.map { $0.time.ahead(now) }.min() ?? known)
  }

  /// The reading that this node sends to the others.
  /// - Parameter now: what its own clocks show.
  func reading(_ now: LogicalTime) -> ClockReading {
    let passed = Int64(now.monotonicMicroseconds / 1_000)
    let wall = min(now.wallMilliseconds, ClockReading.wallMillisecondsMax)
    // Before it has heard enough of the others, it knows its clock and its own promise.
    let known = max(Int64(wall), promised.map { passed + $0.ahead(now) } ?? 0)
    let time = isSet ? Int64(clamping: time(now).wallMilliseconds) : known
    return ClockReading(
      wallMilliseconds: wall, leadMilliseconds: min(time, Int64(ClockReading.wallMillisecondsMax)) - Int64(wall))
  }

  /// The time that this node goes by.
  func time(_ now: LogicalTime) -> LogicalTime {
    guard let ahead else { return now }
    let passed = Int64(now.monotonicMicroseconds / 1_000)
    let wall = Int64(clamping: now.wallMilliseconds)
    let least = max(ahead.lowerBound, held?.ahead(now) ?? ahead.lowerBound)
    let time = min(max(wall, passed + least), passed + max(ahead.upperBound, least))
    return LogicalTime(wallMilliseconds: UInt64(max(0, time)), monotonicMicroseconds: now.monotonicMicroseconds)
  }
}
