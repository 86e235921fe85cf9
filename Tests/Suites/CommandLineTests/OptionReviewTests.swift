import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands

/// No option, variable or default is ignored or assumed without a message.
@Suite(.takesTurns, .endsIfItHangs) struct OptionReviewTests {
  private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

  private func review(_ line: String) throws -> OptionReview {
    OptionReview(of: try Rialto.parseAsRoot(words(line)), words(line))
  }

  private func warnings(_ line: String) throws -> [String] { try review(line).warnings }

  private func refusal(_ line: String) -> String {
    do { return try review(line).refusal?.message ?? "" } catch { return Rialto.message(for: error) }
  }

  /// The commands that write, or look up what a payout depends on, each with the arguments that it needs.
  private static let strict = [
    "flow": "random", "order place": "buy 1 --price 1", "order oco": "sell 1 --price 3 --stop 1",
    "order bracket": "buy 1 --price 2 --exit-price 3 --stop 1", "order cancel": "1-1", "order amend": "1-1 --price 1",
    "order cancel-all": "", "order cancel-after": "1s", "order show": "", "instrument define": "A-B",
    "instrument set": "A-B --status cancel-only", "funds deposit": "1 A --id a --account 7",
    "funds withdraw": "1 A --id a --account 7", "funds transfer": "1 A --id a --to-account 9", "funds show": "",
    "funds history": "", "funds statement": "", "funds audit": "", "funds reconcile": "", "funds retention": "365d",
    "account add": "a --account 7", "account list": "", "account remove": "a", "account confirm": "a",
    "account limit": "--account 7 --sockets 1", "account set": "--account 7 --frozen yes",
    "account show": "--account 7", "key": "d", "genesis": "--member a=b", "invite": "--name a", "leave": "",
    "expel": "a", "backup": "f", "restore": "f --data d", "export": "fills --data d", "client-ids": "--max 100000",
    "verify": "d",
  ]
  private static let lenient = [
    "node", "gateway", "peer", "demo", "cluster up", "cluster run", "cluster status", "bench", "simulate", "maelstrom",
    "replay", "book", "trades", "instrument list", "status", "top", "findings", "hash", "diff", "explain", "log",
  ]
  private static let faults = [
    "add": "a", "remove": "a", "pause": "a", "resume": "a", "partition": "a/b", "heal": "",
    "corrupt": "a --kind bitflip-book", "kill": "a",
    "restart": "a", "down": "",
  ]

  private func commands(below root: any ParsableCommand.Type) -> [(path: [String], type: any ParsableCommand.Type)] {
    root.configuration.subcommands.flatMap { next -> [(path: [String], type: any ParsableCommand.Type)] in
      let (name, below) = (next._commandName, commands(below: next))
      return below.isEmpty ? [([name], next)] : below.map { ([name] + $0.path, $0.type) }
    }
  }

  @Test func noCommandThatWritesDropsAValueOrAnAccount() throws {
    for (path, type) in commands(below: Rialto.self)
    where !Self.lenient.contains(where: { path.starts(with: words($0)) }) {
      let name = path.joined(separator: " ")
      guard let needed = path[0] == "cluster" ? Self.faults[path[1]] : Self.strict[name] else {
        Issue.record("`\(name)` needs a row in `strict` or `lenient`")
        continue
      }
      let line = name + " " + needed
      guard refusal(line) == "" else {
        Issue.record("\(line): \(refusal(line))")
        continue
      }
      let (command, options) = (try Rialto.parseAsRoot(words(line)), DeclaredOption.all(of: type))
      for option in options where !option.isFlag && !option.isRepeating {
        let twice = OptionReview(of: command, words(line + " --\(option.name) 1 --\(option.name)=2"))
        #expect(twice.refusal?.message == "--\(option.name) is given more than once", "\(line)")
      }
      if !options.contains(where: { $0.name == "account" }) {
        #expect(refusal(line + " --account 7").contains("--account"), "\(line)")
      }
    }
  }

  @Test(arguments: [
    ("flow f.csv --to a", "--mid 900000"), ("flow f.csv --to a", "--first-id 5"),
    ("flow random --out -", "--seconds 1"), ("flow random --out -", "--symbol A-B"),
    ("flow random --out -", "--account 2"), ("restore - --data d", "--genesis g"),
    ("funds history --id a", "--count 1"), ("funds show --account 7 --account=7", "--account 8"),
  ])
  func anOptionThatWouldChangeTheResultIsRefused(line: String, added: String) {
    #expect(refusal(line) == "" && refusal(line + " " + added).hasPrefix(words(added)[0] + " "))
  }

  @Test func aShellsAccountStopsOnlyChangesThatCouldBeMeantForIt() {
    func isRefused(_ line: String) -> Bool {
      let variables = OptionVariables(of: Rialto.self, words(line))
      return (try? variables.checkAccount(in: ["RIALTO_ACCOUNT": "7"], beside: words(line))) == nil
    }
    #expect(isRefused("funds reconcile") && isRefused("instrument set A-B --taker-fee=0"))
    for line in ["instrument set A-B --status cancel-only", "instrument define A-B", "funds audit", "status"] {
      #expect(!isRefused(line), "\(line)")
    }
  }

  @Test(arguments: [
    ("trades", "--account 8"), ("client-ids", "--timeout 1s"), ("flow f.csv --to a", "--seed 1"),
    ("cluster run --flow f.csv", "--seed 1"), ("flow random --out -", "--rate 1 --causal --json"),
    ("flow f.csv --out -", "--concurrent"), ("replay /", "--format csv --tick 1 --lot 1 --reuse-ids"),
    ("replay /", "--columns a --time-format s"), ("explain 1-1", "--account 8"),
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
    #expect(refusal("instrument set A-B --status cancel-only --account 7").contains("all accounts"))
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

  @Test func aNamedAccountIsObeyedOrRefused() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("funds deposit 1 USD --account 7 --account 8 --id a", code: 2)
      let path = cluster.path + "/../flow.csv"
      try "op,id,side,price,qty,account,asset,amount\nD,a,,,,8,USD,1\n".write(
        toFile: path, atomically: false, encoding: .utf8)
      let flow = "flow '\(path)' --to \(try cluster.address("n1")) --account"
      #expect(try await cluster.command(flow + " 7", code: 2).errors.contains("--account selects no rows"))
      try await cluster.command("funds history --id a", code: 1)
      try await cluster.command(flow + " 8")
      for (account, code): (String, Int32) in [("", 0), ("--account 8", 0), ("--account 7", 1)] {
        try await cluster.command("funds history --id a " + account, code: code)
      }
    }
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
      let slip = try await cluster.command("funds deposit 1 UDS --account 8 --id c").errors
      #expect(slip.contains("the asset UDS"), "\(slip)")
      let order = try await flow("L,1,B,1,1,,,", "--symbol GOLD")
      #expect(order.contains("defined GOLD"), "\(order)")
    }
  }
}
