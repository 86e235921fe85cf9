import Server
import Workloads

/// The result of one benchmark command that `bench all` ran.
package struct BenchStepResult: Sendable {
  package static let interrupted = "interrupted"

  package var name: String
  package var command: String
  /// ISO 8601, UTC; nil if it never began, or an older version wrote the results.
  package var began: String?
  /// nil if it did not end by itself.
  package var exitCode: Int?
  package var seconds: Int
  /// The machine's load average just before it.
  package var loadHundredths: Int
  /// Why it is not good, in one line; nil if it is.
  package var error: String?
  /// The last line that it printed; empty if there is none.
  package var output: String
  /// The version of the program that measured it.
  package var version = NodeConfiguration.version

  package init(
    name: String, command: String, began: String? = nil, exitCode: Int? = nil, seconds: Int = 0, loadHundredths: Int,
    error: String? = nil, output: String = ""
  ) {
    (self.name, self.command, self.began, self.exitCode) = (name, command, began, exitCode)
    (self.seconds, self.loadHundredths, self.error, self.output) = (seconds, loadHundredths, error, output)
  }

  /// The name without the round.
  package var series: String { String(name.prefix { $0 != "/" }) }
  package var isGood: Bool { error == nil }
  /// An interrupted command has measured nothing.
  package var isInterrupted: Bool { error?.hasSuffix(Self.interrupted) == true }

  /// The picture that the command drew itself, beside the report; nil if it draws none.
  package var picture: String? {
    let words = command.split(separator: " ")
    guard let option = words.firstIndex(of: "--svg"), option + 1 < words.count else { return nil }
    let name = words[option + 1]
    return name.contains("/") ? nil : String(name)
  }

  package var loadText: String { DisplayUnit.hundredths.format(loadHundredths) }
  /// The word after `rialto bench` or `rialto cluster`.
  package var benchmark: String { command.split(separator: " ").dropFirst(2).first.map(String.init) ?? "" }
  package var workload: String? { JSONTree(output)?["workload"]["text"].text }

  /// The start of the result's hash; nil if the result has only times.
  package var hash: String? {
    guard let tree = JSONTree(output) else { return nil }
    let hash = tree["result"].text ?? tree["book_hash"].text ?? tree["flows"].items.first?["book_hash"].text
    return hash.map { $0.prefix(16) + "…" }
  }
}

extension [BenchStepResult] {
  /// The programs that measured these steps, as in "rialto 0.7.0".
  package var programs: String { "rialto " + Set(map(\.version)).sorted().joined(separator: " and ") }

  /// The lines under a picture: the machine, then each step's command, load, result and workload.
  package func footer(machine: Machine, seed: some CustomStringConvertible) -> [String] {
    var lines = ["\(programs) on \(machine.text); seed \(seed)"]
    for step in self {
      lines.append("\(step.command)   (load average \(step.loadText)\(step.hash.map { ", result \($0)" } ?? ""))")
      if let line = step.workload.map({ "workload: " + $0 }), !lines.contains(line) { lines.append(line) }
    }
    return lines
  }
}
