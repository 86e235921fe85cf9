import Foundation
import TestSupport
import Testing

/// The commands that handle money, each tested against its own nodes.
@Suite("Funds commands", .takesTurns, .endsIfItHangs)
struct FundsCommandTests {
  private static func balances(_ account: Int, _ cluster: BackgroundCluster) async throws -> [String] {
    let shown = try await cluster.command("funds show --account \(account) --json").json()
    return (shown["balances"] as? [[String: Any]] ?? []).map(text)
  }

  private static func text(_ balance: [String: Any]) -> String {
    ["asset", "free", "locked"].map { balance[$0] as? String ?? "" }.joined(separator: " ")
  }

  @Test func anIDCountsOnce() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let deposit = "funds deposit 1000 USD --account 7 --id d1"
      #expect(try await cluster.command(deposit + " --json").json()["repeated"] as? Bool == false)
      #expect(try await cluster.command(deposit).output.contains("a repeat"))
      let other = try await cluster.command("funds withdraw 5 USD --account 7 --id d1", code: 1)
      #expect(other.errors.contains("belongs to another transfer: deposit of 1000 USD to account 7"))
      let poor = try await cluster.command("funds withdraw 1000.5 USD --account 7 --id w1", code: 1)
      #expect(poor.errors.contains("enough free money") && poor.errors.contains("a new --id"))
      try await cluster.command("funds transfer 0.25 usd --account 7 --to-account 8 --id d1")
      #expect(try await Self.balances(7, cluster) == ["USD 999.75 0"])
      let history = try await cluster.command("funds history --account 7 --json").json()
      let states = (history["transfers"] as? [[String: Any]] ?? []).map { $0["state"] as? String }
      #expect(states == ["done", "rejected", "done"])
      try await cluster.command("funds history --account 7 --id none", code: 1)
    }
  }

  @Test func aTransferThatIsNotFinalSaysToSendItAgain() async throws {
    try await BackgroundCluster.with(nodes: 2) { cluster in
      #expect(try await cluster.run("pause", "n2").code == 0)
      let deposit = "funds deposit 1 USD --account 7 --id d1"
      let late = try await cluster.command(deposit + " --timeout 100ms --json", code: 1)
      #expect(try late.json()["state"] as? String == "unknown" && late.errors.contains("the same --id d1"), "\(late)")
      #expect(try await cluster.run("resume", "n2").code == 0)
      try await cluster.command(deposit)
      #expect(try await Self.balances(7, cluster) == ["USD 1 0"])
    }
  }

  @Test func tradesOfARedefinedSymbolKeepTheirOwnDecimals() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      for (tick, price) in [("0.01", "1.25"), ("0.5", "2.5"), ("1", "3")] {
        if tick != "0.01" { try await cluster.command("instrument set A-B --status delisted") }
        for line in [
          "instrument define A-B --tick \(tick) --lot 1", "order place sell 1 --price \(price) --account 8",
          "order place buy 1 --price \(price) --account 7 --wait-final 60s",
        ] { try await cluster.command(line) }
      }
      for line in ["trades --json", "trades A-B --json"] {
        let trades = try await cluster.command(line).json()["trades"] as? [[String: Any]]
        #expect(trades?.map { $0["price"] as? String } == ["3", "2.5", "1.25"])
      }
      let absent = try await cluster.command("explain 0-999 --account 7", code: 1)
      #expect(absent.errors.contains("status and fills"), "\(absent)")
    }
  }

  @Test func ordersShowTheFeesThatTheyPaid() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      for line in [
        "instrument define BTC-USD --funded --maker-fee 0.001 --taker-fee 0.002 --min-notional 5",
        "funds deposit 1000 USD --account 7 --id d1", "funds deposit 1 BTC --account 8 --id d2",
        "order place sell 1 --price 1000 --account 8 --client-id mine",
      ] { try await cluster.command(line) }
      let buy = "order place buy 500 --market --in-quote --account 7 --wait-final 60s"
      let bought = try await cluster.command(buy + " --json").json()
      #expect(bought["filled"] as? String == "0.50000000" && bought["fee"] as? String == "0.001", "\(bought)")
      try await cluster.command("instrument set BTC-USD --maker-fee 0.5 --status cancel-only")
      #expect(try await cluster.command(buy, code: 1).errors.contains("cancel-only"))
      #expect(try await Self.balances(8, cluster) == ["BTC 0 0.5", "USD 499.5 0"])
      // A list has no fills, so it cannot tell the fee.
      let open = try await cluster.command("order show --account 8 --json").json()["orders"] as? [[String: Any]]
      #expect(open?.first?["fee"] is NSNull)
      #expect(try await cluster.command("funds audit --json").json()["conserved"] as? Bool == true)

      // Neither a later rate nor a later instrument of the same symbol changes what the order shows.
      try await cluster.command("instrument set BTC-USD --status delisted")
      let coarse = try await cluster.command("instrument define BTC-USD --funded --lot 1 --taker-fee 0.001")
      #expect(!coarse.errors.contains("rounded"), "\(coarse)")
      let exact = try await cluster.command("instrument set BTC-USD --fees exact --json").json()
      #expect(exact["fees"] as? String == "exact", "\(exact)")
      #expect(try await cluster.command("status --json").json()["rounded_fees"] as? [String] == [])
      let shown = try await cluster.command("order show --client-id mine --account 8 --json").json()
      #expect(shown["fee"] as? String == "0.5" && shown["filled"] as? String == "0.50000000", "\(shown)")

      try await cluster.command("order place buy 1 --price 10 --account 7")
      try await cluster.command("order cancel-after 1ms --account 7 --wait-final 60s")
      try await eventually("the order is cancelled") {
        try await Self.balances(7, cluster) == ["BTC 0.499 0", "USD 500 0"]
      }
    }
  }

  @Test(
    arguments: [
      ("funds deposit -5 USD --account 7 --id a", "amount: '-5' is negative"),
      ("funds deposit 0 USD --account 7 --id a", "must be above 0"),
      ("funds deposit 0.0000000000000000001 USD --account 7 --id a", "more than 18 decimals"),
      ("funds deposit 100000000000000000001 USD --account 7 --id a", "above the limit"),
      ("funds deposit 1 USD --id a", "Name the account"), ("funds withdraw 1 USD --id a", "Name the account"),
      ("funds transfer 1 USD --id a --to-account 7", "Name the account"), ("funds show", "Name the account"),
      ("funds history", "Name the account"), ("funds statement", "Name the account"),
      ("account show", "Name the account"),
      ("funds transfer 1 USD --id a --account 7 --to-account 7", "cannot pay itself"),
      ("instrument define GOLD --funded", "--base and --quote"),
      ("instrument define A-B --unfunded --maker-fee 0", "--unfunded excludes"),
      ("instrument define A-B-C --funded --quote C", "--base and --quote"),
      ("instrument define A-B --funded --taker-fee 2", "--taker-fee: '2' is above"),
      ("order cancel-after 25h", "at most 24h"), ("order place buy 1 --price 1 --in-quote", "--market"),
    ])
  func badArgumentsAreRefusedBeforeANodeIsAsked(line: String, words: String) async throws {
    let port = try ReservedPort()
    let run = try await rialto(line.split(separator: " ").map(String.init) + ["--to", port.address.description])
    #expect(run.code == 2 && run.errors.contains(words), "\(run)")
  }

  // MARK: Flows

  private static let flow = """
    op,id,side,price,qty,account,asset,amount,to_account,base,quote,taker_fee
    T,,,0.01,0.00000001,,,,,ETH,EUR,0.002
    D,d1,,,,7,ETH,1,,,,
    D,d2,,,,9,EUR,1000,,,,
    Y,p1,,,,9,EUR,700,8,,,
    L,1,S,2000,0.5,7,,,,,,
    D,d3,,,,8,EUR,100,,,,
    Q,2,B,,,8,,800,,,,
    W,w1,,,,7,EUR,800,,,,
    W,w2,,,,7,EUR,1,,,,

    """

  @Test func aFundedFileGivesTheSameBalancesInAReplayAndOnACluster() async throws {
    let directory = try TemporaryDirectory()
    let file = directory.path + "/flow.csv"
    try Self.flow.write(toFile: file, atomically: true, encoding: .utf8)
    let expected = ["ETH 0.0008 0", "ETH 0.5 0.1", "ETH 0.3992 0", "EUR 300 0"]
    let replay = try await rialto("replay", file, "--json")
    #expect(try (replay.json()["balances"] as? [[String: Any]])?.map(Self.text) == expected, "\(replay)")
    #expect(replay.errors.contains("flow.csv:10: transfer w2 is rejected"), "\(replay)")
    try await BackgroundCluster.with(nodes: 3) { cluster in
      let nodes = try ["n1", "n2", "n3"].map { try cluster.address($0).description }.joined(separator: ",")
      let sent = try await rialto("flow", file, "--to", nodes)
      #expect(sent.code == 1 && sent.errors.contains("flow.csv:10: transfer w2 is rejected"), "\(sent)")
      var found: [String] = []
      for account in [0, 7, 8, 9] { found += try await Self.balances(account, cluster) }
      #expect(found == expected)
    }
  }

  @Test func aReplayCountsACancelAfterInRows() async throws {
    let rows = "op,id,side,price,qty,expire\\nL,1,S,5,9,\\nK,,,,,2\\nI,2,B,5,1,\\nI,3,B,5,1,\\n"
    let result = try await shell("printf '\(rows)' | \"$0\" replay - --json").json()
    let reasons = result["cancelled_by_reason"] as? [String: Int]
    #expect(result["trades"] as? Int == 1 && reasons?["cancelAfter"] == 1, "\(result)")
  }

  @Test func aFundedRandomFlowTradesAsItDoesWithoutMoney() async throws {
    let line = "\"$0\" flow random --mix all --seed 3 --count 3000 --out - $1 | \"$0\" replay - --json"
    let (plain, funded) = try await (shell(line).json(), shell(line, ["--funded"]).json())
    #expect(plain["trades_hash"] as? String == funded["trades_hash"] as? String && plain["audit"] == nil)
    #expect(funded["conserved"] as? Bool == true && funded["trades"] as? Int ?? 0 > 50, "\(funded)")
  }
}
