import ClusterCommands
import CommandSupport
import Foundation
import Gateway
import Logging
import Reports
import RialtoClient
import TradingAPI

/// One demo from its start until its task is cancelled: nodes, money, traders and the page.
struct DemoRun: Sendable {
  private static let portsMax = 100
  private static let quotedLinesMax = 60
  private static let restockSeconds = 10
  /// The least time between two replacements of a node's file.
  private static let renewalSeconds = 60

  let options: DemoCommand
  let cluster: LocalCluster

  private var directory: ClusterDirectory { cluster.directory }

  func run() async throws {
    let traders = DemoTraders.all(in: directory, nodes: options.nodes)
    let bank = DemoBank(traders: traders)
    try await startNodes()
    let client = try await directory.connect(cluster.names[0], as: .fees)
    try await open(bank, at: client)
    let prices = DemoPrices()
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { try await prices.run() }
      for pair in traders { group.addTask { try await pair.run(at: prices) } }
      for market in DemoMarket.all {
        _ = try await poll(seconds: 10) { try await client.trades(symbol: market.instrument.symbol, count: 1).first }
      }
      await client.close()
      let page = try await openGateway()
      do {
        try welcome(to: page)
        try await watch(bank)
      } catch {
        await page.gateway.stop()
        throw error
      }
    }
  }

  // MARK: Starting

  private func startNodes() async throws {
    try directory.claim(making: true)
    defer { directory.release() }
    var settings = ClusterDirectory.Settings(nodes: options.nodes, fanout: 3, seed: 0, logLevel: "warning")
    // A log of this length is a small part of the file. A node that is further behind starts from a snapshot.
    let entries = "\(options.fileMegabytes * 400)"
    // A check must find injected damage before a maker moves the damaged order.
    settings.nodeOptions = ["--retain": entries, "--join-entries": entries, "--scrub-interval": "400ms"]
    try directory.create(settings)
    try await Self.start(cluster)
  }

  /// - Throws: with more of the failed node's log than usual, and without its path: the demo deletes the file.
  static func start(_ cluster: LocalCluster) async throws {
    try await ClusterStart.run(cluster.directory.settings().names) { name in
      do { try await cluster.start(name) } catch var error as CommandError {
        error.quoted = cluster.directory.node(name).logTail(lines: Self.quotedLinesMax)
        error.advice = "The demo deletes its files. To keep the logs, run `rialto cluster up`."
        throw error
      }
      return true
    }
  }

  /// Nodes that have just started refuse money until they all know each other.
  private func open(_ bank: DemoBank, at client: RialtoClient) async throws {
    let deadline = ContinuousClock.now + .seconds(30)
    while true {
      do { return try await bank.open(at: client) } catch {
        guard .now < deadline, client.isConnected else { throw CommandError("the markets did not open: \(error)") }
        try await Task.sleep(for: .milliseconds(50))
      }
    }
  }

  /// The gateway runs in this process, so the page keeps its address whichever node fails.
  private func openGateway() async throws -> RunningGateway {
    let nodes = try directory.running().compactMap { Address($0.address) }
    guard !nodes.isEmpty else { throw directory.nothingRuns }
    var failure: (any Error)?
    for port in (options.port ... .max).prefix(Self.portsMax) {
      var configuration = GatewayConfiguration(
        listen: Address(host: "127.0.0.1", port: port), nodes: nodes, logger: try .standardError("error"))
      configuration.demo = ClusterControls(path: directory.path)
      configuration.fix = Address(host: "127.0.0.1", port: 0)
      do { return try await RunningGateway(configuration) } catch { failure = failure ?? error }
    }
    throw CommandError(
      "no port from \(options.port) on is free for the page", quoted: failure.map { ["\($0)"] } ?? [],
      advice: "Name another --port, or 0 for any.")
  }

  private func welcome(to gateway: RunningGateway) throws {
    guard let http = gateway.http, let fix = gateway.fix else { preconditionFailure("a demo opens both ports") }
    let initiator = InitiatorSettings(
      folder: directory.initiatorFolder, addresses: [fix], dictionary: InitiatorSettings.findDictionary())
    try initiator.write()
    let welcome = DemoWelcome(directory: directory, nodes: options.nodes, http: http, fix: fix, initiator: initiator)
    try welcome.bot.write(toFile: welcome.botPath, atomically: false, encoding: .utf8)
    Output.progress("")
    if options.json { return Output.result(try welcome.json().text) }
    Output.verbatim(welcome.lines.map { $0.text(hasColours: Terminal.hasColours) }.joined(separator: "\n"))
  }

  // MARK: Running

  private func watch(_ bank: DemoBank) async throws {
    let survey = ClusterSurvey(seeds: [], demo: ClusterControls(path: directory.path))
    var narrator = DemoNarrator(await survey.look())
    var connection: RialtoClient?
    for second in 1... {
      guard directory.exists(directory.settingsPath) else {
        throw CommandError("the demo's cluster in \(directory.path) was removed")
      }
      let report = await survey.look()
      try Task.checkCancellation()
      let sound = report.nodes.filter(\.isSound).map(\.name)
      if connection?.isConnected != true || !sound.contains(connection?.welcome.nodeName ?? "") {
        connection = if let name = sound.first { try? await directory.connect(name, as: .fees) } else { nil }
      }
      await narrator.tell(report, client: connection)
      if second % Self.restockSeconds == 0, let connection { try? await bank.restock(at: connection) }
      let canSpareOne = sound.count == report.nodes.count && sound.count >= DemoCommand.nodeCounts.lowerBound
      if second % Self.renewalSeconds == 0, canSpareOne {
        do { try await renewLargestFile(among: sound) } catch  where !Task.isCancelled { DemoNarrator.say("\(error)") }
      }
      try await Task.sleep(for: .seconds(1))
    }
  }

  /// A node's tables keep every order and fill. To bound them, the node is replaced as after a lost disk: it starts
  /// from a snapshot, which has the book and all balances.
  private func renewLargestFile(among names: [String]) async throws {
    let sizes = names.map { name in
      let attributes = try? FileManager.default.attributesOfItem(atPath: directory.node(name).storePath)
      return (name: name, bytes: (attributes?[.size] as? NSNumber)?.intValue ?? 0)
    }
    guard let (name, bytes) = sizes.max(by: { $0.bytes < $1.bytes }), bytes > options.fileMegabytes << 20 else {
      return
    }
    DemoNarrator.say("\(name) has \(bytes.byteText) of history; it restarts from a snapshot, without its old trades")
    try directory.claim()
    defer { directory.release() }
    _ = try await directory.stop([name])
    let node = directory.node(name)
    for file in try FileManager.default.contentsOfDirectory(atPath: node.path).map({ node.path + "/" + $0 })
    where file != node.keyPath {
      try FileManager.default.removeItem(atPath: file)
    }
    try await cluster.restart(name)
  }
}
