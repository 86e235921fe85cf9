import Foundation
import Logging
import Membership
import OrderBook
import Primitives
import RialtoClient
import Synchronization
@_exported import TestSupport
import Testing
import Wire

@testable import Server

/// Nodes of one cluster in this process, over loopback, in a temporary directory.
final class TestCluster: Sendable {
  static let symbol = Symbol("BTC-USD")!

  private let folder: TemporaryDirectory
  let genesis: Genesis
  let names: [String]
  let log = LogRecorder()
  private let salt: UInt8
  private let servers = Mutex<[String: NodeServer]>([:])

  /// - Parameter salt: clusters of different salts have different keys and ids.
  init(_ count: Int, salt: UInt8 = 1) throws {
    self.salt = salt
    names = (1...count).map { "n\($0)" }
    folder = try TemporaryDirectory()
    genesis = try Genesis(
      members: names.map {
        Genesis.Member(publicKey: Self.key($0, salt).publicKey, name: $0, token: Self.token($0, salt))
      })
    for name in names {
      try FileManager.default.createDirectory(atPath: directory(name), withIntermediateDirectories: true)
      try (Self.seed(name, salt).hex + "\n").write(toFile: directory(name) + "/key", atomically: true, encoding: .utf8)
      let token = Self.token(name, salt).digits + "\n"
      try token.write(toFile: directory(name) + "/" + TokenFile.name, atomically: true, encoding: .utf8)
      for secret in ["key", TokenFile.name] {
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: directory(name) + "/" + secret)
      }
    }
    try Data(GenesisFile.encode(genesis)).write(to: URL(fileURLWithPath: path + "/genesis.json"))
  }

  private static func seed(_ name: String, _ salt: UInt8) -> [UInt8] {
    SHA256().hash(Array("test key of \(name)".utf8) + [salt]).bytes
  }

  private static func key(_ name: String, _ salt: UInt8) -> Ed25519 { Ed25519(seed: seed(name, salt))! }

  private static func token(_ name: String, _ salt: UInt8) -> StoreToken {
    StoreToken(SHA256().hash(Array("test token of \(name)".utf8) + [salt]).word0 | 1)
  }

  func key(_ name: String) -> Ed25519 { Self.key(name, salt) }
  var path: String { folder.path }
  func directory(_ name: String) -> String { path + "/" + name }
  func origin(_ name: String) -> OriginIndex { genesis.register.index(named: name)! }

  // MARK: Nodes

  /// Starts a node from its directory.
  /// - Parameters:
  ///   - name: of a member, or of one that joins.
  ///   - peers: names of running nodes whose addresses it is told.
  ///   - follows: it never asks to become a member.
  ///   - isDemo: it takes injected faults.
  ///   - wallClock: instead of the system's.
  @discardableResult
  func start(
    _ name: String, peers: [String] = [], at addresses: [Address] = [], fanout: Int = 3, follows: Bool = false,
    isDemo: Bool = true, snapshotSeconds: UInt64 = 0, retainedEntries: UInt64? = nil, historyBacklogMax: Int = 50_000,
    wallClock: @escaping @Sendable () -> UInt64 = NodeConfiguration.systemMilliseconds,
    configure: (inout NodeConfiguration) -> Void = { _ in }
  ) async throws -> NodeServer {
    let known = servers.withLock { servers in peers.compactMap { servers[$0]?.address } }
    try #require(known.count == peers.count, "a peer does not run")
    let log = log
    var logger = Logger(label: name, factory: { _ in RecordingHandler(recorder: log) })
    logger.logLevel = .debug
    var configuration = NodeConfiguration(
      genesis: genesis, name: name, key: key(name), dataDirectory: directory(name),
      listen: Address(host: "127.0.0.1", port: 0),
      peers: known + addresses, seed: UInt64(names.firstIndex(of: name) ?? 90) + 7, logger: logger)
    // 8 MB for each of many nodes.
    configuration.reservesJournal = false
    configuration.gossip.fanout = fanout
    // A busy machine must not drop a writer. A closed link and a long silence still do.
    configuration.writers.dropAfterMicroseconds = 60_000_000
    configuration.wantsMembership = !follows
    configuration.isDemo = isDemo
    configuration.snapshotSeconds = snapshotSeconds
    configuration.retainedEntries = retainedEntries
    configuration.historyBacklogMax = historyBacklogMax
    configuration.wallClock = wallClock
    configure(&configuration)
    let server = try await NodeServer.start(configuration)
    servers.withLock { $0[name] = server }
    return server
  }

  /// Starts a second process, so to speak, of a node that runs: with its key, and an empty directory.
  func startTwin(of name: String, peers: [String]) async throws -> NodeServer {
    let known = servers.withLock { servers in peers.compactMap { servers[$0]?.address } }
    let directory = directory("twin-of-\(name)")
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    let log = log
    var configuration = NodeConfiguration(
      genesis: genesis, name: name, key: key(name), dataDirectory: directory,
      listen: Address(host: "127.0.0.1", port: 0), peers: known, seed: 77,
      logger: Logger(label: "twin", factory: { _ in RecordingHandler(recorder: log) }))
    configuration.reservesJournal = false
    return try await NodeServer.start(configuration)
  }

  /// The first node knows nobody, every other one only the first.
  func startAll(fanout: Int = 3) async throws {
    for name in names { try await start(name, peers: name == names[0] ? [] : [names[0]], fanout: fanout) }
  }

  func server(_ name: String) throws -> NodeServer {
    try #require(servers.withLock { $0[name] }, "\(name) does not run")
  }

  var running: [NodeServer] { servers.withLock { Array($0.values) } }

  func address(_ name: String) throws -> Address { try server(name).address }

  /// - Returns: why it stopped by itself; nil if it was asked to.
  @discardableResult
  func stop(_ name: String) async throws -> String? {
    servers.withLock { $0[name] }?.stop()
    return try await waitUntilStopped(name)
  }

  /// As `stop`, of one that stops by itself.
  func waitUntilStopped(_ name: String) async throws -> String? {
    let server = servers.withLock { $0.removeValue(forKey: name) }
    return try await server?.waitUntilStopped()
  }

  /// Ends everything; what fails now does not matter.
  func end() async {
    for name in servers.withLock({ $0.keys.sorted() }) { _ = try? await stop(name) }
  }

  // MARK: Clients

  /// Connections that nodes gave up because they had heard nothing, or no whole handshake, in time.
  private var givenUp: Int { log.count("nothing heard for") + log.count("no handshake within") }

  /// Runs `body`, and again if a node gave up a connection meanwhile because it heard too little of the other side.
  ///
  /// A node does so after seconds, and a busy machine may stop a thread of either side for that long. Then the result
  /// of `body` does not count, so `body` must record no issue itself.
  func undisturbed<Value>(_ what: String, _ body: () async throws -> Value) async throws -> Value {
    let deadline = ContinuousClock.now + .seconds(Patience.seconds)
    while true {
      let before = givenUp
      let result: Result<Value, any Error>
      do { result = .success(try await body()) } catch { result = .failure(error) }
      await settle()
      if givenUp == before { return try result.get() }
      guard ContinuousClock.now < deadline else {
        throw TimedOut(description: "\(what): each time a node gave a connection up for silence; at last \(result)")
      }
    }
  }

  /// Waits until every node has ended its current turn: a node closes a connection before it logs why.
  func settle() async {
    for server in running { try? await server.loop.submit {}.get() }
  }

  func connect(
    _ name: String, account: UInt64 = 1, onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil
  ) async throws -> RialtoClient {
    let address = try address(name)
    return try await undisturbed("a connection to \(name)") {
      try await RialtoClient.connect(
        to: address, account: AccountID(account), name: "test", clusterID: genesis.clusterID,
        timeoutMilliseconds: Patience.milliseconds, requestTimeoutMilliseconds: Patience.milliseconds,
        onUpdates: onUpdates)
    }
  }

  /// Cuts members apart: who is in different groups hears nothing of each other. None ends it.
  ///
  /// The smallest group is cut off first. Otherwise it may still hear, through a node that is cut later, of the ballot
  /// that drops it, and then takes no orders.
  func partition(_ groups: [[String]]) async throws {
    for name in groups.isEmpty ? names : groups.sorted(by: { $0.count < $1.count }).flatMap({ $0 }) {
      let others = groups.filter { !$0.contains(name) }.flatMap { $0 }
      let cuts = others.map { CutLink(node: key($0).publicKey.nodeID, direction: .both) }
      try await connect(name).inject(.links(cuts))
    }
  }

  /// Defines the instrument by one node, waits until every running one has it.
  func defineInstrument() async throws -> Dot {
    let running = servers.withLock { $0.keys.sorted() }
    let first = try await connect(running[0])
    let dot = try await first.accepted(.instrument(Instrument(symbol: Self.symbol))).dot
    for name in running {
      let client = try await connect(name)
      _ = try await eventually("\(name) knows the instrument") {
        try await client.instrumentsIfReady().first { $0.dot == dot }
      }
    }
    return dot
  }

  /// Starts all nodes, waits until they follow this protocol version, and defines the instrument.
  @discardableResult
  func startMarket(
    _ rules: Rules = .newest, configure: (inout NodeConfiguration) -> Void = { _ in }
  ) async throws
    -> Dot
  {
    for name in names {
      try await start(
        name, peers: name == names[0] ? [] : [names[0]],
        configure: {
          $0.rulesMax = rules
          configure(&$0)
        })
    }
    for server in running {
      try await eventually("\(server.name) has adopted the rules") {
        try await server.loop.submit { server.replica.adoptedRules == rules }.get()
      }
    }
    return try await defineInstrument()
  }
}

/// Runs `body` with a cluster, and ends all of its nodes whatever happens.
func withCluster(_ count: Int, salt: UInt8 = 1, _ body: (TestCluster) async throws -> Void) async throws {
  let cluster = try TestCluster(count, salt: salt)
  try await attempt {
    do { try await body(cluster) } catch {
      print("The nodes' log before '\(error)':\(cluster.log.testDescription)")
      throw error
    }
  } finally: {
    await cluster.end()
  }
}

extension [RialtoClient] {
  /// Waits until all nodes hold the same entries, everything is final and in the history tables.
  /// - Returns: the statuses then; hashes are for the caller to compare.
  func quiet() async throws -> [NodeStatus] {
    var last: [NodeStatus] = []
    do {
      return try await eventually("all nodes are quiet") {
        last = []
        for client in self { last.append(try await client.status()) }
        let isQuiet = last.allSatisfy { $0.entries == last[0].entries && $0.tentative == 0 && $0.auditLag == 0 }
        return isQuiet ? last : nil
      }
    } catch let error as TimedOut {
      let figures = last.map {
        "\($0.name) entries \($0.entries) tentative \($0.tentative) missing \($0.missing) audit \($0.auditLag)"
      }
      throw TimedOut(description: "\(error.description): \(figures)")
    }
  }

  /// Waits until nodes have nothing to say of their own accord, either: fills, and what they attest of the last second.
  func rested() async throws -> [NodeStatus] {
    var last = try await quiet()
    while true {
      // That second ends first, and becomes final; then nodes speak of it.
      try await Task.sleep(for: .seconds(1))
      for (client, status) in zip(self, last) {
        let end = Stamp(milliseconds: Stamp(status.finalStamp).milliseconds + 1_000)
        _ = try await client.finalStamp(level: .atLeast(end, waitMilliseconds: ClientLimits.waitMillisecondsMax))
      }
      try await Task.sleep(for: .seconds(1))
      let now = try await quiet()
      if now.map(\.entries) == last.map(\.entries) { return now }
      last = now
    }
  }

  /// Waits for quiet, and expects agreement.
  func expectAgreement(sourceLocation: SourceLocation = #_sourceLocation) async throws -> NodeStatus {
    let statuses = try await quiet()
    #expect(Set(statuses.map(\.bookHash)).count == 1, "book hashes differ", sourceLocation: sourceLocation)
    #expect(Set(statuses.map(\.tradesHash)).count == 1, "trades hashes differ", sourceLocation: sourceLocation)
    #expect(Set(statuses.map(\.fills)).count == 1, "fills differ", sourceLocation: sourceLocation)
    #expect(statuses.allSatisfy { $0.bookMismatches == 0 }, sourceLocation: sourceLocation)
    return statuses[0]
  }
}

/// Everything that the nodes of a cluster log.
final class LogRecorder: Sendable, CustomTestStringConvertible {
  private let lines = Mutex<[String]>([])
  private let hooks = Mutex<[(text: String, run: @Sendable () -> Void)]>([])

  func add(_ line: String) {
    lines.withLock { $0.append(line) }
    for hook in hooks.withLock({ $0 }) where strstr(line, hook.text) != nil { hook.run() }
  }

  /// Runs `body` on the thread that logs a line with this text, before that thread continues.
  func on(_ text: String, _ body: @escaping @Sendable () -> Void) { hooks.withLock { $0.append((text, body)) } }

  func contains(_ text: String) -> Bool { count(text) > 0 }
  /// Every connection asks this, and `strstr` is much faster than `String.contains`.
  func count(_ text: String) -> Int { lines.withLock { $0.count { strstr($0, text) != nil } } }
  var all: [String] { lines.withLock { $0 } }
  var testDescription: String { all.filter { !$0.contains(" debug ") }.suffix(500).map { "\n  " + $0 }.joined() }
}

struct RecordingHandler: LogHandler {
  let recorder: LogRecorder
  var logLevel = Logger.Level.info
  var metadata: Logger.Metadata = [:]
  subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { metadata[key] }
    set { metadata[key] = newValue }
  }
  init(recorder: LogRecorder) { self.recorder = recorder }

  func log(event: LogEvent) {
    let details = event.metadata?.map { "\($0.key)=\($0.value)" }.joined(separator: " ") ?? ""
    recorder.add("\(NSDate().timeIntervalSince1970) \(event.level) \(event.message) \(details)")
  }
}
