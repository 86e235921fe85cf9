import ClusterCommands
import CommandSupport
import Experiments
import Foundation
import Inspect
import Load
import Measuring
import OperatorCommands
import OrderBook
import Primitives
import RialtoClient

struct LiveDiffPlan: Hashable, Sendable {
  var nodes: Int
  var runs: Int
  var seed: UInt64
}

/// Repeatedly injects one kind of corruption into trading nodes, and checks that they detect and repair it.
struct LiveDiffRun {
  /// Orders a second to all nodes together, all the while.
  static let rate = 300
  /// Orders that rest where nobody trades, so that there is something to damage that stays.
  static let restingOrders = 300
  /// Trading before the first damage, so that there is a log to damage, and between two.
  static let settleMilliseconds = 1_500
  static let pollMilliseconds = 10
  static let patienceSeconds = 30
  /// The default of `--scrub-interval`: a flipped bit of the book must be found in this time.
  static let scrubMilliseconds: UInt64 = 10_000
  /// While others look at it, damage is left as it is for this long at most.
  static let keepMilliseconds: UInt64 = 60_000
  /// Comparisons that may name something else before that is wrong.
  static let comparisonsMax = 3
  /// Injections to try. Damage has no effect if its order has left the book, which only reading it back shows.
  static let injectionsMax = 5

  typealias Run = LiveDiffReport.Run

  let kind: LiveDamage
  let plan: LiveDiffPlan
  let cluster: BenchCluster

  func run() async throws -> LiveDiffReport.Row {
    var row = LiveDiffReport.Row(kind: kind)
    try await cluster.waitForMembers()
    let instrument = try await cluster.instrument().dot
    try await cluster.askAll { try await rest(instrument, $0) }
    var generator = SeededGenerator(seed: plan.seed &+ kind.number)
    for number in 1...plan.runs {
      let victim = cluster.names[Int(generator.below(UInt64(cluster.names.count)))]
      let run = try await run(victim, &generator)
      row.runs.append(run)
      Output.note("\(kind.name), run \(number) of \(plan.runs): \(run.text)")
      if !run.canContinue { break }
    }
    row.historyBehind = cluster.historyBehind
    return row
  }

  /// Orders far from where others trade.
  private func rest(_ instrument: Dot, _ clients: [RialtoClient]) async throws {
    for number in 0..<Self.restingOrders {
      let isBuy = number % 2 == 0
      let distance = Int64(1_000 + 10 * number)
      let order = Order(
        instrument: instrument, account: BenchCluster.account, side: isBuy ? .buy : .sell, type: .limit,
        timeInForce: .goodTillCancel, priceTicks: 6_000_000 + (isBuy ? -distance : distance), quantityLots: 50_000)
      clients[number % clients.count].submit([.order(order)]) { _, _ in }
    }
    try await wait(for: "\(Self.restingOrders) orders on every book") {
      try await cluster.all { status, _ in status.restingOrders >= Self.restingOrders }
    }
  }

  // MARK: One run

  private func run(_ victim: String, _ generator: inout SeededGenerator) async throws -> Run {
    let others = cluster.names.filter { $0 != victim }
    let (rate, ownRate) = (Self.rate * others.count / plan.nodes, Self.rate / plan.nodes)
    var run = Run(kind: kind, victim: victim)
    // Two loads, because only the victim may refuse orders.
    let load = try await cluster.trade(rate, through: others, seed: generator.next(), awaited: .accepted) { load in
      try await cluster.trade(ownRate, through: [victim], seed: generator.next(), awaited: nil) { _ in
        try await Task.sleep(for: .milliseconds(Self.settleMilliseconds))
        try await measure(&run, others, load, &generator)
      }
    }
    let counts = load.counts
    if counts.unanswered > 0 {
      run.wrong.append("other nodes refused or did not answer \(counts.unanswered) of \(counts.orders) orders")
    }
    guard run.canContinue else { return run }
    let disagreement = try await cluster.disagreement { $0.serves }
    run.wrong += disagreement
    run.canContinue = disagreement.isEmpty
    return run
  }

  private func measure(
    _ run: inout Run, _ others: [String], _ load: SteadyLoad, _ generator: inout SeededGenerator
  ) async throws {
    let known = try await newestFindings()
    run.origin = try await cluster.status(run.victim)?.origin
    let logEnd = logText(run.victim).utf8.count
    let start = Timing.wallMicroseconds()
    for _ in 0..<Self.injectionsMax where run.finding == nil {
      run.seed = generator.next() % 1_000_000 + 1
      run.injections += 1
      // Pause healing, so that the damage is still there when `diff` looks.
      if kind.staysForAWhile { try await pause(run.victim, Self.keepMilliseconds) }
      run.start = Timing.wallMicroseconds()
      guard let done = try await inject(run.victim, run.seed) else { continue }
      run.done = done
      var isThere = true
      if kind.staysForAWhile {
        isThere = try await compareDamaged(&run, others, logEnd)
        run.start = Timing.wallMicroseconds()
        try await pause(run.victim, 0)
      }
      guard isThere else { continue }
      guard let (node, finding) = try await awaitFinding(&run, others, known) else {
        // The order may have left the book after the others looked.
        if try await isWithoutEffect(run, logEnd) { continue }
        run.wrong.append("nobody found it in \(Self.patienceSeconds) s")
        run.canContinue = false
        return
      }
      run.finder = node
      run.finding = finding
    }
    guard let finding = run.finding else {
      run.wrong.append("\(run.injections) injections, and none had an effect")
      return
    }
    let found = max(finding.noticedAt, run.start / 1_000) - run.start / 1_000
    run.foundMilliseconds = found
    if kind.like == .bitflipBook, found > Self.scrubMilliseconds {
      run.wrong.append("found only after \(found) ms; the scrubber's interval is \(Self.scrubMilliseconds) ms")
    }
    run.truth = truth(run, logEnd)
    try await awaitHealth(&run, run.finder, finding.number)
    run.pauseMilliseconds = load.worst(since: start).accepted / 1_000
    guard run.canContinue else { return }
    try await compare(&run, others)
  }

  /// Reads the node's log too, since some injections take effect later.
  private func truth(_ run: Run, _ logEnd: Int) -> LiveDiffTruth {
    let reported = String(decoding: logText(run.victim).utf8.dropFirst(logEnd), as: UTF8.self)
    return LiveDiffTruth(
      kind.like, done: run.done, log: reported, origin: run.origin, isPlaceKnown: kind.kind != .neighbours(.lostPage))
  }

  /// Whether a flipped bit was of an order that is not open any more, as the victim itself says.
  private func isWithoutEffect(_ run: Run, _ logEnd: Int) async throws -> Bool {
    guard kind.like == .bitflipBook, let dot = truth(run, logEnd).flipped.flatMap({ Dot($0) }) else { return false }
    do {
      let status = try await cluster.ask(run.victim) { try await $0.order(.dot(dot), level: .final).status }
      return ![.pending, .open, .partiallyFilled].contains(status)
    } catch ClientError.requestRefused(let refusal) where refusal.cause == .notFound {
      return true
    }
  }

  private func pause(_ name: String, _ milliseconds: UInt64) async throws {
    _ = try await cluster.ask(name) { try await $0.inject(.pause(milliseconds: milliseconds)) }
  }

  /// Lets `diff` look while the difference is there: it must name what was done, and why the two differ.
  /// - Returns: false if there is none, since the damaged order has left the book.
  private func compareDamaged(_ run: inout Run, _ others: [String], _ logEnd: Int) async throws -> Bool {
    var wrong = "diff found nothing while it was there"
    var differences = 0
    let deadline = ContinuousClock.now + .seconds(Self.patienceSeconds)
    while ContinuousClock.now < deadline {
      // The node logs a skipped fill when it happens, and the next checkpoint shows it.
      let truth = truth(run, logEnd)
      if truth.isKnown {
        let report = try await report([run.victim, others[0]], isDeep: kind.isOfStoredLog)
        guard let found = truth.disagreement(during: report, victim: run.victim) else {
          run.seenMilliseconds = UInt64(max(0, report.milliseconds))
          return true
        }
        wrong = found
        // Where others trade a level may have changed before its orders were compared.
        if report.divergence.verdict == .divergent { differences += 1 }
        if differences == Self.comparisonsMax { break }
        if try await isWithoutEffect(run, logEnd) { return false }
      }
      try await Task.sleep(for: .milliseconds(100))
    }
    run.wrong.append(wrong)
    return true
  }

  /// - Returns: what was done; nil if there was nothing to damage.
  private func inject(_ name: String, _ seed: UInt64) async throws -> String? {
    do {
      return try await cluster.ask(name) { try await kind.kind.inject(into: $0, run: kind.run, seed: seed) }
    } catch ClientError.requestRefused(let refusal) where [.notFound, .busy].contains(refusal.cause) {
      try await Task.sleep(for: .milliseconds(500))
      return nil
    }
  }

  private func logText(_ name: String) -> String {
    (try? String(contentsOfFile: cluster.nodes.directory.node(name).logPath, encoding: .utf8)) ?? ""
  }

  private func findings(_ name: String) async -> [NodeFinding]? {
    try? await cluster.ask(name) { try await $0.findings() }
  }

  private func newestFindings() async throws -> [String: UInt64] {
    var newest: [String: UInt64] = [:]
    for name in cluster.names { newest[name] = await findings(name)?.last?.number ?? 0 }
    return newest
  }

  /// Waits for the first finding, at the victim, or at another node if only others can see the damage.
  private func awaitFinding(
    _ run: inout Run, _ others: [String], _ known: [String: UInt64]
  ) async throws -> (node: String, finding: NodeFinding)? {
    try await poll(seconds: Self.patienceSeconds, everyMilliseconds: Self.pollMilliseconds) {
      for name in kind.like == .equivocate ? others : [run.victim] {
        if let new = await findings(name)?.first(where: { $0.number > known[name] ?? 0 }) { return (name, new) }
      }
      return nil
    }
  }

  /// Waits until the victim serves again, proven equal. An expelled victim must be a member again.
  private func awaitHealth(_ run: inout Run, _ node: String, _ number: UInt64) async throws {
    let deadline = ContinuousClock.now + .seconds(Self.patienceSeconds)
    while ContinuousClock.now < deadline {
      let finding = await findings(node)?.first { $0.number == number }
      if let finding {
        run.finding = finding
        let isHealed: Bool
        if kind.like == .equivocate {
          // Under another name: it has been expelled.
          let origin = try await cluster.status(run.victim)?.origin
          let isMember = try await cluster.areMembers()
          run.healedMilliseconds = (Timing.wallMicroseconds() - run.start) / 1_000
          isHealed = isMember && origin != nil && origin != run.origin
        } else {
          run.healedMilliseconds = max(finding.changedAt, run.start / 1_000) - run.start / 1_000
          // Damage in several logs yields several findings, and one may be repaired before the next appears.
          let all = await findings(node) ?? []
          isHealed =
            finding.state == "repaired" && all.allSatisfy { !["noticed", "rebuilding"].contains($0.state) }
            && run.truth?.isFoundEverywhere(by: all.filter { $0.number >= number }) != false
        }
        if isHealed { return }
      }
      for status in try await cluster.statuses() where status.name != run.victim && !status.serves {
        run.wrong.append("\(status.name) stopped serving: it is \(status.health)")
        run.canContinue = false
        return
      }
      try await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
    }
    run.wrong.append("not healed after \(Self.patienceSeconds) s: \(run.finding?.text ?? "")")
    run.canContinue = false
  }

  // MARK: Comparisons

  private func report(_ pair: [String], isDeep: Bool = false) async throws -> DiffReport {
    try await cluster.compare(pair[0], with: pair[1], of: cluster, isDeep: isDeep)[0]
  }

  private func compare(_ run: inout Run, _ others: [String]) async throws {
    try await cluster.waitForMembers()
    let report = try await report(
      kind.like == .equivocate && others.count > 1 ? [others[0], others[1]] : [run.victim, others[0]])
    if report.divergence.verdict != .equal {
      let cause = report.divergence.cause?.rawValue ?? "no cause"
      run.wrong.append(
        "after it, diff says \(report.divergence.verdict.rawValue) (\(cause)): "
          + report.divergence.remarks.joined(separator: "; "))
    }
    if let wrong = run.truth?.disagreement(with: run.finding, report, victim: run.victim) { run.wrong.append(wrong) }
  }
}

/// A kind of corruption that `bench diff --live` injects: one of `rialto cluster corrupt`, at one position or at
/// several adjacent ones.
struct LiveDamage: Hashable, Sendable, CaseIterable {
  let kind: CorruptionKind
  var run: Int?

  /// The benchmark's flow has no money, so only its orders and logs are damaged.
  static let allCases =
    CorruptionKind.allCases.filter { if case .state = $0 { false } else { $0 != .one(.bitflipBalance) } }.map {
      LiveDamage(kind: $0)
    } + [
      LiveDamage(kind: .one(.bitflipLog), run: 8), LiveDamage(kind: .one(.dropEntry), run: 8),
    ]

  var name: String { kind.name + (run.map { ", \($0) in a row" } ?? "") }
  /// From 1; seeds differ by it.
  var number: UInt64 { UInt64(Self.allCases.firstIndex(of: self) ?? 0) + 1 }

  /// The damage to one thing that looks like it.
  var like: Corruption {
    switch kind {
    case .one(let kind): kind
    case .neighbours(.lostPage), .neighbours(.dropEntry): .dropEntry
    case .state: .bitflipBook
    case .neighbours(.alterEntry): .alterEntry
    case .neighbours(.bitflipLog), .neighbours(.badSector): .bitflipLog
    }
  }

  /// Whether a node can delay the repair of this fault, so that others can inspect it. Two versions of a log spread at
  /// once; for a damaged sector or page, the first difference is unpredictable.
  fileprivate var staysForAWhile: Bool {
    if case .neighbours = kind { false } else { like != .equivocate }
  }

  /// Damage to the file, which only recomputed hashes show.
  fileprivate var isOfStoredLog: Bool { kind.ofNeighbours != nil }
}
