import Experiments
import Glibc
import Measuring
import RialtoClient

/// Runs a soak: it starts the venue, runs all tasks concurrently, closes the market, and checks the history.
struct SoakRun: Sendable {
  static var protocols: [any SoakConnection.Type] {
    [NativeConnection.self, SpotConnection.self, InitiatorConnection.self]
  }

  static func `protocol`(of account: AccountID) -> any SoakConnection.Type {
    protocols[(SoakVenue.traders.firstIndex(of: account) ?? 0) % protocols.count]
  }

  let servers: SoakServers
  let seconds: Int
  let rate: Int
  let seed: UInt64
  let planted: PlantedFault?
  private var recorder: SoakRecorder { servers.recorder }

  func run() async throws -> SoakReport {
    var random = SeededGenerator(seed: seed)
    let venue = try await open()
    var manager = SoakOperator(venue, random: random.split())
    try await manager.fundAccounts()
    let customers = SoakVenue.customers.map { SoakCustomer($0, over: Self.protocol(of: $0), venue, random: &random) }
    let maker = customers[SoakVenue.traders.count]
    try await maker.placeWalls()
    let walls = maker.open.known
    guard !walls.isEmpty else { throw BenchFailure("the market maker cannot place its orders") }
    let (exports, auditor) = (SoakExports(venue), SoakAuditor(venue: venue))
    try await exports.follow()

    var report = SoakReport(nodes: servers.nodes.count, seconds: seconds, seed: seed)
    recorder.announce("trading begins")
    try await withThrowingDiscardingTaskGroup { group in
      let pause = Duration.seconds(customers.count - 1) / rate
      for customer in customers { group.addTask { try await customer.trade(pause: customer === maker ? nil : pause) } }
      group.addTask { [random = random.split()] in
        var hostile = HostileAccount(venue: venue, targets: walls, random: random)
        try await hostile.run()
      }
      group.addTask { [manager] in
        var manager = manager
        // A rollback would lose new keys, and lock their customers out.
        if planted == nil { try await manager.run() }
      }
      group.addTask { try await exports.run() }
      group.addTask { [random = random.split()] in try await auditor.run(random) }
      group.addTask { [random = random.split()] in try await harm(venue, random) }
      report.samples = try await watch(venue)
    }

    recorder.announce("closing the market")
    if planted == nil { try await auditor.withdrawAtEachNode() }
    try await auditor.closeMarket(walls: walls.map(\.id))
    try await servers.waitUntilHealthy()
    try await withThrowingDiscardingTaskGroup { group in
      for customer in customers { group.addTask { try await customer.finish() } }
      group.addTask { try await exports.finish() }
      group.addTask { try await auditor.takeBalances() }
    }
    try await auditor.checkRetention()
    try await auditor.checkRemovedKeys()
    report.hasPruned = try await servers.askAsAdmin(servers.nodes[0]) {
      try await $0.briefStatus().historySinceMilliseconds ?? 0 > 0
    }
    try await stopAndVerify()
    recorder.announce("checking the answers")
    try report.conclude(recorder.read { $0 })
    for violation in report.violations { recorder.log("checked: \(violation)") }
    return report
  }

  private func open() async throws -> SoakVenue {
    recorder.announce("starting \(servers.nodes.count) secure nodes and a gateway")
    try servers.nodes.forEach(servers.start)
    try await servers.waitUntilHealthy()
    guard servers.nodes.allSatisfy({ $0.machine?.isLoaded != false }) else {
      throw BenchError("the nodes have not loaded \(servers.directory)/faults.so; name a --dir that allows programs")
    }
    try servers.start(servers.gateway)
    for symbol in SoakMarket.symbols {
      let terms = "--funded --tick 0.01 --lot 0.001 --maker-fee 0.001 --taker-fee 0.002 --min-notional 1"
      let words = "instrument define \(symbol) \(terms)".split(separator: " ").map(String.init)
      try await servers.insist(on: "defining \(symbol)", at: servers.nodes) { try await servers.run(words, at: $0) }
    }
    try await servers.waitUntilHealthy()
    return try await servers.askAsAdmin(servers.nodes[0]) { client in
      var keys: [AccountKey] = []
      for account in SoakVenue.customers + [SoakVenue.house] {
        keys.append(try await SoakOperator.addKey(for: account, client))
      }
      let listings = try await client.listings()
      guard listings.count == SoakMarket.symbols.count else { throw BenchFailure("the instruments are not final") }
      return SoakVenue(servers, SoakMarket(listings: listings), keys: keys)
    }
  }

  /// A planted fault takes the place of all others, so that it alone explains the violations.
  private func harm(_ venue: SoakVenue, _ random: SeededGenerator) async throws {
    defer { venue.end() }
    guard let planted else {
      var faults = SoakFaults(venue, seconds: seconds, rate: rate, random: random)
      return try await faults.run()
    }
    try await Task.sleep(for: .seconds(seconds) / 2)
    try await planted.plant(in: venue)
    let trade = recorder.read(\.lastTrade)
    try await Task.sleep(for: .seconds(seconds) / 2)
    try await wait(for: "further trades") { recorder.read(\.lastTrade) > trade + 10 }
  }

  private func watch(_ venue: SoakVenue) async throws -> [SoakSample] {
    let start = ContinuousClock.now
    var samples: [SoakSample] = []
    while !venue.isOver {
      let second = samples.count + 1
      try await Task.sleep(until: start + .seconds(second))
      try servers.checkProcesses()
      let sample = SoakSample(second: second, values: SoakSample.measures.map { $0.take(servers) })
      samples.append(sample)
      guard second.isMultiple(of: 60) else { continue }
      let (requests, trades) = recorder.read { ($0.counts["requests"] ?? 0, $0.lastTrade) }
      recorder.announce("\(requests.counted("request")) and \(trades.counted("trade")) so far")
      recorder.log(zip(SoakSample.measures, sample.values).map { "\($0.label) \($1)" }.joined(separator: ", "))
    }
    return samples
  }

  private func stopAndVerify() async throws {
    try servers.checkProcesses()
    for server in servers.all.reversed() { try await server.stop(SIGTERM) }
    for node in servers.nodes {
      do { try await servers.run(["verify", node.dataPath]) } catch let failure as BenchFailure {
        recorder.report(.service, "`rialto verify \(node.dataPath)` fails: \(failure)")
      }
    }
  }
}
