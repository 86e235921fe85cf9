import CommandSupport
import EngineBenchmark

/// The parts and sizes of a run of `bench engine`.
struct EngineBenchPlan {
  var seed: UInt64
  var repetitions: Int
  var isQuick = false
  var workloads: [String] = []
  var parts = BenchCommand.EnginePart.allCases

  /// For each generated flow: operations that fill the book, and operations that are measured.
  var preludeOperations = FlowModel.preludeSteps
  var flowOperations = 1_000_000
  var latencyRepetitions = 3
  /// Smallest first: the others are compared with it.
  var scaleOrders = [10_000, 100_000, 1_000_000, 10_000_000]
  var roundOperations = 1_000_000
  var hashOrders = 1_000_000
  /// However few others are asked for: each takes milliseconds.
  var hashRepetitions = 20

  init(seed: UInt64, repetitions: Int) {
    self.seed = seed
    self.repetitions = repetitions
    latencyRepetitions = min(latencyRepetitions, repetitions)
    hashRepetitions = max(hashRepetitions, repetitions)
  }

  /// A fraction of everything.
  mutating func makeQuick() {
    isQuick = true
    preludeOperations = 100_000
    flowOperations = 100_000
    latencyRepetitions = 1
    scaleOrders = [10_000, 100_000, 1_000_000]
    roundOperations = 100_000
    hashOrders = 100_000
  }

  func has(_ part: BenchCommand.EnginePart) -> Bool { parts.contains(part) }

  func flow(_ shape: FlowShape) -> EngineFlow {
    FlowModel.flow(shape, seed: seed, preludeSteps: preludeOperations, measuredSteps: flowOperations)
  }
}

/// Runs the parts of `bench engine` one after the other.
struct EngineBenchRun {
  let plan: EngineBenchPlan
  /// Called with a description of the next step.
  var progress: (String) -> Void = Output.note

  func run() throws -> EngineBenchReport {
    var report = EngineBenchReport(plan: plan, machine: .here())
    // Files first, so that one that cannot be read is found early.
    let files = try plan.workloads.map { measure(try readWorkload($0)) }
    if plan.has(.flows) { report.flows = FlowShape.allCases.map { measure(plan.flow($0)) } }
    report.flows += files
    if plan.has(.latency) {
      progress("latency: normal, \(plan.latencyRepetitions.counted("time"))")
      report.latency = LatencyReport(measuring: plan.flow(.normal), repetitions: plan.latencyRepetitions)
    }
    if plan.has(.scale) { report.scale = try measureScale() }
    if plan.has(.hash) {
      for shape in HashShape.standard(orders: plan.hashOrders) {
        progress("book hash: \(shape.name), \(plan.hashRepetitions.counted("time"))")
        report.hashes.append(HashReport(measuring: shape, repetitions: plan.hashRepetitions, seed: plan.seed))
      }
    }
    if plan.has(.instructions) { try countInstructions(&report) }
    return report
  }

  private func measure(_ flow: EngineFlow) -> ThroughputReport {
    progress("flow: \(flow.name), \(flow.measuredSteps.grouped) operations, \(plan.repetitions.counted("time"))")
    return ThroughputReport(measuring: flow, repetitions: plan.repetitions)
  }

  private func countInstructions(_ report: inout EngineBenchReport) throws {
    guard let valgrind = Program.onPath("valgrind") else {
      report.instructionsNote = "not counted: there is no valgrind here (apt-get install valgrind)"
      return
    }
    for shape in [FlowShape.normal, .mixed] {
      progress("instructions: \(shape.rawValue), \(plan.flowOperations.grouped) operations under valgrind")
      report.instructions.append(try countInstructions(of: shape, valgrind: valgrind))
    }
  }

  private func readWorkload(_ path: String) throws -> EngineFlow {
    let name = path.split(separator: "/").last.map(String.init) ?? path
    let bytes = try Files.read(path)
    do {
      return try WorkloadFile.flow(name: name, bytes)
    } catch {
      throw CommandError("\(path): \(error)", advice: "Is it a file of flash1-dev/matching-engine-benchmark?")
    }
  }
}
