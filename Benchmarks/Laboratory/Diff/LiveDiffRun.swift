import ClusterCommands
import CommandSupport
import Experiments
import Foundation
import Load
import Measuring
import RialtoClient

/// One run of `bench diff --live`, on a cluster of its own.
///
/// It runs `rialto diff` once in each state of the cluster, and never retries.
final class LiveDiffRun {
  /// Orders per second, in a cluster that is not idle.
  static let rate = 50
  /// The scrubber is as fast as in `cluster up`. The load of the other clusters must not drop a writer.
  static let nodeOptions = ["--scrub-interval", "400ms", "--drop-after", "1s"]
  static let patienceSeconds = 30
  private static let laggingMilliseconds: UInt64 = 2_000

  let cluster: BenchCluster
  var result: LiveDiffReport.Run
  var random: SeededGenerator

  /// A run that cannot be completed counts as wrong.
  static func perform(_ trial: LiveDiffPlan.Trial, in scratch: String) async throws -> LiveDiffReport.Run {
    let nodes = LocalCluster(directory: ClusterDirectory(path: "\(scratch)/\(trial.name)-\(trial.seed)"))
    let run = LiveDiffRun(trial, BenchCluster(nodes))
    do {
      try nodes.directory.create(.init(nodes: trial.nodes, fanout: 3, seed: trial.seed, logLevel: "info"))
      try await nodes.startAll(trial.nodes) { _ in nodeOptions }
      try await run.perform()
    } catch {
      run.result.mistakes.append("the run was not completed: \(error)")
    }
    for name in nodes.names { nodes.signal(name, SIGKILL) }
    await nodes.end(removing: false)
    if !run.result.mistakes.isEmpty { NodeLogs.collect(of: nodes, as: "\(trial.name)-\(trial.seed)") }
    try? FileManager.default.removeItem(atPath: nodes.directory.path)
    try Task.checkCancellation()
    return run.result
  }

  private init(_ trial: LiveDiffPlan.Trial, _ cluster: BenchCluster) {
    self.cluster = cluster
    result = LiveDiffReport.Run(trial: trial)
    random = SeededGenerator(seed: trial.seed)
  }

  private func perform() async throws {
    try await cluster.waitForMembers(everyMilliseconds: 100)
    let market = try await LiveDiffMarket(on: cluster)
    let names = cluster.names.shuffled(using: &random)
    switch result.trial.fault {
    case nil: try await disturb(market)
    case .corruption(let kind): try await corrupt([(names[0], kind)], market)
    case .twoFaults:
      let log: [Corruption] = [.bitflipLog, .dropEntry, .alterEntry]
      try await corrupt([(names[0], .one(.bitflipBook)), (names[1], .one(log[random.pick(0...2)]))], market)
    case .sharedFault: try await corruptMajority(names, market)
    case .oldCopy, .lostDatabase: try await loseData(of: names[0], keepsOldCopy: result.trial.fault == .oldCopy, market)
    case let fault?:
      let most = fault == .behind ? 1 : fault == .partition ? (names.count - 1) / 2 : 2
      let count = random.pick(1...most)
      try await inflict(fault, on: Array(names.prefix(count)), Array(names.dropFirst(count)), market)
    }
  }

  // MARK: Healthy runs

  private enum Disturbance: CaseIterable { case join, pause, restart }

  /// Asks right after each disturbance, without waiting for the cluster to recover from the one before.
  private func disturb(_ market: LiveDiffMarket) async throws {
    let founders = cluster.names
    try await trading(market.instrument.dot, through: founders) {
      for disturbance in Disturbance.allCases.shuffled(using: &random) {
        let name = disturbance == .join ? "n\(founders.count + 1)" : founders[random.pick(0...founders.count - 1)]
        result.done.append("\(disturbance) of \(name)")
        switch disturbance {
        case .join: try await cluster.nodes.add(name, further: Self.nodeOptions)
        case .pause:
          cluster.nodes.signal(name, SIGSTOP)
          try await waitAMoment()
          cluster.nodes.signal(name, SIGCONT)
        case .restart:
          cluster.nodes.signal(name, random.chance(1, of: 2) ? SIGKILL : SIGTERM)
          try await cluster.waitForEnd(of: name)
          try await cluster.nodes.restart(name, further: Self.nodeOptions)
        }
        try await ask(\.accusations)
      }
      try await cluster.waitForMembers()
      try await finalize(.order(market.order(.buy, -1_000)), at: cluster.names)
      try await ask(LiveDiffTruth.good.mistakes)
    }
  }

  // MARK: Faults

  private func inflict(
    _ fault: LiveFault, on victims: [String], _ others: [String], _ market: LiveDiffMarket
  )
    async throws
  {
    result.done.append("\(fault.name): \(victims.joined(separator: ", "))")
    try await trading(market.instrument.dot, through: others) {
      switch fault {
      case .partition:
        let sides = [victims, others].map { $0.joined(separator: ",") }.joined(separator: "/")
        try await start(["cluster", "partition", sides]).finish(seconds: Self.patienceSeconds)
      case .behind: try await leaveBehind(victims[0], others[0], market)
      default: for name in victims { cluster.nodes.signal(name, fault == .paused ? SIGSTOP : SIGKILL) }
      }
      try await waitAMoment()
      try await ask(LiveDiffTruth.outage(fault, of: victims, members: cluster.names.count).mistakes)
    }
  }

  /// Stalls a node's disk, and returns once an order that is final elsewhere has failed to become final there.
  private func leaveBehind(_ victim: String, _ healthy: String, _ market: LiveDiffMarket) async throws {
    try await cluster.ask(victim) { client in
      try await client.slowSyncs(milliseconds: UInt64(Self.patienceSeconds) * 1_000)
      try await wait(for: "\(victim) to fall behind", seconds: Self.patienceSeconds / 2) {
        let order = try await finalize(.order(market.order(.buy, -1_000)), at: [healthy])
        return (try? await client.waitUntilFinal(order, timeoutMilliseconds: Self.laggingMilliseconds)) == nil
      }
    }
  }

  // MARK: Steps

  /// Lets orders arrive during `work`, in every second run on average.
  /// - Parameter instrument: nil for a new one.
  func trading(_ instrument: Dot?, through names: [String], during work: () async throws -> Void) async throws {
    guard random.chance(1, of: 2) else { return try await work() }
    result.done.append("orders arrive")
    let other = EngineCommand.instrument(Instrument(symbol: try parseSymbol("OTHER")))
    let dot = if let instrument { instrument } else { try await finalize(other, at: names).dot }
    try await SteadyLoad().run(
      names.map(cluster.address), dot, Self.rate, seed: random.next(), awaited: nil, during: work)
  }

  /// Sends a command to the first of these nodes, and waits until it is final at each.
  @discardableResult func finalize(_ command: EngineCommand, at names: [String]) async throws -> Acceptance {
    let acceptance = try await poll(seconds: Self.patienceSeconds, everyMilliseconds: 50) { () -> Acceptance? in
      let outcome = try await cluster.ask(names[0]) { try await $0.submit([command])[0] }
      return if case .accepted(let acceptance) = outcome { acceptance } else { nil }
    }
    guard let acceptance else { throw BenchFailure("\(names[0]) accepts no command") }
    for name in names {
      _ = try await cluster.ask(name) {
        try await $0.waitUntilFinal(acceptance, timeoutMilliseconds: UInt64(Self.patienceSeconds) * 1_000)
      }
    }
    return acceptance
  }

  /// Long enough, in some runs, for the next checkpoint and for the others to drop a writer.
  func waitAMoment() async throws { try await Task.sleep(for: .milliseconds(random.pick(50...1_500))) }

  private var outputPath: String { cluster.nodes.directory.path + "/output" }

  /// Starts `rialto` for this cluster, without the user's own `RIALTO_` variables.
  private func start(_ arguments: [String]) throws -> RunningCommand {
    var environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("RIALTO_") }
    environment[ClusterDirectory.variable] = cluster.nodes.directory.path
    return try RunningCommand(
      Program.rialto.path(), arguments, environment: environment, outputPath: outputPath,
      messagesPath: outputPath + ".messages")
  }

  func ask(_ judge: (LiveDiffAnswer) -> [String]) async throws {
    let began = ContinuousClock.now
    let command = try start(["diff", "--json"])
    let exitCode = try await command.exitCode(seconds: Self.patienceSeconds)
    result.milliseconds.append(UInt64(began.duration(to: .now) / .milliseconds(1)))
    let answer = LiveDiffAnswer(output: try String(contentsOfFile: outputPath, encoding: .utf8), exitCode: exitCode)
    let mistakes = judge(answer)
    guard !mistakes.isEmpty else { return }
    result.mistakes.append("answer \(result.milliseconds.count): " + mistakes.joined(separator: ", "))
    result.verdicts += answer.verdict["lines"].items.compactMap(\.text) + [command.lastMessages].filter { !$0.isEmpty }
  }
}
