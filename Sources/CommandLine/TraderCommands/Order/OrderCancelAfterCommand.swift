import ArgumentParser
import CommandSupport
import Inspect
import RialtoClient

struct OrderCancelAfterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cancel-after", abstract: "Cancel all orders of the account after a time, unless this is renewed.",
    discussion: """
      A dead man's switch: run it again before the time is up, and the orders stay. The cluster stores the deadline, \
      so it fires even if your program and its node are gone. It fires once, for all instruments. `rialto funds show` \
      prints the deadline.

      Examples:
        rialto order cancel-after 30s --account 7
        rialto order cancel-after off --account 7

      Exit codes: 0 set, or turned off; 1 rejected, refused, or not final in time; 2 error.
      """)

  @Argument(help: ArgumentHelp("Such as 500ms, 30s or 5m, up to 24h; 'off' or 0 turns it off.", valueName: "time"))
  var time: String
  @OptionGroup var submission: SubmissionOptions

  /// Nil if `time` is no such duration.
  private var milliseconds: UInt64? {
    ["off", "0", "0s", "0ms"].contains(time) ? 0 : TimeSpan(argument: time)?.milliseconds
  }

  func validate() throws {
    guard let milliseconds else {
      throw ValidationError("'\(time)' is not a duration: give a whole number and ms, s, m (minutes) or h, or 'off'.")
    }
    guard milliseconds <= Limits.cancelAfterMillisecondsMax else {
      throw ValidationError("The time may be at most 24h.")
    }
  }

  func run() async throws {
    let milliseconds = milliseconds ?? 0
    let client = try await submission.nodes.connectToTrade()
    try await submission.nodes.accountCheck.requireNamedIfFunded(at: client)
    let command = EngineCommand.cancelAfter(CancelAfter(account: client.account, milliseconds: milliseconds))
    try await submission.submit(command, to: client) { submitted in
      let end = Stamp(milliseconds: submitted.stamp.milliseconds + milliseconds)
      let deadline = milliseconds > 0 && submitted.isGood ? EntryText.time(end) : nil
      var json = submitted.json
      json.add("of", "account \(client.account)")
      json.add("cancel_at", deadline)
      let effect = deadline.map { "; all orders are cancelled at \($0)" } ?? (submitted.isGood ? "; it is off" : "")
      Output.result(
        asJSON: submission.json, json,
        ["account \(client.account)  cancel-after \(submitted.stateWord), \(submitted.finalityWord)\(effect)"])
    }
  }
}
