import CommandSupport
import Experiments
import Flow
import Load
import Measuring
import OrderBook
import Primitives
import RialtoClient
import TraderCommands
import Workloads

/// Runs loads against a cluster, and measures what they cost its processes.
struct ReplicateRun: Sendable {
  static let searchSeconds = 5
  static let searchSteps = 6
  /// It does not divide a second, so that the samples do not keep step with the nodes' own timers.
  static let sampleMilliseconds = 930
  static let samplesPerNote = 5

  let plan: BenchCommand.Replicate
  let cluster: BenchCluster

  func run() async throws -> ReplicateReport {
    var report = ReplicateReport(plan: plan)
    let record = try await plan.workload.isFunded ? fundedInstrument() : cluster.instrument()
    if plan.searchTables {
      var run = try await measure(record.dot, rate: nil, plan.seconds)
      run.rate = run.ordersPerSecond
      report.runs.append(run)
      report.highestWithHistory = run.keepsHistory ? run.rate : 0
    } else if let rate = plan.rate {
      report.runs.append(try await measure(record.dot, rate: rate, plan.seconds))
    } else {
      Output.note("the peak: \(plan.windowOfNode.grouped) orders of each node in flight")
      let peak = try await measure(record.dot, rate: nil, plan.seconds)
      report.runs.append(peak)
      if plan.search, peak.load.finals > 0 {
        try await search(record.dot, peak.ordersPerSecond, UInt64(plan.limitMs) * 1_000, &report)
      }
      if !plan.noLatency, peak.load.finals > 0 {
        report.runs.append(try await measure(record.dot, rate: max(1, peak.ordersPerSecond / 2), plan.seconds))
      }
    }
    if plan.delayMs != nil {
      try DirectLinks.requireNone(among: cluster.names.compactMap { cluster.nodes.process($0)?.pid })
    }
    report.failures = report.runs.flatMap(\.failures)
    report.failures += try await cluster.disagreement()
    let statuses = try await cluster.statuses()
    report.bookHash = statuses.first?.bookHash ?? ""
    report.tradesHash = statuses.first?.tradesHash ?? ""
    // The hash covers only the fills that are in the history tables.
    if !plan.noDrain, Set(statuses.map(\.tradesHash)).count != 1 {
      report.failures.append("the nodes hold different fills")
    }
    return report
  }

  /// Defines the instrument of `cluster run --funded`, and gives every account the deposits that it gives.
  private func fundedInstrument() async throws -> InstrumentRecord {
    let record = try await cluster.askAll {
      try await Instruments.findOrDefine(FlowUnits.funded(nil).instrument(), at: $0)
    }
    let deposits = plan.workload.accounts(nodes: plan.nodes).flatMap {
      RandomFlow.Configuration().deposits(for: record.instrument, besides: $0).compactMap(\.transfer)
    }
    try await cluster.ask("n1") { try await $0.submitAll(deposits.map(EngineCommand.transfer)) }
    if plan.workload == .terms { try await cluster.ask("n1") { try await $0.submitAll(terms(of: record.dot)) } }
    if let failure = try await cluster.disagreement().first { throw BenchFailure(failure) }
    return record
  }

  /// Every order is checked against these terms, and passes.
  private func terms(of instrument: Dot) throws -> [EngineCommand] {
    var change = InstrumentChange(instrument: instrument)
    change.terms.setBands(width: try Multiplier(decimal: "0.5"))
    let (maker, taker) = try (FeeRate(signedDecimal: "-0.0001"), FeeRate(decimal: "0.001"))
    let accounts = plan.workload.accounts(nodes: plan.nodes).map {
      AccountChange(account: $0, makerFee: .set(maker), takerFee: .set(taker), openOrdersMax: .set(100_000))
    }
    return [.change(change)] + accounts.map(EngineCommand.account)
  }

  /// Halves the interval in which the highest rate lies.
  private func search(_ instrument: Dot, _ peak: Int, _ limit: UInt64, _ report: inout ReplicateReport) async throws {
    var low = 0
    var high = peak
    for _ in 0..<Self.searchSteps {
      let rate = (low + high) / 2
      guard rate > 0 else { break }
      var run = try await measure(instrument, rate: rate, Self.searchSeconds)
      run.isTrial = true
      report.runs.append(run)
      let isWithin = (run.load.finality.value(permille: 990) ?? .max) <= limit && run.ordersPerSecond >= rate * 98 / 100
      if isWithin { low = rate } else { high = rate }
    }
    report.highestWithinLimit = low
  }

  private func figures() throws -> [ProcessFigures] {
    try cluster.names.compactMap { try cluster.nodes.process($0).map { try ProcessFigures($0.pid) } }
  }

  /// The sum over all nodes.
  private func growth(of value: (ProcessFigures) -> UInt64, _ old: [ProcessFigures], _ new: [ProcessFigures]) -> UInt64
  {
    zip(old, new).reduce(0) { $0 + value($1.1) - value($1.0) }
  }

  private func measure(_ instrument: Dot, rate: Int?, _ seconds: Int) async throws -> ReplicateReport.Run {
    let statusesBefore = try await cluster.statuses(isBrief: true)
    let addresses = cluster.names.compactMap { cluster.nodes.process($0)?.address }.joined(separator: ",")
    let child = try BenchChild(
      "orders",
      [
        "bench", "replicate-child", "--to", addresses, "--instrument", "\(instrument)", "--rate", "\(rate ?? 0)",
        "--window", "\(plan.windowOfNode)", "--warm-up", "\(plan.warmUp)", "--seconds", "\(seconds)", "--reads",
        "\(plan.reads)", "--seed", "\(plan.seed)", "--workload", plan.workload.rawValue, "--ids", plan.ids.rawValue,
      ] + (plan.searchTables ? ["--paced"] : []))
    var run = ReplicateReport.Run(rate: rate ?? 0)
    try child.expect("measuring")
    let before = try figures()
    let diskBefore = DiskFigures.writtenBytes(under: cluster.nodes.directory.path)
    let loadBefore = try ProcessFigures(child.pid)
    let start = ContinuousClock.now
    let progress = Task { await samples(since: start, of: seconds) }
    defer { progress.cancel() }
    try child.expect("measured")
    let after = try figures()
    let diskAfter = DiskFigures.writtenBytes(under: cluster.nodes.directory.path)
    let loadAfter = try ProcessFigures(child.pid)
    progress.cancel()
    run.samples = await progress.value
    let last = try await cluster.progress()
    run.samples.all.append(try .init(last, figures(), since: start))
    run.auditLag = last.map(\.behindEntries)
    run.load = try child.result()
    run.microseconds = UInt64(seconds) * 1_000_000
    run.cpuMicroseconds = growth(of: \.cpuMicroseconds, before, after)
    run.diskBytes = growth(of: \.writtenBytes, before, after)
    run.loadCPUMicroseconds = loadAfter.cpuMicroseconds - loadBefore.cpuMicroseconds
    if let diskBefore, let diskAfter { run.diskBytes = diskAfter - diskBefore }
    let statusesAfter = try await cluster.statuses(isBrief: true)
    run.note(cluster.names, statusesBefore, statusesAfter)
    run.commitMicroseconds = statusesAfter.map(\.fsyncP99Microseconds).max() ?? 0
    let median = run.load.finality.value(permille: 500)?.grouped ?? "?"
    Output.note(
      "\(run.ordersPerSecond.grouped) orders a second, final after \(median) µs (p50); "
        + "the audit tables lag by \(run.auditLag.max() ?? 0)")
    if !plan.noDrain { try await drain(&run) }
    run.fileBytes = DiskFigures.bytes(in: cluster.nodes.directory.node(cluster.names[0]).path)
    // The most is needed while the last orders become final, and while the history tables catch up.
    run.peakResidentBytes = try figures().map(\.peakResidentBytes)
    return run
  }

  /// Looks at the nodes until the task is cancelled.
  private func samples(since start: ContinuousClock.Instant, of seconds: Int) async -> ReplicateSamples {
    var samples = ReplicateSamples()
    repeat {
      guard let nodes = try? await cluster.progress(), !nodes.isEmpty,
        let new = try? ReplicateSamples.Sample(nodes, figures(), since: start)
      else { continue }
      samples.all.append(new)
      guard samples.all.count % Self.samplesPerNote == 0 else { continue }
      Output.note(new.progress(of: seconds))
    } while (try? await Task.sleep(for: .milliseconds(Self.sampleMilliseconds))) != nil
    return samples
  }

  /// Waits until the history tables have caught up.
  private func drain(_ run: inout ReplicateReport.Run) async throws {
    let before = try figures()
    let start = ContinuousClock.now
    try await cluster.waitForHistory()
    run.drainMicroseconds = UInt64(start.duration(to: .now).microseconds)
    let spent = growth(of: \.cpuMicroseconds, before, try figures())
    let lag = run.auditLag.reduce(0, +) / UInt64(max(1, run.auditLag.count))
    run.drainNanosecondsPerEntry = lag == 0 ? 0 : spent * 1_000 / lag
  }
}
