import ArgumentParser
import RialtoClient

/// The options of commands that wait until their outcome is final before they print it.
package struct FinalOptions<Scope: AccountScope>: ParsableArguments {
  @Option(
    name: [.long, .customLong("wait-final")],
    help: ArgumentHelp("How long to wait for the outcome to become final. (default: 10s)", valueName: "time"),
    transform: TimeSpan.wait)
  package var timeout = TimeSpan(milliseconds: 10_000)
  @OptionGroup package var nodes: NodeOptions<Scope>
  @Flag(help: "Print the result as one JSON object on one line.") package var json = false

  package init() {}

  /// - Parameter check: the command that shows whether an attempt without an outcome has taken effect.
  /// - Throws: as `failure` gives it.
  package func outcome(
    check: String, of execute: (_ timeoutMilliseconds: UInt64) async throws -> FinalOutcome
  ) async throws -> FinalOutcome {
    do { return try await execute(timeout.milliseconds) } catch let error as ClientError {
      throw failure(error, retry: "Look at `rialto \(check)`, and run the command again if needed.")
    }
  }

  /// Says on stderr why there is no outcome.
  /// - Parameter retry: advice for a command that may have taken effect.
  package func failure(_ error: ClientError, retry: String) -> ExitCode {
    if error.isRefusal { return .notGood("\(error)", advice: "This attempt had no effect.") }
    if case .void = error {
      return .notGood("the node was dropped before the other nodes had received the entry", advice: retry)
    }
    return .notGood("the outcome is not known: \(error.cause)", advice: retry)
  }
}

/// The options of commands whose result is tentative at first.
package struct WaitOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "How long to wait for the result to become final. (default: 5s; 10s for cancel-after)", valueName: "time"),
    transform: TimeSpan.wait)
  var waitFinal: TimeSpan?
  @Flag(help: "Do not wait. Exit code 0 then promises nothing: the result may still change, or become void.")
  var tentative = false

  package init() {}

  package func validate() throws {
    guard waitFinal == nil || !tentative else { throw ValidationError("Give --wait-final or --tentative, not both.") }
    try ReadOptions.check(waitFinal, "--wait-final")
  }

  /// - Parameter usualMilliseconds: as long as a gateway waits for the same request.
  /// - Returns: nil if a tentative result will do.
  package func time(usualMilliseconds: UInt64 = 5_000) -> TimeSpan? {
    tentative ? nil : waitFinal ?? TimeSpan(milliseconds: usualMilliseconds)
  }
}

extension ClientError {
  /// Whether the node has certainly not taken the command.
  package var isRefusal: Bool {
    if case .requestRefused(let refusal) = self { refusal.cause != .timedOut } else { false }
  }
}
