import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory

@Suite("Throughput and latency in the report of rialto bench all", .takesTurns)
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
    let page = report.readme
    #expect(page.contains("| workload | Rialto | Rialto, earlier binary | JetStream | nginx |"))
    #expect(page.contains("| market, peak | 600 | 250 | 200 |  |"))
    #expect(page.contains("| market with balances, peak | 499 |  |  |  |"))
    #expect(page.contains("| signed orders over HTTP | 24 |  |  | **100** |"))
    #expect(Self.report(["market/1": Self.peak(5)]).readme.contains("| workload | Rialto |\n"))
    #expect(Self.report(["diff": "{}"]).comparisonParagraphs.isEmpty)
  }

  @Test("the earlier binary has a column in throughput and in latency")
  func earlier() {
    let page = Self.report([
      "paced/1": #"{"entries_per_second":150,"final_us_p50":2000}"#,
      "paced-before/1": #"{"entries_per_second":100,"final_us_p50":1000}"#,
    ]).readme
    #expect(page.contains("| single account, sustained | 150 | 100 |"))
    #expect(page.contains("| single account, sustained | 2.00 | 1.00 |"))
  }

  @Test("a peer that is ahead at a steady rate is bold")
  func steadyRates() {
    let page = Self.report([
      "steady-200/1": Self.steady(3_000, [("etcd", 2_000, true), ("nats-synced", 3_000, true)]),
      "steady-3000/1": Self.steady(4_000, [("etcd", 1_000, true), ("nats-synced", 9, false)]),
      "steady-30000/1": Self.steady(5, reached: false, [("etcd", 9_000, true)]),
    ]).readme
    #expect(page.contains("| market at 200 operations per second | 3.00 | **2.00** | 3.00 |"))
    #expect(page.contains("| 4.00 | **1.00** | rate not reached |") && page.contains("| 0.51 |"))
    #expect(page.contains("| rate not reached | **9.00** |  |"))
  }

  @Test("sustained throughput stands beside JetStream's peak")
  func kept() throws {
    for (own, cells) in [(100, "100 | 100"), (99, "99 | **100**"), (0, "order history lagged | **100**")] {
      let output = #"{"highest_with_tables":\#(own),"peers":[{"system":"nats","writes_per_second":100}]}"#
      #expect(Self.report(["kept": output]).readme.contains("| market, sustained | \(cells) |"))
    }
    let step = try BenchCommand.All.parse(["--only", "kept"]).plan(peers: ["nats"]).last
    #expect(step?.command.contains("--seconds 300 --peer nats") == true)
  }

  @Test("the long run gives its lag and its memory")
  func long() {
    let run =
      #""rate":100000,"seconds":600,"reached":true,"audit_lag_ms_max":1001,"#
      + #""rss_first_minute":1048576,"rss_last_minute":2097152"#
    let page = Self.report(["long": #"{"runs":[{\#(run)}]}"#]).readme
    #expect(page.contains("for 600 s at 100,000 operations per second. Order history lagged by at most 1,001 ms."))
    #expect(page.contains("1 MiB in the first minute, and 2 MiB in the last"))
  }

  @Test("rounds that are measured again replace all earlier rounds")
  func again() {
    var report = Self.report(["market/1": Self.peak(1), "market/2": Self.peak(1), "diff": "{}"])
    report.merge(Self.report(["market/1": Self.peak(2)]))
    #expect(report.steps.map(\.name) == ["market/1", "diff"])
  }
}
