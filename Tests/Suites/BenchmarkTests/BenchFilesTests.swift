import ArgumentParser
import Formats
import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import ConvergeBenchmark
@testable import Experiments
@testable import Laboratory

@Suite("rialto bench … --csv --svg", .takesTurns)
struct BenchFilesTests {
  /// Of a table without line feeds in cells or commas in what is asked for.
  private struct Table {
    let columns: [String]
    let rows: [[String]]

    init(_ csv: String) {
      let lines = csv.split(separator: "\n").map {
        $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
      }
      columns = lines.first ?? []
      rows = Array(lines.dropFirst())
    }

    func values(_ column: String, of part: String) -> [String] {
      guard let index = columns.firstIndex(of: column) else { return [] }
      return rows.filter { $0.first == part }.map { $0[index] }
    }
  }

  private static func written(
    _ work: (_ csv: String, _ svg: String) async throws -> Void
  ) async throws -> (
    csv: String, svg: String
  ) {
    let directory = try TemporaryDirectory()
    let (csv, svg) = (directory.path + "/a.csv", directory.path + "/a.svg")
    try await work(csv, svg)
    return (try String(contentsOfFile: csv, encoding: .utf8), try String(contentsOfFile: svg, encoding: .utf8))
  }

  @Test("every command that measures has both options")
  func everyCommand() throws {
    for name in [
      "replicate", "sick", "join", "diff", "engine", "converge", "http", "soak", "scale", "baselines", "features",
    ] {
      #expect(throws: Never.self, "\(name)") {
        try BenchCommand.parseAsRoot([name, "--csv", "a.csv", "--svg", "a.svg"])
      }
    }
  }

  @Test("a row each thing that was measured; a cell is what it is, whatever is in it")
  func rows() {
    var percentiles = JSONLine()
    percentiles.add("p50_ns", 7)
    var run = JSONLine()
    run.add("rate", 5)
    run.add("peak_rss", ["1", "2"])
    run.add("engine", percentiles)
    run.add("runs", [percentiles])
    var peer = JSONLine()
    peer.add("title", "a, \"b\"")
    peer.add("rate", json: nil)
    var line = JSONLine()
    line.add("seed", 3)
    line.add("runs", [run, run])
    line.add("peer", peer)
    line.add("goals", [run])
    line.add("good", true)
    #expect(
      line.csv == """
        part,seed,rate,peak_rss,engine_p50_ns,title,good
        runs,3,5,1 2,7,,
        runs,3,5,1 2,7,,
        peer,3,,,,"a, ""b\""",
        whole,3,,,,,true

        """)
  }

  @Test("one declaration of a field gives its JSON, its cell, its Markdown, its bars and its line of help")
  func fields() throws {
    let fields = Fields<[Int]>(Experiments.Table("", isTransposed: true) { [$0] }) { fields in
      fields.add("seed", "seed", .text) { _ in UInt64.max }
      fields.add("absent", "absent", isOptional: true) { _ in nil }
      fields.list("runs", "Runs", of: { $0 }) { fields in
        fields.table.show("#", "run")
        fields.add("time_us", "time", .usAsMs, help: "until it is final") { $0 }
        fields.add("unknown", "unknown") { _ in nil }
        fields.table.charts = [Chart(picture: "p", title: "t", x: ["#"], y: ["time_us"], quantity: "time")]
      }
    }
    let json = fields.json([1_234_567]).text
    #expect(json == #"{"seed":18446744073709551615,"runs":[{"time_us":1234567,"unknown":null}]}"#)
    let result = try #require(JSONTree(json))
    #expect(
      fields.tables.flatMap { $0.lines(result) } == [
        "", "Runs", "run  time, ms", "  1   1,234.5", "", "seed  18446744073709551615",
      ])
    let runs = fields.tables[0]
    #expect(runs.markdown([("a", result), ("b", result)])[1].hasSuffix("| a | 1 | 1,234.5 |\n| b | 1 | 1,234.5 |"))
    let panel = try #require(runs.panels(result).first?.panel)
    #expect(panel.y == "time, ms" && panel.categories == ["1"] && panel.series[0].values == [1_234.567])
    #expect(fields.help.contains("\n    time_us                 until it is final\n"))
  }

  @Test("a result is drawn as the report draws it, with machine, seed and command below")
  func pictures() async throws {
    var report = SickReport(plan: try BenchCommand.Sick.parse(["--fault", "stop", "--seed", "77"]))
    report.runs = [SickReport.Run(fault: .stop, victim: .rialto, round: 1, gap: 159_000)]
    let files = try await Self.written { csv, svg in
      try await BenchOutput.parse(["--csv", csv, "--svg", svg]).report(seed: 77) { report }
    }
    #expect(Table(files.csv).values("gap_ms", of: "faults") == ["159"])
    // The caption has the arguments of this process, so it may wrap at any word.
    let unwrapped = files.svg.replacing(#/\s*</text>\s*<text[^>]*>\s*/#, with: " ")
    for text in ["The longest gap", "stop", "time, ms", "seed 77", "rialto ", "Linux", "load average"] {
      #expect(unwrapped.contains(text), "\(text)")
    }
    #expect(!files.svg.contains("A node joins"), "that was not measured")
  }

  @Test("what cannot be written fails before the work")
  func unwritable() async throws {
    let output = try BenchOutput.parse(["--csv", "/nowhere/a.csv"])
    let error = await #expect(throws: CommandError.self) {
      try await output.report(seed: 1) { () -> SickReport in
        Issue.record("the work began")
        throw CancellationError()
      }
    }
    #expect(error?.message == "cannot write /nowhere/a.csv: No such file or directory")
  }

  @Test("files of bench converge are written when everything is measured, repairs included")
  func repairs() async throws {
    let files = try await Self.written { csv, svg in
      let command = try ConvergeCommand.parse([
        "--nodes", "2,3", "--entries", "3", "--repair", "--csv", csv, "--svg", svg,
      ])
      try await command.run()
    }
    let table = Table(files.csv)
    #expect(table.values("missing", of: "repairs") == ["1", "1000", "1000000"])
    #expect(table.values("nodes", of: "points") == ["2", "3"])
    let result = try #require(table.values("result", of: "whole").first)
    #expect(result.count == 64 && files.svg.contains("result \(result)"), "the hash that is printed")
  }
}
