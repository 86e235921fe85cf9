import Membership
import Primitives

/// A writer's part in the tallies of one view: whose turn it is, when frames are due, and whether tallies serve it.
///
/// ```
/// n1 ── heartbeat ─┐           ┌─ tally ─▶ n1
/// n2 ── heartbeat ─┼─▶  n4  ───┼─ tally ─▶ n2      then it is the turn of n5
/// n3 ── heartbeat ─┘           └─ tally ─▶ n3
/// ```
/// Nothing rests on the turns. If writers disagree about them, or the collector fails, they fall back to direct
/// heartbeats until tallies arrive again.
struct Collecting: Sendable {
  /// A turn ends with its first tally after this long.
  static let turnMicroseconds: UInt64 = 400_000
  /// Without that tally, the others move on after this long. So a writer that is cut off falls behind, never ahead.
  static let turnMicrosecondsMax: UInt64 = 1_000_000
  /// Between two tallies without news, while entries wait and while none do.
  static let busyMicroseconds: UInt64 = 50_000
  static let idleMicroseconds: UInt64 = 200_000
  /// A writer waits for a tally three times as long as it lately had to, within these bounds.
  static let patienceMicroseconds: ClosedRange<UInt64> = 100_000...1_000_000
  /// For each writer, the pause between two heartbeats or tallies. So a collector gets 5,000 frames a second at most.
  static let pauseMicrosecondsEach: UInt64 = 200
  /// Tallies carry no clocks. A writer whose time has jumped this far uses direct heartbeats for a while.
  static let jumpMilliseconds: Int64 = 100
  static let jumpMicroseconds: UInt64 = 3_000_000

  private let view: View
  private let me: OriginIndex
  private(set) var turn: UInt64 = 0
  private var turnSince: UInt64?
  private var pausesUntil: UInt64 = 0

  // As the collector
  /// The last tally of this turn; nil if the next one has to say everything.
  private(set) var told: (version: UInt64, final: Stamp, awaited: Stamp)?
  private var toldMicroseconds: UInt64 = 0
  private var newsSince: UInt64?
  /// The frontier's version when the turn began, or the last tally left.
  private var version: UInt64 = 0
  var isUrgent = false

  // As one of the others
  /// The oldest own promise that has gone to a collector, and has not come back.
  private var owed: Stamp?
  private var servedMicroseconds: UInt64 = 0
  private var busySince: UInt64?
  /// Only waits for the collector that was expected count: a failed one says nothing about the load.
  private var longestWait: UInt64 = 0
  private var expected: OriginIndex?
  private var clockOffsets: (wall: Int64, lead: Int64)?
  private var directUntil: UInt64 = 0
  /// This writer exchanges heartbeats with all others.
  private(set) var isDirect = false
  /// The newest tally was this writer's own.
  private(set) var hasOwnTally = false

  /// - Parameter before: that of the last view. A jump of the clock outlasts it.
  init(view: View, me: OriginIndex, before: Collecting?) {
    (self.view, self.me) = (view, me)
    (clockOffsets, directUntil) = (before?.clockOffsets, before?.directUntil ?? 0)
  }

  var collector: OriginIndex { view.writers[Int((view.number &+ turn) % UInt64(view.writers.count))] }
  var isCollector: Bool { collector == me }

  /// Lets time pass.
  /// - Parameter needsDirect: this node needs the clocks of the others, or its link to the collector is silent.
  mutating func advance(isBusy: Bool, needsDirect: Bool, clock: ClockReading, nowMicroseconds now: UInt64) {
    guard let since = turnSince else {
      servedMicroseconds = now
      return begin(turn, now)
    }
    if now >= since + Self.turnMicrosecondsMax { begin(turn &+ 1, now) }
    watch(clock, now)
    busySince = isBusy ? busySince ?? now : nil
    isDirect = needsDirect || now < directUntil || now >= waitsSince + patience
  }

  /// How long this writer waits for a tally.
  var patience: UInt64 {
    min(max(3 * longestWait, Self.patienceMicroseconds.lowerBound), Self.patienceMicroseconds.upperBound)
  }

  private var waitsSince: UInt64 { min(busySince ?? .max, servedMicroseconds + Self.idleMicroseconds) }

  private mutating func begin(_ next: UInt64, _ now: UInt64) {
    (turn, turnSince, told, toldMicroseconds, newsSince, isUrgent) = (next, now, nil, now, nil, false)
    longestWait -= longestWait / 4
  }

  private mutating func watch(_ clock: ClockReading, _ now: UInt64) {
    let (wall, lead) = (Int64(clock.wallMilliseconds) - Int64(now / 1_000), clock.leadMilliseconds)
    if let before = clockOffsets {
      guard max(abs(wall - before.wall), abs(lead - before.lead)) >= Self.jumpMilliseconds else { return }
      directUntil = now + Self.jumpMicroseconds
    }
    clockOffsets = (wall, lead)
  }

  private mutating func noteServed(by writer: OriginIndex, _ now: UInt64) {
    let wait = min(now - min(now, waitsSince), Self.patienceMicroseconds.upperBound)
    if writer == expected { longestWait = max(longestWait, wait) }
    (servedMicroseconds, busySince, owed, expected) = (now, nil, nil, collector)
  }

  /// Whether a frame may leave now. After a quiet time, two may follow each other at once.
  func mayTell(nowMicroseconds now: UInt64) -> Bool { now >= pausesUntil }

  private mutating func pause(_ now: UInt64) {
    pausesUntil = max(now, pausesUntil + UInt64(view.writers.count) * Self.pauseMicrosecondsEach)
  }

  // MARK: Heartbeats to the collector

  mutating func noteHeartbeat(promise: Stamp?, nowMicroseconds now: UInt64) {
    owed = owed ?? promise
    if mayTell(nowMicroseconds: now) { pause(now) }
  }

  /// - Parameter version: of the frontier, with this tally.
  /// - Returns: false for the tally of an earlier turn, which says nothing about the present.
  mutating func receive(
    _ tally: Tally, from writer: OriginIndex, hearsMe: Bool, version: UInt64, nowMicroseconds now: UInt64
  ) -> Bool {
    guard tally.turn >= turn, turnSince != nil else { return false }
    if tally.turn > turn { begin(tally.turn, now) }
    (self.version, hasOwnTally) = (version, false)
    let promise = tally.beats.last { $0.writer == me }?.promise ?? .zero
    if hearsMe, promise >= owed ?? .zero { noteServed(by: writer, now) }
    return true
  }

  // MARK: Tallies from here

  /// A writer has missed the tallies so far.
  mutating func repeatAll() { (told, version) = (nil, 0) }

  /// - Parameter gathering: how long news waits that makes nothing final.
  mutating func isTallyDue(version: UInt64, awaited: Stamp, gathering: UInt64, nowMicroseconds now: UInt64) -> Bool {
    guard isCollector, turnSince != nil else { return false }
    if version != self.version, newsSince == nil { newsSince = now }
    let interval = busySince.map { max($0, toldMicroseconds) + Self.busyMicroseconds } ?? .max
    let due = min(interval, toldMicroseconds + Self.idleMicroseconds, newsSince.map { $0 + gathering } ?? .max)
    return mayTell(nowMicroseconds: now) && (isUrgent || now >= due || awaited != .zero && awaited != told?.awaited)
  }

  /// A tally leaves, and may end the turn.
  mutating func noteTally(of frontier: Frontier, awaited: Stamp, heard: MemberSet, nowMicroseconds now: UInt64) {
    (told, version) = ((frontier.version, frontier.final, awaited), frontier.version)
    (toldMicroseconds, newsSince, isUrgent, hasOwnTally) = (now, nil, false, true)
    pause(now)
    if let turnSince, now >= turnSince + Self.turnMicroseconds { begin(turn &+ 1, now) }
    if heard.count > view.writers.count / 2 { noteServed(by: me, now) }
  }
}
