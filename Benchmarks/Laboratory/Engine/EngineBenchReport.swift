import EngineBenchmark
import Experiments
import Formats
import Measuring
import Primitives
import RialtoClient
import Workloads

/// The result of `bench engine`.
struct EngineBenchReport: BenchReport {
  let plan: BenchCommand.Engine
  var flows: [ThroughputReport]
  let latency: LatencyReport
  let machine = Machine.here()
  /// There are two readings a batch, one of them within the measured time.
  let clockNanoseconds = CPUTime.cost()

  var workload: Workload { .engine }

  var failures: [String] {
    var found: [String] = []
    for flow in flows {
      if !flow.isRepeatable { found.append("\(flow.name): not every repetition gave the same result") }
      if let reference = flow.referenceOutcome, !flow.agrees {
        found.append("\(flow.name): the engine says \(flow.outcome), the reference \(reference)")
      }
    }
    return found
  }

  /// The time of one operation in the median repetition.
  private static func picoseconds(_ nanoseconds: [UInt64], _ operations: Int) -> UInt64 {
    nanoseconds.upperMedian * 1_000 / UInt64(max(1, operations))
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.addGood()
    fields.addFailures()
    fields.detail("machine") { $0.machine.json }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.add("repetitions", "repetitions") { $0.plan.runs }
    fields.add("quick", "quick", .yesOrNo) { $0.plan.quick }
    fields.add("clock_reading_ns", "cost of reading the clock, per batch", .ns) { $0.clockNanoseconds }
    fields.list("flows", "Throughput, in CPU time", of: \.flows, describeFlow)
    fields.group("latency", "Latency in the flow 'normal', in wall time", of: { $0.latency }, describeLatency)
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
      + "log, hash or accounts; '= C++' compares each fill, refusals and resting orders with it. Each flow begins "
      + "with a filled book. 'swing' and 'deep' have other prices and lifetimes; 'mixed' has "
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
}
