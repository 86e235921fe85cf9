import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands

/// No option, variable or default is ignored or assumed without a message.
@Suite(.takesTurns, .endsIfItHangs) struct OptionReviewTests {
  private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

  private func warnings(_ line: String) throws -> [String] {
    OptionReview(of: try Rialto.parseAsRoot(words(line)), words(line)).warnings
  }

  private func refusal(_ line: String) -> String {
    do { _ = try Rialto.parseAsRoot(words(line)) } catch { return Rialto.message(for: error) }
    return ""
  }

  @Test(arguments: [
    ("trades", "--account 8"), ("funds audit", "--account 8"), ("instrument define A-B", "--account 8"),
    ("instrument set A-B --maker-fee 0", "--account 0"), ("client-ids", "--account 8 --timeout 1s"),
    ("flow f.csv --to a", "--seed 1 --mid 900000 --first-id 5"), ("cluster run --flow f.csv", "--seed 1"),
    ("flow random --out -", "--rate 1 --seconds 1 --causal --symbol A-B --account 2 --json"),
    ("flow f.csv --out -", "--concurrent"),
    ("replay /", "--format csv --tick 1 --lot 1 --reuse-ids"), ("restore - --data d", "--genesis g"),
    ("replay /", "--columns a --time-format s"), ("funds history --id a", "--count 1"), ("explain 1-1", "--account 8"),
    ("log a:1", "--genesis g"), ("diff a:1 b:1", "--genesis g"), ("top --to a:1", "--dir d"),
    ("node --data d --peer a --peer b --keep 30d", "--every 1s --symbol A-B"), ("book --to a", "--to=b"),
    ("node --data d", "--remove-after=3m"), ("order place buy 1 --price 1", "--expire 3m"),
    ("log / --to 1795287243123.4", "--from 1795287243.123"), ("log /", "--to 1795287243.0@1"),
    ("replay /", "--until 1795287243.5"), ("book", "--at-least 20261201.0"),
  ])
  func aWarningNamesTheOption(line: String, added: String) throws {
    #expect(try warnings(line) == [])
    let named = try warnings(line + " " + added).map { words($0)[0] }
    #expect(named.sorted() == GivenOption.all(in: words(added)).map { "--" + $0.name }.sorted())
  }

  @Test func anInstrumentHasNoTermsForOneAccount() throws {
    #expect(try warnings("instrument set A-B --status cancel-only --account 7").joined().contains("all accounts"))
    #expect(refusal("instrument set A-B --maker-fee 0 --account 8").contains("for all accounts"))
  }

  @Test(arguments: ["order place buy 1 --price 1 --expire", "client-ids --timeout"])
  func theRefusalOfATimeListsTheUnits(line: String) {
    #expect(refusal(line + " 6M").contains("m (minutes), h or d (days)"))
  }

  @Test(arguments: ["node --data d --keep", "funds retention --force"])
  func anAgeInMinutesOrMonthsIsRefused(line: String) {
    #expect(refusal(line + " 6m").contains("give 180d for months, or 360s for minutes"))
    #expect(refusal(line + " 6M").contains("s, h or d. A month is 30d"))
    #expect(refusal(line + " 360s") == "" && refusal(line + " 180d") == "")
  }

  @Test func aVariableThatIsSetInVainIsNamed() {
    func warnings(_ line: String, _ name: String, _ value: String = "sesame") -> String {
      OptionVariables(of: Rialto.self, words(line)).warnings(about: ["RIALTO_" + name: value]).joined()
    }
    for (line, name, meant) in [
      ("node", "SECUER", "SECURE"), ("node", "KEY", "NODE_KEY"), ("gateway", "KEYS_FILE", "KEYS"),
      ("backup", "FORCE", "BACKUP_FORCE"), ("funds show", "ACOUNT", "ACCOUNT"),
    ] {
      #expect(
        warnings(line, name) == "`rialto \(line)` ignores the variable RIALTO_\(name); did you mean RIALTO_\(meant)?")
    }
    for (line, name) in [("node", "PORT"), ("node", "NODES"), ("cluster up", "SECURE"), ("instrument set", "ACCOUNT")] {
      #expect(warnings(line, name).contains(name))
    }
    for name in ["PORT", "SERVICE_HOST", "PEERS_SERVICE_PORT_HTTP", "PORT_7001_TCP_ADDR", "OPTIONS", "PEER"] {
      #expect(warnings("node", name, "tcp://a:1") == "")
    }
    for name in ["DATA", "ACCOUNT", "KEY_FILE", "DIR"] { #expect(warnings("status", name) == "") }
  }

  @Test func newAssetsAndInstrumentsAreNamed() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      func flow(_ row: String, _ options: String = "") async throws -> String {
        let path = cluster.path + "/../flow.csv"
        try "op,id,side,price,qty,account,asset,amount\n\(row)\n".write(
          toFile: path, atomically: false, encoding: .utf8)
        return try await cluster.command("flow '\(path)' \(options) --to \(cluster.address("n1"))").errors
      }
      #expect(try await flow("D,a,,,,7,USD,1").contains("the asset USD"))
      #expect(try await cluster.command("instrument list").output == "")
      try await cluster.command("instrument define ETH-USD --funded")
      #expect(try await cluster.command("funds deposit 1 USD --account 8 --id b").errors == "")
      let slip = try await cluster.command("funds deposit 1 UDS --account 8 --id c --id d").errors
      #expect(slip.contains("the asset UDS") && slip.contains("--id is given more than once"), "\(slip)")
      let order = try await flow("L,1,B,1,1,,,", "--symbol GOLD")
      #expect(order.contains("defined GOLD"), "\(order)")
    }
  }
}
