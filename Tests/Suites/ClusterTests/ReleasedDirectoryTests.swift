import Foundation
import Inspect
import Logging
import Membership
import OrderBook
import Primitives
import RialtoClient
import Storage
import TestSupport
import Testing
import Wire

@testable import Server

/// Every later release opens the data that an earlier release has written, and gives the same answers from it.
///
/// `Tests/Fixtures/Released` has a node's directory and the expected answers for each release.
@Suite(.takesTurns, .endsIfItHangs) struct ReleasedDirectoryTests {
  private static let releases = Repository.fixture("Released").path
  /// The upgrade wakes a stop of 0.5.0, as `aDirectoryKeepsItsSweepAndItsStops` checks.
  private static let showingStalledStop = [
    ["book", "ADA-USD", "--final"], ["order", "show", "--final", "--account", "1"],
  ]

  /// - Parameter isKilled: first, starts on it are killed at ever later moments, until one has listened.
  @Test(
    .needsOptimisedCode, arguments: ["46244c0", "0d73651", "0d73651-journal", "8891448b", "7fd8f151", "19ec85d8"],
    [false, true])
  func aReleasedDirectoryOpensWhole(
    release: String, isKilled: Bool
  ) async throws {
    let recorded = "\(Self.releases)/\(release)"
    let scratch = try TemporaryDirectory()
    let unpacked = try await shell("tar -xzf '\(recorded)/n1.tar.gz' -C '\(scratch.path)'")
    try #require(unpacked.code == 0, "\(unpacked)")
    let directory = scratch.path + "/n1"

    let verified = try await rialto("verify", directory, "--json")
    try #require(verified.code == 0, "\(verified)")
    let changes = try verified.changes(since: Self.lines("\(recorded)/verify.json")[0])
    #expect(changes == [])

    if isKilled { try await killStarts(directory) }
    // The upgrade changes the book hash in the answers, so the node first keeps the release's protocol version. But a
    // killed start may have upgraded it.
    let stored: [String: Rules] = ["8891448b": .writers, "7fd8f151": .shares, "19ec85d8": .budgets]
    let server = try await start(directory, rules: isKilled ? .newest : stored[release] ?? .first)
    try await attempt {
      if isKilled || release.hasSuffix("journal") { try await waitUntilAllIsFinal(at: server) }
      for query in try Self.lines("\(recorded)/answers.json") {
        let arguments = try #require(query["arguments"] as? [String])
        var expected = try #require(query["answer"] as? [String: Any])
        if isKilled { expected["book_hash"] = nil }
        if isKilled, release == "19ec85d8", Self.showingStalledStop.contains(arguments) { continue }
        let answer = try await rialto(arguments + ["--json", "--to", server.address.description])
        #expect(try answer.changes(since: expected) == [], "\(arguments)")
      }
    } finally: {
      server.stop()
    }
    #expect(try await server.waitUntilStopped() == nil)
    let restored = scratch.path + "/restored"
    let restore = try await rialto("restore", directory, "--data", restored, "--name", "n1")
    try #require(restore.code == 0, "\(restore)")
    for directory in [directory, restored] {
      let upgraded = try await start(directory, rules: .newest)
      try await attempt {
        try await trade(with: upgraded)
      } finally: {
        upgraded.stop()
      }
      #expect(try await upgraded.waitUntilStopped() == nil)
      let after = try await rialto("verify", directory)
      #expect(after.code == 0, "\(after)")
    }
  }

  /// Otherwise the test above would pass with a version that ignores the journal.
  @Test func theNewestOrdersOfTheKilledNodeAreOnlyInItsJournal() async throws {
    let (recorded, scratch) = ("\(Self.releases)/0d73651-journal", try TemporaryDirectory())
    let directory = scratch.path + "/n1"
    let unpacked = try await shell("tar -xzf '\(recorded)/n1.tar.gz' -C '\(scratch.path)' --exclude journal")
    try #require(unpacked.code == 0, "\(unpacked)")
    let filed = try await rialto("verify", directory, "--json").json()["entries"] as? Int
    let all = try Self.lines("\(recorded)/verify.json")[0]["entries"] as? Int
    #expect(try #require(filed) + 10 < #require(all))
  }

  @Test func aFundedDirectoryKeepsItsPastAndContinuesUnderTheNewRules() async throws {
    let (recorded, scratch) = ("\(Self.releases)/8891448b", try TemporaryDirectory())
    try #require(try await shell("tar -xzf '\(recorded)/n1.tar.gz' -C '\(scratch.path)'").code == 0)
    let directory = scratch.path + "/n1"
    let server = try await start(directory, rules: .newest)
    func run(_ line: String) async throws -> CommandOutcome {
      try await rialto(line.split(separator: " ").map(String.init) + ["--to", server.address.description])
    }
    func fee() async throws -> String? {
      try await run("order place buy 0.02 --price 1000 --account 2 --wait-final 60s --json").json()["fee"] as? String
    }
    try await attempt {
      try await eventually("the rules are adopted") {
        try await server.loop.submit { server.replica.adoptedRules == .newest }.get()
      }
      #expect(try await fee() == "0.02", "an old instrument keeps its terms")
      #expect(try await run("instrument set BTC-USD --fees exact").code == 0)
      #expect(try await fee() == "0.00004")
      #expect(try await run("order amend --client-id small --price 800 --account 2").output.contains("belowMinimum"))
      #expect(try await run("funds audit").code == 0)
      for table in ["fills", "orders", "transfers"] {
        let old = try String(contentsOfFile: "\(recorded)/\(table).csv", encoding: .utf8)
        let line = "export \(table) --format csv" + (table == "orders" ? " --no-protection" : "")
        #expect(try await run(line).output.hasPrefix(old), "\(table)")
      }
    } finally: {
      server.stop()
    }
    #expect(try await server.waitUntilStopped() == nil)
    #expect(try await rialto("verify", directory).code == 0)
    #expect(try NodeFile(directory, genesis: nil).store.mark() == .version8)
  }

  /// - Parameter swept: the filled quantities of two icebergs, which rules 4 and 5 divide differently.
  @Test(arguments: [("7fd8f151", ["0.550", "0.550"]), ("19ec85d8", ["0.600", "0.500"])])
  func aDirectoryKeepsItsSweepAndItsStops(release: String, swept: [String]) async throws {
    let (recorded, scratch) = ("\(Self.releases)/\(release)", try TemporaryDirectory())
    try #require(try await shell("tar -xzf '\(recorded)/n1.tar.gz' -C '\(scratch.path)'").code == 0)
    let directory = scratch.path + "/n1"
    let server = try await start(directory, rules: .newest)
    func run(_ line: String) async throws -> CommandOutcome {
      try await rialto(line.split(separator: " ").map(String.init) + ["--to", server.address.description])
    }
    func filled(_ name: String) async throws -> String? {
      try await run("order show --client-id \(name) --account 1 --final --json").json()["filled"] as? String
    }
    try await attempt {
      try await eventually("the rules are adopted") {
        try await server.loop.submit { server.replica.adoptedRules >= .minimum }.get()
      }
      for (iceberg, quantity) in zip(["first", "renamed"], swept) { #expect(try await filled(iceberg) == quantity) }
      // This trade lies 10 % below the recorded extreme.
      #expect(try await run("order place sell 0.1 ETH-USD --price 90 --account 5 --wait-final 60s").code == 0)
      #expect(try await filled("trailing") == "0.900")
      if release == "19ec85d8" {
        // The adoption has woken the stalled stop, and it rests at the lowest price that a buyer may pay.
        let stop = try await run("order show --client-id ADA-stop --account 1 --final --json").json()
        #expect(stop["price"] as? String == "96", "\(stop)")
        // Buyers take both stops at the band's edge.
        let lines = [
          "order place buy 2 SOL-USD --price 92 --account 5",
          "order place buy 2 ADA-USD --price 96 --account 5 --wait-final 60s",
        ]
        for line in lines { #expect(try await run(line).code == 0, "\(line)") }
        for stop in ["SOL-stop", "ADA-stop"] { #expect(try await filled(stop) == "2", "\(stop)") }
      }
      #expect(try await run("funds audit").code == 0)
      for table in ["orders", "transfers", "admin"] {
        let old = try String(contentsOfFile: "\(recorded)/\(table).csv", encoding: .utf8)
        let line = "export \(table) --format csv" + (table == "orders" ? " --no-protection" : "")
        #expect(try await run(line).output.hasPrefix(old), "\(table)")
      }
    } finally: {
      server.stop()
    }
    #expect(try await server.waitUntilStopped() == nil)
    #expect(try await rialto("verify", directory).code == 0)
  }

  @Test func aFundedFlowHasExactFees() async throws {
    let scratch = try TemporaryDirectory()
    let (path, flow) = (
      scratch.path + "/flow.csv",
      """
      op,id,side,price,qty,account,asset,amount,base,quote,taker_fee
      T,,,1,1,,,,BTC,USD,0.002
      D,d1,,,,7,BTC,1,,,
      D,d2,,,,8,USD,1000,,,
      L,1,S,600,1,7,,,,,
      L,2,B,600,1,8,,,,,

      """
    )
    try flow.write(toFile: path, atomically: true, encoding: .utf8)
    #expect(try await rialto("replay", path).output.contains("0.998"))
    withExtendedLifetime(scratch) {}
  }

  private func killStarts(_ directory: String) async throws {
    var microseconds = 2_000
    while true {
      let process = try RialtoProcess(node: [
        "--data", directory, "--genesis", directory + "/genesis.json", "--key", directory + "/key", "--json",
      ])
      try await Task.sleep(for: .microseconds(microseconds))
      process.signal(SIGKILL)
      try #require(try await process.exitCode() == -SIGKILL, "\(process.errors)")
      if !process.output.isEmpty { return }
      microseconds += microseconds / 6
    }
  }

  private func start(_ directory: String, rules: Rules) async throws -> NodeServer {
    var configuration = NodeConfiguration(
      genesis: try GenesisFile.load(directory + "/genesis.json"), name: "n1",
      key: try KeyFile.load(directory + "/key"), dataDirectory: directory, listen: Address(host: "127.0.0.1", port: 0),
      seed: 1, logger: Logger(label: "n1", factory: { _ in SwiftLogNoOpLogHandler() }))
    configuration.rulesMax = rules
    configuration.reservesJournal = false
    return try await NodeServer.start(configuration)
  }

  private func connect(to server: NodeServer) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: server.address, account: AccountID(5), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds)
  }

  /// A node that was killed does not know that its newest entries were final.
  private func waitUntilAllIsFinal(at server: NodeServer) async throws {
    let client = try await connect(to: server)
    let now = Stamp(milliseconds: nowMilliseconds())
    _ = try await client.finalStamp(level: .atLeast(now, waitMilliseconds: ClientLimits.waitMillisecondsMax))
    _ = try await [client].quiet()
  }

  /// An order that trades with one of the released version's.
  private func trade(with server: NodeServer) async throws {
    let client = try await connect(to: server)
    try await eventually("the node takes orders") { try await client.status().ready }
    if try await client.status().awaitsReconciliation == true {
      #expect(try await client.reconcile(timeoutMilliseconds: UInt64(Patience.milliseconds)))
    }
    let symbol = Symbol("BTC-USD")!
    let instruments = try await client.instruments()
    let instrument = try #require(instruments.first { $0.instrument.symbol == symbol }).dot
    let ask = try #require(try await client.book(symbol: symbol, level: .final).asks.first)
    let place = try await client.accepted(.limit(instrument, .buy, ask.priceTicks, 1, account: 5))
    try await client.waitUntilFinal(place, timeoutMilliseconds: UInt64(Patience.milliseconds))
    #expect(try await client.order(.dot(place.dot), level: .final).status == .filled)
  }

  private static func lines(_ path: String) throws -> [[String: Any]] {
    try String(contentsOfFile: path, encoding: .utf8).jsonLines()
  }
}
