import Foundation
import TestSupport
import Testing

/// `rialto demo --faults` with real bots.
@Suite(.takesTurns, .endsIfItHangs) struct FaultyDemoTests {
  private static let outside = URL(fileURLWithPath: #filePath + "/../../../Outside").standardized.path

  /// Ends the demo as Ctrl-C does.
  private func lastLine(of demo: Demo) async throws -> [String: Any] {
    demo.process.signal(SIGINT)
    let end = try await demo.process.outcome()
    let lines = try end.output.jsonLines()
    try #require(end.code == 0 && lines.count == 2, "\(end)")
    return lines[1]
  }

  @Test func itsOwnBotPassesAndACarelessOneIsCaught() async throws {
    let place = try TemporaryDirectory()
    let demo = try await Demo(in: place, options: "--faults")
    let bot = try RialtoProcess([], shell: "exec " + demo.command("bot", 0))
    let careless = try await shell(
      #"PYTHONPATH=$1/Kit exec python3 -B "$1/Bots/careless.py" "$2""#, [Self.outside, demo.start.http])
    #expect(careless.code == 0, "\(careless)")
    // The bot reports each retry. Its second -1007 shows that it has survived the first.
    for text in ["Too many requests", "Internal error", "execution status unknown"] {
      try await eventually("the bot meets '\(text)'") { bot.output.ranges(of: text).count > 1 || !bot.isRunning }
    }
    #expect(bot.isRunning, "\(bot.errors)")
    for fault in ["429 to account 8", "503 to account 8", "-1007 to account 8", "user data stream of account 5"] {
      #expect(demo.process.errors.contains(fault))
    }

    let line = try await lastLine(of: demo)
    let report = try #require(line["faults"] as? [String: Any])
    for mistake in ["ignored_retry_after", "doubled_orders"] {
      let rows = try #require(report[mistake] as? [[String: Any]])
      #expect(Set(rows.map { $0["account"] as? Int }) == [6, 7], "\(report)")
    }
    #expect(report["closed_streams"] as? Int == 2 && line["results"] == nil, "\(line)")
  }

  @Test func resendsThatOnlyRialtoForgivesAreCaught() async throws {
    let place = try TemporaryDirectory()
    let demo = try await Demo(in: place, options: "--faults")
    let bots = try await shell(
      #"PYTHONPATH=$1/Kit exec python3 -B "$1/Bots/resends.py" "$2""#, [Self.outside, demo.start.http])
    #expect(bots.code == 0, "\(bots)")
    let line = try await lastLine(of: demo)
    let report = try #require(line["faults"] as? [String: Any])
    let rows = try #require(report["doubled_orders"] as? [[String: Any]])
    func accounts(_ cause: String) -> Set<Int> {
      Set(rows.filter { $0["cause"] as? String == cause }.compactMap { $0["account"] as? Int })
    }
    #expect(accounts("resent_closed") == [1, 2, 3, 4] && accounts("new_id").isEmpty, "\(report)")
    // On a slow machine, the first four accounts may meet a 503 too.
    #expect(accounts("resent_after_503").subtracting([1, 2, 3, 4]) == [5], "\(report)")
  }

  @Test func theReportSharesTheLastLineWithTheResults() async throws {
    let place = try TemporaryDirectory()
    let line = try await lastLine(of: try await Demo(in: place, options: "--faults --market SOL-USDT@150"))
    #expect(line.keys.sorted() == ["faults", "results"])
  }

  @Test(arguments: ["node", "gateway", "cluster up"]) func noOtherGatewayInjectsFaults(command: String) async throws {
    let help = try await shell(#""$0" $1 --help-hidden"#, [command]).output
    #expect(help.contains("USAGE: rialto \(command)") && !help.contains("--faults"))
  }
}
