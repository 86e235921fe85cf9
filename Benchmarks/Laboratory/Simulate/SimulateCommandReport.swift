import ArgumentParser
import CommandSupport
import Formats
import Primitives
import RialtoClient
import Scenarios
import Simulator
import Workloads

/// The combined result of all seeds.
struct SimulateSummary: Sendable {
  let plan: SimulatePlan
  private(set) var done = 0
  private(set) var failures: [SeedOutcome] = []
  private(set) var last: SeedOutcome?
  private(set) var virtualMicroseconds: UInt64 = 0
  private(set) var nodeMicroseconds: UInt64 = 0
  private(set) var cpuNanoseconds: UInt64 = 0
  private(set) var steps: UInt64 = 0
  private(set) var faults = 0
  private var faultCounts: [FaultKind: Int] = [:]
  private var funds = FundsCounts()
  private var controls: [ControlCount: Int] = [:]
  private var protection: [ProtectionCount: Int] = [:]
  private var budgets: [BudgetCount: Int] = [:]
  private var hostile: [HostileCount: Int] = [:]
  private var replacements: [ReplacementCount: Int] = [:]
  private(set) var orders = 0
  private(set) var acknowledged = 0
  /// The hash of all runs, in the order of their seeds.
  private(set) var hash = RunHash()
  /// The first failure, made smaller.
  var shrunk: Shrinker.Outcome?

  init(plan: SimulatePlan) { self.plan = plan }

  var isGood: Bool { failures.isEmpty }
  var exitCode: ExitCode { isGood ? .good : .notGood }

  /// - Precondition: outcomes come in the order of their seeds.
  mutating func add(_ outcome: SeedOutcome) {
    precondition(outcome.recipe.seed == plan.recipe(done).seed)
    done += 1
    last = outcome
    if outcome.violation != nil { failures.append(outcome) }
    virtualMicroseconds += outcome.virtualMicroseconds
    nodeMicroseconds += outcome.nodeMicroseconds
    cpuNanoseconds += outcome.cpuNanoseconds
    steps += outcome.steps
    faults += outcome.faults
    faultCounts.merge(outcome.faultCounts, uniquingKeysWith: +)
    funds += outcome.funds
    controls.merge(outcome.controls, uniquingKeysWith: +)
    protection.merge(outcome.protection, uniquingKeysWith: +)
    budgets.merge(outcome.budgets, uniquingKeysWith: +)
    hostile.merge(outcome.hostile, uniquingKeysWith: +)
    replacements.merge(outcome.replacements, uniquingKeysWith: +)
    orders += outcome.orders
    acknowledged += outcome.acknowledged
    hash.mix(outcome.recipe.seed)
    hash.mix(outcome.hash)
  }

  private var nodeSecondsPerCPUSecond: UInt64 { nodeMicroseconds * 1_000 / max(1, cpuNanoseconds) }
  private var virtualTime: Duration { .microseconds(Int64(clamping: virtualMicroseconds)) }
  private var cpuTime: Duration { .nanoseconds(Int64(clamping: cpuNanoseconds)) }

  var json: JSONLine {
    var line = JSONLine([
      "seeds": plan.seeds, "virtual_seconds": virtualTime, "steps": steps,
      "node_seconds_per_cpu_second": nodeSecondsPerCPUSecond, "violations": failures.map(json),
      "run_hash": hash.description, "first_seed": plan.first.seed, "faults": faults, "orders": orders,
      "acknowledged": acknowledged, "cpu_seconds": cpuTime,
    ])
    var kinds = JSONLine()
    for kind in FaultKind.allCases {
      if let count = faultCounts[kind] { kinds.add(kind.rawValue, count) }
    }
    line.add("faults_by_kind", kinds)
    if !budgets.isEmpty { line.add("budgets", Self.json(counts: budgets)) }
    if !replacements.isEmpty { line.add("replacements", Self.json(counts: replacements)) }
    guard plan.first.profile.hasFunds else { return line }
    let counts = JSONLine([
      "transfers": funds.transfers, "repeated_transfers": funds.repeats, "insufficient_funds": funds.uncovered,
      "funded_fills": funds.fills, "cancelled_after": funds.overdue, "ticks": funds.ticks,
      "reused_transfer_ids": funds.reuses,
    ])
    line.add("funds", counts)
    if !hostile.isEmpty { line.add("hostile", Self.json(counts: hostile)) }
    if !controls.isEmpty { line.add("controls", Self.json(counts: controls)) }
    if !protection.isEmpty { line.add("protection", Self.json(counts: protection)) }
    return line
  }

  private static func json<Name: CaseIterable & RawRepresentable<String>>(counts: [Name: Int]) -> JSONLine {
    var line = JSONLine()
    for name in Name.allCases { line.add(name.rawValue, counts[name, default: 0]) }
    return line
  }

  private static func text<Name: CaseIterable & RawRepresentable<String>>(counts: [Name: Int]) -> String {
    Name.allCases.map { "\($0.rawValue.replacing("_", with: " ")) \(counts[$0, default: 0].grouped)" }
      .joined(separator: ", ")
  }

  private func json(_ failure: SeedOutcome) -> JSONLine {
    var line = JSONLine(["seed": failure.recipe.seed])
    if let violation = failure.violation { Self.add(violation, to: &line) }
    line.add("replay", failure.recipe.command)
    if let shrunk, failure.recipe.seed == failures.first?.recipe.seed {
      var smaller = JSONLine([
        "faults": shrunk.faults, "seconds": shrunk.recipe.seconds, "nodes": shrunk.recipe.profile.nodes,
        "commands": shrunk.commands, "runs": shrunk.runs,
      ])
      Self.add(shrunk.violation, to: &smaller)
      smaller.add("replay", shrunk.recipe.command)
      line.add("shrunk", smaller)
    }
    return line
  }

  private static func add(_ violation: Violation, to line: inout JSONLine) {
    line.add("checker", violation.checker)
    line.add("at_seconds", Duration.microseconds(Int64(clamping: violation.atMicroseconds)))
    line.add("node", violation.node.map { "n\($0 + 1)" })
    line.add("message", violation.message)
  }

  /// For a person.
  var lines: [String] {
    var lines = [
      "\(seedsText): \(virtualTime.short) virtual, \(steps.counted("step")), \(faults.counted("fault")), "
        + "\(orders.counted("order")) sent, \(acknowledged.counted("entry")) acknowledged",
      "\(nodeSecondsPerCPUSecond.grouped) node-seconds a CPU second (\(cpuTime.short) of CPU time)",
      "run hash \(hash)",
    ]
    if plan.first.profile.hasFunds {
      lines.append(
        "final: \(funds.transfers.counted("transfer")) and \(funds.repeats.counted("repeat")), "
          + "\(funds.reuses.counted("expired id")) used again, "
          + "\(funds.fills.counted("funded fill")), \(funds.uncovered.counted("command")) short of funds, "
          + "\(funds.overdue.counted("order")) cancelled by a cancel-after, \(funds.ticks.counted("tick"))")
    }
    if !hostile.isEmpty { lines.append("hostile customer: " + Self.text(counts: hostile)) }
    if !budgets.isEmpty { lines.append("small budgets: " + Self.text(counts: budgets)) }
    if !controls.isEmpty { lines.append("controls: " + Self.text(counts: controls)) }
    if !protection.isEmpty { lines.append("protection: " + Self.text(counts: protection)) }
    if !replacements.isEmpty { lines.append("replacements: " + Self.text(counts: replacements)) }
    if isGood {
      let agreed = plan.seeds == 1 ? last?.agreedAfterMicroseconds : nil
      let after = agreed.map { ", \(Duration.microseconds(Int64(clamping: $0)).short) after all was healed" } ?? ""
      lines.append("no violation; all nodes agree\(after)")
    } else if plan.seeds == 1 {
      lines.append("VIOLATION of \(failures[0].violation?.checker ?? "")")
    } else {
      let shown = failures.prefix(Self.failuresNamedMax).map { failure in
        "\(failure.recipe.seed) (\(failure.violation?.checker ?? ""))"
      }
      let rest = failures.count - shown.count
      lines.append(
        "VIOLATIONS in \(failures.count) of \(plan.seeds) seeds: \(shown.joined(separator: ", "))"
          + (rest > 0 ? " and \(rest) more" : ""))
    }
    return lines
  }

  private static let failuresNamedMax = 20

  private var seedsText: String {
    let first = plan.first.seed
    return plan.seeds == 1 ? "seed \(first)" : "seeds \(first) to \(first + UInt64(plan.seeds) - 1)"
  }
}

/// Reports progress on stderr. On a terminal it updates one line; otherwise it prints a line periodically.
final class SimulateProgress {
  private static let terminalInterval = Duration.milliseconds(100)
  private static let interval = Duration.seconds(10)

  let plan: SimulatePlan
  private let started = ContinuousClock.now
  private var shown = ContinuousClock.now
  private var isOnLine = false

  init(plan: SimulatePlan) { self.plan = plan }

  func show(_ summary: SimulateSummary) {
    guard plan.seeds > 1 else { return }
    show(
      "\(summary.done.grouped) of \(plan.seeds.grouped) seeds, \(summary.failures.count) with a violation, "
        + "\(Duration.microseconds(Int64(clamping: summary.virtualMicroseconds)).short) virtual in "
        + "\(started.duration(to: .now).short)")
  }

  func show(_ state: Shrinker.Progress) {
    show(
      "shrinking, run \(state.runs) of \(state.runsMax): \(state.faults.counted("fault")), \(state.seconds) s, "
        + "\(state.nodes.counted("node")); trying \(state.trying)")
  }

  private func show(_ text: String) {
    let now = ContinuousClock.now
    let interval = Output.isTerminal ? Self.terminalInterval : Self.interval
    guard shown.duration(to: now) >= interval else { return }
    shown = now
    if Output.isTerminal {
      Output.progress(text)
      isOnLine = true
    } else {
      Output.note(text)
    }
  }

  /// Before anything else is printed.
  func clear() {
    guard isOnLine else { return }
    Output.progress("")
    isOnLine = false
  }
}
