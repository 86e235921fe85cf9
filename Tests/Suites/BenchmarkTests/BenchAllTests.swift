import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Experiments
@testable import Laboratory
@testable import Plots
@testable import Workloads

@Suite("rialto bench all", .takesTurns)
struct BenchAllTests {
  private static let machine = Machine(
    processor: "Some <CPU>", processors: 2, memoryBytes: 8 << 30, kernel: "6.1-test", architecture: "x86_64",
    isOptimised: true)

  /// What commands print, shortened.
  private static let outputs: [String: String] = [
    "replicate": """
    {"nodes":3,"runs":[{"rate":0,"orders_per_second":900000,"final_us_p50":100000,"final_us_p99":160000,\
    "final_us_p999":170000,"final_us_max":180000,"accepted_us_p50":5000,"accepted_us_p99":6000,\
    "accepted_us_p999":7000,"accepted_us_max":8000,"cpu_ns_per_order":1960,"peak_rss":["1048576"],"audit_lag":["7"]}],\
    "peers":[{"system":"nats","title":"NATS | R3","writes_per_second":112000,"cpu_ns_per_write":12400,\
    "per_rialto":803}],"book_hash":"aabbccddeeff00112233","good":true}
    """,
    "diff": """
    {"scale":[{"entries":"10000","exchanges_max":19,"bytes_max":5819,"ms_max":6},\
    {"entries":"100000","exchanges_max":21,"bytes_max":7614,"ms_max":42}],"kinds":[],"good":true}
    """,
  ]

  /// What `bench converge` prints of a simulation, shortened.
  private static func points(_ points: [(nodes: Int, loss: Int, late: Int)]) -> String {
    let texts = points.map { point in
      """
      {"nodes":\(point.nodes),"loss_per_million":\(point.loss),"p99_us":\(point.late),"round_us":100000,"p99_rounds":2,\
      "copies_percent":\(100 + point.nodes / 10),"bytes_percent":131,"missing":0,"topology":"full","fanout":3}
      """
    }
    return "{\"points\":[\(texts.joined(separator: ","))],\"good\":true}"
  }

  private static func report(
    failing: [String: String] = [:], adding: [String: String] = [:], isQuick: Bool = true
  ) -> AllReport {
    let plan = BenchStep.plan(isQuick: isQuick, seed: 5, peers: ["nats"])
    return AllReport(
      machine: machine, command: "rialto bench all --quick --seed 5", seed: 5, isQuick: true,
      steps: plan.map { step in
        BenchStepResult(
          name: step.name, command: step.command, exitCode: failing[step.name] == nil ? 0 : 1, seconds: 3,
          loadHundredths: 142, error: failing[step.name], output: adding[step.name] ?? outputs[step.name] ?? "")
      })
  }

  // MARK: Arguments

  @Test("arguments that make no sense are refused, and the error says why")
  func arguments() throws {
    let all = try BenchCommand.All.parse(["--quick", "--out", "x", "--seed", "3", "--only", "diff"])
    #expect(all.quick && all.out == "x" && all.seed == 3 && all.only == ["diff"])
    for (wrong, words) in [
      (["--only", "everything"], "not one of latency"), (["--out", ""], "directory"), (["--seed", "-1"], "--seed"),
      (["--from", "a.json", "--quick"], "--from runs nothing"), (["more"], "more"),
      (["--before", "/nowhere/rialto"], "not a program"), (["--before", "/"], "not a program"),
      (["--rounds", "0"], "--rounds"), (["--long", "0"], "--long"), (["--from", "a", "--rounds", "1"], "runs nothing"),
    ] {
      let error = #expect(throws: (any Error).self, "\(wrong)") { try BenchCommand.All.parse(wrong) }
      #expect(BenchCommand.All.message(for: try #require(error)).contains(words), "\(wrong)")
    }
  }

  @Test("every command of both plans can be parsed, has the seed, and leaves out peers that are not there")
  func plans() throws {
    for isQuick in [false, true] {
      for peers: Set<String> in [[], ["nats", "nats-synced", "redis", "etcd"]] {
        let plan = BenchStep.plan(isQuick: isQuick, seed: 77, peers: peers, comparison: .init(longRate: 5))
        #expect(Set(plan.map(\.name)).count == plan.count)
        for step in plan {
          let root: any ParsableCommand.Type = step.arguments[0] == "bench" ? BenchCommand.self : ClusterCommand.self
          #expect(throws: Never.self, "\(step.command)") { try root.parseAsRoot(Array(step.arguments.dropFirst())) }
          #expect(step.command.hasPrefix("rialto ") && step.command.contains("--seed 77"), "\(step.command)")
        }
        #expect(plan.contains { $0.command.contains("--peer redis") } == peers.contains("redis"))
        #expect(plan.contains { $0.command.contains("--skip etcd") } == !peers.contains("etcd"))
      }
    }
  }

  @Test("every step has one section on the page")
  func sections() {
    let groups = Set(BenchStep.plan(isQuick: false, seed: 1, peers: [], comparison: .whole).map(\.group))
    let compared = ComparisonPlan.groups
    #expect((AllReport.sections.flatMap(\.steps) + compared).sorted() == groups.sorted())
  }

  // MARK: Report

  @Test("every picture names its axes, machine, command and seed, and is on the page")
  func pictures() throws {
    let report = Self.report()
    let files = report.files()
    let drawn = files.filter { $0.name.hasSuffix(".svg") }
    #expect(
      drawn.map(\.name).sorted() == ["diff.svg", "latency-and-rate.svg", "throughput.svg"])
    let page = try #require(files.first { $0.name == "README.md" }?.text)
    for file in drawn {
      for text in ["rialto bench ", "--seed 5", "Some &lt;CPU&gt;", "6.1-test", "seed 5", "load average 1.42"] {
        #expect(file.text.contains(text), "\(file.name): \(text)")
      }
      #expect(page.contains("](\(file.name))"), "\(file.name)")
    }
    for item in AllReport.sections.flatMap(report.figures) {
      for panel in item.figure.panels { #expect(!panel.x.isEmpty && !panel.y.isEmpty && !panel.title.isEmpty) }
    }
    #expect(page.contains("| nats | 112,000 | 12,400 | 8.03 | NATS \\| R3 |") && page.contains("Some &lt;CPU&gt;"))
    #expect(page.contains("Nothing was measured"), "most commands printed nothing here")
  }

  @Test("the random market is a figure of its own, and each command has its workload beside it")
  func workloads() {
    let cluster = #"{"entries_per_second":170000,"orders_per_second":94000,"workload":{"text":"random order flow: a"}}"#
    let replicate = #"{"runs":[{"rate":0,"orders_per_second":9,"tables_kept_up":false}],"workload":{"text":"b"}}"#
    let report = Self.report(adding: ["cluster": cluster, "replicate": replicate])
    #expect(
      report.readme.contains(
        "`rialto cluster run --nodes 3 --seconds 3 --pace tables --seed 5 --json`<br>Workload: random order flow: a."))
    #expect(report.readme.contains("| 170,000 | 94,000 |"))
    #expect(report.readme.contains("<br>Workload: b."))
    #expect(report.files().contains { $0.name == "throughput.svg" && $0.text.contains("workload: b") })
  }

  @Test("a command that fails is a line with its error; what it measured is shown all the same")
  func failures() throws {
    let good = Self.report()
    #expect(good.readme.contains("commands passed") && !good.readme.contains("failed"))
    let report = Self.report(failing: ["diff": "exit code 1: a <b> | c", "engine": "ended after 150 s"])
    let page = report.readme
    #expect(page.contains("2 of \(report.steps.count) commands failed"))
    #expect(page.contains("--json`: exit code 1: a &lt;b&gt; \\| c") && page.contains("--json`: ended after 150 s"))
    #expect(page.contains("](diff.svg)"))
    let object = try #require(
      try JSONSerialization.jsonObject(with: Data(report.json(path: "p").text.utf8)) as? [String: Any])
    #expect(object["good"] as? Bool == false && (object["steps"] as? [Any])?.count == report.steps.count)
  }

  @Test("a report is written again from its results, byte for byte; other files are refused")
  func again() throws {
    let report = Self.report(failing: ["real": "interrupted"])
    let results = try #require(report.files().first { $0.name == "results.json" }?.text)
    let again = try AllReport(results: results)
    #expect(again.readme == report.readme)
    #expect(again.files() == report.files())
    for wrong in ["", "[]", "{}", "{\"seed\":1}"] {
      #expect(throws: CommandError.self, "\(wrong)") { _ = try AllReport(results: wrong) }
    }
  }

  /// The pictures that a page shows.
  private static func links(_ page: String) -> [String] {
    page.matches(of: /!\[[^\]]*\]\(([^)]+)\)/).map { String($0.1) }
  }

  @Test("written elsewhere, a report brings the pictures that commands drew; one that is missing is named, not linked")
  func elsewhere() async throws {
    let scratch = try TemporaryDirectory()
    let directory = scratch.path
    try FileManager.default.createDirectory(atPath: directory + "/old", withIntermediateDirectories: true)
    let spread = Self.points([(25, 0, 130_000)])
    let report = Self.report(adding: ["spread": spread, "loss": spread])
    for (name, text) in report.files().map({ ($0.name, $0.text) }) + [("spread.svg", "<svg/>")] {
      try text.write(toFile: "\(directory)/old/\(name)", atomically: true, encoding: .utf8)
    }
    try await BenchCommand.All.parse(["--from", directory + "/old/results.json", "--out", directory + "/new"]).run()
    let page = try String(contentsOfFile: directory + "/new/README.md", encoding: .utf8)
    #expect(Self.links(page).contains("spread.svg") && Self.links(page).contains("throughput.svg"))
    for name in Self.links(page) {
      #expect(FileManager.default.fileExists(atPath: "\(directory)/new/\(name)"), "\(name)")
    }
    #expect(page.contains("`loss.svg`, is missing"))
  }

  @Test("what is measured again takes its place in the report that is there; the rest stays, and the page says so")
  func partly() throws {
    var old = Self.report()
    let names = old.steps.map(\.name)
    old.steps.removeAll { $0.name == "join" }
    for index in old.steps.indices { old.steps[index].began = "2030-01-02T03:04:05Z" }
    #expect(!old.readme.contains("several runs"))
    var later = AllReport(
      machine: Self.machine, command: "rialto bench all --only diff", seed: 5, isQuick: true,
      steps: ["diff", "join", "real"].map {
        BenchStepResult(
          name: $0, command: "rialto bench \($0) --again", began: "2031-01-02T03:04:05Z", exitCode: 0, seconds: 1,
          loadHundredths: 7, error: $0 == "real" ? "interrupted" : nil, output: "{}")
      })
    #expect(old.isComparable(with: later))
    old.merge(later)
    #expect(old.steps.map(\.name) == names)
    let again = try AllReport(results: old.json(path: nil).text)
    let page = again.readme
    #expect(page.contains("several runs") && page.contains("`rialto bench all --only diff`"))
    #expect(page.contains("All \(names.count) commands passed"))
    #expect(page.contains("rialto bench diff --again") && page.contains("rialto bench join --again"))
    #expect(!page.contains("rialto bench real --again"), "it was interrupted")
    #expect(again.steps.count { $0.began == "2030-01-02T03:04:05Z" } == names.count - 2)
    #expect(again.steps.count { $0.began == "2031-01-02T03:04:05Z" } == 2)
    later = AllReport(machine: Self.machine, command: "", seed: 6, isQuick: true, steps: [])
    #expect(!old.isComparable(with: later), "another seed")
  }

  @Test("the page shows every table that a section names, and so each comparison with a peer")
  func comparisons() throws {
    let report = try AllReport(file: Repository.url("Benchmarks/Report/results.json").path)
    let page = report.readme
    for title in AllReport.sections.flatMap(\.tables) { #expect(page.contains("**\(title)**"), "\(title)") }
    for peer in ["| redis |", "| etcd |", "| nats-synced |", "| Serf |", "| C++ |", "| etcd-follower |", "**nginx"] {
      #expect(page.contains(peer), "\(peer)")
    }
  }

  @Test("the committed results are those of a whole run's commands")
  func committedCommands() throws {
    let report = try AllReport(file: Repository.url("Benchmarks/Report/results.json").path)
    let plan = BenchStep.plan(isQuick: false, seed: 1, peers: ["nats", "nats-synced", "redis", "etcd", "nginx"])
    #expect(report.steps.map(\.command) == plan.map(\.command))
  }

  @Test("the committed report is what its results give, and names no goal and no earlier binary")
  func committed() throws {
    var report = try AllReport(file: Repository.url("Benchmarks/Report/results.json").path)
    report.pictures = Set(report.steps.compactMap(\.picture))
    for file in report.files() {
      let isCurrent = try Repository.text(of: "Benchmarks/Report/" + file.name) == file.text
      #expect(
        isCurrent, "\(file.name): run rialto bench all --from Benchmarks/Report/results.json --out Benchmarks/Report")
      guard file.name != "results.json" else { continue }
      for word in ["goal", "missed", "BEFORE", "earlier binary"] { #expect(!file.text.contains(word), "\(file.name)") }
    }
  }

  @Test("what a command said itself is why it failed")
  func errors() {
    typealias Ended = BenchStepRunner.Ended
    func error(_ ended: Ended) -> String? { BenchStepRunner.error(ended, secondsMax: 9) }
    #expect(error(Ended(exitCode: 0, output: "{}", messages: "error: x")) == nil)
    #expect(error(Ended(exitCode: 0, output: "", messages: "")) == "it printed nothing")
    #expect(error(Ended(exitCode: 1, output: "{}", messages: "a\nerror: b\nerror: c\n")) == "exit code 1: b; c")
    #expect(error(Ended(exitCode: nil, output: "", messages: "")) == "ended by a signal")
    #expect(error(Ended(exitCode: 0, isLate: true, output: "{}", messages: "")) == "ended after 9 s")
    #expect(error(Ended(exitCode: 0, isInterrupted: true, output: "{}", messages: "")) == "interrupted")
  }
}
