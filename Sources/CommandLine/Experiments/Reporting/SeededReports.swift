import Formats
import Plots
import Workloads

/// The reports of one benchmark, one for each seed, as text, JSON, CSV and a picture.
///
/// A single report appears as it is. Several appear as means with 95 % intervals, and as a CSV row for each run.
struct SeededReports<Report: BenchReport> {
  private struct Run {
    let name: String
    let json: JSONLine
    let measurements: JSONLine
    /// The lines that no table shows.
    let lines: [String]
  }

  private let seeds: Seeds
  /// Only the first report stays in memory, because a report may hold every sample.
  private var first: Report?
  private var runs: [Run] = []
  private(set) var failures: [String] = []
  private(set) var isGood = true
  private(set) var meetsGoals = true

  init(_ seeds: Seeds) { self.seeds = seeds }

  private var single: Report? { seeds.values.count == 1 ? first : nil }

  mutating func add(_ report: Report, seed: UInt64) {
    if first == nil { first = report }
    let (name, goals) = ("seed \(seed)", report.goals)
    let lines = report.ownLines + goals.map(\.text)
    runs.append(
      Run(name: name, json: report.json.naming(seed), measurements: report.measurements.naming(seed), lines: lines))
    failures += seeds.values.count == 1 ? report.failures : report.failures.map { "\(name): \($0)" }
    isGood = isGood && report.isGood
    meetsGoals = meetsGoals && goals.allSatisfy(\.isMet)
  }

  var json: JSONLine {
    if let single { return single.json }
    var line = JSONLine(["good": isGood, "failures": failures, "seeds": seeds.values])
    line.add("runs", runs.map(\.json))
    line.add("workload", first?.workload.json)
    return line
  }

  var csv: String { single == nil ? JSONLine.csv(ofRuns: runs.map(\.measurements)) : runs[0].json.csv }

  var lines: [String] {
    if let single { return single.lines }
    let results = self.results
    var lines: [String] = first?.workload.lines ?? []
    lines += ["", "Means of the seeds \(seeds), ± their 95 % confidence intervals."]
    for table in Report.fields.tables { lines += table.lines(ofRuns: results) }
    for run in runs where !run.lines.isEmpty { lines += ["", run.name] + run.lines }
    return lines
  }

  /// - Parameter step: the command that ran, with `json` as its output.
  func svg(_ step: BenchStepResult) -> String {
    if let picture = single?.ownPicture { return picture }
    let trees = results.map(\.result)
    let panels = Report.fields.tables.flatMap { $0.panels(ofRuns: trees) }.map(\.panel)
    let title = panels.isEmpty ? "Nothing was measured" : "rialto bench \(step.benchmark)"
    var footer = [step].footer(machine: .here(), seed: seeds.description)
    if single == nil {
      footer.insert("Means of \(runs.count) seeds. Error bars are 95 % confidence intervals of the mean.", at: 0)
    }
    return Figure(title, panels, footer: footer).svg
  }

  private var results: [(name: String, result: JSONTree)] {
    runs.map { (name: $0.name, result: JSONTree($0.json.text) ?? JSONTree.null) }
  }
}

extension JSONLine {
  /// This object with the member `seed`, unless it has one.
  fileprivate func naming(_ seed: UInt64) -> JSONLine {
    var line = self
    if !members.contains(where: { $0.key == "seed" }) { line.add("seed", seed) }
    return line
  }
}
