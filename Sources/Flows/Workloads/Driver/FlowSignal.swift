/// Wakes one waiting task. If no task is waiting, the notification is kept for the next waiter.
final class FlowSignal: Sendable {
  private let (notifications, sender) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

  func notify() { sender.yield() }

  func wait() async {
    var next = notifications.makeAsyncIterator()
    _ = await next.next()
  }
}
