import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory

@Suite("The first table of rialto bench all", .takesTurns)
struct ComparisonTests {
  private static func report(_ outputs: KeyValuePairs<String, String>) -> AllReport {
    AllReport(
      machine: .here(), command: "rialto bench all", seed: 1, isQuick: false,
      steps: outputs.map { BenchStepResult(name: $0, command: "rialto bench x", loadHundredths: 0, output: $1) })
  }

  private static func peak(_ rate: Int, nats: Int? = nil) -> String {
    let peer = nats.map { #"{"system":"nats","writes_per_second":\#($0)}"# } ?? ""
    return #"{"runs":[{"orders_per_second":\#(rate)}],"peers":[\#(peer)]}"#
  }

  private static func steady(_ own: Int, reached: Bool = true, _ peers: [(String, Int, Bool)]) -> String {
    let peers = peers.map { #"{"system":"\#($0)","final_us_p50":\#($1),"reached":\#($2)}"# }.joined(separator: ",")
    return #"{"runs":[{"final_us_p50":\#(own),"reached":\#(reached),"cpu_percent":51}],"peers":[\#(peers)]}"#
  }

  @Test("both programs run in each round, first one and then the other; the long run comes last, if it is wanted")
  func plan() throws {
    let plan = try BenchCommand.All.parse(["--before", "/bin/sh", "--long", "7"]).plan(peers: ["nats", "nginx"])
    #expect(
      plan.map(\.name).filter { $0.hasPrefix("market") } == [
        "market-before/1", "market/1", "market/2", "market-before/2", "market-before/3", "market/3",
      ])
    #expect(plan.suffix(3).map(\.name) == ["tables", "tables-before", "long"])
    #expect(plan.last?.command.contains("--rate 7 --seconds 600") == true)
    for step in plan {
      #expect(step.isBefore == step.name.contains("-before") && step.isBefore == step.command.contains("BEFORE"))
      #expect(!step.isBefore || !step.command.contains("--peer"))
    }
    #expect(try !BenchCommand.All.parse([]).plan(peers: []).contains { $0.isBefore || $0.name == "long" })
    #expect(try BenchCommand.All.parse(["--only", "long"]).plan(peers: []).last?.command.contains("100000") == true)
  }

  @Test("a figure is the median of the rounds that gave one, and stands beside the peer's median")
  func medians() {
    let report = Self.report([
      "market/1": Self.peak(900, nats: 100), "market/2": Self.peak(600, nats: 200),
      "market/3": Self.peak(100, nats: 300),
      "market-before/1": "", "market-before/2": Self.peak(250), "funded/1": Self.peak(499),
      "signed/1": #"{"rate":{"orders_per_second":24},"nginx":{"orders_per_second":100}}"#,
    ])
    #expect(report.comparisons.map(\.own) == ["600 (3.00 times)", "499 (2.49 times)", "24 (0.24 times)"])
    #expect(
      report.readme.contains("| 250 (1.25 times) | 600 (3.00 times) | JetStream 200 | at least 97 % of before | met |"))
    #expect(report.figuresText.contains("| market | Rialto | 900; 600; 100 |"))
    #expect(Self.report(["market/1": Self.peak(5)]).comparisons.map(\.isMet) == [nil])
    #expect(Self.report(["diff": "{}"]).comparisonParagraphs.isEmpty)
  }

  @Test("with history kept, a cluster must be half as fast again as the earlier program, and no later")
  func paced() {
    func verdicts(rate: Int, microseconds: Int) -> [Bool?] {
      let own = #"{"entries_per_second":\#(rate),"final_us_p50":\#(microseconds)}"#
      let before = #"{"entries_per_second":100,"final_us_p50":9}"#
      return Self.report(["paced/1": own, "paced-before/1": before]).comparisons.map(\.isMet)
    }
    #expect(verdicts(rate: 150, microseconds: 9) == [true, true])
    #expect(verdicts(rate: 149, microseconds: 10) == [false, false])
  }

  @Test("many nodes must do 60 % of the work of three earlier ones", arguments: [(72, true), (71, false)])
  func manyNodes(rate: Int, isMet: Bool) {
    let report = Self.report([
      "nodes-25": #"{"entries_per_second":\#(rate)}"#, "job-before/1": #"{"entries_per_second":1000}"#,
    ])
    #expect(report.comparisons.map(\.isMet) == [isMet])
  }

  @Test("Rialto must reach a steady rate, and be ahead of the synced peers that reach it")
  func steadyRates() {
    func verdict(_ output: String) -> Bool? { Self.report(["steady-200/1": output]).comparisons.first?.isMet }
    #expect(verdict(Self.steady(5, [("etcd", 6, true), ("nats-synced", 7, true), ("nats", 1, true)])) == true)
    #expect(verdict(Self.steady(5, [("etcd", 6, true), ("nats-synced", 4, true)])) == false)
    #expect(verdict(Self.steady(5, [("etcd", 6, true), ("nats-synced", 4, false)])) == true)
    #expect(verdict(Self.steady(5, reached: false, [("etcd", 6, true), ("nats-synced", 7, true)])) == false)
    #expect(verdict(Self.steady(5, [("etcd", 6, true)])) == nil)
    let page = Self.report(["steady-3000/1": Self.steady(1_230, [("etcd", 9, false)])]).readme
    #expect(page.contains("| 1.23 ms | etcd rate not reached |") && page.contains("| 0.51 |"))
    #expect(Self.report(["steady-3000/1": Self.steady(1, [])]).comparisons.last?.goal == "", "cores have no goal")
  }

  @Test("p99 may be 1.5 times the better peer's", arguments: ["steady-30000/1", "distance-20/1"])
  func tails(step: String) {
    for (own, isMet) in [(9, true), (10, false)] {
      let output = Self.steady(own, [("etcd", 9, true), ("nats-synced", 6, true)]).replacing("p50", with: "p99")
      #expect(Self.report([step: output]).comparisons.first?.isMet == isMet)
    }
  }

  @Test("the rate that the tables follow stands beside JetStream's peak")
  func kept() throws {
    for (own, text) in [(100, "100"), (99, "99"), (0, "tables fell behind")] {
      let output = #"{"highest_with_tables":\#(own),"peers":[{"system":"nats","writes_per_second":100}]}"#
      #expect(Self.report(["kept": output]).comparisons.map { [$0.own, $0.peers] } == [[text, "JetStream 100"]])
    }
    let step = try BenchCommand.All.parse(["--only", "kept"]).plan(peers: ["nats"]).last
    #expect(step?.command.contains("--seconds 300 --peer nats") == true)
  }

  @Test("the long run meets its goal only at the goal's rate and length")
  func long() {
    func verdicts(rate: Int = 100_000, seconds: Int = 600, lag: Int = 1_000, memory: Int = 110) -> [Bool?] {
      let run =
        #""rate":\#(rate),"seconds":\#(seconds),"reached":true,"audit_lag_ms_max":\#(lag),"#
        + #""rss_first_minute":100,"rss_last_minute":\#(memory)"#
      return Self.report(["long": #"{"runs":[{\#(run)}]}"#]).comparisons.map(\.isMet)
    }
    #expect(verdicts() == [true, true] && verdicts(lag: 1_001, memory: 111) == [false, false])
    #expect(verdicts(rate: 99_000) == [false, true] && verdicts(seconds: 100) == [false, true])
  }

  @Test("rounds that are measured again replace all earlier rounds")
  func again() {
    var report = Self.report(["market/1": Self.peak(1), "market/2": Self.peak(1), "diff": "{}"])
    report.take(Self.report(["market/1": Self.peak(2)]))
    #expect(report.steps.map(\.name) == ["market/1", "diff"])
  }
}
