import ArgumentParser
import CommandSupport
import ConvergeBenchmark
import Experiments
import Primitives
import Scenarios
import Simulator

extension ScalePlan.Outage: ExpressibleByArgument {}

extension BenchCommand {
  struct Scale: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "scale",
      abstract:
        "Simulate up to \(Limits.membersMax) members, and measure their traffic, time to finality and corrections.",
      discussion: """
        Complete replicas with default settings form a new cluster in the simulator. They start one after the other, \
        within 1.5 s. An eighth of the members, at most four, join afterwards. Single orders then arrive at random \
        nodes. After one second of warm-up, the benchmark counts every frame that a node sends to another node, and \
        times each order until its node reports it final. Times are virtual: network links and fsyncs take time, but \
        computation takes none. A seed gives the same figures on every machine. The default run takes a few minutes, \
        mostly for the largest cluster; a lower --rate is quicker.

        The benchmark also counts the tentative answers that the nodes give, and how many of them a rollback corrects. \
        --members, --rate and --delay-us take lists, which are swept in every combination; in them, a..b means a, \
        twice that, and so on up to b. docs/reference/columns.md defines the columns of --csv.

        \(ScaleReport.fields.help)

        Examples:
          rialto bench scale
          rialto bench scale --members 128 --rate 100 --fault pause
          rialto bench scale --members 5 --delay-us 1000,10000,50000 \\
            --rate 100,1000 --seed 1..5 --svg corrections.svg

        Exit codes: 0 done; 1 books differ, a cluster stalled, a healthy writer was dropped, or a node's frame rate \
        grew faster than the logarithm of the number of members; 2 the benchmark could not run.
        """)

    /// Every simulated disk keeps every order in memory.
    private static let storedOrdersMax = 3_000_000
    private static let pointsMax = 200

    @Option(help: "Members: a list, or a..b, which doubles.") var members = "4..\(Limits.membersMax)"
    @Option(help: "Orders per second, at all nodes together: a list.") var rate = "1000"
    @Option(help: "Virtual seconds to measure.") var seconds = 1
    @Option(help: "One-way network delay in microseconds, which varies by up to 20 %: a list.") var delayUs = "500"
    @Option(help: "After the measurement, one member has this fault until the others finalise without it.")
    var fault: ScalePlan.Outage?
    @Option(help: .seeds) var seed: Seeds = 1
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--seconds", seconds, in: 1...600)
      let plans = try plans(seed: seed.first)
      guard plans.allSatisfy({ $0.members * $0.ordersPerSecond * seconds <= Self.storedOrdersMax }) else {
        throw ValidationError(
          "--members times --rate times --seconds must be at most \(Self.storedOrdersMax.grouped), because all "
            + "simulated disks are in memory.")
      }
    }

    func run() async throws {
      try await output.report(seeds: seed) { seed in
        let plans = try plans(seed: seed)
        return ScaleReport(outcomes: plans.enumerated().map { measure($1, number: "\($0 + 1) of \(plans.count)") })
      }
    }

    private func measure(_ plan: ScalePlan, number: String) -> ScaleOutcome {
      let name = "\(number): \(ScaleReport.name(of: plan))"
      if !Output.isTerminal { Output.note(name) }
      defer { Output.progress("") }
      var shownTenths: UInt64?
      return ScaleRun.run(plan) { step, microseconds in
        let tenths = microseconds / 100_000
        guard exchange(&shownTenths, with: tenths) != tenths else { return }
        Output.progress("\(name), \(DisplayUnit.tenths.format(tenths)) virtual s: \(step)")
      }
    }

    /// Each value of each list with each of the others.
    private func plans(seed: UInt64) throws -> [ScalePlan] {
      func values(_ name: String, _ list: String, _ range: ClosedRange<Int>) throws -> [Int] {
        try Set(ConvergeCommand.values(name, list, range)).sorted()
      }
      let sizes = try values("members", members, 3...Limits.membersMax)
      let (rates, delays) = (try values("rate", rate, 1...10_000), try values("delay-us", delayUs, 0...200_000))
      let count = sizes.count * rates.count * delays.count
      guard count <= Self.pointsMax else {
        throw ValidationError("The lists have \(count) combinations, but at most \(Self.pointsMax) can be simulated.")
      }
      var plans: [ScalePlan] = []
      for size in sizes {
        for rate in rates {
          for delay in delays {
            var plan = ScalePlan(members: size)
            (plan.ordersPerSecond, plan.measuredMicroseconds) = (rate, UInt64(seconds) * 1_000_000)
            (plan.delayMicroseconds, plan.outage, plan.seed) = (UInt64(delay), fault, seed)
            plans.append(plan)
          }
        }
      }
      return plans
    }
  }
}
