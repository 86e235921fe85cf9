import NIOCore

/// Schedules the pending work of all FIX connections in one task, which runs after the event loop's current work.
/// Belongs to that loop.
///
/// Each write is a system call. So clients that wait for a response are served before clients that only receive
/// reports.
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
