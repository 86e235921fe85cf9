import Membership
import Primitives

/// One writer's schedule for the tallies of a view: which writer collects, when messages are due, and when to fall
/// back.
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
  /// A collector ends its turn with the first tally that it sends after this long.
  static let turnMicroseconds: UInt64 = 400_000
  /// If the tally that ends a turn does not arrive, a writer moves on to the next collector after this long. This is
  /// longer than a normal turn, so a partitioned writer falls behind in the rotation and never runs ahead.
  static let turnMicrosecondsMax: UInt64 = 1_000_000
  /// The interval between two tallies when nothing has changed: `busyMicroseconds` while entries wait to become final,
  /// and `idleMicroseconds` otherwise.
  static let busyMicroseconds: UInt64 = 50_000
  static let idleMicroseconds: UInt64 = 200_000
  /// The bounds of `tallyTimeout`, which is three times the longest recent wait for a tally.
  static let tallyTimeoutMicroseconds: ClosedRange<UInt64> = 100_000...1_000_000
  /// The minimum pause between two heartbeats or tallies is this value times the number of writers. So a collector
  /// receives at most 5,000 frames per second.
  static let pauseMicrosecondsPerWriter: UInt64 = 200
  /// Tallies carry no clock readings. So a writer whose time jumps by `jumpMilliseconds` or more uses direct heartbeats
  /// for `jumpMicroseconds`.
  static let jumpMilliseconds: Int64 = 100
  static let jumpMicroseconds: UInt64 = 3_000_000

  private let view: View
  private let me: OriginIndex
  private(set) var turn: UInt64 = 0
  private var turnSince: UInt64?
  private var pausedUntil: UInt64 = 0

  // State for when this writer is the collector.
  /// What the last tally of this turn reported. Nil if the next tally must carry the full state.
  private(set) var lastTally: (version: UInt64, final: Stamp, awaited: Stamp)?
  private var lastTallyMicroseconds: UInt64 = 0
  private var changedSince: UInt64?
  /// The frontier's version at the last tally that this writer sent or received.
  private var version: UInt64 = 0
  var isUrgent = false

  // State for when another writer is the collector.
  /// The oldest promised timestamp that this writer has sent to a collector and has not yet seen in a tally.
  private var unconfirmedPromise: Stamp?
  private var servedMicroseconds: UInt64 = 0
  private var busySince: UInt64?
  /// The longest recent wait for a tally. Only tallies from the expected collector count, because the delay that a
  /// failed collector causes says nothing about the load.
  private var longestWait: UInt64 = 0
  private var expectedCollector: OriginIndex?
  private var clockOffsets: (wall: Int64, lead: Int64)?
  private var directUntil: UInt64 = 0
  /// Whether this writer has fallen back to exchanging heartbeats directly with all other writers.
  private(set) var isDirect = false
  /// Whether the most recent tally was sent by this writer.
  private(set) var hasOwnTally = false

  /// - Parameter before: the state from the previous view. The fallback after a clock jump carries over to the new
  ///   view.
  init(view: View, me: OriginIndex, before: Collecting?) {
    (self.view, self.me) = (view, me)
    (clockOffsets, directUntil) = (before?.clockOffsets, before?.directUntil ?? 0)
  }

  var collector: OriginIndex { view.writers[Int((view.number &+ turn) % UInt64(view.writers.count))] }
  var isCollector: Bool { collector == me }

  /// Advances the timers: moves to the next collector if a turn has timed out, and decides whether to fall back to
  /// direct heartbeats.
  /// - Parameter needsDirect: this node needs the clock readings of its peers, or receives nothing over its link to the
  ///   collector.
  mutating func advance(isBusy: Bool, needsDirect: Bool, clock: ClockReading, nowMicroseconds now: UInt64) {
    guard let since = turnSince else {
      servedMicroseconds = now
      return beginTurn(turn, now)
    }
    if now >= since + Self.turnMicrosecondsMax { beginTurn(turn &+ 1, now) }
    detectClockJump(clock, now)
    busySince = isBusy ? busySince ?? now : nil
    isDirect = needsDirect || now < directUntil || now >= waitingSince + tallyTimeout
  }

  /// How long this writer waits for a tally before it falls back to direct heartbeats, in microseconds.
  var tallyTimeout: UInt64 {
    min(max(3 * longestWait, Self.tallyTimeoutMicroseconds.lowerBound), Self.tallyTimeoutMicroseconds.upperBound)
  }

  private var waitingSince: UInt64 { min(busySince ?? .max, servedMicroseconds + Self.idleMicroseconds) }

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

  private mutating func recordServed(by writer: OriginIndex, _ now: UInt64) {
    let wait = min(now - min(now, waitingSince), Self.tallyTimeoutMicroseconds.upperBound)
    if writer == expectedCollector { longestWait = max(longestWait, wait) }
    (servedMicroseconds, busySince, unconfirmedPromise, expectedCollector) = (now, nil, nil, collector)
  }

  /// Whether the rate limit allows a heartbeat or tally now. After an idle period it allows a burst of two.
  func maySend(nowMicroseconds now: UInt64) -> Bool { now >= pausedUntil }

  private mutating func pause(_ now: UInt64) {
    pausedUntil = max(now, pausedUntil + UInt64(view.writers.count) * Self.pauseMicrosecondsPerWriter)
  }

  // MARK: Heartbeats to the collector

  mutating func recordHeartbeatSent(promise: Stamp?, nowMicroseconds now: UInt64) {
    unconfirmedPromise = unconfirmedPromise ?? promise
    if maySend(nowMicroseconds: now) { pause(now) }
  }

  /// Processes a tally from the collector `writer`.
  /// - Parameter version: the frontier's version after this tally was merged into it.
  /// - Returns: false if the tally belongs to an earlier turn, and so says nothing about who is reachable now.
  mutating func receive(
    _ tally: Tally, from writer: OriginIndex, hearsMe: Bool, version: UInt64, nowMicroseconds now: UInt64
  ) -> Bool {
    guard tally.turn >= turn, turnSince != nil else { return false }
    if tally.turn > turn { beginTurn(tally.turn, now) }
    (self.version, hasOwnTally) = (version, false)
    let promise = tally.beats.last { $0.writer == me }?.promise ?? .zero
    if hearsMe, promise >= unconfirmedPromise ?? .zero { recordServed(by: writer, now) }
    return true
  }

  // MARK: Sending tallies

  /// Makes the next tally carry the full state, because a writer has missed the earlier tallies.
  mutating func resendAll() { (lastTally, version) = (nil, 0) }

  /// Whether this writer is the collector and must send a tally now.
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

  /// Records that this writer has sent a tally. Ends its turn if the turn has lasted long enough.
  mutating func recordTallySent(of frontier: Frontier, awaited: Stamp, heard: MemberSet, nowMicroseconds now: UInt64) {
    (lastTally, version) = ((frontier.version, frontier.final, awaited), frontier.version)
    (lastTallyMicroseconds, changedSince, isUrgent, hasOwnTally) = (now, nil, false, true)
    pause(now)
    if let turnSince, now >= turnSince + Self.turnMicroseconds { beginTurn(turn &+ 1, now) }
    if heard.count > view.writers.count / 2 { recordServed(by: me, now) }
  }
}
