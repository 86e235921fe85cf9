import NIOCore
import NIOPosix

/// Notifies `afterPoll` whenever an event loop polls its sockets. Install it as the delegate of the event loop group.
package struct PollObserver: NIOEventLoopMetricsDelegate {
  package init() {}

  package func processedTick(info: NIOEventLoopTickInfo) {
    guard let slices = WaitingSlices.ofThread.currentValue else {
      return WaitingSlices.ofThread.currentValue = WaitingSlices()
    }
    slices.notePoll()
  }
}

/// The slices of work that wait for an event loop's next poll. They share one timer, because many timers would keep the
/// loop from polling.
private final class WaitingSlices: @unchecked Sendable {
  typealias Slice = (isWanted: () -> Bool, run: () -> Void)

  static let ofThread = ThreadSpecificVariable<WaitingSlices>()

  private var slices: [Slice] = []
  /// The number of slices, from the first, that were added before the event loop last polled.
  private var due = 0
  private var isScheduled = false

  func notePoll() { due = slices.count }

  func add(_ slice: Slice, on loop: any EventLoop) {
    slices.append(slice)
    if !exchange(&isScheduled, with: true) { schedule(on: loop) }
  }

  private func schedule(on loop: any EventLoop) {
    loop.scheduleTask(in: TimeSlicer.pause) { [self] in
      let ready = Array(slices[..<due])
      slices.removeFirst(exchange(&due, with: 0))
      for slice in ready where slice.isWanted() { slice.run() }
      slices.removeAll { !$0.isWanted() }
      if slices.isEmpty { isScheduled = false } else { schedule(on: loop) }
    }
  }
}

extension EventLoop {
  /// Runs the next slice of long work, once the loop has looked at its sockets. Call it on the loop.
  ///
  /// A pause alone is not enough, since flushes may fill it. But it is all that a loop without a `PollObserver` gets.
  /// - Parameter isWanted: false ends the wait, because a loop that has shut down takes no task.
  package func afterPoll(while isWanted: @escaping @Sendable () -> Bool, _ slice: @escaping @Sendable () -> Void) {
    if let slices = WaitingSlices.ofThread.currentValue { return slices.add((isWanted, slice), on: self) }
    scheduleTask(in: TimeSlicer.pause) { if isWanted() { slice() } }
  }
}
