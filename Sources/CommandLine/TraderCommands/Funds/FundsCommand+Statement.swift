import ArgumentParser
import CommandSupport
import Formats
import Glibc
import Reports
import RialtoClient

extension StatementText.Format: ExpressibleByArgument {}

extension FundsCommand {
  struct Statement: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "statement", abstract: "List an account's opening balances, movements and closing balances.",
      discussion: """
        Movements are deposits, withdrawals, payments, both assets of each trade, fees and rebates. A balance is free \
        plus locked. The statement is checked against the ledger, and needs a majority of the members.

        Times are in UTC: 2026-01-31, or 2026-01-31T12:00:00Z. A complete CSV file ends with a row of the type `end`.

        Examples:
          rialto funds statement --account 7 --format csv
          rialto funds statement --account 7 --since 2026-01-01 --until 2026-02-01

        Exit codes: 0 the statement is complete; 2 error.
        """)
    @Option(help: ArgumentHelp("Start at this time. By default, at the account's beginning.", valueName: "time"))
    var since: String?
    @Option(help: ArgumentHelp("End just before this time. By default, now.", valueName: "time"))
    var until: String?
    @Option(help: "How to print it. By default, as text.") var format: StatementText.Format?
    @OptionGroup var nodes: NodeOptions<OneAccount>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      guard try Self.time(since, "since") ?? 0 < Self.time(until, "until") ?? .max else {
        throw ValidationError("--until must be later than --since. The period ends just before it.")
      }
      guard !json || format ?? .json == .json else { throw ValidationError("Give --json or --format, not both.") }
    }

    func run() async throws {
      let (start, end) = try (Self.time(since, "since"), Self.time(until, "until"))
      try nodes.accountCheck.requireNamed()
      let client = try await nodes.connectToAny()
      var hasBegun = false
      do {
        let statement = try await client.statement(sinceMilliseconds: start ?? 0, untilMilliseconds: end)
        statement.caveats(askedUntil: end).forEach(Output.warning)
        hasBegun = true
        signal(SIGPIPE, SIG_IGN)
        try await StatementText.write(statement, as: format ?? (json ? .json : .text)) { try Self.write($0) }
      } catch let error as ClientError {
        guard hasBegun else { throw CommandError(error.cause) }
        throw CommandError("the statement is incomplete: \(error.cause)", advice: "Discard the output, and ask again.")
      }
      await client.close()
    }

    private static func time(_ text: String?, _ option: String) throws -> UInt64? {
      guard let text else { return nil }
      guard let time = UTCTime(text) else { throw ValidationError("--\(option) \(text) is not \(UTCTime.forms).") }
      return time.milliseconds
    }

    private static func write(_ bytes: [UInt8]) throws {
      let code = Files.write(bytes, to: STDOUT_FILENO)
      // A reader such as `head` has seen enough.
      if code == EPIPE { throw ExitCode.good }
      guard code == 0 else { throw CommandError("cannot write stdout: \(ErrorText.system(code))") }
    }
  }
}
