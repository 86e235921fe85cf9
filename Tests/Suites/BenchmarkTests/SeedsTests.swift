import Foundation
import Gossip
import TestSupport
import Testing

@testable import ConvergeBenchmark
@testable import Experiments
@testable import Laboratory
@testable import Plots

@Suite("rialto bench … --seed A..B", .takesTurns)
struct SeedsTests {
  /// The rows of a CSV file without commas in its cells, by the names of their columns.
  private static func rows(of path: String) throws -> [[String: String]] {
    let lines = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").map { line in
      line.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    }
    return lines.dropFirst().map { Dictionary(uniqueKeysWithValues: zip(lines[0], $0)) }
  }

  /// The names in the first column of a page's tables, in rows that also give a meaning.
  private static func defined(in page: String) throws -> Set<String> {
    var names = Set<String>()
    for line in try Repository.text(of: page).components(separatedBy: "\n") where line.hasPrefix("| `") {
      let cells: [String] = line.components(separatedBy: "|")
      if cells.count > 3, cells[2].count > 2 { names.formUnion(cells[1].components(separatedBy: "`")) }
    }
    return names
  }

  private static func table(_ runs: [String]) -> (table: Experiments.Table, results: [JSONTree]) {
    var table = Experiments.Table("Times") { $0["rows"].items }
    table.show("size", "size")
    table.show("rate", "rate")
    table.show("delay_us", "delay", .usAsMs)
    table.show("time_us", "time", .usAsMs)
    table.charts = [
      Chart(picture: "p", title: "t", kind: .curves, x: ["size"], y: ["time_us"], quantity: "time", by: ["rate"])
    ]
    return (table, runs.map { JSONTree(#"{"rows":[\#($0)]}"#) ?? JSONTree.null })
  }

  @Test func aRangeHasEverySeed() {
    #expect(Seeds(argument: "3..6,42")?.values == [3, 4, 5, 6, 42])
    #expect(Seeds(argument: "\(UInt64.max)")?.values == [UInt64.max])
    #expect(Seeds(argument: "1..1000")?.values.count == 1_000)
    for wrong in ["", "1,", "5..3", "1...3", "1.5", "-1", "1,1", "1..3,2", "0..1000", "1..1000,0", "0..\(UInt64.max)"] {
      #expect(Seeds(argument: wrong) == nil, "\(wrong)")
    }
  }

  @Test func intervalsFollowStudentsDistribution() throws {
    // The standard error of 1 to 5 is the square root of 1/2, and t is 2.776.
    let few = try #require(Mean([1, 2, 3, 4, 5]))
    #expect(few.value == 3 && abs((few.margin ?? 0) - 1.963) < 0.001)
    // The standard error of 1 to 101 is the square root of 8.5, and t is 1.984.
    let many = try #require(Mean((1...101).map { Double($0) }))
    #expect(many.value == 51 && abs((many.margin ?? 0) - 5.784) < 0.005)
    #expect(Mean([7])?.margin == nil && Mean([]) == nil)
  }

  @Test func aTableHasMeansAndSaysWhereRunsHadNoValue() {
    let (table, results) = Self.table([
      #"{"size":1,"delay_us":500,"time_us":1000},{"size":2,"delay_us":500,"time_us":4000}"#,
      #"{"size":1,"delay_us":500,"time_us":3000},{"size":2,"delay_us":500,"time_us":null}"#,
    ])
    let lines = table.lines(ofRuns: results.map { (name: "", result: $0) })
    #expect(
      lines.map { $0.split(separator: " ").joined(separator: " ") } == [
        "", "Times", "size time, ms", "1 2.0 ± 12.7", "2 (1 of 2) 4.0 ± ?", "In every run: delay 0.5 ms.",
      ])
  }

  @Test func aSingleRowListsEveryFigure() {
    let (table, results) = Self.table([#"{"delay_us":500,"time_us":1000}"#, #"{"delay_us":500,"time_us":3000}"#])
    let lines = table.lines(ofRuns: results.map { (name: "", result: $0) })
    let words: [String] = lines.map { $0.split(separator: " ").joined(separator: " ") }
    #expect(words == ["", "Times", "delay, ms 0.5", "time, ms 2.0 ± 12.7"])
  }

  @Test func runsWithDifferentRowsAreNotAveraged() {
    let (table, results) = Self.table([#"{"size":1,"time_us":1000}"#, ""])
    let lines = table.lines(ofRuns: [("seed 1", results[0]), ("seed 2", results[1])])
    #expect(lines.count == 4 && lines[3].hasPrefix("seed 1") && table.panels(ofRuns: results).isEmpty)
  }

  @Test func eachSettingHasACurveWithErrorBars() throws {
    func run(_ time: Int) -> String {
      let settings: [(size: Int, rate: Int)] = [(1, 5), (1, 50), (2, 5), (2, 50)]
      return settings.map { #"{"size":\#($0.size),"rate":\#($0.rate),"time_us":\#(time * $0.size)}"# }
        .joined(separator: ",")
    }
    let (table, results) = Self.table([run(1_000), run(3_000)])
    let panel = try #require(table.panels(ofRuns: results).first?.panel)
    #expect(panel.series.map(\.name) == ["rate 5", "rate 50"])
    #expect(panel.series[1].places == [1, 2] && panel.series[1].values == [2, 4])
    #expect(panel.series[1].margins == [12.706, 25.412])
    let svg = Figure("", [panel], footer: []).svg
    #expect(svg.ranges(of: "class=\"interval\"").count == 4 && svg.contains(">30</text>"), "the axis reaches 29.4")
    let single = try #require(table.panels(results[0]).first?.panel)
    #expect(!Figure("", [single], footer: []).svg.contains("interval"))
  }

  @Test func eachRunIsARowThatItsSeedRepeats() async throws {
    let directory = try TemporaryDirectory()
    let (csv, svg) = (directory.path + "/a.csv", directory.path + "/a.svg")
    let command = ["bench", "converge", "--nodes", "9", "--loss", "0,5", "--entries", "20", "--csv", csv]
    let outcome = try await rialto(command + ["--seed", "1..2,7", "--svg", svg])
    try #require(outcome.code == 0, "\(outcome)")
    #expect(outcome.output.contains("seeds 1..2,7") && outcome.output.contains(" ± "))
    #expect(try String(contentsOfFile: svg, encoding: .utf8).contains("class=\"interval\""))
    let rows = try Self.rows(of: csv)
    #expect(rows.map { $0["seed"] ?? "" } == ["1", "1", "2", "2", "7", "7"])
    #expect(Set(rows.map { $0["result"] ?? "" }).count == 6)
    try #require(try await rialto(command + ["--seed", "7"]).code == 0)
    let alone = try Self.rows(of: csv)
    for column in ["seed", "result", "p99_us"] { #expect(alone[1][column] == rows[5][column], "\(column)") }
    let json = try #require(JSONTree(try await rialto(command + ["--seed", "2,1", "--json"]).output))
    #expect(json["runs"].items.map { $0["seed"].literal } == ["2", "1"] && json["good"].integer == 1)
  }

  @Test func distantNodesCorrectMoreAnswersAndLater() async throws {
    let directory = try TemporaryDirectory()
    let csv = directory.path + "/a.csv"
    let outcome = try await rialto(
      "bench", "scale", "--members", "3", "--rate", "300", "--delay-us", "1000,20000", "--seed", "1,2", "--csv", csv)
    try #require(outcome.code == 0, "\(outcome)")
    let rows = try Self.rows(of: csv)
    try #require(
      rows.map { "\($0["seed"] ?? "") \($0["delay_us"] ?? "")" } == ["1 1000", "1 20000", "2 1000", "2 20000"])
    func number(_ row: Int, _ column: String) -> Int { Int(rows[row][column] ?? "") ?? 0 }
    for column in ["corrected_per_million", "correction_p50_us"] {
      #expect(number(0, column) < number(1, column) && number(2, column) < number(3, column), "\(column)")
    }
    let share = number(1, "corrected_answers") * 1_000_000 / max(1, number(1, "tentative_answers"))
    #expect(number(1, "corrected_per_million") == share && share < 1_000_000)
    #expect(number(1, "frames_batch") > 0 && number(1, "bytes_batch") > 0)
  }

  @Test func theManualDefinesEveryColumn() throws {
    let defined = try Self.defined(in: "docs/reference/columns.md")
    let declared: [String] = ConvergeReport.fields.keys + ScaleReport.fields.keys
    let nested = ["part", "frames_by_kind_KIND", "frames_KIND", "bytes_KIND", "workload_FIELD"]
    let lacking = (declared + nested).filter { !defined.contains($0) }
    #expect(declared.count > 100 && lacking.isEmpty, "docs/reference/columns.md lacks \(lacking)")
    #expect(PeerMessage.Kind.allCases.allSatisfy { defined.contains($0.name) })
    let workload = ConvergeReport(machine: .here(), command: "", seed: 1, isChecked: false).workload
    let fields = try Self.defined(in: "docs/internals/laboratory.md")
    for member in workload.json.members { #expect(fields.contains(member.key), "\(member.key)") }
  }
}
