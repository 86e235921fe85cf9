import NIOCore

/// A reusable timer. Unlike scheduling a task, setting it allocates nothing.
///
/// It is confined to its event loop.
package final class Alarm: NIOScheduledCallbackHandler, @unchecked Sendable {
  private let loop: any EventLoop
  private var pending: (deadline: NIODeadline, callback: NIOScheduledCallback, body: () -> Void)?

  package init(on loop: any EventLoop) { self.loop = loop }

  /// Nil unless it is set.
  package var deadline: NIODeadline? { pending?.deadline }

  /// Replaces what was set before. On a loop that has shut down, `body` never runs.
  package func set(for deadline: NIODeadline, _ body: @escaping () -> Void) {
    cancel()
    pending = (try? loop.scheduleCallback(at: deadline, handler: self)).map { (deadline, $0, body) }
  }

  package func cancel() {
    let cancelled = pending.take()
    cancelled?.callback.cancel()
  }

  /// A loop that shuts down calls this too. The body often holds the alarm's owner, which would never be freed.
  package func didCancelScheduledCallback(eventLoop: some EventLoop) { pending = nil }

  package func handleScheduledCallback(eventLoop: some EventLoop) {
    // A callback that is already due cannot be cancelled, and must not stand in for a later one.
    guard let deadline, deadline <= eventLoop.now else { return }
    pending.take()?.body()
  }
}
