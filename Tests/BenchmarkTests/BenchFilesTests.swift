import ArgumentParser
import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import Commands
@testable import Laboratory

@Suite("rialto bench … --csv --svg")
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
    for name in ["replicate", "latency", "stages", "detect", "join", "diff", "engine", "converge"] {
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
    peer.addNull("rate")
    var line = JSONLine()
    line.add("seed", 3)
    line.add("runs", [run, run])
    line.add("peer", peer)
    line.add("goals", [run])
    line.add("good", true)
    #expect(
      line.csv == """
        part,rate,peak_rss,engine_p50_ns,title,seed,good
        runs,5,1 2,7,,,
        runs,5,1 2,7,,,
        peer,,,,"a, ""b\""",,
        whole,,,,,3,true

        """)
  }

  @Test("a result is drawn as the report draws it, with machine, seed and command below")
  func pictures() async throws {
    var report = DetectReport(plan: DetectPlan(nodes: 3, rounds: 1, fault: .pause, overloadSeconds: 0, seed: 77))
    report.rounds = [DetectReport.Round(victim: "n2")]
    report.rounds[0].noticedMicroseconds = 159_000
    let files = try await Self.written { csv, svg in
      try BenchFiles.parse(["--csv", csv, "--svg", svg]).opened()
        .write(report.json, of: BenchCommand.Detect.self, seed: 77)
    }
    #expect(Table(files.csv).values("noticed_ms", of: "rounds") == ["159"])
    for text in ["A member stands still", "1: n2", "time, ms", "seed 77", "rialto ", "Linux", "load before it"] {
      #expect(files.svg.contains(text), "\(text)")
    }
    #expect(!files.svg.contains("A node joins"), "that was not measured")
  }

  @Test("what cannot be written fails before the work")
  func unwritable() throws {
    #expect(throws: CommandError.self) { _ = try BenchFiles.parse(["--csv", "/nowhere/a.csv"]).opened() }
  }

  @Test("files of bench converge are written when everything is measured, repairs included")
  func repairs() async throws {
    let files = try await Self.written { csv, svg in
      let command = try BenchCommand.Converge.parse([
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
