import Experiments
import Pipeline
import Workloads

extension CostReport: BenchReport {
  package var workload: Workload { .stages(flow, seed: seed, operations: operations) }
  /// A measurement that fails throws instead.
  package var failures: [String] { [] }

  package static func describe(_ fields: inout Fields<Self>) {
    fields.add("operations", "operations") { $0.operations }
    fields.add("seed", "seed", .text) { $0.seed }
    fields.add("flow", "flow", .text) { $0.flow.rawValue }
    fields.add("repetitions", "repetitions") { $0.repetitions }
    fields.detail("batches") { $0.batches }
    fields.detail("batch_bytes") { $0.bytes }
    fields.table.derive("bytes an operation in the log") { $0.ratio("batch_bytes", "operations") }
    fields.detail("request_bytes") { $0.requestBytes }
    fields.detail("journal_records") { $0.journalRecords }
    fields.list(
      "stages", "CPU time of an order in each stage", of: { report in report.figures.map { (report, $0) } },
      describeStage)
    var meanings = Table("") { $0["stages"].items }
    meanings.show("stage", "stage", .text)
    meanings.show("floor", "its floor", .text)
    fields.parts.append(meanings)
    fields.add("cluster_ps", "all stages, as often as three nodes run them", .psAsNs) { $0.clusterPicoseconds }
    fields.add("cluster_floor_ps", "all floors, as often", .psAsNs) { $0.clusterFloorPicoseconds }
    fields.add("core_ps", "one member's whole step, submit to final", .psAsNs) { $0.stepPicoseconds }
    fields.add("core_kept_ps", "the same, keeping final entries for tables and market data", .psAsNs) {
      $0.keptStepPicoseconds
    }
    fields.add("log_entries", "log entries, with fills and attestations") { $0.logEntries }
    fields.add("rollback_ps", "rolling a batch back and applying it again", .psAsNs) { $0.rollbackPicoseconds }
    fields.add("book_hash_ps", "a book hash every 1,000 operations", .psAsNs) { $0.hashingPicoseconds }
    fields.list("history", "Cost of an order by length of history", of: \.history, describeHistory)
    fields.add("chain_hash", "chain hash", .hash) { $0.chainHash.description }
    fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    fields.table.note =
      "Times are for one order. The sum is a little high: one node publishes a fill, and 'order' counts that three "
      + "times. It leaves out the event loop, system calls, answers to clients, acks and shared caches."
  }

  private static func describeStage(_ fields: inout Fields<(report: CostReport, figure: CostReport.Figure)>) {
    fields.add("stage", "stage", .text) { $0.figure.stage.rawValue }
    fields.detail("what") { $0.figure.stage.explanation }
    fields.detail("floor") { $0.figure.stage.floor }
    fields.add("times", "times in three nodes") { $0.figure.stage.timesOfThree }
    fields.add("order_ps", "the stage", .psAsNs) { $0.report.picoseconds($0.figure.stage) }
    fields.add("floor_ps", "its floor", .psAsNs) { $0.report.floorPicoseconds($0.figure.stage) }
    fields.table.derive("÷ floor", .tenths) { $0.ratio("order_ps", "floor_ps", times: 10) }
    fields.table.derive("in three nodes", .psAsNs) { row in
      row["order_ps"].number.map { $0 * (row["times"].number ?? 1) }
    }
    fields.detail("runs_ns") { $0.figure.nanoseconds.map { "\($0)" } }
    fields.detail("floor_runs_ns") { $0.figure.floorNanoseconds.map { "\($0)" } }
    fields.table.note =
      "Medians of the repetitions, in batches of 1,000; CPU time of one thread (store: of the process). Each stage "
      + "runs alone. " + CostStage.allCases.map { "\($0.rawValue): \($0.explanation)." }.joined(separator: " ")
    fields.table.charts = [
      Chart(
        picture: "stages", title: "Each stage alone, once; its floor was measured right after it", x: ["stage"],
        y: ["order_ps", "floor_ps"], quantity: "CPU an order", scale: .logarithmic),
      Chart(
        picture: "stages", title: "As often as a cluster of three runs it for one order", x: ["stage"],
        y: ["in three nodes"], quantity: "CPU an order"),
    ]
  }

  private static func describeHistory(_ fields: inout Fields<HistoryPoint>) {
    fields.add("entries", "entries of history") { $0.entries }
    fields.add("core_ps", "core", .psAsNs) { $0.corePicoseconds }
    fields.add("store_ps", "log", .psAsNs) { $0.storePicoseconds }
    fields.add("resident_bytes", "resident", .bytesAsMiB) { $0.residentBytes }
    fields.table.note =
      "One member in one process. Its log goes straight into SQLite, without the journal. Each row is the mean of the "
      + "100,000 operations before the history reached that length."
    fields.table.charts = [
      Chart(
        picture: "history", title: "One node: the replica's step, and the log on disk", kind: .logCurves,
        x: ["entries"], y: ["core_ps", "store_ps"], quantity: "CPU an order"),
      Chart(
        picture: "history", title: "Memory of that process", kind: .logCurves, x: ["entries"], y: ["resident_bytes"],
        quantity: "resident"),
    ]
  }
}
