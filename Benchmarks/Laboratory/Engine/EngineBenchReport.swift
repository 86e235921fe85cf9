import EngineBenchmark
import Experiments
import Measuring
import Primitives

/// The result of `bench engine`.
struct EngineBenchReport {
  /// The measurements of a book of one size, which ran in a process of its own.
  struct Scale: Codable {
    var orders: Int
    /// Above the empty engine; nil if the system does not tell.
    var residentBytes: Int?
    var peakBytes: Int?
    /// Operations of a round, and the CPU time of each round.
    var operations = 0
    var nanoseconds: [UInt64] = []
    var restingOrders = 0
    var bookHash = ""

    var picosecondsPerOperation: UInt64 { EngineBenchReport.picoseconds(nanoseconds, operations) }
  }

  struct Instructions {
    var flow: String
    var operations: Int
    var profile: CallgrindProfile
    var bookHash: String
    /// The hash of the same run without valgrind.
    var plainBookHash: String
  }

  let plan: EngineBenchPlan
  let machine: Machine
  var flows: [ThroughputReport] = []
  var latency: LatencyReport?
  var scale: [Scale] = []
  var hashes: [HashReport] = []
  var instructions: [Instructions] = []
  /// Why instructions were not counted.
  var instructionsNote: String?
  /// There are two readings a batch, one of them within the measured time.
  let clockNanoseconds = CPUTime.cost()

  var failures: [String] {
    var found: [String] = []
    for flow in flows {
      if !flow.isRepeatable { found.append("\(flow.name): not every repetition gave the same result") }
      if let reference = flow.referenceOutcome, !flow.agrees {
        found.append("\(flow.name): the engine says \(flow.outcome), the reference \(reference)")
      }
    }
    for hash in hashes where !hash.isRight {
      found.append("book hash, \(hash.shape.name): differs from the recomputed hash")
    }
    for run in instructions {
      if run.profile.applying.allocations > 0 {
        let callers = run.profile.allocators.prefix(3).map { "\($0.calls.grouped) by \($0.function)" }
        found.append(
          "\(run.flow): \(run.profile.applying.allocations.grouped) memory allocations in \(run.operations.grouped) "
            + "operations: \(callers.joined(separator: ", "))")
      }
      if run.bookHash != run.plainBookHash {
        found.append("\(run.flow): book hash \(run.bookHash) under valgrind, \(run.plainBookHash) without")
      }
    }
    return found
  }

  /// The cost of an operation relative to the smallest book, in hundredths.
  func costHundredths(_ scale: Scale) -> UInt64 {
    let ratios = zip(scale.nanoseconds, self.scale.first?.nanoseconds ?? []).map { $0 * 100 / max(1, $1) }
    return ratios.isEmpty ? 100 : ratios.upperMedian
  }

  /// The time of one operation in the median repetition.
  static func picoseconds(_ nanoseconds: [UInt64], _ operations: Int) -> UInt64 {
    nanoseconds.upperMedian * 1_000 / UInt64(max(1, operations))
  }
}
