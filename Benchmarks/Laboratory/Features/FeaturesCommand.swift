import ArgumentParser
import CommandSupport
import Experiments
import Formats
import Plots
import Primitives
import Workloads

extension BenchCommand {
  struct TimeFeatures: AsyncParsableCommand {
    enum Part: String, CaseIterable, ExpressibleByArgument, Sendable {
      case orders, payments

      var features: [Feature] { self == .orders ? Feature.ofOrders : Feature.ofPayments }
    }

    static let configuration = CommandConfiguration(
      commandName: "features",
      abstract: "Time the commands and routes that users call, at three sizes, beside a floor.",
      discussion: """
        For each size, one node gets a history of that many order operations, and another one of that many payments. \
        Then each feature runs, and after it its floor: a plain program that reads or writes the same data, or the \
        least that any command or route costs. A quick feature runs five times, and the median counts. One account is \
        busy, and a rare one has only the oldest entries. It needs the programs sqlite3 and sha256sum.

        \(FeaturesReport.fields.help)

        Examples:
          rialto bench features
          rialto bench features --only payments --size 100000 --program old/rialto

        Exit codes: 0 done; 1 a feature failed or gave an unexpected answer; 2 the benchmark could not run.
        """)

    @Option(help: "The largest size; the others are a tenth and a hundredth of it.") var size = 1_000_000
    @Option(help: "Run only one part.") var only: Part?
    @Option(help: "Seed of the orders and payments. (default: a new one)") var seed: UInt64?
    @Option(
      help: ArgumentHelp(
        "Nodes and commands run this program, such as an earlier version. (default: the rialto beside this one)",
        valueName: "path"))
    var program: String?
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--size", size, in: 100_000...20_000_000)
      try require(program: program, "--program")
    }

    func run() async throws {
      let (seed, rialto) = (seed ?? .random(in: 1...999_999), try program ?? Program.rialto.path())
      try await output.report(seed: seed) {
        var report = FeaturesReport(seed: seed, size: size)
        for part in Part.allCases where part == only ?? part {
          var costs: [[FeatureCost]] = []
          for size in [size / 100, size / 10, size] {
            Output.note("\(part.rawValue): \(size.grouped)")
            let experiment = Experiment(nodes: 1, seed: seed, hasFaults: true, hasGateways: true, program: program)
            costs.append(
              try await experiment.run {
                try await FeatureRun(cluster: $0, program: rialto, size: size, seed: seed).measure(part.features)
              })
          }
          report.rows += part.features.enumerated().map { index, feature in
            FeaturesReport.Row(part: part.rawValue, feature: feature, costs: costs.map { $0[index] })
          }
        }
        return report
      }
    }
  }
}

/// The result of `bench features`.
struct FeaturesReport: BenchReport {
  struct Row {
    let part: String
    let feature: Feature
    /// By size, ascending.
    let costs: [FeatureCost]

    var largest: FeatureCost { costs[2] }
  }

  let seed: UInt64
  let size: Int
  var rows: [Row] = []

  var workload: Workload {
    Workload("stored history: a random order flow, or payments", accounts: 0, hasClientOrderIDs: true, gateways: 1)
  }
  /// A wrong answer ends the benchmark at once.
  var failures: [String] { [] }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("seed", "seed", .text) { $0.seed }
    fields.add("size", "the largest size") { $0.size }
    fields.list("features", "Features", of: \.rows) { fields in
      fields.add("history", "history", .text, help: "orders or payments") { $0.part }
      fields.add("feature", "feature", .text) { $0.feature.name }
      fields.add("small_us", "1 %", .usAsMs, help: "its time at a hundredth of the size") { $0.costs[0].microseconds }
      fields.add("medium_us", "10 %", .usAsMs, help: "at a tenth") { $0.costs[1].microseconds }
      fields.add("large_us", "100 %", .usAsMs, help: "at the largest size, like all that follow") {
        $0.largest.microseconds
      }
      fields.add("floor", "floor", .text) { $0.feature.floor.name }
      fields.detail("floor_us", help: "the time of the floor") { $0.largest.floorMicroseconds }
      fields.add("ratio_tenths", "÷ floor", .tenths, help: "large_us divided by floor_us") {
        10 * $0.largest.microseconds / max(1, $0.largest.floorMicroseconds)
      }
      fields.detail("cpu_us", help: "CPU time of the command and the node; after a join, of the joiner") {
        $0.largest.cpuMicroseconds
      }
      fields.detail("history_cpu_us", help: "the part of it that wrote the history tables") {
        $0.largest.historyMicroseconds
      }
      fields.detail("written_bytes", help: "the file pages that this node has changed") { $0.largest.writtenBytes }
      fields.table.charts.append(
        Chart(
          picture: "features", title: "Time divided by the floor's", kind: .bars, x: ["history", "feature"],
          y: ["ratio_tenths"], quantity: "ratio", scale: .logarithmic))
    }
    fields.addVerdict()
  }
}
