import RialtoClient

/// Lists the incidents: which nodes are wrong, or were.
///
/// A replay of the log by `diff` outranks a node's own replay, which outranks the majority.
extension Judge {
  typealias Found = (node: Node, finding: NodeFinding)
  typealias Incident = ClusterVerdict.Incident

  /// A repair stays in the verdict for this long. `rialto findings` keeps it longer.
  static let repairedMillisecondsMax: UInt64 = 3_600_000
  /// The others may need this long to blame a node that has repaired itself meanwhile.
  static let blameMillisecondsMax: UInt64 = 60_000

  private var found: [Found] { up.flatMap { node, _ in (node.reading?.findings ?? []).map { (node, $0) } } }

  /// Open incidents come first, then those that have left work to do. Within each, the newest comes first.
  /// - Parameter isSetBack: whether final entries are lost. A survivor then differs from the majority, and is right.
  func incidents(isSetBack: Bool) -> [Incident] {
    var all = admitted + unreported + proven
    let inspected = inspection.incidents.filter { !isSetBack || [.memory, .history].contains($0.reason) }
    for incident in inspected { merge(incident, into: &all) }
    for incident in isSetBack ? [] : outvoting + differing
    where !all.contains(where: { $0.node == incident.node && $0.isOpen && $0.isOfBook }) {
      all.append(incident)
    }
    let advice = majorityAdvice
    for index in all.indices {
      all[index].summary = heading(all[index], of: [all[index].node])
      // A node's own scrubber finds damaged memory, whatever the majority says.
      guard let advice, all[index].isOpen, all[index].isOfBook, all[index].reason != .memory else { continue }
      all[index].step = advice.step
      all[index].next = advice.next
    }
    func rank(_ incident: Incident) -> (Int, UInt64) {
      (incident.isOpen ? 2 : incident.step == .none ? 0 : 1, incident.until ?? 0)
    }
    return all.sorted(byName: \.node).sorted { rank($0) > rank($1) }
  }

  /// The node's own finding knows the period and the repair. The comparison may know more of the cause.
  private func merge(_ inspected: Incident, into all: inout [Incident]) {
    let same = all.firstIndex {
      $0.node == inspected.node && $0.isOpen && ($0.reason == inspected.reason || $0.isOfBook && inspected.isOfBook)
    }
    guard let same else { return all.append(inspected) }
    guard inspected.reason != .equivocation else { return }
    if inspected.reason != .book || all[same].reason == .book {
      all[same].reason = inspected.reason
      all[same].cause = inspected.cause
    }
    guard all[same].wrongAnswers == nil else { return }
    all[same].impact = inspected.impact
    all[same].effect = inspected.effect
  }

  // MARK: Findings

  private func isRecent(_ finding: NodeFinding) -> Bool {
    finding.endedAt.map { $0 + Self.repairedMillisecondsMax > now } ?? true
  }

  /// The faults that nodes have found in themselves.
  private var admitted: [Incident] {
    var incidents: [Incident] = []
    for own in found where own.finding.isOwn && isRecent(own.finding) && !isOutvoted(own) {
      var incident = describe(own, of: label(own.node))
      // One bad sector damages several logs, and each of them gets a finding.
      if incident.reason == .log, let last = incidents.last, last.reason == .log, last.node == incident.node,
        incident.since ?? 0 <= last.until ?? .max
      {
        incident = incidents.removeLast().joining(incident)
      }
      incidents.append(incident)
    }
    return incidents
  }

  /// Nodes that have a fault, and have not sent their findings.
  private var unreported: [Incident] {
    let ill = up.filter {
      $0.node.reading?.findings.isEmpty == true && (!$0.status.serves || $0.status.findingsOpen > 0)
    }
    return ill.map { node, status in
      let cause = "unknown: \(label(node)) is \(status.healthText), and has not sent its findings"
      var incident = Incident(node: label(node), reason: .book, cause: cause)
      incident.effect = "not known yet"
      incident.step = .check
      incident.next = "run `rialto findings`"
      return incident
    }
  }

  /// Faults that other nodes prove with signatures, unless the wrong node has a finding that says more.
  private var proven: [Incident] {
    let proofs = found.filter { _, finding in
      guard !finding.isOwn, isRecent(finding) else { return false }
      return finding.cause == "equivocation"
        || finding.endedAt != nil && report.node(blamedBy: finding)?.repair(after: finding) == nil
    }
    let faults = proofs.groups { $0.finding.origin == $1.finding.origin && $0.finding.reason == $1.finding.reason }
    return faults.map { indices in
      let all = indices.map { proofs[$0] }
      let worst = all.first { $0.finding.isOpen } ?? all.first { $0.finding.endedAt == nil } ?? all[0]
      var incident = describe(worst, of: worst.finding.member ?? "a member")
      incident.findings = all.map(Self.source)
      return incident
    }
  }

  static func source(_ found: Found) -> ClusterVerdict.Source {
    ClusterVerdict.Source(node: found.node.name, number: found.finding.number)
  }

  // MARK: A wrong majority

  /// The nodes that have stopped because a majority contradicts them, although their books follow from the log.
  var outvoted: [Found] { found.filter(isOutvoted) }

  private func isOutvoted(_ own: Found) -> Bool {
    guard own.finding.cause == "contradicted", own.finding.isOpen else { return false }
    let name = label(own.node)
    if inspection.confirmed.contains(name) { return inspection.restoreAdvice != nil }
    // After an equivocation, the node may have replayed another log than the majority has.
    return own.finding.isConfirmedByReplay && !inspection.incidents.contains { $0.node == name && $0.isOfBook }
      && !found.contains { $0.finding.cause == "equivocation" && isRecent($0.finding) }
  }

  /// The nodes whose hash has stopped an outvoted node for good.
  private var outvoting: [Incident] {
    guard let right = outvoted.first(where: { $0.finding.state == "unreconciled" }) else { return [] }
    let majority = up.filter { node, status in
      status.serves && node.reading?.newestCheckpoint ?? 0 >= right.finding.checkpoint
        && node.repair(after: right.finding) == nil && !inspection.confirmed.contains(label(node))
    }
    return majority.map { node, _ in
      let cause = "unknown: \(label(right.node)) has replayed the common log, and gets another result than the majority"
      var incident = Incident(node: label(node), reason: .book, cause: cause)
      incident.since = right.finding.beganAt
      incident.effect = "their answers may be wrong; \(label(right.node)) has stopped serving"
      incident.findings = [Self.source(right)]
      return incident
    }
  }

  /// No node repairs itself against a majority, so waiting does not help then.
  private var majorityAdvice: (step: ClusterVerdict.Step, next: String)? {
    if let advice = inspection.restoreAdvice { return (.restore, advice) }
    guard let right = outvoted.first else { return nil }
    if right.finding.state == "unreconciled", outvoting.isEmpty,
      up.contains(where: { $0.status.serves && $0.node.repair(after: right.finding)?.endedAt != nil })
    {
      return (.restart, "the other nodes have repaired their books since; restart \(label(right.node))")
    }
    return (.compare, "keep the directory of \(label(right.node)), and run `rialto diff`, which replays the log")
  }

  // MARK: Hashes that differ

  private var differingNodes: [Node] {
    up.map(\.node).filter { $0.verdict == .differs && !inspection.confirmed.contains(label($0)) }
  }

  /// Nodes whose hashes are wrong, whether or not they have noticed it.
  private var differing: [Incident] {
    // Without a majority, a node that has replayed its log and blames another one decides.
    let blames = found.filter { $0.finding.state == "accused" }
    var wrong = differingNodes.filter(\.isOutvoted)
    let blamed = blames.compactMap { report.node(blamedBy: $0.finding) }
    if wrong.isEmpty { wrong = differingNodes.filter { blamed.contains(where: $0.isSame(as:)) } }
    guard wrong.count < up.count, inspection.restoreAdvice == nil else { return [] }
    return wrong.map { node in
      let about = blames.filter { $0.finding.member == node.name }
      var incident = difference(at: node)
      incident.since = (about.map(\.finding.beganAt) + [incident.since].compactMap(\.self)).min()
      incident.findings = about.map(Self.source)
      incident.next = "\(incident.node) rebuilds its book once it notices; wait. `rialto diff` says more"
      return incident
    }
  }

  /// Tells from the parts of a checkpoint what differs.
  private func difference(at node: Node) -> Incident {
    var incident = Incident(node: label(node), reason: .book, cause: "unknown: the same entries gave different books")
    incident.effect = "not known yet"
    guard let own = node.checkpoint else { return incident }
    incident.since = (own.number - 1) * 1_000
    guard let other = up.compactMap({ $0.node.reading?[own.number] }).first(where: { $0.hash != own.hash }) else {
      return incident
    }
    if own.fills != other.fills || own.fillsHash != other.fillsHash {
      incident.impact = .fills
      incident.effect = "the fills differ"
    }
    if own.bookHash == other.bookHash, own.fills < other.fills {
      incident.reason = .fill
      incident.cause = "unknown: it left out \((other.fills - own.fills).counted("fill"))"
    } else if own.logHash != other.logHash {
      // That hash covers outcomes too, so a wrong book changes it although the log is intact.
      incident.cause = "unknown: the final entries or their outcomes differ"
    } else if own.bookHash == other.bookHash {
      incident.cause = "unknown: the books are equal now, but their histories differ"
    }
    return incident
  }

  /// A difference of which nothing shows the wrong side.
  func undecided(besides incidents: [Incident]) -> ClusterVerdict? {
    let isExplained = incidents.contains { $0.isOpen && $0.isOfBook }
    var nodes = inspection.undecided?.nodes ?? []
    if !isExplained { nodes += differingNodes.map(label) }
    let difference = inspection.undecided?.difference ?? differingNodes.first.map(difference(at:))
    var verdict = ClusterVerdict(.wrong, .book)
    if let difference, !nodes.isEmpty {
      verdict = ClusterVerdict(difference, nodes: [])
      let names = Set(nodes).sorted(byName: \.self).listed
      verdict.summary = "\(names) differ\(sinceText(verdict.since)), and nothing shows which is wrong"
    } else if let right = outvoted.first, !isExplained {
      verdict.since = right.finding.beganAt
      verdict.summary = "\(label(right.node)) differs from the majority, but a replay of its log confirms its book"
    } else {
      return nil
    }
    guard inspection.undecided == nil else { return verdict }
    verdict.step = majorityAdvice?.step ?? .compare
    verdict.next = majorityAdvice?.next ?? "run `rialto diff`, which replays their logs"
    return verdict
  }
}

extension ClusterVerdict.Incident {
  /// One incident for two damaged parts of a log.
  fileprivate func joining(_ other: Self) -> Self {
    var joined = other.isOpen && (!isOpen || other.step != .wait) || !isOpen && step == .none ? other : self
    joined.since = [since, other.since].compactMap(\.self).min()
    joined.mayBeOlder = mayBeOlder || other.mayBeOlder
    joined.until = until.flatMap { one in other.until.map { max(one, $0) } }
    joined.findings = findings + other.findings
    joined.cause = cause
    if findings.count == 1 { joined.cause += ", and more: see `rialto findings`" }
    return joined
  }
}

extension ClusterReport {
  /// The other member that a finding blames; nil if it is not among the nodes.
  func node(blamedBy finding: NodeFinding) -> Node? {
    let named = nodes.filter { $0.name == finding.member }
    return named.count == 1 ? named[0] : named.first { $0.reading?.status.origin == finding.origin }
  }

  /// When a member that a finding blames was right again; nil unless it is.
  ///
  /// The node that blames cannot know that in every case.
  func end(of blame: NodeFinding) -> UInt64? {
    guard !blame.isOwn, !blame.isOpen else { return nil }
    let node = node(blamedBy: blame)
    guard blame.cause != "equivocation" else { return endOfFork(blame, by: node) }
    if let repair = node?.repair(after: blame), let end = repair.endedAt, node?.verdict != .differs {
      return max(end, blame.noticedAt)
    }
    // A checkpoint covers all earlier ones.
    let wrong = max(blame.checkpoint, blame.beganAt / 1_000)
    let agrees = node.map { $0.verdict == .agrees && $0.checkpoint?.number ?? 0 >= wrong } == true
    let hasLeft = node == nil && isWhole
    return agrees && agreement.compared > 1 || hasLeft ? blame.changedAt : nil
  }

  /// A fork is over once its log is closed, and its author has rejoined under a new origin or has left.
  private func endOfFork(_ fork: NodeFinding, by node: Node?) -> UInt64? {
    let newest = nodes.compactMap(\.reading?.status).filter { $0.view == view }
    let isOpen = newest.contains { $0.origin == fork.origin || $0.peers.contains { $0.origin == fork.origin } }
    let returns = newest.flatMap(\.cluster.events).filter {
      $0.kind == .added && $0.member == fork.member && $0.at / 1_000 >= fork.noticedAt
    }
    // The nodes forget old events, and the author may have been removed again since, for its silence.
    let isRecent = newest.allSatisfy { $0.clockMilliseconds < fork.noticedAt + Judge.repairedMillisecondsMax }
    let isAway = node?.isMember == false && returns.isEmpty && isRecent
    return isOpen || isAway ? nil : returns.map { $0.at / 1_000 }.min() ?? fork.changedAt
  }
}

extension ClusterReport.Node {
  /// This node's own finding about the fault for which another node blames it.
  fileprivate func repair(after blame: NodeFinding) -> NodeFinding? {
    let own = reading?.findings.filter { $0.isOwn && $0.cause != "log_damage" } ?? []
    return own.first { $0.changedAt >= blame.beganAt }
      ?? own.last { blame.checkpoint == 0 && $0.changedAt + Judge.blameMillisecondsMax >= blame.noticedAt }
  }
}
