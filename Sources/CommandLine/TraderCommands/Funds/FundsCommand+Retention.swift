import ArgumentParser
import CommandSupport
import Formats
import Inspect
import RialtoClient

extension FundsCommand {
  struct Retention: AsyncParsableCommand, ReviewsOptions {
    /// A payment service may retry for days, and a person may repeat a transfer after weeks.
    private static let advisedMin = TimeSpan(milliseconds: 30 * 86_400_000)

    static let configuration = CommandConfiguration(
      commandName: "retention", abstract: "Show or set how long the cluster remembers transfer ids.",
      discussion: """
        By default the cluster remembers every transfer id for ever, and can take \(Limits.transfersMax.grouped) \
        transfers in its life. With a retention, it forgets older transfers, which frees their ids and their memory. \
        They stay in the history, in statements and in exports.

        A transfer that is sent again after the retention moves the money again. Choose a time that is longer than \
        any retry of your systems. A longer retention does not bring back ids that are forgotten.

        The setting applies to the whole cluster, and the command waits until it is final. A secure cluster requires \
        an admin key.

        Examples:
          rialto funds retention
          rialto funds retention 365d
          rialto funds retention forever

        Exit codes: 0 shown or set; 1 refused, or the outcome is not known; 2 error.
        """)
    @Argument(
      help: ArgumentHelp("A time such as 365d, or `forever`. Without it, the setting is shown.", valueName: "time"),
      transform: Self.parse)
    var seconds: UInt64?
    @Flag(help: "Allow a retention of less than \(Self.advisedMin.words).") var force = false
    @OptionGroup var final: FinalOptions<AllAccounts>

    /// - Returns: 0 for ever.
    private static func parse(_ text: String) throws -> UInt64 {
      if text == "forever" { return 0 }
      let span = try TimeSpan.age(text)
      guard span.milliseconds % 1_000 == 0, span.milliseconds / 1_000 <= TransferRetention.secondsMax else {
        throw ValidationError(
          "A retention is a whole number of seconds, and \(words(TransferRetention.secondsMax)) at most.")
      }
      return span.milliseconds / 1_000
    }

    private static func words(_ seconds: UInt64) -> String {
      seconds == 0 ? "ever" : TimeSpan(milliseconds: min(seconds, TransferRetention.secondsMax) * 1_000).words
    }

    func review(_ options: inout OptionReview) {
      options.ignores("timeout", "wait-final", if: seconds == nil, "without a time")
      options.ignores("force", if: seconds == nil, "without a time")
    }

    func run() async throws {
      if let seconds, seconds > 0, seconds * 1_000 < Self.advisedMin.milliseconds, !force {
        throw CommandError(
          "a transfer that is sent again after \(Self.words(seconds)) would move the money again. Give at least "
            + "\(Self.advisedMin.words), or add --force")
      }
      let client = try await final.nodes.connectToRead()
      if let seconds {
        let outcome = try await final.outcome(check: "funds retention") {
          try await client.rememberTransfers(seconds: seconds, timeoutMilliseconds: $0)
        }
        if let reason = outcome.rejectCause {
          throw ExitCode.notGood("rejected: \(reason)", advice: "Nothing has changed.")
        }
      }
      let report = try await client.transferRetention()
      await client.close()
      Output.result(asJSON: final.json, Self.json(report), Self.lines(report))
      if seconds != nil, report.seconds > 0 {
        Output.warning("a transfer that is sent again after \(Self.words(report.seconds)) moves the money again")
      }
    }

    private static func lines(_ report: RetentionReport) -> [String] {
      var lines = [
        "transfer ids are remembered for \(words(report.seconds))",
        "\(report.remembered.counted("transfer")) remembered, \(report.forgotten.grouped) forgotten",
      ]
      if let oldest = report.oldest {
        lines.append("the oldest remembered transfer is entry \(oldest.entry), of \(EntryText.time(oldest.stamp))")
      }
      if report.isPaused { lines.append("no id is forgotten while payouts are locked; see `rialto funds reconcile`") }
      return lines
    }

    private static func json(_ report: RetentionReport) -> JSONLine {
      JSONLine([
        "retention_seconds": report.seconds == 0 ? nil : report.seconds, "remembered": report.remembered,
        "forgotten": report.forgotten, "oldest": report.oldest?.json, "paused": report.isPaused,
      ])
    }
  }
}
