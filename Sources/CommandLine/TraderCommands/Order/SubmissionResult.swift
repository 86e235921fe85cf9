import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

/// Options of the commands that submit an entry: the nodes, how long to wait, and the output format.
struct SubmissionOptions: ParsableArguments {
  @OptionGroup var wait: WaitOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<OneAccount>

  /// Submits a command, and closes the connection once `tell` has printed the result.
  /// - Parameter advice: for an order or an amend.
  /// - Throws: `ExitCode.notGood` if it was rejected or refused, or is not final in time.
  func submit(
    _ command: EngineCommand, to client: RialtoClient, advice: OrderAdvice? = nil,
    _ report: (inout SubmissionResult) async throws -> Void
  ) async throws {
    let time = if case .cancelAfter = command { wait.time(usualMilliseconds: 10_000) } else { wait.time() }
    var submitted = try await SubmissionResult.submit(command, to: client, waitingFor: time)
    try await report(&submitted)
    let order: Order? = if case .order(let order) = command { order } else { nil }
    try await finish(submitted, order, at: client, advice: advice)
  }

  /// Explains a result that is not good, and closes the connection.
  /// - Parameter order: has the client time of the submitted order or list.
  /// - Throws: as `submit`.
  func finish(
    _ submitted: SubmissionResult, _ order: Order?, at client: RialtoClient, advice: OrderAdvice?
  ) async throws {
    submitted.warnings.forEach(Output.warning)
    if let error = submitted.lateError {
      await client.close()
      throw error
    }
    if let order, let reason = submitted.update?.rejectCause,
      let cause = ClockDifference.words(reason, of: order, stamp: submitted.stamp)
    {
      Output.errorLine("rejected: \(cause)")
    }
    if let cause = submitted.update?.rejectCause,
      let error = await advice?.explanation(of: cause) ?? cause.explanation(account: client.account)
    {
      Output.errorLine(error)
    }
    if let cause = submitted.update?.cancelCause, let text = await advice?.explanation(of: cause) {
      Output.note("cancelled: \(text)")
    }
    await client.close()
    if !submitted.isGood { throw ExitCode.notGood }
  }
}

/// The result of one submitted command: the node's acceptance, and the order updates that followed it.
struct SubmissionResult {
  var dot: Dot
  var stamp: Stamp
  /// How long to wait for a final update; with nil, the first update is enough.
  let wait: TimeSpan?
  /// The command that shows whether this one has taken effect.
  var lookup: String
  /// The first update beyond pending, or the last one before the wait ended; nil if none came in time.
  var update: OrderUpdate?
  var fills: [OrderFill] = []
  /// The connection ended before enough was said.
  var isCutOff = false
  /// The original order if this one is a repeat; for a list, one of its orders, an open one if there is any.
  var first: OrderDetail?
  /// One for each stop that the account lacks after this command.
  private(set) var warnings: [String] = []

  private static let updateMillisecondsMax = 2_000

  static func submit(
    _ command: EngineCommand, to client: RialtoClient, waitingFor wait: TimeSpan?
  ) async throws -> SubmissionResult {
    var submission = try await follow(client.submit([command]).first, at: client, waitingFor: wait)
    switch command {
    case .cancel(let cancel): submission.lookup = lookup(cancel.target, of: client.account)
    case .amend, .cancelAll: submission.lookup = lookup(nil, of: client.account)
    case .cancelAfter: submission.lookup = "rialto funds show --account \(client.account)"
    default: break
    }
    if let repeated = submission.repeated { submission.first = try? await client.order(.dot(repeated)) }
    return submission
  }

  /// Waits for the updates of an entry that has been submitted.
  static func follow(
    _ outcome: Outcome?, at client: RialtoClient, waitingFor wait: TimeSpan?
  ) async throws -> SubmissionResult {
    switch outcome {
    case .accepted(let acceptance)?:
      var submission = SubmissionResult(
        dot: acceptance.dot, stamp: acceptance.stamp, wait: wait,
        lookup: lookup(.dot(acceptance.dot), of: client.account))
      await submission.follow(client)
      return submission
    case .refused(let refusal)?:
      throw ExitCode.notGood("the node refused: \(refusal)")
    case .unknown(let error)?:
      throw ExitCode.notGood(
        "the outcome is not known, so the command may still take effect: \(error.cause)",
        advice: "Before you repeat it, look at `\(lookup(nil, of: client.account))`.")
    case nil: throw CommandError("the node did not answer")
    }
  }

  /// - Parameter order: nil for all open orders.
  private static func lookup(_ order: OrderReference?, of account: AccountID) -> String {
    let name =
      switch order {
      case .dot(let dot)?: " \(dot)"
      case .client(let id)?: " --client-id \(id.description.quotedForShell)"
      case nil: ""
      }
    return "rialto order show\(name) --account \(account) --final"
  }

  /// Takes what the node says of the entry, until it is enough or the time is up.
  private mutating func follow(_ client: RialtoClient) async {
    let dot = dot
    let milliseconds = wait.map { Int($0.milliseconds) } ?? Self.updateMillisecondsMax
    // Both end up here: what was said, and the end of the wait.
    let (words, submitted) = AsyncStream<OrderUpdate?>.makeStream()
    let reader = Task {
      for await update in client.updates where update.entry == dot { submitted.yield(update) }
      submitted.finish()
    }
    let clock = Task {
      try? await Task.sleep(for: .milliseconds(milliseconds))
      submitted.yield(nil)
    }
    defer {
      reader.cancel()
      clock.cancel()
    }
    for await word in words {
      guard let word else { return }
      fills = fills.prefix(Int(clamping: word.fillsStanding)) + word.newFills
      update = word
      if wait == nil ? word.state != .pending : word.flags.contains(.final) { return }
    }
    isCutOff = true
  }

  /// Warns of the stops among the orders that have ended or shrunk.
  mutating func warnOfStops(in found: [OrderDetail], asked: [Order] = [], lot: Increment) {
    guard isGood else { return }
    for stop in MissingStop.all(in: found, asked: asked, isRepeat: repeated != nil && !asked.isEmpty) {
      warnings.append(stop.text(naming: "\(stop.order.dot)", ending: ShownOrder(stop.order, nil).status, lot: lot))
    }
  }

  /// The same for orders that have yet to be read.
  mutating func warnOfStops(among orders: [Dot], asked: [Order] = [], lot: Increment, at client: RialtoClient) async {
    var found: [OrderDetail] = []
    for dot in orders where isGood {
      do {
        found.append(try await client.order(.dot(dot)))
      } catch {
        warnings.append("cannot check that \(dot) is open: \(error)")
      }
    }
    warnOfStops(in: found, asked: asked, lot: lot)
  }

  var isFinal: Bool { update?.flags.contains(.final) ?? false }

  var finalityWord: String { isFinal ? "final" : "tentative" }

  /// Nil unless the wait for a final update has ended without one.
  var lateError: CommandError? {
    guard let wait, !isFinal else { return nil }
    let cause = isCutOff ? "the connection was lost before the result was final" : "not final after \(wait)"
    return CommandError(
      "\(cause): the command may still take effect, with this result or another",
      advice: "`\(lookup)` shows the outcome once there is one, and `rialto status --cluster` the cause. "
        + "Until then, repeat an order only if it has a --client-id.", code: .notGood)
  }

  /// The order that this one only repeats: same client order id, same content.
  var repeated: Dot? { update.flatMap { $0.rejectCause == .repeated && !$0.other.isNone ? $0.other : nil } }

  /// A repeat succeeds unless the original order was rejected.
  var isGood: Bool { update?.state != .rejected || repeated != nil && first?.status != .rejected }

  var reasonWord: String? {
    if let reason = update?.rejectCause { return "\(reason)" }
    return update?.cancelCause.map { "\($0)" }
  }

  var stateWord: String {
    if let repeated {
      if let first, first.status == .cancelled || first.status == .expired {
        return "repeats \(repeated), which has ended: \(ShownOrder(first, nil).status)"
      }
      guard let first, first.status == .rejected else { return "repeats \(repeated), which stands" }
      return "repeats \(repeated), which was rejected" + (first.rejectCause.map { " (\($0))" } ?? "")
    }
    let entry = update?.state ?? .pending
    let state = entry.orderStatus?.words ?? "\(entry)"
    return reasonWord.map { "\(state) (\($0))" } ?? state
  }

  var json: JSONLine {
    var line = JSONLine([
      "id": dot.description, "stamp": stamp.description,
      "state": update.map { "\($0.state)" } ?? "\(EntryState.pending)", "reason": reasonWord,
      "repeats": repeated?.description, "final": isFinal,
    ])
    if !warnings.isEmpty { line.add("warnings", warnings) }
    return line
  }
}
