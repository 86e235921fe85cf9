import Commands
import Convergence
import EngineBenchmark
import Plots
import Primitives
import RialtoClient
import Workloads

/// The result of `bench converge`.
struct ConvergeReport: BenchReport {
  let machine: Machine
  let command: String
  let seed: UInt64
  let isChecked: Bool
  var outcomes: [ConvergenceOutcome] = []
  var repairs: [RepairMeasurement.Outcome] = []
  var workload = Workload.simulatedGossip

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
    if plan.lossPerMillion > 0 { words.append("loss \(Panel.number(Double(plan.lossPerMillion) / 10_000)) %") }
    words.append("\(plan.rate)/s")
    return words.joined(separator: ", ")
  }

  // MARK: Goals

  /// Rounds for 99 % of entries at loss 0 and fanout 3, by the number of nodes.
  static let roundGoals: [(nodes: Int, rounds: UInt64)] = [(25, 5), (100, 7), (1_000, 9)]
  /// The goals for the median and the slowest entry among 25 processes.
  static let realMedianMicroseconds: UInt32 = 10_000
  static let realMaxMicroseconds: UInt32 = 30_000
  /// Costs are judged from this many nodes on.
  static let goalNodesMin = 25
  static let copiesPercentMax: UInt64 = 120
  static let bytesPercentMax: UInt64 = 130
  /// Where frames are lost, entries may take so many times as long as without loss in the same run.
  static let lossFactorMax: UInt64 = 2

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
      found.append("\(DisplayUnit.hundredths.format(outcome.copiesPercent)) copies a node, the goal is 1.20")
    }
    if outcome.bytesPercent > Self.bytesPercentMax {
      found.append("\(DisplayUnit.hundredths.format(outcome.bytesPercent)) times the floor in bytes, the goal is 1.30")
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
    let (lossy, whole) = (DisplayUnit.usAsMs.format(with), DisplayUnit.usAsMs.format(without))
    return ["99 % of entries took \(lossy) ms, the goal is twice the \(whole) ms without loss"]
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
      return "\(what) was everywhere after \(DisplayUnit.usAsMs.format(time)) ms, the goal is \(limit / 1_000)"
    }
  }

  // MARK: Fields

  static func describe(_ fields: inout Fields<Self>) {
    fields.addGood()
    fields.addFailures()
    fields.add("seed", "seed", .text) { $0.seed }
    fields.detail("command") { $0.command }
    fields.detail("processor") { $0.machine.processor }
    fields.detail("kernel") { $0.machine.kernel }
    fields.list("repairs", "Anti-entropy between two nodes, from the first digest on", of: \.repairs, describeRepair)
    fields.add("result", "result", .hash) { $0.resultHash.description }
    fields.list("points", "Until every node has an entry", of: \.outcomes) { fields in
      describeNetwork(&fields)
      describeCosts(&fields)
    }
    var partition = Table("A partition") { $0["points"].items.filter { $0["partition_entries"].number != nil } }
    partition.show("nodes", "nodes")
    partition.show("partition_entries", "entries written during it")
    partition.show("healed_p50_us", "everywhere after its end, p50", .usAsMs)
    partition.show("healed_max_us", "max", .usAsMs)
    fields.parts += [partition, processes]
  }

  private static var processes: Table {
    var table = Table("Processes on loopback, with synced disks") {
      $0["points"].items.filter { $0["real"].integer == 1 }
    }
    table.show("nodes", "nodes")
    for name in ["p50", "p99", "max"] { table.show("final_\(name)_us", "final \(name)", .usAsMs) }
    table.derive("kB/s") { $0.ratio("node_bytes", "measured_ms") }
    table.derive("frames/s") { $0.ratio("node_messages", "measured_ms", times: 1_000) }
    table.show("duplicates", "duplicates")
    table.derive("CPU, %") { $0.ratio("cpu_ms", "measured_ms", times: 100) }
    table.show("load_hundredths", "load before", .hundredths)
    table.note = "Bytes, frames and CPU count everything that all nodes do, checkpoints and failure detection included."
    return table
  }

  private static func describeRepair(_ fields: inout Fields<RepairMeasurement.Outcome>) {
    fields.add("missing", "missing entries") { $0.missing }
    fields.add("repaired_us", "repaired after", .usAsMs) { $0.repairedMicroseconds }
    fields.add("bytes", "all bytes") { $0.bytes }
    fields.add("payload_bytes", "payload") { $0.payloadBytes }
    fields.add("frames", "frames") { $0.frames }
    fields.add("equal_round_bytes", "a round between equals: bytes") { $0.equalBytes }
    fields.add("equal_round_frames", "frames") { $0.equalFrames }
    fields.table.note =
      "Simulated: a trip of \(RepairMeasurement.latencyMicroseconds / 1_000) ms, links of unlimited bandwidth, no time "
      + "for CPU or disk"
    fields.table.charts = [
      Chart(
        picture: "repair", title: fields.table.note, kind: .logCurves, x: ["missing"], y: ["bytes", "payload_bytes"],
        quantity: "bytes sent", scale: .logarithmic)
    ]
  }

  private static func describeNetwork(_ fields: inout Fields<ConvergenceOutcome>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.detail("members") { $0.plan.members }
    fields.add("topology", "links", .text) { "\($0.plan.topology)" }
    fields.add("fanout", "fanout") { $0.plan.gossip.fanout }
    fields.add("loss_per_million", "loss", DisplayUnit(name: "%", divisor: 1e4, decimals: 2)) { $0.plan.lossPerMillion }
    fields.add("latency_us", "trip", DisplayUnit(name: "ms", divisor: 1e3)) { $0.plan.latencyMicroseconds }
    fields.detail("jitter_percent") { $0.plan.jitterPercent }
    fields.add("rate", "rate") { $0.plan.rate }
    fields.add("entries", "entries") { $0.plan.entries }
    fields.detail("round_us") { $0.plan.gossip.roundMicroseconds }
    fields.detail("push_us") { $0.plan.gossip.pushMicroseconds }
    fields.detail("announce_us") { $0.plan.gossip.announceMicroseconds }
    fields.detail("neighbours") { $0.neighboursMean }
    fields.add("p50_us", "p50", .usAsMs) { ConvergenceOutcome.quantile($0.everywhere, permille: 500) }
    fields.add("p99_us", "p99", .usAsMs) { late($0) }
    fields.add("max_us", "max", .usAsMs) { $0.everywhere.last }
    fields.add("p99_rounds", "rounds") { late($0).map($0.rounds) }
    let sweeps: [(String, String, Chart.Kind)] = [
      ("nodes", "Number of nodes", .logCurves), ("fanout", "Fanout", .curves),
      ("latency_us", "Latency of a link", .curves),
      ("rate", "Entries a second", .logCurves), ("topology", "Topology", .bars),
    ]
    fields.table.charts = sweeps.map { key, title, kind in
      Chart(
        picture: "sweeps", title: title, kind: kind, x: [key], y: ["p50_us", "p99_us", "max_us"],
        quantity: "time until all have it", scale: kind == .bars ? .logarithmic : .linear, isSweep: true)
    }
  }

  /// Processes do not count their frames by kind, so their costs include everything that they send.
  private static func describeCosts(_ fields: inout Fields<ConvergenceOutcome>) {
    func copies(_ plan: ConvergencePlan) -> UInt64 { UInt64(max(1, plan.entries * (plan.nodes - 1))) }
    func simulated(_ key: String, value: @escaping (ConvergenceOutcome) -> UInt64) {
      fields.detail(key) { $0.plan.isReal ? nil : value($0) }
    }
    fields.add("copies_percent", "copies", .hundredths) { point -> UInt64 in
      point.real.map { 100 + $0.duplicates * 100 / copies(point.plan) } ?? point.copiesPercent
    }
    fields.add("bytes_percent", "bytes", .hundredths) { $0.plan.isReal ? nil : $0.bytesPercent }
    fields.add("all_bytes_percent", "+digests", .hundredths) { point -> UInt64 in
      let floor = copies(point.plan) * UInt64(point.plan.batchBytes)
      return point.real.map { $0.bytes * 100 / floor } ?? point.allBytesPercent
    }
    fields.add("frames_per_entry_tenths", "frames", .tenths) { point -> UInt64 in
      point.real.map { $0.messages * 10 / UInt64(point.plan.entries) } ?? point.messagesPerEntryTenths
    }
    simulated("messages") { $0.traffic.messages }
    simulated("announcements") { $0.traffic.announcements }
    simulated("requests") { $0.traffic.requests }
    simulated("prunes") { $0.traffic.prunes }
    simulated("payload_bytes") { $0.payloadBytes }
    simulated("spread_bytes") { $0.traffic.batchBytes + $0.traffic.controlBytes }
    simulated("round_bytes") { $0.traffic.roundBytes }
    simulated("warm_up_copies") { $0.warmUpCopies }
    fields.add("missing", "missing") { $0.missing }
    fields.detail("result") { $0.resultHash.description }
    fields.detail("partition_entries") { $0.healing?.entries }
    fields.detail("healed_p50_us") { ConvergenceOutcome.quantile($0.healing?.after ?? [], permille: 500) }
    fields.detail("healed_max_us") { $0.healing?.after.last }
    fields.detail("real") { $0.plan.isReal ? 1 : 0 }
    for (name, permille) in [("p50", 500), ("p99", 990), ("max", 1_000)] {
      fields.detail("final_\(name)_us") {
        ConvergenceOutcome.quantile($0.real?.finalEverywhere ?? [], permille: permille)
      }
    }
    fields.detail("node_bytes") { $0.real?.bytes }
    fields.detail("node_messages") { $0.real?.messages }
    fields.detail("duplicates") { $0.real?.duplicates }
    fields.detail("cpu_ms") { $0.real?.cpuMilliseconds }
    fields.detail("measured_ms") { $0.real?.measuredMilliseconds }
    fields.detail("load_hundredths") { $0.real?.loadHundredths }
    fields.table.note =
      "rounds: gossip rounds until 99 % of entries are everywhere. copies: payloads that a node gets of one entry. "
      + "bytes: as a multiple of the floor, which is one copy for each node; +digests: with those of the rounds. "
      + "frames: for spreading one entry, without digests."
    fields.table.charts += [
      Chart(
        picture: "sweeps", title: "Copies and fanout", kind: .curves, x: ["fanout"], y: ["copies_percent"],
        quantity: "copies of a payload a node", isSweep: true),
      Chart(
        picture: "floor", title: "1 is the floor: each node but the author gets each payload once",
        x: ["nodes", "loss_per_million"], y: ["copies_percent", "bytes_percent", "all_bytes_percent"],
        quantity: "times the floor"),
    ]
  }

  var ownPicture: String? {
    let isReal = outcomes.first?.plan.isReal == true
    let load = outcomes.compactMap { $0.real?.loadHundredths }.max() ?? 0
    var plot = ConvergencePlot(
      title: "How entries spread (\(isReal ? "processes on loopback" : "simulated"), "
        + "\(outcomes.first?.plan.entries.grouped ?? "0") entries a point)",
      footer: [
        command, "seed \(seed)",
        "rialto \(Rialto.configuration.version), "
          + (isReal
            ? "real time, load before it \(DisplayUnit.hundredths.format(load)); on " : "simulated time; computed on ")
          + "\(machine.processor), \(machine.processors) processors, \(machine.kernel)",
        "result \(resultHash)",
      ], outcomes: outcomes.map { (Self.name(of: $0.plan), $0) })
    return plot.svg()
  }
}
