import ArgumentParser
import CommandSupport
import Formats
import Reports
import RialtoClient
import TraderCommands

package struct StatusCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Show the state of nodes, and the cluster's verdict.",
    discussion: """
      The verdict is one of good, repaired, behind, unreachable, partitioned, locked and wrong. It names the nodes, \
      the cause, the effect and the next step. The column `book` shows the hash at which each node was compared.

      With --cluster, all peers of the given nodes are queried too, and every member must accept orders. A local \
      cluster is always queried like that, unless you give --to.

      Examples:
        rialto status --to 127.0.0.1:7001
        rialto status --cluster --to 127.0.0.1:7001 --json

      Exit codes: 0 the verdict is good or repaired; 1 any other verdict; 2 error (no node answered, or the nodes \
      belong to two clusters).
      """)

  /// Scripts ask for the status right after they have started a node.
  private static let settleTime = Duration.milliseconds(1_500)

  @Flag(help: "Query every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  package func run() async throws {
    try await Self.show(nodes.gather(isWhole: cluster, hashesTrades: json, settleTime: Self.settleTime), asJSON: json)
  }

  /// Shows a local cluster, and where each of its nodes answers HTTP and FIX.
  package static func show(_ directory: ClusterDirectory, asJSON json: Bool) async throws {
    let report = try await ClusterReport.gather(
      nil, isWhole: true, in: directory, hashesTrades: json, settleTime: settleTime)
    try await show(report, running: directory.running(), asJSON: json)
  }

  private static func show(_ report: ClusterReport, running: [RunningNode]? = nil, asJSON json: Bool) async throws {
    let (answers, roundedFees) = (report.answers, await roundedFees(in: report))
    if json {
      let rows = answers.map { _, address, reading -> JSONLine in
        var line = reading.status.json(at: address)
        guard let running else { return line }
        let process = running.first { $0.address == address.description }
        line.add("http", process?.http)
        line.add("fix", process?.fix)
        return line
      }
      let (writers, agreement) = (report.writers, report.agreement)
      Output.result(json: [
        "nodes": rows, "unreachable": report.unreachableAddresses, "same_entries": report.holdsSameEntries,
        "agreement": agreement.holds, "missing_nodes": report.missing.map(\.json), "good": report.isGood,
        "members": writers?.members, "writers": writers?.writers, "holding_up": writers?.holdingUp,
        "checkpoint": agreement.checkpoint, "compared": agreement.compared, "judgement": report.verdict.summary,
        "rounded_fees": roundedFees, "verdict": report.verdict.json,
      ])
    } else {
      let http = (running ?? []).compactMap { node in node.http.map { "\(node.name) http://\($0)" } }
      let fix = (running ?? []).compactMap { node in node.fix.map { "\(node.name) \($0)" } }
      let places = [("HTTP", http), ("FIX", fix)].filter { !$1.isEmpty }.map { "\($0): \($1.joined(separator: ", "))" }
      let rows = table(answers.map { ($0.address, $0.reading.status, $0.node.bookHash) }).lines
      let members = [report.writers?.line].compactMap(\.self)
      let notes = Notes(statuses: answers.map(\.reading.status), roundedFees: roundedFees ?? []).lines
      [rows, places, members, notes, report.remarks, report.verdict.lines].joined().forEach(Output.result)
    }
    if !report.isGood { throw ExitCode.notGood }
  }

  /// The instruments that should get exact fees; nil if no node can answer.
  private static func roundedFees(in report: ClusterReport) async -> [String]? {
    guard let address = report.answers.first(where: \.reading.status.ready)?.address,
      let client = try? await NodeConnector.connect(to: address, account: NodeConnector.ownAccount)
    else { return nil }
    let symbols = try? await client.symbolsWithRoundedFees()
    await client.close()
    return symbols
  }

  /// At most 100 columns, whatever nodes of short names and addresses have to say.
  static func table(_ nodes: [(address: Address, status: NodeStatus, bookHash: String?)]) -> TextTable {
    var table = TextTable([
      ("node", .left), ("address", .left), ("origin", .right), ("view", .right), ("entries", .right),
      ("orders", .right), ("fills", .right), ("lag ms", .right), ("peers", .right), ("book", .left), ("health", .left),
    ])
    for (address, status, bookHash) in nodes {
      let connected = status.peers.count { $0.connected }
      table.add([
        status.name, address.description, status.origin.map { "\($0)" } ?? "-",
        "\(status.view)" + (status.isWedged ? "…" : ""), narrow(status.entries), narrow(status.orders),
        narrow(status.fills), narrow(UInt64(max(0, status.lagMilliseconds))), "\(connected)/\(status.peers.count)",
        String(bookHash?.prefix(8) ?? "-"), status.healthText,
      ])
    }
    return table
  }

  /// Six characters at most: exact up to five digits, then three of them and a unit.
  private static func narrow(_ value: UInt64) -> String {
    guard value >= 100_000 else { return value.grouped }
    let units: [(name: String, size: UInt64)] = [("k", 1_000), ("M", 1_000_000), ("G", 1_000_000_000)]
    let unit = units.last { value >= $0.size } ?? units[0]
    let (whole, rest) = value.quotientAndRemainder(dividingBy: unit.size)
    let hundredths = "\(100 + rest * 100 / unit.size)".dropFirst()
    return whole >= 100 ? "\(whole) \(unit.name)" : "\(whole).\(hundredths.prefix(whole >= 10 ? 1 : 2)) \(unit.name)"
  }
}

/// What `rialto status` says about settings and history. None of it changes the verdict.
private struct Notes {
  /// A smaller lag of the history tables causes no warning, because a node answers for these entries from memory.
  private static let historyLagMax: UInt64 = 30_000

  let statuses: [NodeStatus]
  let roundedFees: [String]

  var lines: [String] {
    [lateHistory, exposure, formerMembers, missingHistory, shortMemory, feeAdvice].flatMap(\.self)
  }

  private var missingHistory: [String] {
    statuses.compactMap(\.historyRemark) + statuses.compactMap(\.missingTransfersRemark)
  }

  private var feeAdvice: [String] {
    guard let first = roundedFees.first else { return [] }
    return [
      "fees are rounded up for each fill in \(roundedFees.joined(separator: ", ")), so small fills pay more than the "
        + "rate: run `rialto instrument set \(first) --fees exact`"
        + (roundedFees.count > 1 ? ", and likewise for the rest" : "")
    ]
  }

  /// All nodes remember the same ids, so one line says it.
  private var shortMemory: [String] {
    guard let ids = statuses.compactMap({ ClientIDMemory($0) }).min(by: { $0.seconds < $1.seconds }), ids.isShort
    else { return [] }
    return [ids.line + "; see `rialto client-ids --help`"]
  }

  private var lateHistory: [String] {
    statuses.filter { $0.tablesLock != nil || $0.auditLag > Self.historyLagMax }.map { status in
      "the history tables of \(status.name) are \(status.auditLag.counted("entry")) behind"
        + (status.tablesLock.map { ": \($0)" } ?? "; they will catch up when the load drops")
    }
  }

  private var formerMembers: [String] {
    let former = statuses.max { $0.view < $1.view }?.formerMembers ?? []
    guard !former.isEmpty else { return [] }
    return ["former members: " + former.map { "\($0.name) (\($0.id))" }.joined(separator: ", ")]
  }

  private var exposure: [String] {
    let exposed = statuses.filter { $0.exposure != nil }
    guard let text = exposed.first?.exposure else { return [] }
    return ["\(exposed.map(\.name).joined(separator: ", ")): \(text)"]
  }
}
