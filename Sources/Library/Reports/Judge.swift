import Formats
import RialtoClient

/// Derives the `ClusterVerdict` from a report. Each rule gives a state or nil, and the worst state counts.
/// The incidents stand beside that state.
struct Judge {
  typealias Node = ClusterReport.Node

  /// A time that is longer ago than this gets its date.
  private static let undatedMillisecondsMax: UInt64 = 12 * 3_600_000

  private static let rotationWords = "a rotation of the cluster secret is unfinished"
  static let otherClusterAdvice =
    "stop all nodes of the cluster that you do not want, move their directories aside, and start them again"

  let report: ClusterReport
  let inspection: ClusterVerdict.Inspection
  /// The nodes that have answered.
  let up: [(node: Node, status: NodeStatus)]

  init(_ report: ClusterReport, _ inspection: ClusterVerdict.Inspection) {
    self.report = report
    self.inspection = inspection
    up = report.nodes.compactMap { node in node.reading.map { (node, $0.status) } }
  }

  var verdict: ClusterVerdict {
    let lock = secondCluster() ?? lostDisks() ?? replaced() ?? payoutLock()
    let incidents = incidents(isSetBack: lock != nil)
    let state = lock ?? state(besides: incidents)
    let (statements, omitted) = statements(incidents)
    var parts = statements
    var claims = overview(incidents)
    if let state {
      // Only a restore helps a cluster that is lost. Any other state is less urgent than an open incident.
      let isFirst = [.secondCluster, .lostDisks, .replaced].contains(state.reason)
      parts.insert(state, at: isFirst ? 0 : parts.count { $0.kind == .wrong })
      claims.insert(state.summary, at: isFirst ? 0 : overview(incidents.filter(\.isOpen)).count)
    }
    var verdict = parts.first ?? good()
    if verdict != state {
      let concerned = incidents.filter { $0.isOpen == (verdict.kind == .wrong) }
      verdict.nodes = Set(concerned.map(\.node)).sorted(byName: \.self)
      verdict.findings = concerned.flatMap(\.findings)
    }
    if parts.count > 1 {
      verdict.summary = claims.joined(separator: "; ")
      verdict.parts = parts + omitted.map(ClusterVerdict.init(note:))
    }
    verdict.incidents = incidents
    verdict.agreeing = agreeing.filter { name in !incidents.contains { $0.isOpen && $0.node == name } }
    verdict.notCompared = notCompared
    let others = verdict.agreeing.filter { name in !(parts + [verdict]).contains { $0.nodes.contains(name) } }
    if verdict.kind != .good, others.count > 1 { verdict.summary += "; \(others.listed) agree" }
    verdict.summary += "."
    return verdict
  }

  private func state(besides incidents: [Incident]) -> ClusterVerdict? {
    var rules: [() -> ClusterVerdict?] = [
      { undecided(besides: incidents) }, diskOutage, otherCluster, partition, unreachable, noOrigins, restoreLock,
    ]
    // A wrong node is out of service too, which its incident explains.
    if !incidents.contains(where: \.isOpen) { rules += [outOfService, lagging, uncompared, rotation] }
    return rules.reduce(nil) { $0 ?? $1() }
  }

  // MARK: Names and times

  /// A node's name, with the start of its id if another node has that name too.
  func label(_ node: Node) -> String {
    guard report.nodes.count(where: { $0.name == node.name }) > 1, let id = node.nodeID else { return node.name }
    return "\(node.name) (\(id.prefix(8)))"
  }

  func names(_ isMeant: (Node, NodeStatus) -> Bool) -> [String] {
    up.filter { isMeant($0.node, $0.status) }.map { label($0.node) }
  }

  /// The cluster's time, by its nodes' own word.
  var now: UInt64 { up.map(\.status.clockMilliseconds).max() ?? 0 }

  func time(_ milliseconds: UInt64) -> String {
    guard milliseconds + Self.undatedMillisecondsMax < now else { return ClusterVerdict.time(milliseconds) }
    return UTCTime(milliseconds: milliseconds).text("%Y-%m-%d %H:%M:%S")
  }

  private var agreeing: [String] {
    let all = (up.count > 1 ? names { node, _ in node.verdict == .agrees } : []) + inspection.agreeing
    return Set(all).subtracting(inspection.faulty).sorted(byName: \.self)
  }

  private var notCompared: [String] {
    let all = report.nodes.filter { $0.verdict == .unknown }.map(label) + inspection.notCompared
    return Set(all).subtracting(inspection.agreeing + inspection.faulty).sorted(byName: \.self)
  }

  // MARK: Locked

  private func lostDisks() -> ClusterVerdict? {
    guard let lost = up.map(\.status.lostDisks).first(where: { !$0.isEmpty }) else { return nil }
    let survivors = up.map(\.status).filter { !$0.lostDisks.isEmpty && $0.origin != nil }
    var verdict = ClusterVerdict(.locked, .lostDisks, nodes: lost)
    verdict.summary =
      "a majority of the disks is gone (\(lost.joined(separator: ", "))), or was set back to older copies"
    verdict.cause = survivors.first.flatMap { status in status.notReadyReason.map { "\(status.name): \($0)" } }
    (verdict.impact, verdict.effect) = (.noQuorum, "nothing becomes final, and waiting does not help")
    let advice =
      survivors.max { $0.entries < $1.entries }.map {
        "restore from the directory of \($0.name): `rialto restore DIR --data NEW`"
      } ?? "run `rialto restore DIR|FILE --data NEW` with a surviving directory or a backup"
    (verdict.step, verdict.next) = (.restore, "stop all nodes, and " + advice)
    return verdict
  }

  private func replaced() -> ClusterVerdict? {
    guard let text = up.compactMap(\.status.obstacle).first(where: { $0.contains(Refusal.restoreWords) }) else {
      return nil
    }
    var verdict = ClusterVerdict(.locked, .replaced, nodes: names { $1.obstacle == text })
    verdict.summary = verdict.nodes.subject("belongs", "belong") + " to a cluster that a restore has replaced"
    (verdict.cause, verdict.impact) = (text, .locked)
    (verdict.step, verdict.next) = (.restart, "to join the restored cluster, start again with an empty directory")
    return verdict
  }

  private func secondCluster() -> ClusterVerdict? {
    let nodes = names { $1.obstacle == NodeStatus.secondCluster }
    guard !nodes.isEmpty else { return nil }
    var verdict = ClusterVerdict(.locked, .secondCluster, nodes: nodes)
    verdict.summary = nodes.subject("has", "have") + " founded a second cluster"
    verdict.cause = "it began with empty directories, and nodes of an older cluster with the same secret still run"
    (verdict.impact, verdict.effect) = (.locked, "it refuses requests; what it has confirmed is in no other cluster")
    verdict.step = .restart
    verdict.next =
      "stop all its nodes, move their directories aside, and start them again; `rialto log DIR` shows what to repeat. "
      + "To keep it instead, stop both clusters, and delete the file `first-start` in each of its directories"
    return verdict
  }

  private func otherCluster() -> ClusterVerdict? {
    guard let cause = report.otherCluster else { return nil }
    var verdict = ClusterVerdict(.partitioned, .otherCluster, nodes: names { $1.otherCluster != nil })
    (verdict.summary, verdict.cause) = ("a second cluster has the same secret", cause)
    verdict.effect = "what one cluster confirms is not in the other"
    (verdict.step, verdict.next) = (.check, Self.otherClusterAdvice)
    return verdict
  }

  private func payoutLock() -> ClusterVerdict? {
    guard let text = up.compactMap(\.status.payoutLock).first else { return nil }
    var verdict = ClusterVerdict(.locked, .payouts, nodes: names { $1.payoutLock != nil })
    (verdict.summary, verdict.cause) = ("final entries are lost, and payouts are locked", text)
    (verdict.impact, verdict.effect) = (.locked, "withdrawals, payments and orders in funded markets are refused")
    verdict.step = .reconcile
    verdict.next = "record the withdrawals that were paid out, then run `rialto funds reconcile`"
    return verdict
  }

  private func restoreLock() -> ClusterVerdict? {
    guard report.awaitsReconciliationOfRestore else { return nil }
    var verdict = ClusterVerdict(.locked, .payouts, nodes: names { $1.awaitsReconciliation })
    verdict.summary = "the cluster was restored, and funds are locked"
    verdict.cause = "the copy may lack withdrawals that were paid out"
    (verdict.impact, verdict.effect) = (.locked, "withdrawals, payments and orders in funded markets are refused")
    verdict.step = .reconcile
    verdict.next = "repeat the transfers that the copy lacks, then run `rialto funds reconcile`"
    return verdict
  }

  private func noOrigins() -> ClusterVerdict? {
    guard report.writers?.hasOriginsLeft == false else { return nil }
    var verdict = ClusterVerdict(.locked, .origins)
    verdict.summary = "the cluster has no origins left"
    (verdict.impact, verdict.effect) = (.locked, "no node can join, and a node that crashes may never write again")
    (verdict.step, verdict.next) = (.restore, "move to a new cluster; see `rialto restore --help`")
    return verdict
  }

  // MARK: Behind

  /// Such a node drops its links, and would otherwise look partitioned.
  private func diskOutage() -> ClusterVerdict? {
    let full = names { $1.health == NodeStatus.diskFull }
    let locked = up.filter { $0.status.tablesLock != nil && !$0.status.ready && $0.node.isMissing }
    guard !full.isEmpty || !locked.isEmpty else { return nil }
    var verdict = ClusterVerdict(.behind, .diskFull, nodes: full.isEmpty ? locked.map { label($0.node) } : full)
    verdict.summary = verdict.nodes.subject("cannot write to its disk", "cannot write to their disks")
    verdict.cause = full.isEmpty ? locked[0].status.tablesLock : "\(full.listed): the disk is full"
    (verdict.impact, verdict.effect) = (.staleReads, verdict.nodes.subject("refuses", "refuse") + " orders")
    verdict.step = full.isEmpty ? .check : .restart
    verdict.next = full.isEmpty ? "end the other program's transaction" : "free space, then restart the node"
    return verdict
  }

  private func outOfService() -> ClusterVerdict? {
    // Asked by itself, a member that only follows is at work: it votes, serves reads, and its gateway trades.
    let found = up.filter { node, status in
      status.isOutOfService && (report.isWhole || !status.onlyFollows)
        || report.isWhole && node.isMember && !node.isWriter
    }
    guard let first = found.first else { return nil }
    var verdict = ClusterVerdict(.behind, nodes: found.map { label($0.node) })
    verdict.cause = first.status.notReadyReason.map { "\(label(first.node)): \($0)" }
    verdict.effect = verdict.nodes.subject("accepts", "accept") + " no orders"
    verdict.impact = .staleReads
    (verdict.step, verdict.next) = lagAdvice(for: first.status)
    verdict.since = lastSign(of: first.node)
    if found.allSatisfy({ $0.status.isStarting && !$0.status.isSyncStalled }) {
      (verdict.reason, verdict.summary) = (.starting, verdict.nodes.subject("is", "are") + " starting")
      verdict.next = "wait a few seconds"
    } else if found.contains(where: { $0.node.verdict == .behind || $0.status.isSyncStalled }) {
      (verdict.reason, verdict.summary) = (.lagging, verdict.nodes.subject("is", "are") + " behind")
      verdict.effect? += "; reads there may be out of date"
    } else if found.allSatisfy({ $0.status.onlyFollows || $0.status.notReadyReason == nil }) {
      (verdict.reason, verdict.summary) = (.notWriting, verdict.nodes.subject("is", "are") + " not writing")
    } else {
      (verdict.reason, verdict.summary) = (.notReady, verdict.nodes.subject("is", "are") + " not ready")
      (verdict.impact, verdict.effect, verdict.step, verdict.next) = (nil, nil, .check, nil)
    }
    return verdict
  }

  private func lagAdvice(for node: NodeStatus) -> (ClusterVerdict.Step, String?) {
    let isCut = !node.cutFrom.isEmpty || up.contains { $0.status.cutFrom.contains(node.name) }
    return isCut
      ? (.reconnect, Self.healAdvice)
      : (.wait, "wait until it has caught up; if it does not, check its disk, load and network")
  }

  private func lagging() -> ClusterVerdict? {
    // No member waits for an observer, so only its own word shows that its copy has stopped.
    let found = up.filter { node, status in
      node.verdict == .behind || status.isObserver && status.staleness != nil && !status.isStarting
    }
    guard let first = found.first else { return nil }
    var verdict = ClusterVerdict(.behind, .lagging, nodes: found.map { label($0.node) })
    verdict.summary = verdict.nodes.subject("is", "are") + " behind"
    verdict.since = first.node.reading?.newestCheckpoint.map { $0 * 1_000 }
    verdict.cause = verdict.since.map { "the final history of \(verdict.nodes[0]) ends at \(time($0)) UTC" }
    (verdict.impact, verdict.effect) = (.staleReads, "reads there may be out of date")
    (verdict.step, verdict.next) = lagAdvice(for: first.status)
    return verdict
  }

  private func uncompared() -> ClusterVerdict? {
    var nodes = notCompared
    // Two groups may each agree on a current book, and have nothing in common.
    if nodes.isEmpty, inspection.agreeing.isEmpty, Set(up.map(\.node.bookHash)).count > 1 {
      nodes = names { _, _ in true }
    }
    guard !nodes.isEmpty || up.isEmpty && inspection.agreeing.isEmpty else { return nil }
    var verdict = ClusterVerdict(.behind, .notCompared, nodes: nodes)
    verdict.summary = nodes.isEmpty ? "no node answers" : nodes.subject("was", "were") + " not compared"
    verdict.cause = inspection.obstacle?.cause ?? (up.isEmpty ? nil : "the nodes have no checkpoint in common yet")
    verdict.step = inspection.obstacle == nil ? .wait : .check
    verdict.next = inspection.obstacle?.next ?? "ask again in a few seconds"
    return verdict
  }

  func rotation() -> ClusterVerdict? {
    let (refusing, holders) = (names { $1.hasRefusedSecret == true }, report.oldSecretHolders)
    guard !refusing.isEmpty || !holders.isEmpty else { return nil }
    var verdict = ClusterVerdict(.behind, .rotation, nodes: refusing.isEmpty ? holders : refusing)
    let subject = verdict.nodes.subject("has", "have")
    (verdict.step, verdict.next) = (.check, "give every member the same file, with only the current secret")
    if refusing.isEmpty {
      verdict.summary = subject + " a cluster secret that another member has deleted"
      verdict.cause = Self.rotationWords + ", or a member was given the wrong file"
      verdict.effect = "the secret is an admin's until a majority of the members has deleted it"
    } else {
      verdict.summary = subject + " a cluster secret that is no longer valid"
      verdict.cause = "a majority of the members has deleted it from their files"
      verdict.effect = verdict.nodes.subject("refuses", "refuse") + " it, for commands and for new nodes"
      verdict.next? += "; if that one is still refused, make a new one"
    }
    return verdict
  }

  // MARK: Good

  private func good() -> ClusterVerdict {
    var verdict = ClusterVerdict(.good)
    if agreeing.count < 2 {
      verdict.summary = "one node, nothing to compare"
    } else if let number = report.agreement.checkpoint, up.count > 1 {
      verdict.summary = "all agree as of \(time(number * 1_000)) UTC"
    } else {
      verdict.summary = "all agree"
    }
    // A script may wait for a good verdict between the steps of a rotation.
    if case let nodes = names({ $1.hasSeveralSecrets == true }), !nodes.isEmpty {
      verdict.summary += "; " + Self.rotationWords
      verdict.cause = nodes.subject("accepts", "accept") + " more than one secret"
      verdict.next = "once the new secret is the first line everywhere, delete the old one"
    }
    return verdict
  }
}

extension ClusterVerdict {
  fileprivate init(note: String) {
    self.init(.repaired)
    summary = note
  }
}
