import CommandSupport
import Experiments
import Formats
import Foundation
import Plots
import RialtoClient
import Workloads

/// The results of `bench all`, and the page that shows them.
struct AllReport {
  let machine: Machine
  let command: String
  let seed: UInt64
  let isQuick: Bool
  /// Commands of later runs that measured parts of it again.
  private(set) var laterCommands: [String] = []
  var steps: [BenchStepResult]
  /// The pictures that commands drew themselves, and that exist.
  var pictures: Set<String> = []
}

extension AllReport {
  /// Reads a results.json.
  init(file path: String) throws {
    try self.init(results: String(decoding: try Files.read(path, bytesMax: 32 << 20), as: UTF8.self))
  }

  /// Reads what `json` wrote.
  /// - Throws: `CommandError` if it is something else.
  init(results text: String) throws {
    guard let tree = JSONTree(text), let command = tree["command"].text, let seed = tree["seed"].integer,
      let machine = Machine(tree["machine"]), !tree["steps"].items.isEmpty
    else {
      throw CommandError(
        "this is not the results.json of a report",
        advice: "Give --from the results.json of one, or name another --out.")
    }
    self.machine = machine
    self.command = command
    self.seed = UInt64(clamping: seed)
    isQuick = tree["quick"].integer == 1
    laterCommands = tree["later_commands"].items.compactMap(\.text)
    steps = tree["steps"].items.map { item in
      var step = BenchStepResult(
        name: item["name"].text ?? "", command: item["command"].text ?? "", began: item["began"].text,
        exitCode: item["exit_code"].integer,
        seconds: item["seconds"].integer ?? 0, loadHundredths: item["load_hundredths"].integer ?? 0,
        error: item["error"].text, output: item["result"].json ?? "")
      step.version = item["version"].text ?? "of an unknown version"
      return step
    }
  }

  /// - Parameter path: of the page; nil to leave it out.
  func json(path: String?) -> JSONLine {
    var line = JSONLine([
      "good": steps.allSatisfy(\.isGood), "seed": seed, "quick": isQuick, "command": command,
      "later_commands": laterCommands, "machine": machine.json,
    ])
    line.add(present: ["report": path])
    let items = steps.map { step -> JSONLine in
      var item = JSONLine([
        "name": step.name, "command": step.command, "began": step.began, "exit_code": step.exitCode,
        "seconds": step.seconds, "load_hundredths": step.loadHundredths, "error": step.error, "version": step.version,
      ])
      item.add("result", json: JSONTree(step.output)?.json)
      return item
    }
    line.add("steps", items)
    return line
  }

  // MARK: Parts measured again

  /// Whether one page can show the figures of both under one description of the machine.
  func isComparable(with other: AllReport) -> Bool {
    // The text rounds the memory, whose exact size differs after each boot.
    machine.text == other.machine.text && machine.isOptimised == other.machine.isOptimised && seed == other.seed
      && isQuick == other.isQuick
  }

  /// Replaces steps with those of a later run, and keeps the order of a whole run. No median mixes two runs.
  mutating func merge(_ later: AllReport) {
    let new = later.steps.filter { !$0.isInterrupted }
    guard !new.isEmpty else { return }
    let order = BenchStep.plan(isQuick: false, seed: seed, peers: [], comparison: .whole).map(\.name)
    let all = steps.filter { old in !new.contains { $0.series == old.series } } + new
    steps = order.flatMap { name in all.filter { $0.name == name } } + all.filter { !order.contains($0.name) }
    if !laterCommands.contains(later.command) { laterCommands.append(later.command) }
  }

  // MARK: Lookup

  func step(_ name: String) -> BenchStepResult? { steps.first { $0.name == name } }

  // MARK: Writing

  struct File: Hashable {
    var name: String
    var text: String
  }

  /// The pictures that are drawn here, the results, and last the page.
  func files() -> [File] {
    Self.sections.flatMap(figures).map { File(name: $0.name, text: $0.figure.svg) }
      + [File(name: "results.json", text: resultsText), File(name: "README.md", text: readme)]
  }

  var resultsText: String { json(path: nil).text + "\n" }

  var readme: String {
    var page = [
      "# Rialto benchmark report",
      "Written by `\(command)`" + (isQuick ? ", a quick run: its figures are rough." : "."),
    ]
    if !laterCommands.isEmpty {
      let later = laterCommands.map { "`\($0)`" }.joined(separator: ", ")
      page.append(
        "This report combines several runs. Parts were measured again by \(later). "
          + "`results.json` says when each command began.")
    }
    let build = "\(steps.programs), \(machine.isOptimised ? "release" : "debug, so the figures are not meaningful")"
    let setting = [["machine", "\(machine.text), \(machine.architecture)"], ["build", build], ["seed", "\(seed)"]]
    page.append(Grid(["", ""], setting).markdown)
    let bad = steps.filter { !$0.isGood }.map { "\n- `\($0.command)`: \(Grid.escaped($0.error ?? ""))" }
    page.append(
      bad.isEmpty
        ? "All \(steps.count) commands passed their correctness checks."
        : "\(bad.count) of \(steps.count) commands failed:\n" + bad.joined())
    page += [Self.terms] + comparisonParagraphs + Self.sections.flatMap(paragraphs) + [Self.methods]
    return page.joined(separator: "\n\n") + "\n"
  }
}
