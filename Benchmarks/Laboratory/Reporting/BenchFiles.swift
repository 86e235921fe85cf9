import ArgumentParser
import Commands
import EngineBenchmark
import Plots
import RialtoClient
import Storage
import Workloads

/// Files that a benchmark writes beside what it prints: the same two options for each.
struct BenchFiles: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Write the figures of --json to this file: a row for each thing that was measured, columns named as there.",
      valueName: "file"))
  var csv: String?
  @Option(help: ArgumentHelp("Draw the result to this file.", valueName: "file")) var svg: String?

  /// Where a benchmark keeps its files unless it is told; removed at its end.
  static let temporary = ScratchPlace.path("rialto-bench")

  /// The directory that was given, or the usual one; says so if nothing is ever written to a disk there.
  static func place(_ given: String?) -> String {
    let path = given ?? temporary
    ScratchPlace.warnIfInMemory(path)
    return path
  }

  /// Before the work: what cannot be written fails here rather than after it.
  func opened(inputs: [String] = []) throws -> Opened {
    try OutputPaths.check(["--csv": csv, "--svg": svg], inputs: inputs)
    return Opened(
      csv: try csv.map { try AtomicFile($0) }, svg: try svg.map { try AtomicFile($0) },
      loadHundredths: BenchStepRunner.loadHundredths())
  }

  struct Opened {
    fileprivate let csv: AtomicFile?
    fileprivate let svg: AtomicFile?
    fileprivate let loadHundredths: Int

    /// Writes the files and prints the result, each with its workload.
    /// - Parameter svg: of a command that draws more than its result tells.
    func tell(
      _ result: JSONLine, _ lines: [String], _ workload: Workload, asJSON isJSON: Bool,
      of command: any ParsableCommand.Type, seed: UInt64, svg: (() -> String)? = nil
    ) throws {
      var result = result
      result.add("workload", workload.json)
      if let svg { try write(result, svg: svg()) } else { try write(result, of: command, seed: seed) }
      (isJSON ? [result.text] : workload.lines + lines).forEach(Output.result)
    }

    /// Draws what the report of `bench all` has of that command.
    func write(_ result: JSONLine, of command: any ParsableCommand.Type, seed: UInt64) throws {
      try write(result, svg: picture(result.text, command.configuration.commandName ?? "", seed))
    }

    private func write(_ result: JSONLine, svg picture: @autoclosure () -> String) throws {
      try csv?.write(Array(result.csv.utf8))
      try csv?.commit()
      guard let svg else { return }
      try svg.write(Array(picture().utf8))
      try svg.commit()
    }

    private func picture(_ result: String, _ name: String, _ seed: UInt64) -> String {
      let step = BenchStepResult(
        name: name, command: Program.commandLine, exitCode: 0, seconds: 0, loadHundredths: loadHundredths,
        output: result)
      let report = AllReport(machine: .here(), command: step.command, seed: seed, isQuick: false, steps: [step])
      let figures = report.figures.map(\.figure)
      // One file has one title; what comes after the first picture brings its own.
      let further = figures.dropFirst().flatMap { figure in
        figure.panels.map { panel in
          var panel = panel
          panel.title = "\(figure.title). \(panel.title)"
          return panel
        }
      }
      return Figure(
        figures.first?.title ?? "Nothing was measured", (figures.first?.panels ?? []) + further,
        footer: report.footer([name])
      ).svg
    }
  }
}

extension JSONLine {
  /// What judges figures, or is none.
  private static let notMeasured: Set<String> = ["goals", "failures", "wrong", "machine"]

  /// A result as a table: a row for each object in it, `part` says in which list; the last row, `whole`, has the rest.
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

  /// Of one row. Objects within are columns with their name in front; lists of them are details, and left out.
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
