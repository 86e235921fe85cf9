import ArgumentParser
import CommandSupport
import Formats
import Reports
import RialtoClient
import TraderCommands

package struct StatusCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Show the state of nodes, and whether they agree.",
    discussion: """
      With --cluster, all peers of the given nodes are queried too. The nodes are compared at a checkpoint, as by \
      `rialto hash`. The column `book` shows each book as it is now, so it differs while orders arrive.

      Examples:
        rialto status --to 127.0.0.1:7001
        rialto status --cluster --to 127.0.0.1:7001 --json

      Exit codes: 0 all checks pass; 1 a check fails; 2 error (no node answered, or the nodes belong to two clusters).

      The checks: all nodes answered, no member is missing, orders become final, and no node differs from the others. \
      The cluster has origins (the numbers that it gives to joining nodes) left. There is no lock on withdrawals from \
      disks that were reverted to older copies. With --cluster, every member is also a writer: it accepts orders.
      """)

  @Flag(help: "Query every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  package func run() async throws { try await show() }

  /// - Parameter running: processes of these nodes, if they are known. They say where each one answers HTTP and FIX.
  package func show(_ running: [RunningNode]? = nil) async throws {
    var survey = try await survey()
    // A node that has just started needs a moment, and a node that has caught up may report a stale book hash.
    for _ in 0..<5 where !survey.found.isEmpty && !survey.agreement.holds || survey.isSettling {
      try await Task.sleep(for: .milliseconds(300))
      survey = try await self.survey()
    }
    try survey.answers.reportFailures()
    if json {
      Output.result(json: [
        "nodes": survey.found.map { node -> JSONLine in
          var line = node.status.json(at: node.address)
          guard let running else { return line }
          let process = running.first { $0.address == node.address.description }
          line.add("http", process?.http)
          line.add("fix", process?.fix)
          return line
        },
        "unreachable": survey.answers.unreachable, "same_entries": survey.holdSameEntries,
        "agreement": survey.agreement.holds, "missing_nodes": survey.missing.map(\.json), "good": survey.isGood,
        "members": survey.writers?.members, "writers": survey.writers?.writers, "holding_up": survey.writers?.holdingUp,
        "checkpoint": survey.agreement.checkpoint, "compared": survey.agreement.compared, "judgement": survey.judgement,
        "rounded_fees": survey.roundedFees,
      ])
    } else {
      let http = (running ?? []).compactMap { node in node.http.map { "\(node.name) http://\($0)" } }
      let fix = (running ?? []).compactMap { node in node.fix.map { "\(node.name) \($0)" } }
      let places = [("HTTP", http), ("FIX", fix)].filter { !$1.isEmpty }.map { "\($0): \($1.joined(separator: ", "))" }
      (Self.table(survey.found).lines + places + survey.remarks + [survey.verdict]).forEach(Output.result)
    }
    if !survey.isGood { throw ExitCode.notGood }
  }

  private func survey() async throws -> Survey {
    var answers = try await nodes.ask(isWhole: cluster) { client, _ in (client, try await client.status()) }
    let agreement = try await nodes.judge(answers, answers.rows, isWhole: cluster)
    if cluster { answers.nodes += try await nodes.diskOutages(missedIn: answers) }
    var survey = Survey(answers, agreement, isCluster: cluster)
    let ready = zip(answers.rows, answers.nodes).first { $1.status.ready }
    survey.roundedFees = try? await ready?.0.symbolsWithRoundedFees()
    for client in answers.rows { await client.close() }
    return survey
  }

  /// At most 100 columns, whatever nodes of short names and addresses have to say.
  static func table(_ nodes: [(address: Address, status: NodeStatus)]) -> TextTable {
    var table = TextTable([
      ("node", .left), ("address", .left), ("origin", .right), ("view", .right), ("entries", .right),
      ("orders", .right), ("fills", .right), ("lag ms", .right), ("peers", .right), ("book", .left), ("health", .left),
    ])
    for (address, status) in nodes {
      let connected = status.peers.count { $0.connected }
      table.add([
        status.name, address.description, status.origin.map { "\($0)" } ?? "-",
        "\(status.view)" + (status.isWedged ? "…" : ""), narrow(status.entries), narrow(status.orders),
        narrow(status.fills), narrow(UInt64(max(0, status.lagMilliseconds))), "\(connected)/\(status.peers.count)",
        status.serves ? String(status.bookHash.prefix(8)) : "-", status.health,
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

/// The statuses of the queried nodes, with the warnings and the verdict that `rialto status` derives from them.
private struct Survey {
  let answers: NodeAnswers<RialtoClient>
  let agreement: Agreement
  let found: [(address: Address, status: NodeStatus)]
  let missing: [MissingNode]
  let writers: WriterSummary?
  /// Whether the whole cluster was asked.
  let isCluster: Bool
  /// The instruments that should get exact fees; nil if no node can answer, or if the cluster uses an older protocol
  /// version.
  var roundedFees: [String]?

  init(_ answers: NodeAnswers<RialtoClient>, _ agreement: Agreement, isCluster: Bool) {
    self.answers = answers
    self.agreement = agreement
    self.isCluster = isCluster
    found = answers.nodes.sorted(byName: \.status.name)
    writers = WriterSummary(found.map(\.status))
    missing = answers.missing.sorted(byName: \.name)
  }

  var isGood: Bool {
    guard answers.failures.isEmpty, missing.isEmpty, !agreement.hasFault, payoutLock.isEmpty, let writers else {
      return false
    }
    // A member that only follows is at work: it votes, serves reads, and its gateway trades through a writer.
    return isCluster ? unready.isEmpty && writers.isGood : unready.allSatisfy(\.onlyFollows) && writers.hasOriginsLeft
  }

  /// Nodes at which an order should become final, and could not.
  private var unready: [NodeStatus] { found.map(\.status).filter(\.isOutOfService) }

  /// Whether something is wrong that often passes within a second: nodes start, connect or join.
  var isSettling: Bool {
    unready.contains { !$0.isFinalityStopped && $0.health != NodeStatus.diskFull }
      || writers?.notWriting.isEmpty == false
      || !missing.isEmpty && found.contains { $0.status.uptimeSeconds < 2 }
  }

  var holdSameEntries: Bool { found.allSatisfy { $0.status.holdsSameEntries(as: found[0].status) } }

  /// Warnings about single nodes, a line each.
  var remarks: [String] {
    // The view is of no use then, and neither is advice to wait.
    guard lostDisks == nil, replacement == nil else {
      return faults + exposure + payoutLock + survivors.prefix(1).map { "\($0.name): \($0.notReadyReason ?? "")" }
    }
    return [writers?.line].compactMap(\.self) + faults + lateHistory + exposure + formerMembers + problems
      + restoreAdvice + missingHistory + shortMemory + feeAdvice
  }

  private var missingHistory: [String] {
    found.compactMap(\.status.historyRemark) + found.compactMap(\.status.missingTransfersRemark)
  }

  private var feeAdvice: [String] {
    guard let symbols = roundedFees, let first = symbols.first else { return [] }
    return [
      "fees are rounded up for each fill in \(symbols.joined(separator: ", ")), so small fills pay more than the rate: "
        + "run `rialto instrument set \(first) --fees exact`" + (symbols.count > 1 ? ", and likewise for the rest" : "")
    ]
  }

  /// All nodes remember the same ids, so one line says it.
  private var shortMemory: [String] {
    guard let ids = found.compactMap({ ClientIDMemory($0.status) }).min(by: { $0.seconds < $1.seconds }), ids.isShort
    else { return [] }
    return [ids.line + "; see `rialto client-ids --help`"]
  }

  private var faults: [String] {
    found.compactMap { node in
      let cut = node.status.cutFrom.sorted(byName: \.self)
      return cut.isEmpty
        ? nil : "\(node.status.name) is cut off from \(cut.joined(separator: ", ")) by an injected fault"
    }
      + found.compactMap { node in
        let open = node.status.findingsOpen
        return open == 0 ? nil : "\(node.status.name) has \(open.counted("open finding")): see `rialto findings`"
      }
  }

  private var problems: [String] {
    let warnings = NodeStatus.warnings(of: found.map(\.status))
    let reasons = unready.filter { $0.lostDisks?.isEmpty != false }.map { "\($0.name): \($0.notReadyReason ?? "")" }
    let outlooks = missing.compactMap { writers?.outlook(ofMissing: $0.name) }
    return warnings + (writers?.remarks ?? []) + reasons + answers.missingLines + outlooks
  }

  /// A smaller lag of the history tables causes no warning, because a node answers for these entries from memory.
  private static let historyLagMax: UInt64 = 30_000

  private var lateHistory: [String] {
    found.map(\.status).filter { $0.tablesLock != nil || $0.auditLag > Self.historyLagMax }.map { status in
      "the history tables of \(status.name) are \(status.auditLag.counted("entry")) behind"
        + (status.tablesLock.map { ": \($0)" } ?? "; they will catch up when the load drops")
    }
  }

  private var formerMembers: [String] {
    let former = found.map(\.status).max { $0.view < $1.view }?.formerMembers ?? []
    guard !former.isEmpty else { return [] }
    return ["former members: " + former.map { "\($0.name) (\($0.id))" }.joined(separator: ", ")]
  }

  private var exposure: [String] {
    let exposed = found.map(\.status).filter { $0.exposure != nil }
    guard let text = exposed.first?.exposure else { return [] }
    return ["\(exposed.map(\.name).joined(separator: ", ")): \(text)"]
  }

  /// The nodes at which finality has stopped.
  var stopped: [String] { found.filter(\.status.isFinalityStopped).map(\.status.name) }

  /// Advice on how to reconnect the members.
  private var remedy: String {
    if found.contains(where: { !$0.status.cutFrom.isEmpty }) { return "`rialto cluster heal` ends the partition" }
    let names = found.map(\.status.name)
    let areAllUp = found.allSatisfy { $0.status.members.allSatisfy(names.contains) }
    return areAllUp ? "all of them are running: check the network between them" : "start the nodes that are down"
  }

  /// The members whose disks are gone; nil unless that leaves no majority.
  private var lostDisks: [String]? { found.compactMap(\.status.lostDisks).first { !$0.isEmpty } }

  /// The members that report the loss and have kept their own disk, the one with the most entries first.
  private var survivors: [NodeStatus] {
    found.map(\.status).filter { $0.lostDisks?.isEmpty == false && $0.origin != nil }.sorted { $0.entries > $1.entries }
  }

  /// The refusal that a node of a restored cluster has sent to one of these nodes; nil if there is none.
  private var replacement: String? { found.compactMap(\.status.obstacle).first { $0.contains(Refusal.restoreWords) } }

  /// One line if a set-back locks withdrawals.
  private var payoutLock: [String] { Array(found.compactMap(\.status.payoutLock).prefix(1)) }

  private static let restoreLock =
    "the cluster was restored and may lack withdrawals that were paid out; new withdrawals, payments and funded "
    + "markets wait for `rialto funds reconcile`"

  private var restoreAdvice: [String] {
    let isHeld = found.contains { $0.status.awaitsReconciliation == true && $0.status.ready }
    let mayBeLost = !stopped.isEmpty && !missing.isEmpty
    return (isHeld && payoutLock.isEmpty ? [Self.restoreLock] : payoutLock)
      + (mayBeLost ? ["if the disks of the missing nodes are gone for good, see `rialto restore --help`"] : [])
  }

  var verdict: String {
    let full = found.filter { $0.status.health == NodeStatus.diskFull }.map(\.status.name)
    if !full.isEmpty {
      return full.joined(separator: ", ")
        + ": the disk is full and orders are refused; free space, then restart the node"
    }
    if agreement.hasFault, lostDisks == nil { return judgement }
    if let replacement { return "REPLACED: " + replacement }
    if let lost = lostDisks {
      let advice =
        survivors.first.map { "restore from the directory of \($0.name): `rialto restore DIR --data NEW`" }
        ?? "run `rialto restore DIR|FILE --data NEW` with a surviving directory or a backup"
      return "A MAJORITY OF THE DISKS IS GONE (\(lost.joined(separator: ", "))), or was set back to older copies: "
        + "waiting does not help. Stop all nodes, and " + advice
    }
    if !stopped.isEmpty {
      let waiting = found.compactMap { node in node.status.awaited.map { "\(node.status.name) waits for \($0)" } }
      return "FINALITY HAS STOPPED at \(stopped.joined(separator: ", ")): "
        + (waiting.isEmpty ? "too few members are reachable" : waiting.joined(separator: "; ") + "; " + remedy)
    }
    let idle = writers?.notWriting ?? []
    let lacks = [
      ("NOT READY", unready.map(\.name).filter { !idle.contains($0) }), ("MISSING", missing.map(\.name)),
      ("NOT WRITING", idle),
    ]
    let lists = lacks.filter { !$1.isEmpty }.map { "\($0): \($1.joined(separator: ", "))" }
    var alarms = writers?.hasOriginsLeft == false ? ["NO ORIGINS LEFT"] : []
    if !payoutLock.isEmpty { alarms.append("FINAL ENTRIES ARE LOST: funds wait for `rialto funds reconcile`") }
    return (alarms + lists + [judgement]).joined(separator: "; ")
  }

  var judgement: String { agreement.sentence(isAllWell: isGood) }
}
