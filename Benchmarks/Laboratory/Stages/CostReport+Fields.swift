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
    fields.table.derive("log bytes per operation") { $0.ratio("batch_bytes", "operations") }
    fields.detail("request_bytes") { $0.requestBytes }
    fields.detail("journal_records") { $0.journalRecords }
    fields.list(
      "stages", "CPU time of an order in each stage", of: { report in report.figures.map { (report, $0) } },
      describeStage)
    var meanings = Table("") { result in
      result["stages"].items.map { stage in
        stage.adding([
          "work": CostStage(rawValue: stage["stage"].literal).map(work) ?? "",
          "floor": stage["floor"].literal.replacing(" stamps", with: " timestamps").replacing(
            " a batch, key at hand", with: " per batch, with the key loaded"
          ).replacing("as many a", with: "as many per"),
        ])
      }
    }
    meanings.show("stage", "stage", .text)
    meanings.show("work", "work", .text)
    meanings.show("floor", "work of the lower bound", .text)
    fields.parts.append(meanings)
    fields.add("cluster_ps", "sum of all stages in a cluster of three", .psAsNs) { $0.clusterPicoseconds }
    fields.add("cluster_floor_ps", "sum of their lower bounds", .psAsNs) { $0.clusterFloorPicoseconds }
    fields.add("core_ps", "one member's whole step, submit to final", .psAsNs) { $0.stepPicoseconds }
    fields.add("core_kept_ps", "the same, keeping final entries for order history and market data", .psAsNs) {
      $0.keptStepPicoseconds
    }
    fields.add("log_entries", "log entries, with fills and attestations") { $0.logEntries }
    fields.add("rollback_ps", "rolling a batch back and applying it again", .psAsNs) { $0.rollbackPicoseconds }
    fields.add("book_hash_ps", "a book hash every 1,000 operations", .psAsNs) { $0.hashingPicoseconds }
    fields.list("history", "Cost of an order by length of history", of: \.history, describeHistory)
    fields.add("chain_hash", "chain hash", .hash) { $0.chainHash.description }
    fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    fields.table.note =
      "Times are per order. The sum is slightly too high: only one node publishes a fill, but the stage 'order' "
      + "counts that work three times. The sum leaves out the event loop, system calls, responses to clients, acks "
      + "and the effects of shared caches."
  }

  /// Describes a stage to a reader. `CostStage.explanation` is the wording in the JSON, which cannot change.
  private static func work(of stage: CostStage) -> String {
    switch stage {
    case .request, .encode, .hash, .sign, .verify, .decode, .send: stage.explanation
    case .order:
      "timestamps, sequencing, frontiers, finality, effects and publishing fills: the replica's step without encode, "
        + "hash, sign, match and journal"
    case .match: "the book applies the entries, with its undo log and change tracking"
    case .journal: "the undo records of final entries are released, one second of timestamps at a time"
    case .store: "batches are written to the journal, 8 per fsync, and from there to SQLite"
    }
  }

  private static func describeStage(_ fields: inout Fields<(report: CostReport, figure: CostReport.Figure)>) {
    fields.add("stage", "stage", .text) { $0.figure.stage.rawValue }
    fields.detail("what") { $0.figure.stage.explanation }
    fields.detail("floor") { $0.figure.stage.floor }
    fields.add("times", "runs in a cluster of three") { $0.figure.stage.timesOfThree }
    fields.add("order_ps", "one run", .psAsNs) { $0.report.picoseconds($0.figure.stage) }
    fields.add("floor_ps", "lower bound", .psAsNs) { $0.report.floorPicoseconds($0.figure.stage) }
    fields.table.derive("stage ÷ lower bound", .tenths) { $0.ratio("order_ps", "floor_ps", times: 10) }
    fields.table.derive("all runs", .psAsNs) { row in
      row["order_ps"].number.map { $0 * (row["times"].number ?? 1) }
    }
    fields.detail("runs_ns") { $0.figure.nanoseconds.map { "\($0)" } }
    fields.detail("floor_runs_ns") { $0.figure.floorNanoseconds.map { "\($0)" } }
    fields.table.note =
      "Times are medians of the repetitions, with batches of 1,000 orders. They are CPU time of one thread; for "
      + "'store', of the whole process. Each stage runs alone. The lower bound is the least work that handles the "
      + "same bytes."
    fields.table.charts = [
      Chart(
        picture: "stages", title: "One run of each stage, and a lower bound that was measured right after it",
        x: ["stage"],
        y: ["order_ps", "floor_ps"], quantity: "CPU per order", scale: .logarithmic),
      Chart(
        picture: "stages", title: "All runs of each stage for one order, in a cluster of three", x: ["stage"],
        y: ["all runs"], quantity: "CPU per order"),
    ]
  }

  private static func describeHistory(_ fields: inout Fields<HistoryPoint>) {
    fields.add("entries", "entries of history") { $0.entries }
    fields.add("core_ps", "replica's CPU per order", .psAsNs) { $0.corePicoseconds }
    fields.add("store_ps", "log's CPU per order", .psAsNs) { $0.storePicoseconds }
    fields.add("resident_bytes", "resident memory", .bytesAsMiB) { $0.residentBytes }
    fields.table.note =
      "One member in one process. Its log goes straight into SQLite, without the journal. Each row is the mean of the "
      + "100,000 operations before the history reached that length."
    fields.table.charts = [
      Chart(
        picture: "history", title: "One node: CPU time of the replica, and of writing the log", kind: .logCurves,
        x: ["entries"], y: ["core_ps", "store_ps"], quantity: "CPU per order"),
      Chart(
        picture: "history", title: "Memory of that process", kind: .logCurves, x: ["entries"], y: ["resident_bytes"],
        quantity: "resident memory"),
    ]
  }
}
