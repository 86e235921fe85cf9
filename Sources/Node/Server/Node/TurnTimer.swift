import NIOCore
import RialtoClient

/// Schedules a node's turns and ticks, at most one of each at a time.
final class TurnTimer {
  private(set) var isTurnScheduled = false
  private var tickPauseMilliseconds: Int64 = 0
  private let laterTurn: Alarm
  private let tick: Alarm
  private var lastSweep = NIODeadline.now()
  private var lastLinkCheck = NIODeadline.now()

  init(on loop: any EventLoop) { (laterTurn, tick) = (Alarm(on: loop), Alarm(on: loop)) }

  /// The pause before the scheduled tick; 0 while a tick runs.
  var tickMilliseconds: Int64 { tick.deadline == nil ? 0 : tickPauseMilliseconds }

  /// - Returns: false if a turn is already scheduled; otherwise the caller schedules one.
  func requestTurn() -> Bool { !exchange(&isTurnScheduled, with: true) }
  func beginTurn() { isTurnScheduled = false }

  /// Makes sure of a turn by this time. An earlier one sets its own successor.
  func scheduleTurn(at deadline: NIODeadline, _ body: @escaping () -> Void) {
    if deadline < laterTurn.deadline ?? .distantFuture { laterTurn.set(for: deadline, body) }
  }

  /// Replaces the scheduled tick.
  func scheduleTick(milliseconds: Int64, _ body: @escaping () -> Void) {
    tickPauseMilliseconds = milliseconds
    tick.set(for: .now() + .milliseconds(milliseconds), body)
  }

  func cancelTick() { tick.cancel() }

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
