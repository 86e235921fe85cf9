import NIOCore

/// One `submit` call of a reconnecting client. It is confined to the router's event loop.
final class RoutedSubmission: RoutedCall, @unchecked Sendable {
  let ticket: UInt64
  let deadline: NIODeadline
  var isCommand: Bool { true }

  private let commands: [EngineCommand]
  private let after: Stamp
  private let sink: SubmitBatch.Sink
  private let router: CallRouter
  /// The positions to send next.
  private var waiting: [Int]
  /// By position, the outcome so far. Once it is `unknown`, only an acceptance replaces it.
  private var outcomes: [Outcome?]
  private var unfinished: Int

  init(_ commands: [EngineCommand], after: Stamp, _ sink: SubmitBatch.Sink, _ router: CallRouter) {
    (self.commands, self.after, self.sink, self.router) = (commands, after, sink, router)
    (ticket, deadline) = (router.takeTickets(commands.count), router.deadline)
    waiting = Array(commands.indices)
    outcomes = Array(repeating: nil, count: commands.count)
    unfinished = commands.count
  }

  func send(on link: NodeLink) {
    if case .reply(let reply) = sink, reply.isResolved { return giveUp(.cancelled) }
    guard ticket >= router.commandTicketMin else { return giveUp(nil) }
    let all = exchange(&waiting, with: []).sorted()
    let positions = Array(all.drop { router.isOvertaken(ticket + UInt64($0)) })
    for position in all.dropLast(positions.count) { finish(position, nil) }
    guard !positions.isEmpty else { return }
    router.commandsInFlight += positions.count
    let call = ClientCall.submit(
      commands: positions.count == commands.count ? commands : positions.map { commands[$0] },
      after: max(after, router.stampFloor), sink: .callback { self.finishAttempt($1, at: positions[$0]) })
    guard let error = link.outbox.put(call) else { return }
    for position in positions { finishAttempt(Outcome(unsent: error), at: position) }
  }

  private func finishAttempt(_ outcome: Outcome, at position: Int) {
    guard let error = router.endAttempt(ticket + UInt64(position), with: outcome, soFar: &outcomes[position]),
      outcome.doubt == nil || commands[position + commands[position].followers].isIdempotent,
      router.mayRetry(self, after: error)
    else { return finish(position, nil) }
    waiting.append(position)
    if waiting.count == 1 { router.requeue(self, after: error) }
  }

  func giveUp(_ end: ClientError?) {
    for position in exchange(&waiting, with: []).sorted() { finish(position, end) }
  }

  private func finish(_ position: Int, _ end: ClientError?) {
    let outcome = outcomes[position] ?? .refused(router.unsentRefusal(end))
    outcomes[position] = outcome
    unfinished -= 1
    if unfinished == 0 { router.outbox.release(commands.count) }
    switch sink {
    case .callback(let notify): notify(position, outcome)
    case .reply(let reply):
      guard unfinished == 0 else { return }
      let all = outcomes.compactMap(\.self)
      reply.resolve(all.lazy.compactMap(\.doubt).first.map(Result.failure) ?? .success(all))
    }
  }
}

extension Outcome {
  /// The outcome of a command that a connection has not taken.
  init(unsent error: ClientError) { self = .refused(RequestRefusal(.busy, "\(error)")) }

  var doubt: ClientError? { if case .unknown(let error) = self { error } else { nil } }
}

/// One `execute` call of a reconnecting client. It is confined to the router's event loop.
final class RoutedExecution: RoutedCall, @unchecked Sendable {
  let ticket: UInt64
  let deadline: NIODeadline
  var isCommand: Bool { true }

  /// One command, or those of one group.
  private let commands: [EngineCommand]
  private let caller: KeyName?
  private let timeoutMilliseconds: UInt64
  private let reply: Reply<FinalOutcome>
  private let router: CallRouter
  private var lastError: ClientError?
  /// Set once an attempt may have taken effect. A later refusal must not claim that the command had none.
  private var doubt: ClientError?

  init(
    _ commands: [EngineCommand], for caller: KeyName?, timeoutMilliseconds: UInt64, _ reply: Reply<FinalOutcome>,
    _ router: CallRouter
  ) {
    (self.commands, self.timeoutMilliseconds, self.reply, self.router) = (commands, timeoutMilliseconds, reply, router)
    (self.caller, ticket, deadline) = (caller, router.takeTickets(1), router.deadline)
  }

  private var isIdempotent: Bool { commands[commands.count - 1].isIdempotent }

  func send(on link: NodeLink) {
    guard !reply.isResolved else { return giveUp(.cancelled) }
    guard ticket >= router.commandTicketMin else { return giveUp(nil) }
    // A move need not wait for a command that can be sent again.
    if !isIdempotent { router.commandsInFlight += 1 }
    let attempt = Reply<FinalOutcome> { self.finishAttempt($0) }
    let call = ClientCall.execute(
      commands, after: router.stampFloor, caller: caller, timeoutMilliseconds: timeoutMilliseconds, attempt)
    if let error = link.outbox.put(call) { attempt.resolve(.failure(error)) }
  }

  private func finishAttempt(_ result: Result<FinalOutcome, ClientError>) {
    if !isIdempotent { router.commandsInFlight -= 1 }
    switch result {
    case .success(let outcome):
      router.accepted.stamp = max(router.accepted.stamp, outcome.acceptance.stamp)
      finish(result)
    case .failure(let error):
      lastError = error
      if error.isLoss { doubt = error }
      guard router.mayRetry(self, after: error), doubt == nil || isIdempotent else { return giveUp(nil) }
      router.requeue(self, after: error)
    }
  }

  func giveUp(_ end: ClientError?) {
    finish(.failure(doubt ?? lastError ?? .requestRefused(router.unsentRefusal(end))))
  }

  private func finish(_ result: Result<FinalOutcome, ClientError>) {
    router.outbox.release(commands.count)
    reply.resolve(result)
  }
}
