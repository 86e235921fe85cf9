import Foundation
import Synchronization

/// Turns off the echo and the line buffer of the terminal on stdin, and restores them before the process stops or ends.
///
/// SIGINT, SIGTERM and SIGHUP belong to `StopSignals`; its user must call `release`.
enum TerminalModes {
  private typealias SignalAction = sigaction

  /// Ctrl-Z, Ctrl-\ and crashes.
  private static let signals = [SIGTSTP, SIGQUIT, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV]

  // A signal handler reads these, so no lock guards them.
  nonisolated(unsafe) private static var saved = termios()
  private static let isChanged = Atomic(false)
  private static let isSignalled = Atomic(false)
  /// The action that each signal had at first, by its number.
  nonisolated(unsafe) private static let firstActions: UnsafeMutablePointer<SignalAction> = {
    let actions = UnsafeMutablePointer<SignalAction>.allocate(capacity: 32)
    for number in signals { sigaction(number, nil, actions + Int(number)) }
    atexit { TerminalModes.restore() }
    return actions
  }()

  private static let isReleased = Mutex(false)

  /// Whether no other job owns the terminal. Only a controlling terminal has jobs.
  static var isForeground: Bool {
    let group = tcgetpgrp(STDIN_FILENO)
    return group == -1 || group == getpgrp()
  }

  /// Whether keys reach this process one by one, so that it must show them.
  static var isRaw: Bool { isChanged.load(ordering: .acquiring) && isForeground }

  /// Changes the modes if the process is in the foreground, and no program has changed them already.
  ///
  /// Call it periodically: a shell sends no signal when it brings a running job to the foreground.
  /// - Returns: whether this call changed them.
  static func acquire() -> Bool {
    isReleased.withLock { isReleased in
      var modes = termios()
      guard !isReleased, isForeground, tcgetattr(STDIN_FILENO, &modes) == 0, modes.c_lflag & tcflag_t(ICANON) != 0
      else { return false }
      // The signal that has just restored the modes may not have stopped the process yet.
      guard !isSignalled.exchange(false, ordering: .acquiringAndReleasing) else { return false }
      saved = modes
      handleSignals()
      isChanged.store(true, ordering: .releasing)
      modes.c_lflag &= ~tcflag_t(ICANON | ECHO)
      withUnsafeMutableBytes(of: &modes.c_cc) { ($0[Int(VMIN)], $0[Int(VTIME)]) = (1, 0) }
      tcsetattr(STDIN_FILENO, TCSANOW, &modes)
      return true
    }
  }

  /// Restores the modes for good.
  static func release() {
    isReleased.withLock { isReleased in
      isReleased = true
      restore()
    }
  }

  private static func restore() {
    guard isChanged.exchange(false, ordering: .acquiringAndReleasing), isForeground else { return }
    var modes = saved
    tcsetattr(STDIN_FILENO, TCSANOW, &modes)
  }

  private static func handleSignals() {
    _ = firstActions
    var action = SignalAction()
    action.sa_flags = SA_RESTART | SA_ONSTACK
    action.__sigaction_handler.sa_handler = { TerminalModes.pass(signal: $0) }
    for number in signals where !StopSignals.isIgnored(number) { sigaction(number, &action, nil) }
  }

  /// Restores the modes. The signal then has its usual effect, as soon as this handler returns.
  private static func pass(signal number: Int32) {
    let code = errno
    isSignalled.store(true, ordering: .releasing)
    restore()
    sigaction(number, firstActions + Int(number), nil)
    raise(number)
    errno = code
  }
}
