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
      abstract: "Simulate up to \(Limits.membersMax) members, and measure their traffic and time to finality.",
      discussion: """
        Complete replicas with default settings form a new cluster in the simulator. They start one after the other, \
        within 1.5 s. An eighth of the members, at most four, join afterwards. Single orders then arrive at random \
        nodes. After one second of warm-up, the benchmark counts every frame that a node sends to another node, and \
        times each order until its node reports it final. Times are virtual: network links and fsyncs take time, but \
        computation takes none. A seed gives the same figures on every machine. The default run takes a few minutes, \
        mostly for the largest cluster; a lower --rate is quicker.

        \(ScaleReport.fields.help)

        Examples:
          rialto bench scale
          rialto bench scale --members 128 --rate 100 --fault pause

        Exit codes: 0 done; 1 books differ, a cluster stalled, a healthy writer was dropped, or a node's frame rate \
        grew faster than the logarithm of the number of members; 2 the benchmark could not run.
        """)

    /// Every simulated disk keeps every order in memory.
    private static let storedOrdersMax = 3_000_000

    @Option(help: "Members: a list, or a..b, which doubles.") var members = "4..\(Limits.membersMax)"
    @Option(help: "Orders per second, at all nodes together.") var rate = 1_000
    @Option(help: "Virtual seconds to measure.") var seconds = 1
    @Option(help: "One-way network delay in microseconds; it varies by up to 20 %.") var delayUs: UInt64 = 500
    @Option(help: "After the measurement, one member has this fault until the others finalise without it.")
    var fault: ScalePlan.Outage?
    @Option(help: "Seed of all random choices.") var seed: UInt64 = 1
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--rate", rate, in: 1...10_000)
      try require("--seconds", seconds, in: 1...600)
      try require("--delay-us", delayUs, in: 0...200_000)
      guard try plans().allSatisfy({ $0.members * rate * seconds <= Self.storedOrdersMax }) else {
        throw ValidationError(
          "--members times --rate times --seconds must be at most \(Self.storedOrdersMax.grouped), because all "
            + "simulated disks are in memory.")
      }
    }

    func run() async throws {
      try await output.report(seed: seed) {
        let plans = try plans()
        return ScaleReport(outcomes: plans.enumerated().map { measure($1, number: "\($0 + 1) of \(plans.count)") })
      }
    }

    private func measure(_ plan: ScalePlan, number: String) -> ScaleOutcome {
      let name = "\(number): \(plan.members) members"
      if !Output.isTerminal { Output.note(name) }
      defer { Output.progress("") }
      var shownTenths: UInt64?
      return ScaleRun.run(plan) { step, microseconds in
        let tenths = microseconds / 100_000
        guard exchange(&shownTenths, with: tenths) != tenths else { return }
        Output.progress("\(name), \(DisplayUnit.tenths.format(tenths)) virtual s: \(step)")
      }
    }

    private func plans() throws -> [ScalePlan] {
      try Set(ConvergeCommand.values("members", members, 3...Limits.membersMax)).sorted().map { count in
        var plan = ScalePlan(members: count)
        (plan.ordersPerSecond, plan.measuredMicroseconds) = (rate, UInt64(seconds) * 1_000_000)
        (plan.delayMicroseconds, plan.outage, plan.seed) = (delayUs, fault, seed)
        return plan
      }
    }
  }
}
