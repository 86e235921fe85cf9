import Commands
import EngineBenchmark
import Foundation
import Plots
import RialtoClient
import Workloads

/// Everything that `bench all` found out, and the pages that tell it.
struct AllReport {
  let machine: Machine
  let command: String
  let seed: UInt64
  let isQuick: Bool
  /// Commands of later runs that measured parts of it again.
  private(set) var laterCommands: [String] = []
  var steps: [BenchStepResult]
  /// That commands drew themselves, and that are there to be linked.
  var pictures: Set<String> = []

  init(machine: Machine, command: String, seed: UInt64, isQuick: Bool, steps: [BenchStepResult]) {
    self.machine = machine
    self.command = command
    self.seed = seed
    self.isQuick = isQuick
    self.steps = steps
  }

  /// Reads a results.json.
  init(file path: String) throws {
    try self.init(results: String(decoding: try Files.read(path, bytesMax: 32 << 20), as: UTF8.self))
  }

  /// Reads what `json` wrote.
  /// - Throws: `CommandError` if it is something else.
  init(results text: String) throws {
    guard let tree = JSONTree(text), let command = tree["command"].text, let seed = tree["seed"].integer,
      let processor = tree["machine"]["processor"].text, let kernel = tree["machine"]["kernel"].text,
      !tree["steps"].items.isEmpty
    else {
      throw CommandError(
        "these are no results of a report", advice: "Give --from the results.json of one, or name another --out.")
    }
    let machine = tree["machine"]
    self.machine = Machine(
      processor: processor, processors: machine["processors"].integer ?? 0,
      memoryBytes: machine["memory_bytes"].integer ?? 0, kernel: kernel,
      architecture: machine["architecture"].text ?? "", isOptimised: machine["release_build"].integer != 0)
    self.command = command
    self.seed = UInt64(clamping: seed)
    isQuick = tree["quick"].integer == 1
    laterCommands = tree["later_commands"].items.compactMap(\.text)
    steps = tree["steps"].items.map { item in
      BenchStepResult(
        name: item["name"].text ?? "", command: item["command"].text ?? "", began: item["began"].text,
        exitCode: item["exit_code"].integer,
        seconds: item["seconds"].integer ?? 0, loadHundredths: item["load_hundredths"].integer ?? 0,
        error: item["error"].text, output: item["result"].json ?? "")
    }
  }

  /// - Parameter path: of the page; nil to leave it out.
  func json(path: String?) -> JSONLine {
    var line = JSONLine()
    line.add("good", steps.allSatisfy(\.isGood))
    line.add("seed", seed)
    line.add("quick", isQuick)
    line.add("command", command)
    line.add("later_commands", laterCommands)
    var here = JSONLine()
    here.add("processor", machine.processor)
    here.add("processors", machine.processors)
    here.add("memory_bytes", machine.memoryBytes)
    here.add("kernel", machine.kernel)
    here.add("architecture", machine.architecture)
    here.add("release_build", machine.isOptimised)
    line.add("machine", here)
    if let path { line.add("report", path) }
    line.add(
      "steps",
      steps.map { step -> JSONLine in
        var item = JSONLine()
        item.add("name", step.name)
        item.add("command", step.command)
        item.add("began", step.began)
        if let code = step.exitCode { item.add("exit_code", code) } else { item.addNull("exit_code") }
        item.add("seconds", step.seconds)
        item.add("load_hundredths", step.loadHundredths)
        item.add("error", step.error)
        item.add("result", json: JSONTree(step.output)?.json)
        return item
      })
    return line
  }

  // MARK: Parts measured again

  /// Whether figures of both can stand on one page: what its head says is then true of all of them.
  func isComparable(with other: AllReport) -> Bool {
    // Not by bytes of memory, of which a kernel has more or less after each start.
    machineText == other.machineText && machine.isOptimised == other.machine.isOptimised && seed == other.seed
      && isQuick == other.isQuick
  }

  /// Puts what a later run has measured in the place of what was there, all in the order of a whole run.
  mutating func take(_ later: AllReport) {
    let new = later.steps.filter { !$0.isInterrupted }
    guard !new.isEmpty else { return }
    let order = BenchStep.plan(isQuick: false, seed: seed, peers: []).map(\.name)
    let all = steps.filter { old in !new.contains { $0.name == old.name } } + new
    steps = order.flatMap { name in all.filter { $0.name == name } } + all.filter { !order.contains($0.name) }
    if !laterCommands.contains(later.command) { laterCommands.append(later.command) }
  }

  // MARK: Asking

  func step(_ name: String) -> BenchStepResult? { steps.first { $0.name == name } }

  /// What a step printed; nil if it printed nothing that can be read.
  func result(_ name: String) -> JSONTree? { step(name).flatMap { JSONTree($0.output) } }

  /// What a step says about its workload; nil if it says nothing.
  func workload(_ name: String) -> String? { result(name)?["workload"]["text"].text }

  var machineText: String {
    "\(machine.processor), \(machine.processors) cores, \(machine.memoryBytes >> 30) GiB, Linux \(machine.kernel)"
  }

  /// The hash that a step's result ends in; nil if it has only times.
  static func hash(_ tree: JSONTree) -> String? {
    tree["result"].text ?? tree["book_hash"].text ?? tree["flows"].items.first?["book_hash"].text
  }

  /// What stands under a picture: the machine, then of each step its command, seed, load and result.
  func footer(_ names: [String]) -> [String] {
    var lines = ["rialto \(Rialto.configuration.version) on \(machineText); seed \(seed)"]
    for name in names {
      guard let step = step(name) else { continue }
      let hash = JSONTree(step.output).flatMap(Self.hash)
      lines.append(
        "\(step.command)   (load before it \(step.loadText)"
          + (hash.map { ", result \($0.prefix(16))…" } ?? "") + ")")
      if let line = workload(name).map({ "workload: " + $0 }), !lines.contains(line) { lines.append(line) }
    }
    return lines
  }

  // MARK: Writing

  struct File: Hashable {
    var name: String
    var text: String
  }

  /// All that is written: the page, the pictures that are drawn here, the results.
  func files() -> [File] {
    var files = figures.map { File(name: $0.name, text: $0.figure.svg) }
    files.append(File(name: "results.json", text: json(path: nil).text + "\n"))
    files.append(File(name: "README.md", text: readme))
    return files
  }

  /// Fit for a line or a table's cell.
  static func escaped(_ text: String) -> String {
    var out = ""
    for character in text {
      switch character {
      case "&": out += "&amp;"
      case "<": out += "&lt;"
      case ">": out += "&gt;"
      case "|": out += "\\|"
      case "`": out += "'"
      case "\n", "\r", "\r\n", "\t": out += " "
      default: out.append(character)
      }
    }
    return out
  }

  /// - Parameter numbers: how many of the last columns are aligned right.
  static func table(_ head: [String], numbers: Int, _ rows: [[String]]) -> [String] {
    let words = head.count - numbers
    let rule = head.indices.map { $0 < words ? "---" : "--:" }
    return ([head, rule] + rows.map { $0.map(escaped) }).map { "| " + $0.joined(separator: " | ") + " |" }
  }

  var readme: String {
    var lines = [
      "# Rialto: what the benchmarks say", "",
      "Written by `\(command)`" + (isQuick ? ", a quick run: its figures are rough." : "."),
      "Each section begins with its commands and their workloads. Figures of different workloads cannot be compared. "
        + "The tables of orders and fills *kept up* if they lacked at most one second of the load. The load runs on "
        + "the same cores as the nodes.", "",
    ]
    if !laterCommands.isEmpty {
      lines += [
        "This report combines several runs. Parts were measured again by "
          + laterCommands.map { "`\($0)`" }.joined(separator: ", ")
          + ". The last table says when each command began.", "",
      ]
    }
    lines += Self.table(
      ["machine", ""], numbers: 0,
      [
        ["processor", "\(machine.processor), \(machine.processors) cores"],
        ["memory", "\(machine.memoryBytes >> 30) GiB"], ["kernel", "Linux \(machine.kernel), \(machine.architecture)"],
        [
          "build",
          "rialto \(Rialto.configuration.version), \(machine.isOptimised ? "release" : "debug: figures say nothing")",
        ],
        ["load", loadText], ["seed", "\(seed)"],
      ])
    let bad = steps.filter { !$0.isGood }
    lines += [
      "",
      bad.isEmpty
        ? "All \(steps.count) commands were good: they ended and passed their checks. Missed goals are listed "
          + "[below](#goals)."
        : "\(bad.count) of \(steps.count) commands were not good:",
      "",
    ]
    for step in bad { lines.append("- `\(step.command)`: \(Self.escaped(step.error ?? ""))") }
    if !bad.isEmpty { lines.append("") }
    for section in sections { lines += section }
    lines += commandLines
    return lines.joined(separator: "\n") + "\n"
  }

  /// What else the machine had to do shows in wall time, and in CPU time through caches.
  private var loadText: String {
    let loads = steps.map(\.loadHundredths)
    guard let least = loads.min(), let most = loads.max() else { return "unknown" }
    return "\(BenchStepResult.hundredths(least)) to \(BenchStepResult.hundredths(most)) just before a command (mean of "
      + "a minute, the command before it included); with each command below"
  }

  private var commandLines: [String] {
    let rows = steps.map { step in
      [
        step.name, step.command, step.isGood ? "good" : "not good: \(step.error ?? "")",
        JSONTree(step.output).flatMap(Self.hash).map { "\($0.prefix(16))…" } ?? "only times", step.loadText,
        "\(step.seconds)", step.began ?? "not noted",
      ]
    }
    return [
      "## The commands", "",
      "They ran one at a time. The result hash covers results, not times. Simulations and the engine give the same "
        + "hash everywhere; clusters of processes give another one in each run.", "",
    ] + Self.table(["name", "command", "", "result", "load before", "seconds", "began, UTC"], numbers: 3, rows)
  }

  /// A section of what a step measured, or why there is none.
  func section(_ title: String, _ names: [String], _ body: () -> [String]) -> [String] {
    var lines = ["## \(title)", ""]
    for step in names.compactMap(step) {
      let error = step.error.map { ": **not good**, \(Self.escaped($0))" } ?? ""
      lines.append(
        "- `\(step.command)`" + error + (workload(step.name).map { "<br>Workload: \(Self.escaped($0))." } ?? ""))
    }
    lines.append("")
    guard names.contains(where: { result($0) != nil }) else {
      return names.contains { step($0) != nil } ? lines + ["Nothing was measured.", ""] : []
    }
    return lines + body() + [""]
  }

  /// A picture on the page, if there is something in it.
  func picture(_ name: String) -> [String] {
    guard let drawn = figures.first(where: { $0.name == name }) else { return [] }
    return ["![\(Self.escaped(drawn.figure.title))](\(name))", ""]
  }

  /// The picture that a step's command drew itself.
  func picture(of name: String, _ title: String) -> [String] {
    guard result(name) != nil, let file = step(name)?.picture else { return [] }
    return pictures.contains(file)
      ? ["![\(title)](\(file))", ""] : ["The picture that this command draws, `\(file)`, is missing.", ""]
  }
}
