import Glibc
import Logging
import NIOCore
import Replica
import RialtoClient
import Runtime

/// Gives a node's components access to its replica, settings and clock, and schedules its turns and timer ticks.
final class ReplicaDriver: @unchecked Sendable {
  static let tickMilliseconds: Int64 = 5
  /// An idle cluster should leave the machine alone.
  static let idleTickMilliseconds: Int64 = 25
  /// Between two slices of a backlog. The loop reads its sockets only while no task is due.
  static let backlogPause = TimeAmount.microseconds(50)

  struct Callbacks {
    var turn: () -> Void = {}
    var tick: () -> Void = {}
    /// The pause before the next tick.
    var tickPauseMilliseconds: () -> Int64 = { .max }
  }

  let configuration: NodeConfiguration
  let cluster: Hash256
  let runtime: Runtime<NodeHost>
  let loop: any EventLoop
  let meter: TurnMeter
  var callbacks = Callbacks()
  private(set) var isTurnScheduled = false
  private let life: Lifecycle
  private let laterTurn: Alarm
  private let nextTick: Alarm
  private var scheduledPauseMilliseconds: Int64 = 0

  init(
    _ runtime: Runtime<NodeHost>, _ life: Lifecycle, _ meter: TurnMeter, on loop: any EventLoop,
    _ configuration: NodeConfiguration
  ) {
    (self.runtime, self.life, self.meter, self.loop, self.configuration) = (runtime, life, meter, loop, configuration)
    (cluster, laterTurn, nextTick) = (configuration.genesis.clusterID, Alarm(on: loop), Alarm(on: loop))
  }

  var phase: NodePhase { life.phase }

  /// The monotonic time includes the machine's sleep, so the replica takes a sleep for a pause. Otherwise it would wake
  /// with the cluster time and the leases from before the sleep. Do not compare it with a `NIODeadline`.
  func now() -> LogicalTime {
    var sinceBoot = timespec()
    clock_gettime(CLOCK_BOOTTIME, &sinceBoot)
    return LogicalTime(
      wallMilliseconds: configuration.wallClock(),
      monotonicMicroseconds: UInt64(sinceBoot.tv_sec) * 1_000_000 + UInt64(sinceBoot.tv_nsec) / 1_000)
  }

  /// Milliseconds since 1970 in the cluster's time, on which most members agree.
  var timeOfDay: UInt64 { runtime.replica.time(now()).wallMilliseconds }

  /// Gives the replica one input. Its effects follow at the end of this turn, or at the next tick if none is urgent.
  func input(_ input: Input) {
    guard phase.isActive else { return }
    if runtime.input(input) || runtime.isWriteHeld { scheduleTurn() } else { hastenTick() }
  }

  /// Runs `body` on the loop after a delay, unless the node is stopping by then.
  func after(_ delay: TimeAmount, _ body: @escaping () -> Void) {
    loop.assumeIsolated().scheduleTask(in: delay) { [self] in if !phase.isStopping { body() } }
  }

  // MARK: Turns

  /// Runs a turn now.
  func turn() {
    isTurnScheduled = false
    callbacks.turn()
  }

  /// Runs a turn when everything that is readable now has been read.
  func scheduleTurn() {
    if !exchange(&isTurnScheduled, with: true) { loop.execute { [self] in turn() } }
  }

  /// Makes sure of a turn by the deadline, if there is one. A node that is about to stop waits for nothing.
  func waits(until deadline: NIODeadline?) -> Bool {
    guard let deadline, !life.isAboutToStop else { return false }
    // An earlier turn sets its own successor.
    if deadline < laterTurn.deadline ?? .distantFuture { laterTurn.set(for: deadline) { [self] in turn() } }
    return true
  }

  // MARK: Ticks

  /// Replaces the scheduled tick. Each tick schedules the next one.
  func scheduleTick(milliseconds: Int64) {
    scheduledPauseMilliseconds = milliseconds
    nextTick.set(for: .now() + .milliseconds(milliseconds)) { [self] in
      callbacks.tick()
      if !phase.isStopping { scheduleTick(milliseconds: callbacks.tickPauseMilliseconds()) }
    }
  }

  /// New work should not wait for an idle tick.
  func hastenTick() {
    guard nextTick.deadline != nil, scheduledPauseMilliseconds >= Self.idleTickMilliseconds, !phase.isStopping,
      callbacks.tickPauseMilliseconds() < scheduledPauseMilliseconds
    else { return }
    scheduleTick(milliseconds: Self.tickMilliseconds)
  }

  func cancelTick() { nextTick.cancel() }
}

/// A component of a node that works with the replica. It belongs to the node's event loop.
///
/// A write to a socket can close the socket, and the node's close handler then runs re-entrantly during the write. So
/// code that borrows the replica must not write to a socket: it returns its answer instead.
protocol NodePart: AnyObject {
  var driver: ReplicaDriver { get }
}

extension NodePart {
  var phase: NodePhase { driver.phase }
  var logger: Logger { driver.configuration.logger }
  var configuration: NodeConfiguration { _read { yield driver.configuration } }

  var replica: Replica {
    _read { yield driver.runtime.replica }
    _modify { yield &driver.runtime.replica }
  }
}
