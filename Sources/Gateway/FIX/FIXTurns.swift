import NIOCore

/// Gives FIX connections their turns in one task, after the present work of the event loop, to which it belongs.
///
/// Each write is a system call. So clients that wait for an answer come before those that only get reports.
final class FIXTurns: @unchecked Sendable {
  private let loop: any EventLoop
  private var due: [FIXConnection] = []

  init(_ loop: any EventLoop) { self.loop = loop }

  func add(_ connection: FIXConnection) {
    due.append(connection)
    guard due.count == 1 else { return }
    loop.execute { [self] in
      var all = exchange(&due, with: [])
      _ = all.partition { !$0.hasAnswer }
      for connection in all { connection.takeTurn() }
    }
  }
}
