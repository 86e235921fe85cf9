import ArgumentParser
import CommandSupport
import Formats
import Measuring
import Plots
import RialtoClient

/// The options that say how a benchmark reports its result.
package struct BenchOutput: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Write the figures of --json to this file: one row for each measurement, with the same names.",
      valueName: "file"))
  var csv: String?
  @Option(help: ArgumentHelp("Draw the result to this file.", valueName: "file")) var svg: String?
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  package init() {}

  /// Runs a benchmark, writes its files and prints its result. A file that cannot be written fails before the run.
  /// - Parameter isStrict: makes a missed goal a failure.
  /// - Throws: `ExitCode.notGood` if the result is not good, or after printing a `BenchFailure`.
  package func report<Report: BenchReport>(
    seed: UInt64, isStrict: Bool = false, _ measure: () async throws -> Report
  ) async throws {
    try OutputPaths.check(["--csv": csv, "--svg": svg])
    let (table, picture) = (try csv.map { try OutputFile($0) }, try svg.map { try OutputFile($0) })
    var step = BenchStepResult(name: "", command: Program.commandLine, loadHundredths: Machine.loadHundredths())
    if !Machine.here().isOptimised { Output.note("this is a debug build: its figures say nothing") }
    var hasFailed = true
    defer { NodeLogs.keepIfNeeded(hasFailed: hasFailed) }
    let report: Report
    do {
      report = try await measure()
    } catch let failure as BenchFailure {
      Output.errorLine(failure)
      throw ExitCode.notGood
    } catch let interruption as ExitCode {
      hasFailed = false
      throw interruption
    }
    let result = report.json
    step.output = result.text
    try table?.commit(result.csv)
    try picture?.commit(report.ownPicture ?? Self.figure(Report.fields.tables, step, seed: seed).svg)
    (json ? [step.output] : report.lines).forEach(Output.result)
    for failure in report.failures { Output.errorLine(failure) }
    hasFailed = !report.isGood || isStrict && !report.goals.allSatisfy(\.isMet)
    if hasFailed { throw ExitCode.notGood }
  }

  private static func figure(_ tables: [Table], _ step: BenchStepResult, seed: UInt64) -> Figure {
    let panels = tables.flatMap { $0.panels(JSONTree(step.output) ?? .null) }.map(\.panel)
    let title = panels.isEmpty ? "Nothing was measured" : "rialto bench \(step.benchmark)"
    return Figure(title, panels, footer: [step].footer(machine: .here(), seed: seed))
  }
}

extension OutputFile {
  package func commit(_ text: String) throws {
    try write(Array(text.utf8))
    try commit()
  }
}

extension JSONLine {
  /// Members that hold no measurement.
  private static let notMeasured: Set<String> = ["goals", "failures", "wrong", "machine"]

  /// One row for each object, with its key in the column `part`. The last row, `whole`, has the remaining members.
  var csv: String {
    var rows: [[Cell]] = []
    var whole = [Cell(name: "part", text: "whole")]
    for (key, value) in members where !Self.notMeasured.contains(key) {
      let part = Cell(name: "part", text: key)
      switch value {
      case .objects(let items): rows += items.map { [part] + $0.cells }
      case .object(let item) where key == "workload":
        whole += item.cells.map { Cell(name: "workload_" + $0.name, text: $0.text) }
      case .object(let item): rows.append([part] + item.cells)
      case .text, .texts, .raw: whole.append(Cell(name: key, text: value.cell))
      }
    }
    rows.append(whole)
    var columns: [String] = []
    for cell in rows.joined() where !columns.contains(cell.name) { columns.append(cell.name) }
    let cells = rows.map { row in columns.map { name in row.first { $0.name == name }?.text ?? "" } }
    return ([columns] + cells).map { $0.map(\.csvField).joined(separator: ",") + "\n" }.joined()
  }

  private struct Cell {
    var name: String
    var text: String
  }

  /// The cells of one row. Nested objects become prefixed columns; nested lists of objects are left out.
  private var cells: [Cell] {
    members.flatMap { key, value -> [Cell] in
      switch value {
      case .objects: []
      case .object(let item): item.cells.map { Cell(name: "\(key)_\($0.name)", text: $0.text) }
      case .text, .texts, .raw: [Cell(name: key, text: value.cell)]
      }
    }
  }
}
