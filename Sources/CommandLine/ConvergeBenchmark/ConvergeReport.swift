import Convergence
import Experiments
import Formats
import Gossip
import Measuring
import Plots
import Primitives
import RialtoClient
import Server
import Workloads

/// The result of `bench converge`.
package struct ConvergeReport: BenchReport {
  let machine: Machine
  let command: String
  let seed: UInt64
  let isChecked: Bool
  var outcomes: [ConvergenceOutcome] = []
  var repairs: [RepairMeasurement.Outcome] = []
  var cuts: [PartitionOutcome] = []
  var systems: [SystemSpread] = []
  /// Why Serf could not be measured.
  var serfError: String?
  var comparisons: [ProgramTurns] = []
  package var workload = Workload("simulated batches of orders, without matching", accounts: 0, route: .none)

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

  /// The goals that apply to a point of the JSON. `--check` judges by them.
  /// - Parameter points: those of the same run, among which a point with loss finds its like without loss.
  static func goals(of point: JSONTree, among points: [JSONTree]) -> [Goal.Verdict] {
    guard let nodes = point["nodes"].unsigned, nodes >= 25, point["partition_entries"].unsigned == nil else {
      return []
    }
    guard point["real"].unsigned != 1 else {
      return Goal.realMedian.judge(point["p50_us"].unsigned)
        + Goal.realSlowest.judge(point["max_us"].unsigned)
    }
    guard point["topology"].text == "full", point["fanout"].unsigned == 3 else { return [] }
    guard let loss = point["loss_per_million"].number, loss > 0 else {
      let rounds: Goal = nodes <= 25 ? .roundsOf25 : nodes <= 100 ? .roundsOf100 : .roundsOfMore
      return rounds.judge(point["p99_rounds"].unsigned, "\(nodes)")
        + Goal.copies.judge(point["copies_percent"].unsigned)
        + Goal.wireBytes.judge(point["bytes_percent"].unsigned)
    }
    let lossless = points.first { other in
      other["loss_per_million"].unsigned == 0
        && ["nodes", "topology", "fanout", "latency_us", "rate"].allSatisfy { other[$0].literal == point[$0].literal }
    }
    // Times are compared, since rounds are too coarse.
    guard let base = lossless?["p99_us"].unsigned else { return [] }
    return Goal.loss.judge(point["p99_us"].unsigned, Panel.number(loss / 10_000), beside: base)
  }

  package var failures: [String] {
    var found = repairs.filter { $0.repairedMicroseconds == nil }.map {
      "not repaired: \($0.missing.counted("missing entry"))"
    }
    let fields = Fields(Table("") { [$0] }, Self.describePoint)
    let points = outcomes.map { isChecked ? JSONTree(fields.json($0).text) ?? .null : .null }
    for (outcome, point) in zip(outcomes, points) {
      let name = Self.name(of: outcome.plan)
      if outcome.missing > 0 {
        found.append("\(name): \(outcome.missing.counted("time")) an entry did not get to a node")
      }
      if isChecked, outcome.plan.isReal, outcome.untimed > 0 {
        found.append("\(name): a writer was dropped, so \(outcome.untimed.counted("entry")) could not be timed")
      }
      found += Self.goals(of: point, among: points).filter { !$0.isMet }.map { "\(name): \($0.text)" }
    }
    return found + cuts.flatMap(\.failures)
  }

  // MARK: Fields

  package static func describe(_ fields: inout Fields<Self>) {
    fields.addGood()
    fields.addFailures()
    fields.add("seed", "seed", .text) { $0.seed }
    fields.detail("command") { $0.command }
    fields.detail("processor") { $0.machine.processor }
    fields.detail("kernel") { $0.machine.kernel }
    fields.list("repairs", "Anti-entropy between two nodes, from the first digest on", of: \.repairs, describeRepair)
    fields.add("result", "result hash", .hash) { $0.resultHash.description }
    fields.list("points", "Propagation time, until every node has an entry", of: \.outcomes, describePoint)
    var partition = Table("A partition") { $0["points"].items.filter { $0["partition_entries"].number != nil } }
    showSettings(in: &partition)
    partition.show("partition_entries", "entries written during it")
    partition.show("healed_p50_us", "on all nodes after healing, p50", .usAsMs)
    partition.show("healed_max_us", "max", .usAsMs)
    fields.parts += [busiest, partition, processes, frames]
    fields.list(
      "turns", "Alternating with an earlier binary", of: { $0.comparisons.flatMap(\.turns) }, ProgramTurns.describeTurn)
    fields.list(
      "ratios", "This binary's medians, divided by those of the earlier binary", of: \.comparisons,
      ProgramTurns.describeRatios)
    fields.list("systems", "Propagation time, compared with Serf", of: \.systems, SystemSpread.describe)
    fields.detail("serf_error", isOptional: true) { $0.serfError }
    fields.list("cuts", "A network partition, while both sides receive orders", of: \.cuts, PartitionOutcome.describe)
  }

  package var ownLines: [String] {
    let plots = cuts.flatMap { [""] + $0.lines }
    return plots + (serfError.map { ["", "Serf was not measured: \($0)"] } ?? [])
  }

  /// Adds the columns that identify a point.
  private static func showSettings(in table: inout Table) {
    table.show("nodes", "nodes")
    table.show("topology", "topology", .text)
    table.show("fanout", "fanout")
    table.show("loss_per_million", "loss", DisplayUnit(name: "%", divisor: 1e4, decimals: 2))
    table.show("latency_us", "delay", DisplayUnit(name: "ms", divisor: 1e3))
    table.show("rate", "entries/s")
  }

  private static var busiest: Table {
    var table = Table("The busiest node") { $0["points"].items.filter { $0["busiest_per_million"].number != nil } }
    showSettings(in: &table)
    table.show("busiest_per_million", "its share of all batches", DisplayUnit(name: "%", divisor: 1e4, decimals: 1))
    table.show("busiest_percent_of_mean", "its batches ÷ the mean", .hundredths)
    return table
  }

  private static var frames: Table {
    var table = Table("Frames per entry, by kind") {
      $0["points"].items.filter { $0["frames_by_kind"].json != nil }
    }
    table.show("nodes", "nodes")
    for kind in PeerMessage.Kind.allCases {
      table.derive(kind.name, DisplayUnit(decimals: 1)) { point in
        guard let count = point["frames_by_kind"][kind.name].number, count > 0 else { return nil }
        return point["entries"].number.map { count / $0 }
      }
    }
    return table
  }

  private static var processes: Table {
    var table = Table("Processes on loopback, with fsync") {
      $0["points"].items.filter { $0["real"].integer == 1 }
    }
    table.show("nodes", "nodes")
    for name in ["p50", "p99", "max"] { table.show("final_\(name)_us", "final \(name)", .usAsMs) }
    table.derive("kB/s") { $0.ratio("node_bytes", "measured_ms") }
    table.derive("frames/s") { $0.ratio("node_messages", "measured_ms", times: 1_000) }
    table.show("duplicates", "duplicates")
    table.derive("CPU, %") { $0.ratio("cpu_ms", "measured_ms", times: 100) }
    table.derive("in kernel") { $0.ratio("cpu_system_ms", "measured_ms", times: 100) }
    table.show("writers_dropped", "writers dropped")
    table.derive("untimed") { $0["untimed"].integer == 0 ? nil : $0["untimed"].number }
    table.show("load_hundredths", "load average", .hundredths)
    table.note = "Bytes, frames and CPU count everything that all nodes do, checkpoints and failure detection included."
    return table
  }

  private static func describeRepair(_ fields: inout Fields<RepairMeasurement.Outcome>) {
    fields.add("missing", "missing entries") { $0.missing }
    fields.add("repaired_us", "repaired after", .usAsMs) { $0.repairedMicroseconds }
    fields.add("bytes", "all bytes") { $0.bytes }
    fields.add("payload_bytes", "payload") { $0.payloadBytes }
    fields.add("frames", "frames") { $0.frames }
    fields.add("equal_round_bytes", "bytes of a round without differences") { $0.equalBytes }
    fields.add("equal_round_frames", "its frames") { $0.equalFrames }
    fields.table.note =
      "Simulated: a delay of \(RepairMeasurement.latencyMicroseconds / 1_000) ms, links of unlimited bandwidth, "
      + "no time for CPU or disk"
    fields.table.charts = [
      Chart(
        picture: "repair", title: fields.table.note, kind: .logCurves, x: ["missing"], y: ["bytes", "payload_bytes"],
        quantity: "bytes sent", scale: .logarithmic)
    ]
  }

  /// The settings that a list of values can sweep.
  private static let swept = ["nodes", "topology", "fanout", "loss_per_million", "latency_us", "rate"]

  private static func describePoint(_ fields: inout Fields<ConvergenceOutcome>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.detail("members") { $0.plan.members }
    fields.add("topology", "topology", .text) { "\($0.plan.topology)" }
    fields.add("fanout", "fanout") { $0.plan.gossip.fanout }
    fields.add("loss_per_million", "loss", DisplayUnit(name: "%", divisor: 1e4, decimals: 2)) { $0.plan.lossPerMillion }
    fields.add("latency_us", "delay", DisplayUnit(name: "ms", divisor: 1e3)) { $0.plan.latencyMicroseconds }
    fields.detail("jitter_percent") { $0.plan.jitterPercent }
    fields.add("rate", "entries/s") { $0.plan.rate }
    fields.add("entries", "entries") { $0.plan.entries }
    fields.detail("round_us") { $0.plan.gossip.roundMicroseconds }
    fields.detail("push_us") { $0.plan.gossip.pushMicroseconds }
    fields.detail("announce_us") { $0.plan.gossip.announceMicroseconds }
    fields.detail("neighbours") { $0.neighboursMean }
    fields.add("p50_us", "p50", .usAsMs) { $0.everywhere.percentile(permille: 500) }
    fields.add("p99_us", "p99", .usAsMs) { $0.everywhere.percentile(permille: 990) }
    fields.add("max_us", "max", .usAsMs) { $0.everywhere.last }
    fields.add("p99_rounds", "rounds") { $0.everywhere.percentile(permille: 990).map($0.rounds) }
    let sweeps: [(String, String, Chart.Kind)] = [
      ("nodes", "Number of nodes", .logCurves), ("fanout", "Fanout", .curves),
      ("loss_per_million", "Frame loss", .curves), ("latency_us", "Latency of a link", .curves),
      ("rate", "Entries per second", .logCurves), ("topology", "Topology", .bars),
    ]
    fields.table.charts = sweeps.map { key, title, kind in
      Chart(
        picture: "sweeps", title: title, kind: kind, x: [key], y: ["p50_us", "p99_us", "max_us"],
        quantity: "propagation time", scale: kind == .bars ? .logarithmic : .linear, isSweep: true, by: swept)
    }
    fields.table.charts.append(
      Chart(
        picture: "point", title: "Propagation time", x: ["nodes"], y: ["p50_us", "p99_us", "max_us"],
        quantity: "propagation time", isForOneRow: true))
    describeCosts(&fields)
  }

  /// The costs of processes include everything that they send.
  private static func describeCosts(_ fields: inout Fields<ConvergenceOutcome>) {
    func copies(_ plan: ConvergencePlan) -> UInt64 { UInt64(max(1, plan.entries * (plan.nodes - 1))) }
    func simulated(_ key: String, value: @escaping (ConvergenceOutcome) -> UInt64) {
      fields.detail(key) { $0.plan.isReal ? nil : value($0) }
    }
    fields.add("copies_percent", "copies", .hundredths) { point -> UInt64 in
      guard let real = point.real else { return point.copiesPercent }
      // The duplicates include those of the batches that attest checkpoints.
      let sent = point.batchesSent.reduce(0, +)
      return 100 + real.duplicates * 100 / (sent > real.duplicates ? sent - real.duplicates : copies(point.plan))
    }
    fields.add("bytes_percent", "bytes", .hundredths) { $0.plan.isReal ? nil : $0.bytesPercent }
    fields.add("all_bytes_percent", "+digests", .hundredths) { point -> UInt64 in
      let floor = copies(point.plan) * UInt64(point.plan.batchBytes)
      return point.real.map { $0.bytes * 100 / floor } ?? point.allBytesPercent
    }
    fields.add("frames_per_entry_tenths", "frames", .tenths) { $0.messagesPerEntryTenths }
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
    fields.detail("healed_p50_us") { $0.healing?.after.percentile(permille: 500) }
    fields.detail("healed_max_us") { $0.healing?.after.last }
    fields.detail("real") { $0.plan.isReal ? 1 : 0 }
    for (name, permille) in [("p50", 500), ("p99", 990), ("max", 1_000)] {
      fields.detail("final_\(name)_us") { $0.real?.finalEverywhere.percentile(permille: permille) }
    }
    fields.detail("node_bytes") { $0.real?.bytes }
    fields.detail("node_messages") { $0.real?.messages }
    fields.detail("duplicates") { $0.real?.duplicates }
    fields.detail("cpu_ms") { $0.real?.cpuMilliseconds }
    fields.detail("measured_ms") { $0.real?.measuredMilliseconds }
    fields.detail("load_hundredths") { $0.real?.loadHundredths }
    fields.detail("busiest_per_million") { $0.busiestPerMillion }
    fields.detail("busiest_percent_of_mean") { $0.busiestPercentOfMean }
    fields.detail("cpu_system_ms", isOptional: true) { $0.real?.systemMilliseconds }
    fields.detail("writers_dropped", isOptional: true) { $0.real?.writersDropped }
    fields.detail("untimed", isOptional: true) { $0.plan.isReal ? $0.untimed : nil }
    fields.detail("frames_by_kind", isOptional: true) { point -> JSONLine? in
      guard let counts = point.real?.framesByKind, !counts.isEmpty else { return nil }
      return PeerMessage.Kind.allCases.reduce(into: JSONLine()) { $0.add($1.name, counts[$1.name, default: 0]) }
    }
    fields.table.note =
      "rounds: gossip rounds until 99 % of the entries are on every node. copies: how often a node receives an "
      + "entry's payload. bytes: network traffic, as a multiple of one copy per node. +digests: the same, including "
      + "the digests of the gossip rounds. frames: messages per entry; a simulation does not count digests. missing: "
      + "deliveries that never happened."
    fields.table.charts += [
      Chart(
        picture: "sweeps", title: "Copies and fanout", kind: .curves, x: ["fanout"], y: ["copies_percent"],
        quantity: "copies of a payload per node", isSweep: true, by: swept),
      Chart(
        picture: "floor",
        title: "Traffic relative to the minimum, in which each node but the author receives each payload once",
        x: ["nodes", "loss_per_million"], y: ["copies_percent", "bytes_percent", "all_bytes_percent"],
        quantity: "multiple of the minimum", by: swept),
    ]
  }

  package var ownPicture: String? {
    let isReal = outcomes.first?.plan.isReal == true
    let load = outcomes.compactMap { $0.real?.loadHundredths }.max() ?? 0
    var plot = ConvergencePlot(
      title: "Propagation of entries (\(isReal ? "processes on loopback" : "simulated"), "
        + "\(outcomes.first?.plan.entries.grouped ?? "0") entries per run)",
      footer: [
        command, "seed \(seed)",
        "rialto \(NodeConfiguration.version), "
          + (isReal
            ? "real time, load average \(DisplayUnit.hundredths.format(load)); on " : "simulated time; computed on ")
          + "\(machine.processor), \(machine.processors) processors, \(machine.kernel)",
        "result \(resultHash)",
      ], outcomes: outcomes.map { (Self.name(of: $0.plan), $0) })
    let result = JSONTree(json.text) ?? .null
    let beside = Self.fields.tables.flatMap { $0.panels(result) }.filter { $0.picture == "real" }.map(\.panel)
    return plot.svg(below: cuts.map(\.panel) + beside)
  }
}
