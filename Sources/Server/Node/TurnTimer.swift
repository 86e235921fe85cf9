import NIOCore

/// Schedules a node's turns and ticks, at most one of each at a time.
final class TurnTimer {
  private let loop: any EventLoop
  private(set) var isTurnScheduled = false
  /// The pause before the scheduled tick; 0 while a tick runs.
  private(set) var tickMilliseconds: Int64 = 0
  private var laterTurn: (deadline: NIODeadline, task: Scheduled<Void>)?
  private var tick: Scheduled<Void>?
  private var tickNumber: UInt64 = 0
  private var lastSweep = NIODeadline.now()
  private var lastLinkCheck = NIODeadline.now()

  init(on loop: any EventLoop) { self.loop = loop }

  /// - Returns: false if a turn is already scheduled; otherwise the caller schedules one.
  func requestTurn() -> Bool { !exchange(&isTurnScheduled, with: true) }
  func beginTurn() { isTurnScheduled = false }

  /// Makes sure of a turn by this time. An earlier one sets its own successor.
  func scheduleTurn(at deadline: NIODeadline, _ body: @escaping () -> Void) {
    guard deadline < laterTurn?.deadline ?? .distantFuture else { return }
    cancelLaterTurn()
    let task = loop.assumeIsolated().scheduleTask(deadline: deadline) { [self] in
      // A task that is already due cannot be cancelled, and must not forget its successor.
      if laterTurn?.deadline == deadline { laterTurn = nil }
      body()
    }
    laterTurn = (deadline, task)
  }

  func cancelLaterTurn() { laterTurn.take()?.task.cancel() }

  /// Replaces the scheduled tick.
  func scheduleTick(milliseconds: Int64, _ body: @escaping () -> Void) {
    cancelTick()
    tickMilliseconds = milliseconds
    // A task that is already due cannot be cancelled. Its number keeps it from running beside its successor.
    tickNumber += 1
    tick = loop.assumeIsolated().scheduleTask(in: .milliseconds(milliseconds)) { [self, number = tickNumber] in
      guard number == tickNumber else { return }
      (tick, tickMilliseconds) = (nil, 0)
      body()
    }
  }

  func cancelTick() { tick.take()?.cancel() }

  /// True five times a second.
  func takeLinkCheck(at now: NIODeadline) -> Bool {
    guard now - lastLinkCheck > .milliseconds(200) else { return false }
    lastLinkCheck = now
    return true
  }

  /// True once a second.
  func takeSweep(at now: NIODeadline) -> Bool {
    guard now - lastSweep > .seconds(1) else { return false }
    lastSweep = now
    return true
  }
}
