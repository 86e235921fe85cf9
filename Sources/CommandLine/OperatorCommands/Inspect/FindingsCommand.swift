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
      given nodes are queried too.

      Examples:
        rialto findings --to 127.0.0.1:7001
        rialto findings --cluster --to 127.0.0.1:7001 --json

      Exit codes: 0 no finding is open; 1 a finding is open, or a node was unreachable; 2 error (no node answered).
      """)

  @Flag(help: "Query every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  private struct Row {
    var name: String
    var health: String
    var findings: [NodeFinding]

    var lines: [String] {
      guard !findings.isEmpty else { return ["\(name) is \(health): nothing was found"] }
      return ["\(name) is \(health)"]
        + findings.flatMap { ["  " + $0.text] + $0.differenceLines.map { "    " + $0 } }
    }

    var json: JSONLine { JSONLine(["node": name, "health": health, "findings": findings.map(\.json)]) }
  }

  package func run() async throws {
    let answers = try await nodes.ask(isWhole: cluster) { client, _ in
      let status = try await client.briefStatus()
      let findings = try await client.findings()
      await client.close()
      return (Row(name: status.name, health: status.health, findings: findings), status)
    }
    try answers.reportFailures()
    let (rows, missing) = (answers.rows.sorted(byName: \.name), cluster ? answers.missing : [])
    if cluster { answers.missingLines.forEach(Output.note) }
    let line = JSONLine([
      "nodes": rows.map(\.json), "unreachable": answers.unreachable, "missing_nodes": missing.map(\.json),
    ])
    Output.result(asJSON: json, line, rows.flatMap(\.lines))
    // Nobody knows what an unreachable node has found.
    if !answers.failures.isEmpty || !missing.isEmpty || rows.contains(where: { $0.findings.contains(where: \.isOpen) })
    {
      throw ExitCode.notGood
    }
  }
}

extension NodeFinding {
  /// Whether the finding concerns the stored log rather than the book.
  var isOfLog: Bool { cause == "log_damage" }
}
