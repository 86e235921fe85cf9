import EngineBenchmark
import Experiments
import Formats
import Measuring
import Primitives
import RialtoClient
import Workloads

extension EngineBenchReport: BenchReport {
  var workload: Workload { .engine }

  static func describe(_ fields: inout Fields<Self>) {
    fields.addGood()
    fields.addFailures()
    fields.detail("machine") { $0.machine.json }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.add("repetitions", "repetitions") { $0.plan.repetitions }
    fields.add("quick", "quick", .yesOrNo) { $0.plan.isQuick }
    fields.add("clock_reading_ns", "cost of reading the clock, per batch", .ns) { $0.clockNanoseconds }
    fields.list("flows", "Throughput, in CPU time", of: \.flows, describeFlow)
    fields.group(
      "latency", "Latency in the flow 'normal', in wall time", isOptional: true, of: \.latency, describeLatency)
    fields.list(
      "scale", "Size of the book", of: { report in report.scale.map { ($0, report.costHundredths($0)) } }, describeScale
    )
    let changes = HashReport.changes.grouped
    fields.list("hash", "Book hash after \(changes) cancels and new orders, in CPU time", of: \.hashes, describeHash)
    fields.list("instructions", "Counted by callgrind", of: \.instructions, describeInstructions)
    fields.detail("instructions_note") { $0.instructionsNote }
    var setting = Table("") { [$0["machine"].adding(["note": $0["instructions_note"].literal])] }
    setting.show("processor", "processor", .text)
    setting.show("kernel", "kernel", .text)
    setting.show("release_build", "optimised", .yesOrNo)
    setting.show("note", "instructions", .text)
    fields.parts.append(setting)
  }

  private static func describeFlow(_ fields: inout Fields<ThroughputReport>) {
    let millions = DisplayUnit(name: "M/s", divisor: 1e6, decimals: 2)
    fields.add("flow", "flow", .text) { $0.name }
    fields.detail("flow_hash") { $0.flowHash.description }
    fields.detail("prelude_operations") { $0.preludeSteps }
    fields.add("operations", "operations") { $0.steps }
    fields.detail("orders") { $0.mix.orders }
    fields.detail("immediate_orders") { $0.mix.immediateOrders }
    fields.detail("cancels") { $0.mix.cancels }
    fields.detail("amends") { $0.mix.amends }
    fields.add("operations_per_second", "Rialto", millions) { $0.engineRate }
    fields.add("operation_ps", "per operation", .psAsNs) { picoseconds($0.engineNanoseconds, $0.steps) }
    fields.add("operation_levels_ps", "levels", .psAsNs) { picoseconds($0.levelsNanoseconds, $0.steps) }
    fields.add("reference_operations_per_second", "C++", millions, isOptional: true) { $0.referenceRate }
    fields.add("ratio_percent", "ratio", .hundredths, isOptional: true) { $0.ratioHundredths }
    fields.detail("runs") { flow in
      flow.engineNanoseconds.indices.map { run -> JSONLine in
        var line = JSONLine(["engine_ns": flow.engineNanoseconds[run], "levels_ns": flow.levelsNanoseconds[run]])
        line.add(present: ["reference_ns": flow.referenceNanoseconds.dropFirst(run).first])
        return line
      }
    }
    fields.detail("fills") { $0.outcome.fills }
    fields.detail("traded_lots") { $0.outcome.tradedLots }
    fields.detail("refused") { $0.outcome.refused }
    fields.add("resting_orders", "resting") { $0.outcome.restingOrders }
    fields.detail("open_buy_lots") { $0.outcome.openBuyLots }
    fields.detail("open_sell_lots") { $0.outcome.openSellLots }
    fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    fields.detail("events_hash") { $0.eventsHash.description }
    fields.detail("fills_hash") { $0.outcome.fillsHash.description }
    fields.detail("repeatable") { $0.isRepeatable }
    fields.add("equals_reference", "= C++", .yesOrNo, isOptional: true) { $0.referenceOutcome == nil ? nil : $0.agrees }
    fields.table.note =
      "The engine keeps its undo log and tracks changed levels. The times include releasing the log every 1,024 "
      + "operations and collecting the levels every 262,144 ('levels'). The C++ book (std::map, std::list) has no undo "
      + "log, hash or accounts; '= C++' compares each fill, refusals and resting orders with it. Generated flows begin "
      + "with a filled book, files with an empty one. 'swing' and 'deep' have other prices and lifetimes; 'mixed' has "
      + "all order types and 50 accounts."
    fields.table.charts = [
      Chart(
        picture: "engine", title: "The standalone engine, compared with a plain C++ book in the same run", x: ["flow"],
        y: ["operations_per_second", "reference_operations_per_second"], quantity: "operations")
    ]
  }

  private static func describeLatency(_ fields: inout Fields<LatencyReport>) {
    func json(_ times: LatencyReport.Percentiles) -> JSONLine {
      JSONLine(["p50_ns": times.p50, "p99_ns": times.p99, "p999_ns": times.p999, "max_ns": times.max])
    }
    fields.detail("flow") { $0.name }
    fields.detail("operations") { $0.operations }
    fields.detail("runs") { $0.repetitions }
    fields.detail("clock") { $0.clockName }
    fields.detail("clock_reading_ns") { $0.clockNanoseconds }
    fields.detail("engine") { json($0.engine) }
    fields.detail("reference") { json($0.reference) }
    fields.detail("batch_operations") { $0.batchSteps }
    fields.detail("batch_end") { json($0.batchEnd) }
    fields.table.isTransposed = false
    fields.table.rows = { result in
      [("engine", "Rialto"), ("reference", "C++"), ("batch_end", "Rialto, end of a batch")].map { key, name in
        result["latency"][key].adding(["name": name, "clock": result["latency"]["clock_reading_ns"].literal])
      }
    }
    fields.table.show("name", "book", .text)
    for (key, label) in [("p50_ns", "p50"), ("p99_ns", "p99"), ("p999_ns", "p99.9"), ("max_ns", "max")] {
      fields.table.show(key, label, .ns)
    }
    fields.table.show("clock", "included cost of reading the clock", .ns)
    fields.table.note =
      "The percentiles are medians of the runs, and max is the largest of all runs. Maxima mostly reflect other "
      + "work on the machine."
    fields.table.charts = [
      Chart(
        picture: "engine", title: "Single operations of the flow 'normal'", x: ["name"],
        y: ["p50_ns", "p99_ns", "p999_ns"], quantity: "time", scale: .logarithmic)
    ]
  }

  private static func describeScale(_ fields: inout Fields<(book: Scale, cost: UInt64)>) {
    fields.add("orders", "resting orders") { $0.book.orders }
    fields.add("levels", "levels") { _ in ScaleMeasurement.levels }
    fields.add("accounts", "accounts") { _ in ScaleMeasurement.accounts }
    fields.detail("resident_bytes", isOptional: true) { $0.book.residentBytes }
    fields.add("bytes_per_1000_orders", "bytes per order", DisplayUnit(divisor: 1e3, decimals: 1), isOptional: true) {
      row in
      row.book.residentBytes.map { $0 * 1_000 / row.book.orders }
    }
    fields.detail("peak_bytes", isOptional: true) { $0.book.peakBytes }
    fields.table.derive("at the peak", .tenths) { $0.ratio("peak_bytes", "orders", times: 10) }
    fields.detail("operations") { $0.book.operations }
    fields.add("operation_ps", "CPU per operation", .psAsNs) { $0.book.picosecondsPerOperation }
    fields.add("cost_percent", "÷ smallest book", .hundredths) { $0.cost }
    fields.detail("resting_orders") { $0.book.restingOrders }
    fields.add("book_hash", "book hash", .hash) { $0.book.bookHash.description }
    fields.table.note =
      "The workload has new orders, cancels and small trades. Every order is equally likely to be cancelled. A "
      + "small book's memory use includes internal tables that are sized for larger books."
    fields.table.charts = [
      Chart(
        picture: "engine", title: "An operation in books of several sizes", kind: .logCurves, x: ["orders"],
        y: ["operation_ps"], quantity: "CPU")
    ]
  }

  private static func describeHash(_ fields: inout Fields<HashReport>) {
    fields.add("shape", "book", .text) { $0.shape.name }
    fields.add("orders", "orders") { $0.shape.orders }
    fields.add("levels", "levels") { $0.shape.levels }
    fields.add("changed_within_levels", "levels that can change") { $0.shape.nearest ?? $0.shape.levels }
    fields.detail("changes") { _ in HashReport.changes }
    fields.add("hashes", "runs") { $0.nanoseconds.count }
    fields.add("median_ns", "median", .nsAsMs) { $0.nanoseconds.upperMedian }
    fields.add("max_ns", "max", .nsAsMs) { $0.nanoseconds.max() ?? 0 }
    fields.add("first_ns", "first", .nsAsMs) { $0.firstNanoseconds }
    fields.add("recomputed_ns", "recomputed", .nsAsMs) { $0.recomputedNanoseconds.upperMedian }
    fields.add("equals_recomputed", "equal", .yesOrNo) { $0.isRight }
    fields.detail("book_hash") { $0.bookHash.description }
  }

  private static func describeInstructions(_ fields: inout Fields<Instructions>) {
    fields.add("flow", "flow", .text) { $0.flow }
    fields.add("operations", "operations") { $0.operations }
    fields.detail("instructions") { $0.profile.applying.instructions }
    fields.table.derive("instructions per operation", .tenths) { $0.ratio("instructions", "operations", times: 10) }
    fields.add("allocations", "allocations in all") { $0.profile.applying.allocations }
    fields.detail("levels_instructions") { $0.profile.takingLevels.instructions }
    fields.table.derive("levels: instructions per operation", .tenths) {
      $0.ratio("levels_instructions", "operations", times: 10)
    }
    fields.add("levels_allocations", "levels: allocations") { $0.profile.takingLevels.allocations }
    fields.detail("allocators") { run in run.profile.allocators.map { "\($0.calls) \($0.function)" } }
    fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    fields.table.note =
      "The columns 'levels' count the call that collects the changed price levels, which returns one array at the "
      + "end."
  }
}
