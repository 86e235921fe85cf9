import NIOCore
import Primitives
import Replica

/// The timing of the `Batcher`: how long orders wait for their batch, and the batch for its commit.
///
/// The fixed cost of a batch equals that of a hundred orders: a signature, a verification and a commit at each node,
/// and the messages for them. So a node sends its orders as soon as the previous batches are final, and batches grow
/// with the load.
///
/// Busy writers synchronise into rounds. The first batch makes the other writers send their own batch, or a promise.
/// Each node commits all these batches together, and one heartbeat from each node makes them final:
/// ```
/// n1  final, send ········· commit, ack ···· final, send
/// n2  final ····· send ···· commit, ack ···· final ····· send
/// n3  final ····· promise · commit, ack ···· final ····· send
/// ```
/// Rounds help only while the latency to the other writers is low, so that finality takes about as long as a node's own
/// work for it. With distant or degraded writers, batches overlap and no commit is delayed.
///
/// Small batches use up whatever processor time there is, including the time that the history thread needs. So while
/// order history falls behind, a node gathers orders for longer batches.
struct BatchPace {
  /// Writers count as near while a batch becomes final within this many times the duration of the event-loop iteration
  /// that commits it.
  static let nearTurns: Int64 = 6
  /// If the writers are not near, the next batch is sent after this many such durations.
  static let farTurns: Int64 = 3
  /// The longest wait for other writers.
  static let waitMax = TimeAmount.milliseconds(10)
  /// `catchUpGathering` ends early if no order arrives for this long, because the clients may be waiting for answers.
  static let arrivalPause = TimeAmount.milliseconds(4)

  /// The time between two batches while order history falls behind; otherwise zero.
  var catchUpGathering = TimeAmount.zero
  private let gathering: TimeAmount
  /// The time of a turn with a commit, smoothed.
  private var turnNanoseconds: Int64 = 0
  private var lastBatch = NIODeadline.distantPast
  private var lastArrival = NIODeadline.distantPast
  private var gathersUntil = NIODeadline.distantPast
  /// The own batch whose finality is being timed.
  private var timed: (stamp: Stamp, since: NIODeadline)?
  private var newest = Stamp.zero
  private var areWritersNear = false
  /// Whether the newest own batch is part of a round.
  private var isInRound = false
  private var hasWaited = false

  /// - Parameter gathering: the least time from a batch of several requests to the next one.
  init(gathering: TimeAmount) { self.gathering = gathering }

  private func time(ofTurns count: Int64) -> TimeAmount { min(.nanoseconds(count * turnNanoseconds), Self.waitMax) }
  private var deadline: NIODeadline { lastBatch + time(ofTurns: areWritersNear ? Self.nearTurns : Self.farTurns) }

  private var catchUpEnd: NIODeadline {
    catchUpGathering > .zero ? min(lastBatch + catchUpGathering, lastArrival + Self.arrivalPause) : .distantPast
  }

  mutating func noteArrival(at now: NIODeadline) { lastArrival = now }

  mutating func noteCommit(inTurnOf time: TimeAmount) {
    turnNanoseconds += (min(time, Self.waitMax).nanoseconds - turnNanoseconds) / 8
  }

  /// Call before and after each step of the replica.
  mutating func note(_ round: RoundState, at now: NIODeadline) {
    if let (stamp, since) = timed {
      let isInTime = now - since <= time(ofTurns: Self.nearTurns)
      if stamp <= round.final || !isInTime { (timed, areWritersNear) = (nil, isInTime) }
    }
    guard exchange(&newest, with: round.newest) != round.newest, timed == nil else { return }
    timed = (round.newest, now)
  }

  /// Until when the orders that wait are held at most; nil if they leave now.
  mutating func holdOrders(_ round: RoundState, at now: NIODeadline) -> NIODeadline? {
    let isInFlight = round.awaitsFinality && !(areWritersNear && round.hasOthersBatch && !round.awaitsWriters)
    let end = max(gathersUntil, catchUpEnd, isInFlight ? deadline : .distantPast)
    if now < end || round.hasOthersBatch { hasWaited = true }
    return now < end ? end : nil
  }

  /// Records that the waiting orders were sent as a batch.
  /// - Parameter isFull: the batch was large enough that joining a round gains nothing.
  mutating func noteBatch(requests: Int, isFull: Bool, at now: NIODeadline) {
    isInRound = (exchange(&hasWaited, with: false) || requests > 1) && !isFull
    (lastBatch, gathersUntil) = (now, requests > 1 ? now + gathering : now)
  }

  /// Until when the newest own batch is expected to be final in its round; nil if it is in none, or late.
  func roundEnd(at now: NIODeadline) -> NIODeadline? { isInRound && areWritersNear && now < deadline ? deadline : nil }
}
