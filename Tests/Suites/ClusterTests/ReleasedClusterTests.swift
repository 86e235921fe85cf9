import CommandSupport
import Foundation
import Logging
import Membership
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// Every later release continues the cluster that an earlier release has stopped, and restores its backup.
///
/// `Tests/Fixtures/Released/README.md` describes the recordings.
@Suite(.takesTurns, .endsIfItHangs) struct ReleasedClusterTests {
  private static let withoutBackups = ["46244c0-two", "46244c0-three", "0d73651-two-of-three", "0d73651-three"]
  private static let withBackups = [
    "8891448b-three", "7fd8f151-three", "19ec85d8-three", "ff8001dc-three", "ff8001dc-protocol-2", "d62c710f-three",
  ]
  /// The upgrade waits over three seconds for observers, so only two early clusters and that of 0.7.0 await it.
  private static let awaitingUpgrade = ["46244c0-three", "ff8001dc-protocol-2", "d62c710f-three"]

  @Test(arguments: withoutBackups + withBackups)
  func aStoppedClusterContinues(name: String) async throws {
    let cluster = try await RecordedCluster(name)
    let members = cluster.facts.members
    for recorded in try cluster.recorded("files.json") {
      try cluster.expect(recorded, in: await cluster.succeed(recorded.arguments + ["--json"]))
    }

    try await cluster.running(members, genesis: "genesis.json") { servers in
      try await cluster.waitForTentativeOrders(of: members, at: servers)
      try await cluster.expectRecordedAnswers(at: servers[0])
      try await cluster.expectRecordedKeys(at: servers[1])
      try await cluster.trade(at: servers[1])
      // `status` reports the removed founder as missing until it has left.
      if name.hasSuffix("two-of-three") { _ = try await cluster.ask("leave n3", at: [servers[0]]) }
      if Self.awaitingUpgrade.contains(name) { try await cluster.waitForRules(.newest, at: servers) }
      try await cluster.running(["fresh"], genesis: "genesis.json", beside: servers) { fresh in
        try await cluster.waitForAgreement(of: servers + fresh)
        try await cluster.trade(at: fresh[0], id: "fresh")
        try await cluster.waitForAgreement(of: servers + fresh)
      }
    }
  }

  /// The first release stored no view before its first view change, so its cluster counts as one of version 2.
  @Test(arguments: ["46244c0-three"] + withBackups)
  func aQuorumContinuesWithoutTheLastMember(name: String) async throws {
    let cluster = try await RecordedCluster(name)
    try await cluster.running(["n1", "n2"], genesis: "genesis.json") { servers in
      try await cluster.expectRecordedAnswers(at: servers[0])
      try await cluster.trade(at: servers[1])
      try await cluster.waitForRules(max(.minimum, Rules(rawValue: cluster.facts.rules)), at: servers)
      try await cluster.running(["n3"], genesis: "genesis.json", beside: servers) { last in
        try await cluster.waitForRules(.newest, at: servers + last)
        // The order that only n3 held is void, and too old to take effect when it is resubmitted.
        try await cluster.waitForTentativeOrders(of: ["n1", "n2"], at: servers + last)
        try await cluster.waitForAgreement(of: servers + last)
      }
    }
  }

  @Test func aClusterOfVersion1WaitsForTheLastMember() async throws {
    let cluster = try await RecordedCluster("0d73651-three")
    try await cluster.running(["n1", "n2"], genesis: "genesis.json") { servers in
      try await eventually("n1 names the member that it waits for") {
        try await cluster.status(of: servers[0]).contains("start n3 with this release, or use `rialto restore`")
      }
      try await cluster.running(["n3"], genesis: "genesis.json", beside: servers) { last in
        try await cluster.waitForTentativeOrders(of: cluster.facts.members, at: servers + last)
        try await cluster.trade(at: last[0])
      }
    }
  }

  /// The first release has no backups, so a member's directory stands in.
  @Test(arguments: withoutBackups + withBackups)
  func aCopyIsRestored(name: String) async throws {
    let cluster = try await RecordedCluster(name)
    let source = Self.withBackups.contains(name) ? "backup" : "n1"
    _ = try await cluster.succeed(["restore", source, "--data", "restored", "--name", "restored"])
    try await cluster.running(["restored"], genesis: "restored/genesis.json") { servers in
      try await cluster.confirmAdminKeys(at: servers[0])
      try await cluster.expectRecordedAnswers(at: servers[0])
      try await cluster.expectRecordedKeys(at: servers[0])
      try await cluster.trade(at: servers[0])
    }
  }
}

/// An unpacked copy of a recording. Its nodes run in this process, and commands run in its directory.
private struct RecordedCluster {
  /// The content of `cluster.json`.
  struct Facts: Decodable {
    let members: [String]
    let secure: Bool
    /// The protocol version.
    let rules: UInt8
    /// The account of each file with a valid key.
    let keys: [String: UInt64]
    /// The files with a removed key.
    let removed: [String]
    /// The cursor of the first fill; nil if the release has no exports.
    let cursor: String?
  }

  /// A command, and the JSON that the release printed for it.
  struct Recorded {
    let arguments: [String]
    var answer: [String: Any]
  }

  private static let adminKey = "admin.key"
  private static let secret = String(repeating: "secret", count: 8)

  let facts: Facts
  private let folder: URL
  private let scratch: TemporaryDirectory

  init(_ name: String) async throws {
    let (folder, scratch) = (Repository.fixture("Released/" + name), try TemporaryDirectory())
    let unpacked = try await shell(#"tar -xpJf "$1/cluster.tar.xz" -C "$2""#, [folder.path, scratch.path])
    try #require(unpacked.code == 0, "\(unpacked)")
    facts = try JSONDecoder().decode(Facts.self, from: Data(contentsOf: folder.appendingPathComponent("cluster.json")))
    self.folder = folder
    self.scratch = scratch
  }

  // MARK: Nodes

  /// Runs `body` while these nodes run, and verifies the first one's directory afterwards.
  func running(
    _ names: [String], genesis: String, beside others: [NodeServer] = [], _ body: ([NodeServer]) async throws -> Void
  ) async throws {
    var servers: [NodeServer] = []
    try await attempt {
      for name in names {
        servers.append(try await start(name, genesis: genesis, peers: (others + servers).map(\.address)))
      }
      try await body(servers)
    } finally: {
      for server in servers { server.stop() }
      for server in servers {
        let failure = try await server.waitUntilStopped()
        #expect(failure == nil)
      }
    }
    _ = try await succeed(["verify", names[0]])
  }

  private func start(_ name: String, genesis: String, peers: [Address]) async throws -> NodeServer {
    let directory = scratch.path + "/" + name
    let isFresh = !FileManager.default.fileExists(atPath: directory)
    if isFresh { try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false) }
    let key = try isFresh ? #require(Ed25519(seed: Array(1...32))) : KeyFile.load(directory + "/key")
    var configuration = NodeConfiguration(
      genesis: try GenesisFile.load(scratch.path + "/" + genesis), name: name,
      key: key, dataDirectory: directory, listen: Address(host: "127.0.0.1", port: 0),
      peers: peers, seed: UInt64(peers.count + 1),
      logger: Logger(label: name, factory: { _ in SwiftLogNoOpLogHandler() }))
    configuration.isSecure = facts.secure
    if facts.secure { configuration.clusterSecret = try ClusterSecret(text: Self.secret, source: "the test") }
    if !facts.keys.isEmpty { configuration.keys = try AccountKeyFile.load(scratch.path + "/keys") }
    configuration.reservesJournal = false
    // A busy machine must not drop a writer.
    configuration.writers.dropAfterMicroseconds = 60_000_000
    return try await NodeServer.start(configuration)
  }

  // MARK: Commands

  private func run(_ arguments: [String], key: String? = nil) async throws -> CommandOutcome {
    let credential = key.map { "RIALTO_KEY_FILE=\($0) " } ?? ""
    return try await shell(#"cd "$1" && shift && "# + credential + #"exec "$0" "$@""#, [scratch.path] + arguments)
  }

  func succeed(_ arguments: [String]) async throws -> CommandOutcome {
    let outcome = try await run(arguments)
    try #require(outcome.code == 0, "\(arguments): \(outcome)")
    return outcome
  }

  /// Repeats a command until it succeeds, because a node refuses it while it starts, rejoins or synchronises its keys.
  func ask(_ line: String, at servers: [NodeServer], key: String? = nil) async throws -> CommandOutcome {
    let addresses = servers.map { $0.address.description }.joined(separator: ",")
    let arguments = line.split(separator: " ").map(String.init) + ["--to", addresses]
    let key = key ?? (facts.secure ? Self.adminKey : nil)
    var errors = ""
    do {
      return try await eventually("'\(line)' succeeds") { () -> CommandOutcome? in
        let outcome = try await run(arguments, key: key)
        errors = outcome.errors + outcome.output
        return outcome.code == 0 ? outcome : nil
      }
    } catch let error as TimedOut {
      throw TimedOut(description: "\(error.description): \(errors)")
    }
  }

  func confirmAdminKeys(at server: NodeServer) async throws {
    guard facts.secure else { return }
    let listed = try await ask("account list --json", at: [server], key: "restored/key").json()["keys"]
    for key in listed as? [[String: Any]] ?? [] where key["confirmed"] as? Bool == false {
      _ = try await ask("account confirm \(key["key"] as? String ?? "")", at: [server], key: "restored/key")
    }
  }

  func status(of server: NodeServer) async throws -> String {
    let outcome = try await run(
      ["status", "--to", server.address.description], key: facts.secure ? Self.adminKey : nil)
    return outcome.output + outcome.errors
  }

  func waitForRules(_ rules: Rules, at servers: [NodeServer]) async throws {
    for server in servers {
      try await eventually("\(server.name) has adopted protocol version \(rules)") {
        try await server.loop.submit { server.replica.adoptedRules == rules }.get()
      }
    }
  }

  func waitForTentativeOrders(of members: [String], at servers: [NodeServer]) async throws {
    for server in servers {
      try await eventually("the tentative orders are final at \(server.name)") {
        try await finalOrders(at: server) == Set(members.map { "tentative-\($0)" })
      }
    }
  }

  /// The client order ids of the account whose orders were tentative.
  private func finalOrders(at server: NodeServer) async throws -> Set<String> {
    let answer = try await ask("order show --final --account 4 --json", at: [server]).json()
    let orders = answer["orders"] as? [[String: Any]] ?? []
    return Set(orders.compactMap { $0["client_id"] as? String })
  }

  /// Places two orders that trade with each other. Their client order ids make a retry safe.
  func trade(at server: NodeServer, id: String = "new") async throws {
    for (account, side) in [(5, "sell"), (6, "buy")] {
      let terms = "--price 200 --account \(account) --client-id \(id) --wait-final 60s"
      _ = try await ask("order place \(side) 1 ETH-EUR \(terms)", at: [server])
    }
    let order = try await ask("order show --client-id \(id) --account 5 --final --json", at: [server]).json()
    #expect(order["status"] as? String == "filled", "\(order)")
  }

  func waitForAgreement(of servers: [NodeServer]) async throws {
    try await eventually("all nodes have the same final book") { () -> Bool in
      let status = try await ask("status --json", at: servers).json()
      let nodes = status["nodes"] as? [[String: Any]] ?? []
      let hashes = Set(nodes.compactMap { $0["book_hash"] as? String })
      return nodes.count == servers.count && hashes.count == 1 && nodes.allSatisfy { $0["tentative"] as? Int == 0 }
    }
  }

  // MARK: Evidence

  private func text(_ file: String) throws -> String {
    try String(contentsOf: folder.appendingPathComponent(file), encoding: .utf8)
  }

  func recorded(_ file: String) throws -> [Recorded] {
    try text(file).jsonLines().map { line in
      let arguments = try #require(line["arguments"] as? [String])
      let answer = try #require(line["answer"] as? [String: Any])
      return Recorded(arguments: arguments, answer: answer)
    }
  }

  func expect(_ recorded: Recorded, in outcome: CommandOutcome) throws {
    let changes = try outcome.changes(since: recorded.answer)
    #expect(changes == [], "\(recorded.arguments)")
  }

  func expectRecordedAnswers(at server: NodeServer) async throws {
    for var query in try recorded("answers.json") {
      // Later entries change the book hash, which `files.json` checks instead. A restore pauses the retention.
      for field in ["book_hash", "paused"] { query.answer[field] = nil }
      let outcome = try await ask(query.arguments.joined(separator: " ") + " --json", at: [server])
      try expect(query, in: outcome)
    }
    guard let cursor = facts.cursor else { return }
    for file in try FileManager.default.contentsOfDirectory(atPath: folder.path) where file.hasSuffix(".csv") {
      let table = file == "resumed.csv" ? "fills --after \(cursor)" : String(file.dropLast(".csv".count))
      let rows = try text(file)
      let hasOldColumns = table == "orders" && !rows.contains("take_profit")
      let line = "export \(table) --format csv" + (hasOldColumns ? " --no-protection" : "")
      let exported = try await ask(line, at: [server]).output
      #expect(exported.hasPrefix(rows), "\(file)")
    }
  }

  func expectRecordedKeys(at server: NodeServer) async throws {
    for (file, account) in facts.keys { _ = try await ask("order show --account \(account)", at: [server], key: file) }
    // The valid keys work, so the node has synchronised its keys.
    for file in facts.removed {
      let outcome = try await run(["status", "--to", server.address.description], key: file)
      #expect(outcome.code != 0, "\(outcome)")
    }
  }
}
