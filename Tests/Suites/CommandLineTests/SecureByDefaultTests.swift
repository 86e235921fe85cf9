import Foundation
import FoundationNetworking
import TestSupport
import Testing

/// Nodes and gateways are secure unless somebody asks for open ones, and their files are private.
@Suite(.takesTurns, .endsIfItHangs) struct SecureByDefaultTests {
  private static let listing = "find n1 -type f -printf '%p %m %s %T@\\n' -o -printf '%p %m\\n'"

  private let terminals: Terminals

  init() async throws {
    terminals = try Terminals()
    try await terminals.run("rialto genesis --member n1=$(rialto key n1) --out n1/genesis.json")
    try await terminals.run("sh -c 'umask 077; head -c 32 /dev/urandom | base64 >secret'")
  }

  private func start(_ options: String = "") async throws -> (node: RialtoProcess, address: String) {
    let node = try terminals.start("rialto node --data n1 \(options)")
    return (node, try await node.listening())
  }

  private func refusal(of line: String) async throws -> String { try await terminals.run(line, code: 2).errors }

  private func mode(of path: String) async throws -> String {
    String(try await terminals.run("stat --format %a \(path)").output.dropLast())
  }

  @Test func aPlainNodeAdmitsItsOwnerAndTellsOthersHowToGetAKey() async throws {
    let (node, address) = try await start("--http 127.0.0.1:0")
    #expect(try await refusal(of: "rialto funds show --account 7 --to \(address)").contains("rialto account add"))
    try await eventually("the owner creates a key") {
      let line = "env RIALTO_DATA=n1 rialto account add bot --account 7 --out bot.key"
      return try await terminals.start(line).exitCode() == 0
    }
    try await terminals.run("env RIALTO_KEY_FILE=bot.key rialto funds show --to \(address)")

    try await node.prints("live page")
    let http = try #require(node.printed.firstMatch(of: /WebSocket: (\S+)/)).1
    var request = URLRequest(url: try #require(URL(string: "\(http)/api/v3/userDataStream")))
    request.httpMethod = "POST"
    request.setValue("demo-0", forHTTPHeaderField: "X-MBX-APIKEY")
    let answer = String(decoding: try await URLSession.shared.data(for: request).0, as: UTF8.self)
    #expect(answer.contains("-2015") && answer.contains("rialto account add"), "\(answer)")
    #expect(!(try await node.interrupt().contains("demo keys are accepted")))
  }

  @Test func anOpenDirectoryChangesOnlyOnRequest() async throws {
    try await start("--insecure").node.interrupt()
    try await terminals.run("sh -c 'chmod 755 n1; touch n1/left'")
    let before = try await terminals.run(Self.listing).output
    let text = try await refusal(of: "rialto node --data n1 --rejoin")
    #expect(text.contains("--insecure") && text.contains("--secure"), "\(text)")
    #expect(try await terminals.run(Self.listing).output == before)

    let (node, address) = try await start("--rejoin --secure")
    try await terminals.run("rialto status --to \(address)", code: 2)
    try await node.interrupt()
    #expect(try await refusal(of: "rialto node --data n1 --insecure").contains("n1/secure"))
    try await start().node.interrupt()
    try await terminals.run("rm n1/secure")
    try await start("--insecure").node.interrupt()
  }

  @Test func aFailedStartLeavesADirectoryOpen() async throws {
    let (node, taken) = try await start("--insecure")
    #expect(try await refusal(of: "rialto node --data n1 --secure --listen 127.0.0.1:0").contains("in use"))
    try await node.interrupt()
    let squatter = try terminals.start("rialto gateway --insecure --http \(taken) --to \(taken)")
    try await squatter.prints("live page")
    try await terminals.run("rialto genesis --member other=$(rialto key other) --out other.json")
    for options in [
      "--listen \(taken)", "--http \(taken)", "--fix \(taken)", "--metrics \(taken)", "--http 0.0.0.0:0",
      "--keys missing", "--genesis other.json", "--key other/key",
    ] {
      try await terminals.run("rialto node --data n1 --secure \(options)", code: 2)
      #expect(!terminals.has("n1/secure"), "\(options)")
    }
    try await squatter.interrupt()
    try await terminals.run("rialto node --data n1 --secure --listen \(taken) --fix \(taken)", code: 2)
    try await start("--insecure").node.interrupt()
  }

  @Test(arguments: ["node --data n1", "gateway --http 127.0.0.1:0 --to 127.0.0.1:1"])
  func insecureIsRefusedBesideSecureAndASecret(command: String) async throws {
    for option in ["--secure", "--cluster-secret secret"] {
      let text = try await refusal(of: "env RIALTO_INSECURE=true rialto \(command) \(option)")
      #expect(text.contains("--insecure contradicts") && text.contains("unset RIALTO_INSECURE"), "\(text)")
    }
  }

  @Test func aGatewayWithoutACredentialNamesBothWays() async throws {
    let text = try await refusal(of: "rialto gateway --http 127.0.0.1:0 --to 127.0.0.1:1")
    #expect(text.contains("--cluster-secret") && text.contains("--insecure"), "\(text)")
  }

  /// - Parameter mistake: the option that an invited node must not have.
  @Test(arguments: [("--insecure", ""), ("", "--insecure")])
  func anInvitedNodeMustBeOfItsClustersKind(option: String, mistake: String) async throws {
    let (first, _) = try await start(option)
    let line = try await eventually("it invites") { () -> String? in
      let outcome = try await terminals.start("rialto invite --name n2 --data n1").outcome()
      return outcome.code == 0 ? String(outcome.output.dropLast()) : nil
    }
    #expect(try await refusal(of: "rialto node --data n2 --join \(line) \(mistake)").contains("--insecure"))
    #expect(!terminals.has("n2"))
    try await terminals.start("rialto node --data n2 --join \(line) \(option) --flow random --every 100ms").trades()
    #expect(first.isRunning)
  }

  /// The member has no other link, so it would stop if it believed the newcomer.
  @Test func aSecureNewcomerToAnOpenClusterStopsAlone() async throws {
    try await terminals.run("rialto genesis --member a=$(rialto key a) --member b=$(rialto key b)")
    try await terminals.run("rm b/token")
    let member = try terminals.start("rialto node --insecure --data a --genesis genesis.json")
    let line = "rialto node --data b --genesis genesis.json --peer \(try await member.listening())"
    let text = try await refusal(of: line)
    #expect(text.contains("is not secure") && text.contains("--insecure"), "\(text)")
    #expect(member.isRunning && !member.printed.contains("stopping"), "\(member.printed)")
    _ = try await terminals.start(line + " --insecure").listening()
  }

  @Test func otherUsersGetNothingOfTheLedger() async throws {
    #expect(try await mode(of: "n1") == "700")
    let (node, _) = try await start()
    try await eventually("it has an entry to restore") {
      try await terminals.start("env RIALTO_DATA=n1 rialto instrument define BTC-USD").exitCode() == 0
    }
    try await node.interrupt()
    let ledger = "n1 n1/journal n1/node.sqlite n1/node.sqlite-wal"
    #expect(try await mode(of: ledger) == "700\n700\n600\n600")
    try await terminals.run("chmod go+rX \(ledger)")
    try await start().node.interrupt()
    #expect(try await mode(of: ledger) == "700\n700\n600\n600")

    try await terminals.run("mkdir -m 755 prepared")
    try await terminals.run("mkdir -m 1777 shared")
    for (path, expected) in [("new/restored", "700"), ("prepared", "700"), ("shared", "1777")] {
      try await terminals.run("rialto restore n1 --data \(path)")
      #expect(try await mode(of: "\(path) \(path)/node.sqlite") == expected + "\n600")
    }
    #expect(try await mode(of: "new") == "700")
  }
}
