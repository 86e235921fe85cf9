import Primitives

/// Decides whether a node's final state is current, which means that it includes everything that was final on any node
/// two seconds ago.
///
/// If a recent timestamp becomes final, that proves it. But an idle cluster makes no timestamp final, and an overloaded
/// cluster only old ones. So indirect signs that the node is in sync with its peers count too. However, a node that was
/// paused reads old heartbeats as if they were new. So after an interruption, the signs count only once they have
/// persisted for a while. With neither proof nor signs, the node requests a proof: it waits for a recent timestamp to
/// become final.
///
/// All times other than timestamps are milliseconds of the monotonic clock.
/// - Source: `docs/internals/protocol.md`.
struct Freshness {
  static let ageMillisecondsMax: Int64 = 2_000
  /// From this age on the node asks for a proof. Idle members send four heartbeats meanwhile.
  private static let doubtMilliseconds: Int64 = 900
  /// A proof takes less than this in a healthy cluster, and so does reading a backlog of heartbeats.
  private static let settleMilliseconds: Int64 = 1_000
  /// Old heartbeats also set the cluster's time back at this node. A larger step back is distrusted for a while.
  private static let stepBack = (millisecondsMax: Int64(100), distrustMilliseconds: Int64(5_000))

  /// When the state was last known to be current; nil if never since the start.
  private(set) var currentAt: Int64?
  /// A timestamp that the node waits for to become final, as a reader would.
  private(set) var probe: Stamp?
  private var doubtedSince: Int64?
  private var signs: ClosedRange<Int64>?
  private var final = Stamp.zero
  /// How far the cluster's time was ahead of the monotonic clock when the node was last current.
  private var lead: Int64?
  private var steppedBackAt: Int64?

  /// The milliseconds by which `time` has stepped back, and may be too early.
  func shortfall(of time: Stamp, at now: Int64) -> UInt64 {
    let step = lead.map { now + $0 - Int64(time.milliseconds) } ?? 0
    return step > Self.stepBack.millisecondsMax ? UInt64(step) : 0
  }

  private mutating func steady(_ time: Stamp, at now: Int64) -> Stamp {
    if let steppedBackAt, now - steppedBackAt >= Self.stepBack.distrustMilliseconds { lead = nil }
    let step = shortfall(of: time, at: now)
    steppedBackAt = step > 0 ? steppedBackAt ?? now : nil
    if step == 0, remaining(at: now) != nil { lead = Int64(time.milliseconds) - now }
    return Stamp(milliseconds: time.milliseconds + step)
  }

  /// - Parameters:
  ///   - newest: everything up to here is final and applied.
  ///   - time: the cluster's time.
  ///   - writes: finality waits for this node, so any progress is a sign.
  ///   - inStepAt: when a majority had no entry that is not final here.
  mutating func observe(final newest: Stamp, time: Stamp, writes: Bool, inStepAt: Int64?, now: Int64) {
    let time = steady(time, at: now)
    if newest > exchange(&final, with: newest) {
      confirm(now - max(0, Int64(time.milliseconds) - Int64(newest.milliseconds)))
      if writes { recordSign(now) }
    }
    if let inStepAt { recordSign(inStepAt) }
    if let currentAt, now - currentAt < Self.doubtMilliseconds {
      (probe, doubtedSince) = (nil, nil)
    } else {
      // The time may go back when the node first hears the others' clocks.
      probe = probe.flatMap { $0 > newest ? min($0, time) : nil } ?? time
      doubtedSince = doubtedSince ?? now
    }
  }

  private mutating func recordSign(_ moment: Int64) {
    var run = moment...moment
    if let signs, moment - signs.upperBound < Self.ageMillisecondsMax {
      run = signs.lowerBound...max(moment, signs.upperBound)
    }
    signs = run
    if remaining(at: moment) != nil || moment - run.lowerBound >= Self.settleMilliseconds { confirm(moment) }
  }

  private mutating func confirm(_ moment: Int64) { currentAt = max(currentAt ?? moment, moment) }

  /// How much longer the state counts as current without further news; nil if it does not count so now.
  func remaining(at now: Int64) -> Int64? {
    currentAt.map { $0 + Self.ageMillisecondsMax - now }.flatMap { $0 > 0 ? $0 : nil }
  }

  /// Whether the node has asked for a proof in vain. Just after a start or a pause it has had no time to.
  func hasProbeFailed(at now: Int64) -> Bool { doubtedSince.map { now - $0 >= Self.settleMilliseconds } ?? false }
}
