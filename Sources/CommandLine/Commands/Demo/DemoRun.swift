import ClusterCommands
import CommandSupport
import Foundation
import Gateway
import Logging
import Reports
import RialtoClient
import Synchronization

/// Runs one demo (nodes, funding, traders and the web page) until its task is cancelled or its recordings end.
final class DemoRun: Sendable {
  private static let portsMax = 100
  private static let quotedLinesMax = 60
  private static let restockSeconds = 10
  /// The least time between two replacements of a node's file.
  private static let renewalSeconds = 60

  private let options: DemoCommand
  private let cluster: LocalCluster
  private let traders: [DemoTraders]
  private let bank: DemoBank
  private let pathTraders: PathTraders
  private let prices: DemoPrices
  /// Nil without recorded markets. It has not begun.
  private let playback: Playback?
  /// Nil unless the markets have traded and closed without an error.
  private let closingPrices = Mutex<DemoResults.Prices?>(nil)
  private let faults: FaultInjector?

  private var directory: ClusterDirectory { cluster.directory }

  init(options: DemoCommand, cluster: LocalCluster, markets: [DemoMarket], playback: Playback?) {
    (self.options, self.cluster, self.playback) = (options, cluster, playback)
    faults = options.faults ? FaultInjector(seed: .random(in: 0 ... .max)) { DemoNarrator.say("fault: \($0)") } : nil
    traders = DemoTraders.all(in: cluster.directory, nodes: options.nodes)
    (bank, prices) = (DemoBank(markets, traders), DemoPrices(of: markets.filter { $0.path == nil }))
    pathTraders = PathTraders(cluster.directory, bank)
  }

  func run() async throws {
    try await startNodes()
    let client = try await directory.connect(cluster.names[0], as: .fees)
    try await openBank(at: client)
    let listings = try await client.listings(level: .tentative)
    let opening = Int64.now
    let playback = playback?.begun(after: opening)
    try await withThrowingTaskGroup(of: Void.self) { group in
      defer { group.cancelAll() }
      if !prices.markets.isEmpty {
        group.addTask { try await self.prices.run() }
        for pair in traders { group.addTask { try await pair.run(at: self.prices) } }
      }
      if let playback {
        group.addTask { try await self.pathTraders.run(playback, since: opening, at: self.cluster.names) }
      }
      var pasts: [Dot: any MarketPast] = [:]
      for market in bank.markets {
        guard let dot = market.listing(among: listings)?.dot else { continue }
        pasts[dot] = DemoPast(of: market, playback ?? Playback(), until: opening)
        _ = try await poll(seconds: 10) { try await client.trades(symbol: market.instrument.symbol, count: 1).first }
      }
      await client.close()
      let page = try await openGateway(pasts)
      var failure: (any Error)?
      do {
        try welcome(to: page, playback)
        group.addTask { try await self.watch(playback) }
        // Only the traders of recorded markets ever return.
        try await group.next()
      } catch {
        if !Task.isCancelled { failure = error }
      }
      // Stopping the gateway may take seconds, in which the paths would move on.
      if failure == nil { closingPrices.withLock { $0 = currentPrices(playback) } }
      await page.gateway.stop()
      if let failure { throw failure }
    }
  }

  private func currentPrices(_ playback: Playback?) -> DemoResults.Prices {
    let recorded = bank.markets.compactMap { market in
      market.path.map { (market, $0.price(at: playback?.recorded(.now) ?? 0) / market.instrument.tick.recorded) }
    }
    return recorded + prices.all.map { ($0, $0.instrument.tick.count(near: $1)) }
  }

  /// Call it after `run`, before the nodes stop.
  /// - Returns: nil for the usual markets, and after a failure.
  func results() async -> Result<DemoResults, any Error>? {
    guard !options.market.isEmpty, let prices = closingPrices.withLock({ $0 }) else { return nil }
    do {
      return .success(try await DemoResults(of: bank, in: directory, prices: prices, skipped: pathTraders.skipped))
    } catch {
      return .failure(error)
    }
  }

  /// Nil without `--faults`, and after a failure.
  var faultReport: FaultReport? { closingPrices.withLock { $0 == nil } ? nil : faults?.report }

  // MARK: Starting

  private func startNodes() async throws {
    try directory.claim(making: true)
    defer { directory.release() }
    var settings = ClusterDirectory.Settings(nodes: options.nodes, fanout: 3, seed: 0, logLevel: "warning")
    // A log of this length is a small part of the file. A node that is further behind starts from a snapshot.
    let entries = "\(options.fileMegabytes * 400)"
    settings.nodeOptions = ["--retain": entries, "--join-entries": entries]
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
  private func openBank(at client: RialtoClient) async throws {
    let deadline = ContinuousClock.now + .seconds(30)
    while true {
      do { return try await bank.open(at: client) } catch {
        guard .now < deadline, client.isConnected else { throw CommandError("the markets did not open: \(error)") }
        try await Task.sleep(for: .milliseconds(50))
      }
    }
  }

  /// The gateway runs in this process, so the page keeps its address whichever node fails.
  private func openGateway(_ pasts: [Dot: any MarketPast]) async throws -> RunningGateway {
    let nodes = try directory.running().compactMap { Address($0.address) }
    guard !nodes.isEmpty else { throw directory.nothingRuns }
    var failure: (any Error)?
    for port in (options.port ... .max).prefix(Self.portsMax) {
      var configuration = GatewayConfiguration(
        listen: Address(host: "127.0.0.1", port: port), nodes: nodes, logger: try .standardError("error"))
      configuration.demo = ClusterControls(path: directory.path)
      configuration.pasts = pasts
      configuration.faults = faults
      configuration.fix = Address(host: "127.0.0.1", port: 0)
      do { return try await RunningGateway(configuration) } catch { failure = failure ?? error }
    }
    throw CommandError(
      "no port from \(options.port) on is free for the page", quoted: failure.map { ["\($0)"] } ?? [],
      advice: "Name another --port, or 0 for any.")
  }

  private func welcome(to gateway: RunningGateway, _ playback: Playback?) throws {
    guard let http = gateway.http, let fix = gateway.fix else { preconditionFailure("a demo opens both ports") }
    let initiator = InitiatorSettings(
      folder: directory.initiatorFolder, addresses: [fix], dictionary: InitiatorSettings.findDictionary())
    try initiator.write()
    let welcome = DemoWelcome(
      directory: directory, nodes: options.nodes, http: http, fix: fix, initiator: initiator, bank: bank,
      playback: playback, hasFaults: options.faults)
    try welcome.bot.write(toFile: welcome.botPath, atomically: false, encoding: .utf8)
    Output.progress("")
    if options.json, let beginning = playback?.beginningText { Output.note("trading begins at \(beginning)") }
    if options.json { return Output.result(try welcome.json().text) }
    Output.verbatim(welcome.lines.map { $0.text(hasColours: Terminal.hasColours) }.joined(separator: "\n"))
  }

  // MARK: Running

  private func watch(_ playback: Playback?) async throws {
    let survey = ClusterSurvey(seeds: [], demo: ClusterControls(path: directory.path))
    var narrator = DemoNarrator(await survey.look(), bank.markets)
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
      await narrator.show(report, client: connection, recorded: playback?.recorded(.now))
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
