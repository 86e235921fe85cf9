import ArgumentParser
import CommandSupport
import Formats
import Measuring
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

  /// Runs a benchmark that takes a single seed.
  package func report<Report: BenchReport>(
    seed: UInt64, isStrict: Bool = false, _ measure: () async throws -> Report
  ) async throws {
    try await report(seeds: Seeds(integerLiteral: seed), isStrict: isStrict) { _ in try await measure() }
  }

  /// Runs a benchmark for each seed, writes its files and prints its result. A file that cannot be written fails before
  /// the first run.
  /// - Parameter isStrict: makes a missed goal a failure.
  /// - Throws: `ExitCode.notGood` if the result is not good, or after printing a `BenchFailure`.
  package func report<Report: BenchReport>(
    seeds: Seeds, isStrict: Bool = false, _ measure: (_ seed: UInt64) async throws -> Report
  ) async throws {
    try OutputPaths.check(["--csv": csv, "--svg": svg])
    let (table, picture) = (try csv.map { try OutputFile($0) }, try svg.map { try OutputFile($0) })
    var step = BenchStepResult(name: "", command: Program.commandLine, loadHundredths: Machine.loadHundredths())
    if !Machine.here().isOptimised { Output.note("this is a debug build: its figures say nothing") }
    var hasFailed = true
    defer { NodeLogs.keepIfNeeded(hasFailed: hasFailed) }
    var reports = SeededReports<Report>(seeds)
    do {
      for (index, seed) in seeds.values.enumerated() {
        if seeds.values.count > 1 { Output.note("seed \(seed) (\(index + 1) of \(seeds.values.count))") }
        let report = try await measure(seed)
        reports.add(report, seed: seed)
      }
    } catch let failure as BenchFailure {
      Output.errorLine(failure)
      throw ExitCode.notGood
    } catch let interruption as ExitCode {
      hasFailed = false
      throw interruption
    }
    step.output = reports.json.text
    try table?.commit(reports.csv)
    try picture?.commit(reports.svg(step))
    (json ? [step.output] : reports.lines).forEach(Output.result)
    for failure in reports.failures { Output.errorLine(failure) }
    hasFailed = !reports.isGood || isStrict && !reports.meetsGoals
    if hasFailed { throw ExitCode.notGood }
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

  var csv: String { Self.csv(rows) }

  /// The rows of several reports. It leaves out their rows `whole`, so that each row is a run.
  static func csv(ofRuns reports: [JSONLine]) -> String {
    csv(reports.map(\.rows).flatMap { rows -> [[Cell]] in rows.count > 1 ? Array(rows.dropLast()) : rows })
  }

  /// One row for each object, with its key in the column `part`, and with the seed. The last row, `whole`, has the
  /// remaining members.
  private var rows: [[Cell]] {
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
    let seed = whole.filter { $0.name == "seed" }
    return (rows + [whole]).map { row -> [Cell] in
      row.contains { $0.name == "seed" } ? row : [row[0]] + seed + Array(row.dropFirst())
    }
  }

  private static func csv(_ rows: [[Cell]]) -> String {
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
