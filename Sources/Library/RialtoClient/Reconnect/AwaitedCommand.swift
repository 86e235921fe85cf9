import NIOCore

/// A caller that waits for its command's entry to become final.
package protocol FinalityWaiter: AnyObject {
  var isAwaited: Bool { get }
  /// An earlier copy of the command may have taken effect.
  func noteRepeat()
}

/// A command that has a `FinalityWaiter`.
///
/// While the caller waits, the command is sent again after each failover, whether or not it was accepted, and gets a
/// new outcome each time.
///
/// It is confined to the router's event loop. It bypasses the `Outbox`, so its caller must limit how many commands
/// wait.
final class AwaitedCommand: RoutedCall, @unchecked Sendable {
  let ticket: UInt64
  let deadline: NIODeadline
  var isCommand: Bool { true }

  /// One command, or those of one group. The outcome is that of the last.
  private let commands: [EngineCommand]
  private let waiter: any FinalityWaiter
  private let onOutcome: (Outcome, any FinalityWaiter) -> Void
  private let router: CallRouter
  /// Once it is `unknown`, only an acceptance replaces it.
  private var outcome: Outcome?
  /// The timestamp of an accepted command that must not take effect twice, and might not be void.
  private var unsettled: Stamp?

  init(
    _ commands: [EngineCommand], for waiter: any FinalityWaiter, until deadline: NIODeadline, _ router: CallRouter,
    onOutcome: @escaping (Outcome, any FinalityWaiter) -> Void
  ) {
    (self.commands, self.waiter, self.router, self.onOutcome) = (commands, waiter, router, onOutcome)
    (ticket, self.deadline) = (router.takeTickets(1), min(deadline, router.deadline))
  }

  var isAwaited: Bool { waiter.isAwaited }

  func send(on link: NodeLink) {
    guard ticket >= router.commandTicketMin else { return giveUp(nil) }
    if let stamp = unsettled.take(), stamp > router.settledStamp { return giveUp(nil) }
    guard waiter.isAwaited else { return }
    if outcome?.doubt != nil { waiter.noteRepeat() }
    guard !router.isOvertaken(ticket) else { return giveUp(nil) }
    router.commandsInFlight += 1
    let sink = SubmitBatch.Sink.callback { if $0 == self.commands.count - 1 { self.finishAttempt($1) } }
    if let error = link.outbox.put(.submit(commands: commands, after: router.stampFloor, sink: sink)) {
      finishAttempt(Outcome(unsent: error))
    }
  }

  private func finishAttempt(_ attempt: Outcome) {
    guard let error = router.endAttempt(ticket, with: attempt, soFar: &outcome) else { return notify(attempt) }
    if router.mayRetry(self, after: error) { router.requeue(self, after: error) } else { giveUp(nil) }
  }

  /// The node is gone, so the command may be void even if it was accepted.
  func doubtAccepted(_ error: ClientError) {
    guard waiter.isAwaited, case .accepted(let acceptance) = outcome else { return }
    switch commands[commands.count - 1] {
    case .order, .cancel, .list: break
    default: unsettled = acceptance.stamp
    }
    outcome = .unknown(error)
    router.accepted.ticket = min(router.accepted.ticket, ticket)
    router.requeue(self, after: error)
  }

  private func notify(_ outcome: Outcome) { onOutcome(outcome, waiter) }

  func giveUp(_ end: ClientError?) { notify(outcome ?? .refused(router.unsentRefusal(end))) }
}
