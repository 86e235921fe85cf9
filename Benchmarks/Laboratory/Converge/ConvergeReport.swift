import Commands
import Convergence
import EngineBenchmark
import Primitives
import RialtoClient

/// Everything that `bench converge` found out.
struct ConvergeReport {
  let machine: Machine
  let command: String
  let seed: UInt64
  let isChecked: Bool
  private(set) var outcomes: [ConvergenceOutcome] = []
  var repairs: [RepairMeasurement.Outcome] = []

  init(machine: Machine, command: String, seed: UInt64, isChecked: Bool) {
    self.machine = machine
    self.command = command
    self.seed = seed
    self.isChecked = isChecked
  }

  mutating func add(_ outcome: ConvergenceOutcome) { outcomes.append(outcome) }

  /// Over the results of all points.
  var resultHash: Hash256 {
    var writer = ByteWriter(reserving: 32 * outcomes.count)
    for outcome in outcomes { writer.write(outcome.resultHash) }
    for repair in repairs {
      for value in [repair.repairedMicroseconds ?? .max, repair.bytes, repair.frames] { writer.writeFixed(value) }
    }
    return SHA256().hash(writer.bytes)
  }

  static func name(of plan: ConvergencePlan) -> String {
    var words = [
      plan.nodes.counted("node"), plan.isReal ? "loopback" : "\(plan.topology)", "fanout \(plan.gossip.fanout)",
    ]
    if !plan.isReal { words.append("\(plan.latencyMicroseconds / 1_000) ms") }
    if plan.lossPerMillion > 0 { words.append("loss \(percent(plan.lossPerMillion)) %") }
    words.append("\(plan.rate)/s")
    return words.joined(separator: ", ")
  }

  private static func percent(_ perMillion: UInt64) -> String {
    perMillion % 10_000 == 0 ? "\(perMillion / 10_000)" : "\(perMillion / 10_000).\(perMillion % 10_000 / 100)"
  }

  // MARK: Goals

  /// Rounds for 99 % of entries at loss 0 and fanout 3, by the number of nodes.
  static let roundGoals: [(nodes: Int, rounds: UInt64)] = [(25, 5), (100, 7), (1_000, 9)]
  /// Of real nodes, 25 of them: the median entry, and the slowest.
  static let realMedianMicroseconds: UInt32 = 10_000
  static let realMaxMicroseconds: UInt32 = 30_000
  /// Costs are judged from so many on.
  static let goalNodesMin = 25
  static let copiesPercentMax: UInt64 = 120
  static let bytesPercentMax: UInt64 = 130
  /// Where frames are lost, entries may take so many times as long as without loss in the same run.
  static let lossFactorMax: UInt64 = 2

  /// What is not as it should be, a line each.
  var failures: [String] {
    let unrepaired = repairs.filter { $0.repairedMicroseconds == nil }.map {
      "not repaired: \($0.missing.counted("missing entry"))"
    }
    return unrepaired
      + outcomes.flatMap { outcome -> [String] in
        let name = Self.name(of: outcome.plan)
        var found: [String] = []
        if outcome.missing > 0 {
          found.append("\(name): \(outcome.missing.counted("time")) an entry did not get to a node")
        }
        return isChecked ? found + missedGoals(outcome).map { "\(name): \($0)" } : found
      }
  }

  private func missedGoals(_ outcome: ConvergenceOutcome) -> [String] {
    let plan = outcome.plan
    guard !plan.isReal else { return missedRealGoals(outcome) }
    guard plan.topology == .full, plan.gossip.fanout == 3, plan.partition == nil,
      plan.nodes >= Self.goalNodesMin
    else { return [] }
    guard plan.lossPerMillion == 0 else { return missedLossGoal(outcome) }
    var found: [String] = []
    let goal = Self.roundGoals.first { $0.nodes >= plan.nodes }?.rounds ?? 9
    if let late = Self.late(outcome), outcome.rounds(late) > goal {
      found.append("99 % of entries took \(outcome.rounds(late)) rounds, the goal is \(goal)")
    }
    if outcome.copiesPercent > Self.copiesPercentMax {
      found.append("\(Self.hundredths(outcome.copiesPercent)) copies a node, the goal is 1.20")
    }
    if outcome.bytesPercent > Self.bytesPercentMax {
      found.append("\(Self.hundredths(outcome.bytesPercent)) times the floor in bytes, the goal is 1.30")
    }
    return found
  }

  /// 99 % of entries were everywhere by then.
  private static func late(_ outcome: ConvergenceOutcome) -> UInt32? {
    ConvergenceOutcome.quantile(outcome.everywhere, permille: 990)
  }

  private func missedLossGoal(_ outcome: ConvergenceOutcome) -> [String] {
    var plan = outcome.plan
    plan.lossPerMillion = 0
    guard let without = outcomes.first(where: { $0.plan == plan }).flatMap(Self.late), let with = Self.late(outcome),
      UInt64(with) > Self.lossFactorMax * UInt64(without)
    else { return [] }
    return [
      "99 % of entries took \(Self.milliseconds(with)) ms, the goal is twice the \(Self.milliseconds(without)) ms "
        + "without loss"
    ]
  }

  private func missedRealGoals(_ outcome: ConvergenceOutcome) -> [String] {
    guard outcome.plan.nodes == RealConvergence.nodesMax, outcome.plan.partition == nil else { return [] }
    let all = outcome.everywhere
    let goals = [
      ("the median entry", ConvergenceOutcome.quantile(all, permille: 500), Self.realMedianMicroseconds),
      ("the slowest entry", all.last, Self.realMaxMicroseconds),
    ]
    return goals.compactMap { what, time, limit in
      guard let time, time > limit else { return nil }
      return "\(what) was everywhere after \(Self.milliseconds(time)) ms, the goal is \(limit / 1_000)"
    }
  }

  // MARK: For people

  static func hundredths(_ value: UInt64) -> String {
    let rest = "\(value % 100)"
    return "\(value / 100)." + (rest.count < 2 ? "0" : "") + rest
  }

  private static func milliseconds(_ value: UInt32?) -> String {
    guard let value else { return "-" }
    return "\(value / 1_000).\(value / 100 % 10)"
  }

  var lines: [String] {
    outcomes.first?.plan.isReal == true ? realLines : simulatedLines
  }

  private var healingLines: [String] {
    outcomes.flatMap { outcome -> [String] in
      guard let healing = outcome.healing, let partition = outcome.plan.partition else { return [] }
      let p50 = ConvergenceOutcome.quantile(healing.after, permille: 500)
      return [
        "",
        "\(Self.name(of: outcome.plan)): halves apart for \(partition.lengthMicroseconds / 1_000) ms; of "
          + "\(healing.entries.grouped) entries written meanwhile \(healing.early.grouped) were everywhere before its "
          + "end,",
        "the others \(Self.milliseconds(p50)) ms (p50), \(Self.milliseconds(healing.after.last)) ms (max) after it.",
      ]
    }
  }

  private var realLines: [String] {
    var table = TextTable([
      ("nodes", .right), ("fanout", .right), ("rate", .right), ("p50 ms", .right), ("p99 ms", .right),
      ("max ms", .right), ("final p50", .right), ("final p99", .right), ("missing", .right), ("kB/s", .right),
      ("frames/s", .right), ("again", .right), ("CPU %", .right), ("load", .right),
    ])
    for outcome in outcomes {
      guard let real = outcome.real else { continue }
      let all = outcome.everywhere
      let time = max(1, real.measuredMilliseconds)
      table.add([
        "\(outcome.plan.nodes)", "\(outcome.plan.gossip.fanout)", outcome.plan.rate.grouped,
        Self.milliseconds(ConvergenceOutcome.quantile(all, permille: 500)),
        Self.milliseconds(ConvergenceOutcome.quantile(all, permille: 990)), Self.milliseconds(all.last),
        Self.milliseconds(ConvergenceOutcome.quantile(real.finalEverywhere, permille: 500)),
        Self.milliseconds(ConvergenceOutcome.quantile(real.finalEverywhere, permille: 990)),
        outcome.missing.grouped, (real.bytes / time).grouped, (real.messages * 1_000 / time).grouped,
        real.duplicates.grouped, "\(real.cpuMilliseconds * 100 / time)", Self.hundredths(real.loadHundredths),
      ])
    }
    guard let plan = outcomes.first?.plan else { return [] }
    let head = [
      "Until every node has an entry, and until it is final everywhere: processes on loopback, synced disks,",
      "\(plan.entries.grouped) entries of about \(plan.batchBytes) bytes a point, seed \(seed).",
      "kB/s, frames/s, CPU: of all nodes together, everything that they do. again: batches that came twice.",
      "load: of this machine (\(machine.processors) processors), the minute before; what else it does counts.", "",
    ]
    return head + table.lines + healingLines + ["", "result \(resultHash)"]
  }

  private var simulatedLines: [String] {
    var table = TextTable([
      ("nodes", .right), ("topology", .left), ("fanout", .right), ("loss %", .right), ("trip ms", .right),
      ("rate", .right), ("p50 ms", .right), ("p99 ms", .right), ("max ms", .right), ("rounds p99", .right),
      ("copies", .right), ("bytes", .right), ("+digests", .right), ("frames", .right), ("missing", .right),
    ])
    for outcome in outcomes {
      let plan = outcome.plan
      let all = outcome.everywhere
      let late = ConvergenceOutcome.quantile(all, permille: 990)
      table.add([
        plan.nodes.grouped, "\(plan.topology)", "\(plan.gossip.fanout)", Self.percent(plan.lossPerMillion),
        "\(plan.latencyMicroseconds / 1_000)", plan.rate.grouped,
        Self.milliseconds(ConvergenceOutcome.quantile(all, permille: 500)), Self.milliseconds(late),
        Self.milliseconds(all.last), late.map { "\(outcome.rounds($0))" } ?? "-",
        Self.hundredths(outcome.copiesPercent), Self.hundredths(outcome.bytesPercent),
        Self.hundredths(outcome.allBytesPercent),
        "\(outcome.messagesPerEntryTenths / 10).\(outcome.messagesPerEntryTenths % 10)", outcome.missing.grouped,
      ])
    }
    guard let plan = outcomes.first?.plan else { return [] }
    let head = [
      "Until everybody has an entry; simulated, \(plan.entries.grouped) entries of about \(plan.batchBytes) bytes a "
        + "point, \(plan.members) members at most, rounds of \(plan.gossip.roundMicroseconds / 1_000) ms, "
        + "seed \(seed).",
      "copies: payloads a node got of an entry. bytes: of the floor of one copy a node; +digests: with the rounds'.",
      "frames: for spreading an entry, digests left out.", "",
    ]
    return head + table.lines + healingLines + repairLines + ["", "result \(resultHash)"]
  }

  /// What its times leave out.
  static let repairTerms =
    "Simulated: a trip of \(RepairMeasurement.latencyMicroseconds / 1_000) ms, links of unlimited bandwidth, no time "
    + "for CPU or disk"

  private var repairLines: [String] {
    guard let first = repairs.first else { return [] }
    var table = TextTable([
      ("missing", .right), ("repaired after ms", .right), ("bytes", .right), ("payload", .right), ("frames", .right),
    ])
    for repair in repairs {
      table.add([
        repair.missing.grouped, repair.repairedMicroseconds.map { Self.milliseconds(UInt32(clamping: $0)) } ?? "never",
        repair.bytes.grouped, repair.payloadBytes.grouped, repair.frames.grouped,
      ])
    }
    return [
      "",
      "Anti-entropy between two nodes, from the first digest on; a round between equals costs "
        + "\(first.equalBytes) bytes in \(first.equalFrames) frames.",
      Self.repairTerms + ".", "",
    ] + table.lines
  }

  // MARK: For programs

  private static let columns = [
    "nodes", "members", "topology", "fanout", "loss_per_million", "latency_us", "jitter_percent", "rate", "entries",
    "round_us", "push_us", "announce_us", "neighbours", "p50_us", "p99_us", "max_us", "p99_rounds", "copies_percent",
    "bytes_percent", "all_bytes_percent", "frames_per_entry_tenths", "messages", "announcements", "requests", "prunes",
    "payload_bytes", "spread_bytes", "round_bytes", "warm_up_copies", "missing", "result",
    "partition_entries", "healed_p50_us", "healed_max_us", "real", "final_p50_us", "final_p99_us", "final_max_us",
    "node_bytes", "node_messages", "duplicates", "cpu_ms", "measured_ms", "load_hundredths",
  ]

  /// Of the columns of a simulation's costs, those that real nodes do not tell are empty.
  private func realCells(_ outcome: ConvergenceOutcome) -> [String] {
    func text(_ value: UInt32?) -> String { value.map { "\($0)" } ?? "" }
    let healing = outcome.healing
    let partition = [
      healing.map { "\($0.entries)" } ?? "",
      text(healing.flatMap { ConvergenceOutcome.quantile($0.after, permille: 500) }), text(healing?.after.last),
      outcome.plan.isReal ? "1" : "0",
    ]
    guard let real = outcome.real else { return partition + [String](repeating: "", count: 9) }
    let final = real.finalEverywhere
    return partition + [
      text(ConvergenceOutcome.quantile(final, permille: 500)), text(ConvergenceOutcome.quantile(final, permille: 990)),
      text(final.last), "\(real.bytes)", "\(real.messages)", "\(real.duplicates)", "\(real.cpuMilliseconds)",
      "\(real.measuredMilliseconds)", "\(real.loadHundredths)",
    ]
  }

  /// Copies a node, bytes by their floor and frames an entry, as of a simulation, but for this: everything that nodes
  /// say counts, and batches of checkpoints do, too.
  private func realCosts(_ outcome: ConvergenceOutcome) -> [String] {
    let copies = UInt64(outcome.plan.entries * max(1, outcome.plan.nodes - 1))
    guard let real = outcome.real, copies > 0 else { return ["", "", "", ""] }
    return [
      "\(100 + real.duplicates * 100 / copies)", "",
      "\(real.bytes * 100 / (copies * UInt64(max(1, outcome.plan.batchBytes))))",
      "\(real.messages * 10 / UInt64(outcome.plan.entries))",
    ]
  }

  private func cells(_ outcome: ConvergenceOutcome) -> [String] {
    let plan = outcome.plan
    let all = outcome.everywhere
    let late = ConvergenceOutcome.quantile(all, permille: 990)
    func text(_ value: UInt32?) -> String { value.map { "\($0)" } ?? "" }
    let traffic = outcome.traffic
    let network = [
      "\(plan.nodes)", "\(plan.members)", "\(plan.topology)", "\(plan.gossip.fanout)", "\(plan.lossPerMillion)",
      "\(plan.latencyMicroseconds)", "\(plan.jitterPercent)", "\(plan.rate)", "\(plan.entries)",
      "\(plan.gossip.roundMicroseconds)", "\(plan.gossip.pushMicroseconds)", "\(plan.gossip.announceMicroseconds)",
      "\(outcome.neighboursMean)",
    ]
    let times = [
      text(ConvergenceOutcome.quantile(all, permille: 500)), text(late), text(all.last),
      late.map { "\(outcome.rounds($0))" } ?? "",
    ]
    guard !plan.isReal else {
      let costs = [String](repeating: "", count: 8) + ["\(outcome.missing)", outcome.resultHash.description]
      return network + times + realCosts(outcome) + costs + realCells(outcome)
    }
    let costs = [
      "\(outcome.copiesPercent)", "\(outcome.bytesPercent)", "\(outcome.allBytesPercent)",
      "\(outcome.messagesPerEntryTenths)", "\(traffic.messages)", "\(traffic.announcements)", "\(traffic.requests)",
      "\(traffic.prunes)", "\(outcome.payloadBytes)", "\(traffic.batchBytes + traffic.controlBytes)",
      "\(traffic.roundBytes)", "\(outcome.warmUpCopies)", "\(outcome.missing)", outcome.resultHash.description,
    ]
    return network + times + costs + realCells(outcome)
  }

  var json: JSONLine {
    var line = JSONLine()
    line.add("good", failures.isEmpty)
    line.add("failures", failures)
    line.add("seed", seed)
    line.add("command", command)
    line.add("processor", machine.processor)
    line.add("kernel", machine.kernel)
    line.add(
      "repairs",
      repairs.map { repair -> JSONLine in
        var item = JSONLine()
        item.add("missing", repair.missing)
        if let time = repair.repairedMicroseconds {
          item.add("repaired_us", time)
        } else {
          item.addNull("repaired_us")
        }
        item.add("bytes", repair.bytes)
        item.add("payload_bytes", repair.payloadBytes)
        item.add("frames", repair.frames)
        item.add("equal_round_bytes", repair.equalBytes)
        item.add("equal_round_frames", repair.equalFrames)
        return item
      })
    line.add("result", resultHash.description)
    line.add(
      "points",
      outcomes.map { outcome -> JSONLine in
        var point = JSONLine()
        for (name, cell) in zip(Self.columns, cells(outcome)) {
          if cell.isEmpty {
            point.addNull(name)
          } else if let number = Int64(cell) {
            point.add(name, number)
          } else {
            point.add(name, cell)
          }
        }
        return point
      })
    return line
  }

  func svg() -> String {
    let isReal = outcomes.first?.plan.isReal == true
    let load = outcomes.compactMap { $0.real?.loadHundredths }.max() ?? 0
    var plot = ConvergencePlot(
      title: "How entries spread (\(isReal ? "processes on loopback" : "simulated"), "
        + "\(outcomes.first?.plan.entries.grouped ?? "0") entries a point)",
      footer: [
        command, "seed \(seed)",
        "rialto \(Rialto.configuration.version), "
          + (isReal ? "real time, load before it \(Self.hundredths(load)); on " : "simulated time; computed on ")
          + "\(machine.processor), \(machine.processors) processors, \(machine.kernel)",
        "result \(resultHash)",
      ], outcomes: outcomes.map { (Self.name(of: $0.plan), $0) })
    return plot.svg()
  }
}
