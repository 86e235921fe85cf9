import Membership
import Primitives

/// One writer's state for aggregating heartbeats in a large cluster: which writer aggregates them, when messages are
/// due, and when to fall back to all-to-all heartbeats.
///
/// In a large view the writers do not all send heartbeats to each other. Each writer sends its heartbeat to one writer,
/// the collector, which merges the heartbeats into a `Tally` and sends that to all writers. The role rotates, and the
/// period of one collector is called a turn.
///
/// ```
/// n1 ── heartbeat ─┐           ┌─ tally ─▶ n1
/// n2 ── heartbeat ─┼─▶  n4  ───┼─ tally ─▶ n2      then it is the turn of n5
/// n3 ── heartbeat ─┘           └─ tally ─▶ n3
/// ```
/// Correctness does not depend on the rotation. If the writers disagree about the collector, or the collector fails,
/// they fall back to direct heartbeats until tallies arrive again.
struct Collecting: Sendable {
  /// The writers take turns at collecting everyone's heartbeats and sending out the merged result (a tally). A writer
  /// ends its turn with the first tally that it sends after this long.
  static let turnMicroseconds: UInt64 = 400_000
  /// The writers take turns at collecting heartbeats. If the current collector does not report the end of its turn, a
  /// writer moves on to the next collector after this long. This is longer than a normal turn, so a partitioned writer
  /// falls behind in the rotation and never runs ahead.
  static let turnMicrosecondsMax: UInt64 = 1_000_000
  /// The interval between two tallies (merged heartbeats) when nothing has changed: `idleMicroseconds` while the node
  /// is idle (see `OwnProgress.isIdle`), and `busyMicroseconds` otherwise.
  static let busyMicroseconds: UInt64 = 50_000
  static let idleMicroseconds: UInt64 = 200_000
  /// The bounds of the timeout for a tally (the writers' merged heartbeats). Within them, the timeout is three times
  /// the longest recent wait for a tally.
  static let tallyTimeoutMicroseconds: ClosedRange<UInt64> = 100_000...1_000_000
  /// Rate-limits heartbeats, so that the load on the writer that collects them does not grow with the cluster. On
  /// average a writer sends at most one update or tally (merged heartbeats) per this interval times the number of
  /// writers. Keep-alives, forced heartbeats and heartbeats with new requests bypass the limit.
  static let pauseMicrosecondsPerWriter: UInt64 = 200
  /// Merged heartbeats (tallies) carry no clock readings. So if a writer's time jumps by `jumpMilliseconds` or more, it
  /// exchanges heartbeats directly with all writers for `jumpMicroseconds`, to read their clocks.
  static let jumpMilliseconds: Int64 = 100
  static let jumpMicroseconds: UInt64 = 3_000_000

  private let view: View
  private let me: OriginIndex
  private(set) var turn: UInt64 = 0
  private var turnSince: UInt64?
  private var pausedUntil: UInt64 = 0

  // State for when it is this writer's turn to collect and merge the heartbeats.
  /// What this writer reported in its last tally (merged heartbeats), so that the next tally need carry only the
  /// changed acks. Nil if the next tally must carry the full state.
  private(set) var lastTally: (version: UInt64, final: Stamp, awaited: Stamp)?
  private var lastTallyMicroseconds: UInt64 = 0
  private var changedSince: UInt64?
  /// The change counter of the `Frontier` when this writer last sent or received a tally (merged heartbeats). If the
  /// counter has moved since then, there is something new to send.
  private var version: UInt64 = 0
  var isUrgent = false

  // State for when another writer collects and merges the heartbeats.
  /// The oldest `Beat` timestamp that this writer has sent to the collecting writer, and has not yet seen echoed in the
  /// merged heartbeats. The echo shows that this writer's heartbeats get through.
  private var unconfirmedPromise: Stamp?
  private var confirmedMicroseconds: UInt64 = 0
  private var busySince: UInt64?
  /// The longest recent wait for a tally (merged heartbeats), from which the timeout is derived. A wait counts only if
  /// the expected collector sent the tally. Otherwise it may include a failover, which says nothing about the load.
  private var longestWait: UInt64 = 0
  private var expectedCollector: OriginIndex?
  private var clockOffsets: (wall: Int64, lead: Int64)?
  private var directUntil: UInt64 = 0
  /// Whether this writer has fallen back to exchanging heartbeats directly with all other writers, instead of through
  /// one writer that merges them.
  private(set) var isDirect = false
  /// Whether this writer itself sent the most recent tally (the merged heartbeats of all writers).
  private(set) var hasOwnTally = false

  /// - Parameter before: the state from the previous view. If this writer is using direct heartbeats because its clock
  ///   jumped, it continues to do so in the new view.
  init(view: View, me: OriginIndex, before: Collecting?) {
    (self.view, self.me) = (view, me)
    (clockOffsets, directUntil) = (before?.clockOffsets, before?.directUntil ?? 0)
  }

  var collector: OriginIndex { view.writers[Int((view.number &+ turn) % UInt64(view.writers.count))] }
  var isCollector: Bool { collector == me }

  /// Advances the timers. Moves on to the next collector (the writer that merges all heartbeats) if the current one has
  /// timed out, and decides whether to fall back to sending heartbeats directly to all writers.
  /// - Parameter needsDirect: this node needs the clock readings of its peers, or receives nothing over its link to the
  ///   collector.
  mutating func advance(isBusy: Bool, needsDirect: Bool, clock: ClockReading, nowMicroseconds now: UInt64) {
    guard let since = turnSince else {
      confirmedMicroseconds = now
      return beginTurn(turn, now)
    }
    if now >= since + Self.turnMicrosecondsMax { beginTurn(turn &+ 1, now) }
    detectClockJump(clock, now)
    busySince = isBusy ? busySince ?? now : nil
    isDirect = needsDirect || now < directUntil || now >= waitingSince + tallyTimeout
  }

  /// How long this writer waits for a tally (merged heartbeats) before it falls back to exchanging heartbeats directly
  /// with all writers, in microseconds.
  var tallyTimeout: UInt64 {
    min(max(3 * longestWait, Self.tallyTimeoutMicroseconds.lowerBound), Self.tallyTimeoutMicroseconds.upperBound)
  }

  private var waitingSince: UInt64 { min(busySince ?? .max, confirmedMicroseconds + Self.idleMicroseconds) }

  private mutating func beginTurn(_ next: UInt64, _ now: UInt64) {
    (turn, turnSince, lastTally, lastTallyMicroseconds, changedSince, isUrgent) = (next, now, nil, now, nil, false)
    longestWait -= longestWait / 4
  }

  private mutating func detectClockJump(_ clock: ClockReading, _ now: UInt64) {
    let (wall, lead) = (Int64(clock.wallMilliseconds) - Int64(now / 1_000), clock.leadMilliseconds)
    if let before = clockOffsets {
      guard max(abs(wall - before.wall), abs(lead - before.lead)) >= Self.jumpMilliseconds else { return }
      directUntil = now + Self.jumpMicroseconds
    }
    clockOffsets = (wall, lead)
  }

  private mutating func recordConfirmation(by writer: OriginIndex, _ now: UInt64) {
    let wait = min(now - min(now, waitingSince), Self.tallyTimeoutMicroseconds.upperBound)
    if writer == expectedCollector { longestWait = max(longestWait, wait) }
    (confirmedMicroseconds, busySince, unconfirmedPromise, expectedCollector) = (now, nil, nil, collector)
  }

  /// Whether the rate limit allows this writer to send a heartbeat or a tally (merged heartbeats) now. After an idle
  /// period it allows a burst of two.
  func maySend(nowMicroseconds now: UInt64) -> Bool { now >= pausedUntil }

  private mutating func chargeRateLimit(_ now: UInt64) {
    pausedUntil = max(now, pausedUntil + UInt64(view.writers.count) * Self.pauseMicrosecondsPerWriter)
  }

  // MARK: Heartbeats to the collector

  mutating func recordHeartbeatSent(promise: Stamp?, nowMicroseconds now: UInt64) {
    unconfirmedPromise = unconfirmedPromise ?? promise
    if maySend(nowMicroseconds: now) { chargeRateLimit(now) }
  }

  /// Processes a tally (merged heartbeats) from `writer`, which collected them.
  /// - Parameter version: the change counter of the `Frontier` after this tally was merged into it.
  /// - Returns: false if the tally is from an earlier turn in the rotation of collectors, and so says nothing about who
  ///   is reachable now.
  mutating func receive(
    _ tally: Tally, from writer: OriginIndex, hearsMe: Bool, version: UInt64, nowMicroseconds now: UInt64
  ) -> Bool {
    guard tally.turn >= turn, turnSince != nil else { return false }
    if tally.turn > turn { beginTurn(tally.turn, now) }
    (self.version, hasOwnTally) = (version, false)
    let promise = tally.beats.last { $0.writer == me }?.promise ?? .zero
    if hearsMe, promise >= unconfirmedPromise ?? .zero { recordConfirmation(by: writer, now) }
    return true
  }

  // MARK: Sending tallies

  /// Makes the next tally (merged heartbeats) carry the full state instead of only the changes, because a writer has
  /// missed the earlier tallies.
  mutating func resendAll() { (lastTally, version) = (nil, 0) }

  /// Whether it is this writer's turn to collect heartbeats, and it must send the merged result (a tally) now.
  /// - Parameter gathering: how long to delay changes that make nothing final, so that one tally carries several of
  ///   them.
  mutating func isTallyDue(version: UInt64, awaited: Stamp, gathering: UInt64, nowMicroseconds now: UInt64) -> Bool {
    guard isCollector, turnSince != nil else { return false }
    if version != self.version, changedSince == nil { changedSince = now }
    let interval = busySince.map { max($0, lastTallyMicroseconds) + Self.busyMicroseconds } ?? .max
    let due = min(interval, lastTallyMicroseconds + Self.idleMicroseconds, changedSince.map { $0 + gathering } ?? .max)
    return maySend(nowMicroseconds: now)
      && (isUrgent || now >= due || awaited != .zero && awaited != lastTally?.awaited)
  }

  /// Records that this writer has sent a tally (merged heartbeats). If it has been collecting for long enough, passes
  /// that role to the next writer.
  mutating func recordTallySent(of frontier: Frontier, awaited: Stamp, heard: MemberSet, nowMicroseconds now: UInt64) {
    (lastTally, version) = ((frontier.version, frontier.final, awaited), frontier.version)
    (lastTallyMicroseconds, changedSince, isUrgent, hasOwnTally) = (now, nil, false, true)
    chargeRateLimit(now)
    if let turnSince, now >= turnSince + Self.turnMicroseconds { beginTurn(turn &+ 1, now) }
    if heard.count > view.writers.count / 2 { recordConfirmation(by: me, now) }
  }
}
