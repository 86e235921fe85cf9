/// Wakes one waiter; a notification that finds nobody waiting is kept for the next.
final class FlowSignal: Sendable {
  private let (notifications, sender) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

  func notify() { sender.yield() }

  func wait() async {
    var next = notifications.makeAsyncIterator()
    _ = await next.next()
  }
}
