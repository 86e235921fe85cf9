import Foundation
import FoundationNetworking
import TestSupport
import Testing

/// Exit code 0 means that a command has taken effect, and on the account, cluster and market that its user meant.
@Suite(.takesTurns, .endsIfItHangs) struct CommandPromiseTests {
  private static let owner = "env RIALTO_DATA=n1 rialto "

  private let terminals: Terminals

  init() throws { terminals = try Terminals() }

  /// Starts a secure node in `n1`, where account 1 has dollars.
  private func startVenue(_ options: String = "") async throws -> (node: RialtoProcess, address: String) {
    try await terminals.run("rialto genesis --member n1=$(rialto key n1) --out n1/genesis.json")
    let node = try terminals.start("rialto node --data n1 \(options)")
    let address = try await node.listening()
    try await eventually("the venue takes a deposit") {
      try await terminals.start(Self.owner + "funds deposit 100 USD --account 1 --id first --force").exitCode() == 0
    }
    return (node, address)
  }

  private func expectRefusal(of line: String, saying words: String) async throws {
    let outcome = try await terminals.run(line, code: 2)
    #expect(outcome.errors.contains(words), "\(line): \(outcome)")
  }

  private func write(_ rows: String) throws {
    try "op,id,side,price,qty,account,asset,amount\n\(rows)\n".write(
      toFile: terminals.path + "/flow.csv", atomically: false, encoding: .utf8)
  }

  @Test func aWriteFailsUnlessItBecomesFinal() async throws {
    try await BackgroundCluster.with(nodes: 2) { cluster in
      try await cluster.command("instrument define BTC-USD")
      let placed = try await cluster.command("order place buy 2 --price 5 --client-id bid")
      #expect(placed.output.hasSuffix(", final\n"), "\(placed)")
      try await cluster.command("order cancel 0-999", code: 1)
      try await cluster.command("order cancel 0-999 --in-advance")
      #expect(try await cluster.run("pause", "n2").code == 0)
      for (line, advice) in [
        ("order place buy 1 --price 4", "--account 1 --final"),
        ("order oco sell 1 --price 9 --stop 3", "--account 1 --final"),
        ("order amend --client-id bid --quantity 1", "`rialto order show --account 1 --final`"),
        ("order cancel --client-id bid", "`rialto order show --client-id bid --account 1 --final`"),
        ("order cancel-all", "`rialto order show --account 1 --final`"),
        ("order cancel-after 1h", "`rialto funds show --account 1`"),
        ("flow random --count 3 --to \(try cluster.address("n1"))", "`rialto order show --account 1 --final`"),
        ("instrument define ETH-USD", "again is safe"),
      ] {
        let late = try await cluster.command(line + " --wait-final 100ms", code: 1)
        #expect(late.errors.contains("may still take effect") && late.errors.contains(advice), "\(line): \(late)")
        #expect(!line.hasPrefix("order") || late.output.contains("tentative"), "\(line): \(late)")
      }
      let order = "order place buy 1 BTC-USD --price 3"
      #expect(try await cluster.command(order + " --tentative").output.hasSuffix(", tentative\n"))
      #expect(try await cluster.command(order, code: 1).errors.contains("not final after 5s"))

      // By now n1 is stale.
      for line in [
        "order show", "funds show --account 1", "funds history --account 1", "account show --account 1",
        "instrument define BTC-USD",
      ] {
        let read = try await cluster.command(line, code: 2)
        #expect(read.output.isEmpty && read.errors.contains("n1 may be out of date"), "\(line): \(read)")
      }
      #expect(try await cluster.command("order show --tentative").errors.contains("warning: the answer of n1"))
      #expect(try await cluster.run("resume", "n2").code == 0)
    }
  }

  @Test func theMajorityDoesNotDenyTheOrderOfADroppedNode() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      let (kept, dropped) = try (cluster.address("n1"), cluster.address("n3"))
      try await cluster.command("instrument define BTC-USD --to \(dropped)")
      #expect(try await cluster.run("partition", "n1,n2/n3").code == 0)
      let placed = try await cluster.command("order place buy 1 --price 5 --json --to \(dropped)", code: 1)
      let id = try #require(placed.json()["id"] as? String)
      #expect(placed.errors.contains("only if it has a --client-id"), "\(placed)")
      try await cluster.command("order place buy 1 --price 4 --wait-final 60s --to \(kept)")
      let shown = try await cluster.command("order show \(id) --final --to \(kept)", code: 1)
      #expect(shown.errors.contains("may still take effect"), "\(shown)")
    }
  }

  @Test func aSecureClusterHasNoDefaultAccount() async throws {
    let (node, address) = try await startVenue()
    try await terminals.run(Self.owner + "instrument define A-B --unfunded")
    try write("L,1,B,1,1,,,")
    for line in [
      "order place buy 1 --price 1", "order oco sell 1 --price 9 --stop 3", "order cancel-all", "order cancel-after 1s",
      "order cancel --client-id a", "order amend 0-9 --quantity 1", "order show", "explain mine",
    ] { try await expectRefusal(of: Self.owner + line, saying: "Name the account with --account") }
    let flow = "env RIALTO_KEY_FILE=n1/key rialto flow --to \(address) "
    try await expectRefusal(of: flow + "random --count 1", saying: "Name the account")
    try await expectRefusal(of: flow + "flow.csv --symbol A-B", saying: "line 2 names no account")

    for (name, scopes) in [("customer", "read,trade"), ("admin", "admin")] {
      try await terminals.run(Self.owner + "account add \(name) --account 1 --scopes \(scopes) --out \(name).key")
    }
    let payment = "rialto funds transfer 1 USD --to-account 8 --id p --to \(address)"
    try await expectRefusal(of: "env RIALTO_KEY_FILE=admin.key " + payment, saying: "Name the account")
    try await terminals.run("env RIALTO_KEY_FILE=customer.key " + payment, code: 1)
    try await terminals.run(Self.owner + "account add payee --account 8 --out payee.key")
    try await terminals.run("env RIALTO_KEY_FILE=customer.key " + payment)
    try await terminals.run("env RIALTO_KEY_FILE=customer.key rialto flow flow.csv --symbol A-B --to \(address)")
    try await node.interrupt()
  }

  @Test func anOpenClusterGuessesNeitherMoneyNorMarket() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("instrument define ETH-USD --funded")
      try await cluster.command("funds deposit 9 USD --account 1 --id a")
      try await cluster.command("order place buy 1 --price 1 --account 1 --client-id bid")
      for line in [
        "place buy 1 --price 1", "amend --client-id bid --price 9", "cancel --client-id bid", "cancel-all",
        "cancel-all ETH-USD", "cancel-after 1s", "show",
      ] { #expect(try await cluster.command("order " + line, code: 2).errors.contains("Name the account"), "\(line)") }
      try await cluster.command("instrument define PLAY")
      try await cluster.command("order place buy 1 PLAY --price 1 --client-id play")
      for line in ["amend --client-id play --price 2", "cancel --client-id play", "cancel-all PLAY"] {
        try await cluster.command("order " + line)
      }
      let flow = "rialto flow flow.csv --to \(try cluster.address("n1"))"
      try write("L,1,B,1,1,,,")
      try await expectRefusal(of: flow, saying: "give --symbol")
      try await expectRefusal(of: flow + " --symbol ETH-USD", saying: "line 2 names no account")
    }
  }

  @Test func aSecureClusterTradesWithoutMoneyOnlyOnRequest() async throws {
    let (node, address) = try await startVenue("--flow random --every 100ms")
    try await node.prints("trading RANDOM")
    for (line, isFunded) in [("BTC-USD", true), ("ETH-USD --unfunded", false)] {
      let defined = try await terminals.run(Self.owner + "instrument define \(line) --json").json()
      #expect(defined["funded"] as? Bool == isFunded, "\(line)")
    }
    try await expectRefusal(of: Self.owner + "instrument define GOLD", saying: "--unfunded")
    try await terminals.run(Self.owner + "instrument define ETH-USD", code: 1)
    try write("L,1,B,1,1,,,")
    let flow = "env RIALTO_KEY_FILE=n1/key rialto flow --to \(address) --account 5 --count 1 "
    for source in ["flow.csv", "random"] {
      try await expectRefusal(of: flow + source + " --symbol SOL-USD", saying: "has no instrument SOL-USD")
    }
    try await expectRefusal(of: flow + "random --funded", saying: "--symbol")
    try await terminals.run(flow + "random --seed 1")
    #expect(try await !terminals.run(Self.owner + "instrument list").output.contains("SOL-USD"))
    try await node.interrupt()
  }

  @Test func aSecureGatewayDefinesFundedMarkets() async throws {
    let (node, _) = try await startVenue("--http 127.0.0.1:0")
    let key = try await terminals.run(Self.owner + "account add root --account 0 --scopes admin --json").json()
    let (name, secret) = try (#require(key["key"] as? String), #require(key["secret"] as? String))
    let http = try #require(node.printed.firstMatch(of: /WebSocket: (\S+)/)).1
    let signer = #"printf %s "$1" | openssl dgst -sha256 -hmac "$2" | sed 's/.* //'"#
    for (terms, isFunded) in [("symbol=A-B", true), ("symbol=C-D&funded=false", false)] {
      let answer = try await eventually("the gateway knows the key") { () -> String? in
        let query = "\(terms)&tick=1&lot=1&recvWindow=60000&timestamp=\(Int(Date().timeIntervalSince1970 * 1_000))"
        let signature = try await shell(signer, [query, secret]).output.dropLast()
        var request = URLRequest(
          url: try #require(URL(string: "\(http)/rialto/v1/instruments?\(query)&signature=\(signature)")))
        request.httpMethod = "POST"
        request.setValue(name, forHTTPHeaderField: "X-MBX-APIKEY")
        let text = String(decoding: try await URLSession.shared.data(for: request).0, as: UTF8.self)
        return text.contains(#""code":"#) ? nil : text
      }
      #expect(answer.contains(#""funded":\#(isFunded)"#), "\(answer)")
    }
    try await node.interrupt()
  }

  @Test func aVariableChoosesTheClusterAndNothingElseDoes() async throws {
    let (node, _) = try await startVenue()
    let balance = "rialto funds show --account 1"
    let demo = try terminals.start("env TMPDIR=$PWD rialto demo --port 0 --json")
    try await attempt {
      try await demo.prints("\"directory\"")
      try await terminals.run("mkdir rialto-cluster")
      try await expectRefusal(of: "env TMPDIR=$PWD " + balance, saying: "several clusters could be meant")
      try await expectRefusal(of: "env TMPDIR=$PWD rialto cluster kill n1", saying: "export RIALTO_CLUSTER=")
      try await terminals.run("rmdir rialto-cluster")
      let shown = try await terminals.run("env TMPDIR=$PWD RIALTO_DATA=n1 \(balance) --json").json()
      #expect((shown["balances"] as? [[String: Any]])?.map { $0["free"] as? String } == ["100"], "\(shown)")
      for variable in ["RIALTO_DATA", "RIALTO_CLUSTER", "RIALTO_TO"] {
        try await expectRefusal(of: "env TMPDIR=$PWD \(variable)= " + balance, saying: "\(variable) is empty")
      }
      try await expectRefusal(of: "env RIALTO_DATA=n1 RIALTO_CLUSTER=c " + balance, saying: "Unset one of them")
      try await node.interrupt()
      try await expectRefusal(of: "env TMPDIR=$PWD RIALTO_DATA=n1 " + balance, saying: "none is running in n1")
    } finally: {
      try await demo.interrupt()
    }
  }
}
