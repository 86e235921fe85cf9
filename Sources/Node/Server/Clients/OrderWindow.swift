import DequeModule
import NIOCore
import Primitives
import Replica

/// Flow control that keeps a writer from accepting orders faster than they become final.
///
/// Accepting an order is cheap, but every node has to match it. So many writers together can accept far more orders
/// than the cluster can process. As in TCP, each writer has a window of commands that are not final yet, sized by the
/// time that they take to become final. Further commands wait at their node, where they cost the other nodes nothing.
/// In a small cluster the window limits nothing, and only measures the latency of batches for `FairQueue`.
struct OrderWindow {
  /// The target time to finality under full load, unless the nodes are too far apart to reach it.
  static let target = TimeAmount.milliseconds(400)
  /// The windows of all writers together hold at least this many commands.
  static let commandsMin = 6_144
  /// A window holds at least the number of waiting commands divided by this, which bounds their wait.
  static let queueParts = 8
  /// This many commands are worth a batch of their own.
  static let worthwhileCommands = 256
  /// At most this many commands wait. Further commands are bounded by the limit on tentative entries instead.
  static let waitingMax = 16_384
  /// If finality stalls for this long, the node accepts orders without flow control, because it may be partitioned.
  static let stall = TimeAmount.seconds(2)

  private struct Flight {
    let stamp: Stamp
    let commands: Int
    /// These commands plus those that were already in flight.
    let total: Int
    let left: NIODeadline
  }

  private var flights: Deque<Flight> = []
  private var inFlight = 0
  /// Commands of this event-loop iteration, which have no timestamps yet.
  private var taken = 0
  private var size = 0
  /// The number of writers; nil in a small cluster.
  private var writers: Int?
  private var view: UInt64 = 0
  private(set) var fastest: TimeAmount?
  /// The queueing delay: how much longer recent batches took than the fastest. Sending batches at shorter intervals
  /// would only increase it.
  private var queueing = TimeAmount.zero
  private var progress = (stamp: Stamp.zero, at: NIODeadline.distantPast)

  mutating func noteTaken(_ commands: Int) { taken += commands }

  /// Resets the fastest latency, because a new view may have more distant members. A large cluster keeps it, since the
  /// next batch would measure queueing delay instead.
  mutating func note(view number: UInt64) {
    if exchange(&view, with: number) != number, writers == nil { fastest = nil }
  }

  /// Call before and after each step of the replica.
  mutating func note(_ round: RoundState, at now: NIODeadline) {
    let taken = exchange(&taken, with: 0)
    let isVoid = flights.last.map { $0.stamp > round.newest } ?? false
    if isVoid || (writers == nil) != (round.gossipingWriters == nil) { self = OrderWindow() }
    writers = round.gossipingWriters
    if round.applied != progress.stamp || flights.isEmpty { progress = (round.applied, now) }
    while let flight = flights.first, flight.stamp <= round.applied {
      inFlight -= flights.removeFirst().commands
      resize(by: flight, took: max(now - flight.left, .microseconds(1)))
    }
    size = max(size, Self.commandsMin / (writers ?? 1))
    guard taken > 0, round.newest > round.applied, !isStalled(at: now) else { return }
    inFlight += taken
    flights.append(Flight(stamp: round.newest, commands: taken, total: inFlight, left: now))
  }

  private mutating func resize(by flight: Flight, took time: TimeAmount) {
    let fastest = min(fastest ?? time, time)
    self.fastest = fastest
    queueing = .nanoseconds((queueing + min(time - fastest, Self.target)).nanoseconds / 2)
    let target = max(Self.target.nanoseconds, fastest.nanoseconds * 3 / 2)
    let fitting = Int(Int64(flight.total) * target / time.nanoseconds)
    size = time.nanoseconds > target ? min(size, fitting) : max(size, min(fitting, 2 * flight.total))
  }

  func isStalled(at now: NIODeadline) -> Bool { !flights.isEmpty && now >= progress.at + Self.stall }
  func isLimiting(at now: NIODeadline) -> Bool { writers != nil && !isStalled(at: now) }

  /// How many of the waiting commands may be submitted now.
  func room(for waiting: Int, at now: NIODeadline) -> Int {
    guard isLimiting(at: now) else { return waiting }
    let excess = waiting > Self.waitingMax ? waiting - Self.waitingMax / 2 : 0
    return min(waiting, max(excess, max(size, waiting / Self.queueParts) - inFlight))
  }

  /// The latest time until which the waiting commands are held; nil if some can be submitted now.
  func hold(_ waiting: Int, at now: NIODeadline) -> NIODeadline? {
    guard let last = flights.last, isLimiting(at: now), waiting <= Self.waitingMax else { return nil }
    // A batch has a fixed cost, however small it is.
    guard room(for: waiting, at: now) >= min(waiting, size / 2) else { return progress.at + Self.stall }
    let end = last.left + queueing
    return now < end && waiting < Self.worthwhileCommands ? end : nil
  }
}
