import ArgumentParser
import CommandSupport
import Formats
import Reports
import RialtoClient

package struct FindingsCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "findings", abstract: "Show the corruption that nodes have detected, and whether it is repaired.",
    discussion: """
      A finding is a node's record of damage or disagreement that it has detected. With --cluster, all peers of the \
      given nodes are queried too. The output ends with the verdict of `rialto status`.

      Examples:
        rialto findings --to 127.0.0.1:7001
        rialto findings --cluster --to 127.0.0.1:7001 --json

      Exit codes: 0 the verdict is good or repaired; 1 any other verdict, as with an open finding or an unreachable \
      node; 2 error (no node answered).
      """)

  @Flag(help: "Query every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  package func run() async throws {
    let report = try await nodes.gather(isWhole: cluster)
    let readings = report.answers.map(\.reading)
    let rows: [JSONLine] = readings.map {
      JSONLine(["node": $0.status.name, "health": $0.status.health, "findings": $0.findings.map(\.json)])
    }
    let line = JSONLine([
      "nodes": rows, "unreachable": report.unreachableAddresses, "missing_nodes": report.missing.map(\.json),
      "verdict": report.verdict.json,
    ])
    Output.result(asJSON: json, line, readings.flatMap(Self.lines) + report.verdict.lines)
    if !report.isGood { throw ExitCode.notGood }
  }

  private static func lines(_ reading: NodeReading) -> [String] {
    let heading = "\(reading.status.name) is \(reading.status.healthText)"
    guard !reading.findings.isEmpty else {
      return [heading + (reading.status.findingsTotal == 0 ? ": nothing was found" : ": it has not sent its findings")]
    }
    return [heading] + reading.findings.flatMap { ["  " + $0.line] + $0.differenceLines.map { "    " + $0 } }
  }
}

extension NodeFinding {
  /// Whether the finding concerns the stored log rather than the book.
  var isOfLog: Bool { cause == "log_damage" }
}
