import DequeModule
import NIOCore

/// Shares an event loop's time fairly among the read requests of accounts. It is confined to that loop.
///
/// While reads take little time, each read runs immediately. Otherwise each account's reads wait in a queue, the
/// accounts are served round robin, and the loop polls its sockets after every time slice.
package final class TimeSlicer: @unchecked Sendable {
  /// Performs one piece of a read, and returns whether the read is complete.
  package typealias Step = () -> Bool

  /// The loop looks at its sockets only while no task is due.
  package static let pause = TimeAmount.microseconds(50)

  private let loop: any EventLoop
  private let slice: TimeAmount
  private var places = SharedLimit<AccountID>(Limits.clientRequestsInFlightMax, quota: 256)
  private var waiting: [AccountID: Deque<Step>] = [:]
  private var turns: Deque<AccountID> = []
  /// The time that reads took without waiting, less the time between them.
  private var spent = TimeAmount.zero
  private var lastEnd = NIODeadline.now()
  private var isScheduled = false
  private var isStopped = false

  package init(on loop: any EventLoop, slice: TimeAmount = .milliseconds(1)) { (self.loop, self.slice) = (loop, slice) }

  /// Calls `step` until it returns true.
  /// - Returns: false, and never calls it, if too many reads of the account wait.
  package func run(for account: AccountID, _ step: @escaping Step) -> Bool {
    guard !isStopped else { return false }
    if !isScheduled, finishesAtOnce(step) { return true }
    guard places.acquire(for: account) else { return false }
    if waiting[account] == nil { turns.append(account) }
    waiting[account, default: []].append(step)
    if !isScheduled { schedule() }
    return true
  }

  /// Runs the waiting reads to their end, and takes no more.
  package func stop() {
    isStopped = true
    while !turns.isEmpty { runSlice() }
  }

  private func finishesAtOnce(_ step: Step) -> Bool {
    let start = NIODeadline.now()
    spent = max(.zero, spent - (start - lastEnd))
    lastEnd = start
    guard spent < slice else { return false }
    let isDone = step()
    lastEnd = .now()
    spent += lastEnd - start
    return isDone
  }

  private func schedule() {
    isScheduled = true
    loop.afterPoll(while: { !self.isStopped }) { [self] in
      runSlice()
      if turns.isEmpty { (isScheduled, spent) = (false, .zero) } else { schedule() }
    }
  }

  private func runSlice() {
    let end = NIODeadline.now() + slice
    while let account = turns.first, let step = waiting[account]?.first {
      if step() {
        waiting[account]?.removeFirst()
        places.release(account)
      }
      let isOver = NIODeadline.now() >= end
      if waiting[account]?.isEmpty == true {
        waiting[turns.removeFirst()] = nil
      } else if isOver {
        turns.append(turns.removeFirst())
      }
      if isOver { return }
    }
  }
}
