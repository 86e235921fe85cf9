import RialtoClient

/// The rules about nodes that are wrong, or were.
extension Judge {
  typealias Found = (node: Node, finding: NodeFinding)

  /// A repair stays in the verdict for this long. `rialto findings` keeps it longer.
  static let repairedMillisecondsMax: UInt64 = 3_600_000
  /// The others may need this long to blame a node that has repaired itself meanwhile.
  static let blameMillisecondsMax: UInt64 = 60_000

  private var found: [Found] { up.flatMap { node, _ in (node.reading?.findings ?? []).map { (node, $0) } } }

  // MARK: Wrong

  /// A fault that a node has found in itself, or that signatures prove.
  func admittedFault() -> ClusterVerdict? {
    let own = found.filter { $0.finding.isOwn && $0.finding.isOpen }.max { $0.finding.noticedAt < $1.finding.noticedAt }
    if let own {
      var verdict = describe(own, of: label(own.node), as: .wrong)
      let isStuck = own.finding.state == "unreconciled"
      verdict.step = isStuck ? .repair : .wait
      let work = own.finding.cause == "log_damage" ? "fetching the entries from its peers" : "rebuilding its book"
      verdict.next = isStuck ? Self.repairAdvice(label(own.node)) : "\(label(own.node)) is \(work); wait"
      return verdict
    }
    if let fork = found.last(where: { $0.finding.cause == "equivocation" && $0.finding.state != "repaired" }) {
      let name = fork.finding.member ?? "a member"
      var verdict = describe(fork, of: name, as: .wrong)
      let isUndecided = found.contains { $0.finding.cause == "equivocation" && $0.finding.isOpen }
      let runs = up.contains { $0.node.name == name }
      verdict.step = runs && !isUndecided ? .wait : .restart
      verdict.next =
        isUndecided
        ? "start the members that are down: nothing becomes final until they are back"
        : runs ? "\(name) rejoins under a new origin; wait" : "find out who else has its key, then start \(name) again"
      return verdict
    }
    // The node has not sent its findings.
    let ill = up.filter { !$0.status.serves || $0.status.findingsOpen > 0 && $0.node.reading?.findings.isEmpty == true }
    guard let first = ill.first else { return nil }
    var verdict = ClusterVerdict(.wrong, .book, nodes: ill.map { label($0.node) })
    verdict.summary = wrongText(verdict)
    (verdict.cause, verdict.step) = ("\(label(first.node)) is \(first.status.healthText)", .wait)
    verdict.next = "see `rialto findings`"
    return verdict
  }

  private static func repairAdvice(_ name: String) -> String {
    "\(name) cannot repair itself: stop it, and run `rialto verify DIR --repair --from HOST:PORT`"
  }

  /// A difference that no node has admitted yet.
  func difference() -> ClusterVerdict? {
    let differing = up.map(\.node).filter { $0.verdict == .differs }
    guard !differing.isEmpty || !inspection.wrong.isEmpty || !inspection.undecided.isEmpty else { return nil }
    // Without a majority, a node that has replayed its log and blames another one decides.
    let blames = found.filter { $0.finding.state == "accused" }
    var wrong = differing.filter(\.isOutvoted)
    let blamed = blames.compactMap { report.node(blamedBy: $0.finding) }
    if wrong.isEmpty { wrong = differing.filter { blamed.contains(where: $0.isSame(as:)) } }
    if wrong.count == up.count { wrong = [] }
    let names = inspection.wrong.isEmpty ? wrong.map(label) : inspection.wrong
    var verdict = ClusterVerdict(.wrong, .book, nodes: names.sorted(byName: \.self))
    let about = blames.filter { blame in wrong.contains { $0.name == blame.finding.member } }
    verdict.findings = about.map { ClusterVerdict.Source(node: $0.node.name, number: $0.finding.number) }
    let seconds: [UInt64] = differing.compactMap(\.checkpoint?.number).map { ($0 - 1) * 1_000 }
    verdict.since = (about.map(\.finding.beganAt) + seconds).min()
    verdict.cause = "the same entries gave different books"
    if let node = wrong.first ?? differing.first { compare(node, into: &verdict) }
    if let reason = inspection.reason { verdict.reason = reason }
    if let since = inspection.since { verdict.since = since }
    guard !names.isEmpty else {
      let all = Set(differing.map(label) + inspection.undecided).sorted(byName: \.self)
      verdict.summary = "\(all.listed) differ\(sinceText(verdict.since)), and no majority shows which is wrong"
      (verdict.step, verdict.next) = (.compare, "`rialto diff` replays their logs")
      return verdict
    }
    verdict.summary = wrongText(verdict)
    (verdict.step, verdict.next) = (.wait, "a running node repairs itself once it notices; `rialto diff` says more")
    return verdict
  }

  /// Tells from the parts of a checkpoint what differs.
  private func compare(_ node: Node, into verdict: inout ClusterVerdict) {
    guard let own = node.checkpoint,
      let other = up.compactMap({ $0.node.reading?[own.number] }).first(where: { $0.hash != own.hash })
    else { return }
    let haveSameFills = own.fills == other.fills && own.fillsHash == other.fillsHash
    if !haveSameFills { (verdict.impact, verdict.effect) = (.fills, "the fills differ") }
    if own.bookHash == other.bookHash, own.fills < other.fills {
      (verdict.reason, verdict.cause) = (.fill, "it left out \((other.fills - own.fills).counted("fill"))")
    } else if own.logHash != other.logHash {
      // That hash covers outcomes too, so a wrong book changes it although the log is intact.
      verdict.cause = "the final entries or their outcomes differ"
    } else if own.bookHash == other.bookHash {
      verdict.cause = "the books are equal now, but their histories differ"
    }
  }

  private func wrongText(_ verdict: ClusterVerdict) -> String {
    let part = verdict.reason == .log ? "log" : "book"
    let subject =
      verdict.nodes.count == 1 ? "\(verdict.nodes[0])'s \(part) is" : "the \(part)s of \(verdict.nodes.listed) are"
    return subject + " wrong" + sinceText(verdict.since)
  }

  // MARK: Repaired

  func repaired() -> ClusterVerdict? {
    let ended = found.filter { $0.finding.endedAt.map { $0 + Self.repairedMillisecondsMax > now } == true }
    // A node's own finding says more than the blame of others for the same fault.
    let incidents = ended.filter { _, finding in
      finding.isOwn || finding.cause == "equivocation" || report.node(blamedBy: finding)?.repair(after: finding) == nil
    }
    guard let last = incidents.max(by: { $0.finding.noticedAt < $1.finding.noticedAt }) else { return nil }
    let name = last.finding.isOwn ? label(last.node) : last.finding.member ?? "a member"
    var verdict = describe(last, of: name, as: .repaired)
    let done =
      switch last.finding.cause {
      case "log_damage" where last.finding.state == "outlived": "a snapshot replaces the entries, which no node keeps"
      case "log_damage" where last.finding.entry.isEmpty: "\(name) restored its file from what was intact and its peers"
      case "log_damage": "\(name) fetched the entries from its peers"
      case "equivocation": "the cluster kept one version, and closed that log"
      case "wrong_attestation", "wrong_digest":
        name
          + (report.isWhole && report.node(blamedBy: last.finding) == nil ? " has left the cluster" : " agrees again")
      default: "\(name) rebuilt its book from its log"
      }
    let hasRows = last.finding.correctedRowsTotal ?? 0 > 0
    verdict.step = hasRows ? .exportAgain : .none
    var tasks: [String] = []
    if hasRows { tasks.append("export the corrected rows again, if they came from \(name)") }
    if last.finding.cause == "equivocation" { tasks.append("clients must place the void orders again") }
    // The newest repair must not hide the work that an earlier one has left.
    let corrections = incidents.count(where: { ($0.finding.correctedRowsTotal ?? 0) > 0 })
    if corrections > (hasRows ? 1 : 0) {
      tasks.append("an earlier repair corrected exported rows: see `rialto findings`")
    }
    verdict.next = done + "; " + (tasks.isEmpty ? "nothing to do" : tasks.joined(separator: "; "))
    return verdict
  }

  /// Replaces the words of a verdict with those of the inspection.
  func refine(_ verdict: inout ClusterVerdict) {
    let isOfOthers = !inspection.wrong.isEmpty && !verdict.nodes.contains(where: inspection.wrong.contains)
    guard !isOfOthers else { return }
    verdict.reason = inspection.reason ?? verdict.reason
    (verdict.cause, verdict.effect) = (inspection.cause ?? verdict.cause, inspection.effect ?? verdict.effect)
    (verdict.impact, verdict.step) = (inspection.impact ?? verdict.impact, inspection.step ?? verdict.step)
    verdict.next = inspection.next ?? verdict.next
  }

  // MARK: Words for a finding

  private func describe(_ source: Found, of name: String, as kind: ClusterVerdict.Kind) -> ClusterVerdict {
    let finding = source.finding
    var verdict = ClusterVerdict(kind, finding.reason, nodes: [name])
    verdict.findings = [ClusterVerdict.Source(node: source.node.name, number: finding.number)]
    (verdict.since, verdict.until) = (finding.beganAt, finding.endedAt)
    verdict.cause = finding.causeText
    if finding.cause == "equivocation" {
      verdict.summary = "\(name) signed two versions of its log at \(time(finding.beganAt)) UTC"
      (verdict.impact, verdict.effect) = (.voidOrders, "the orders of the discarded version are void")
      return verdict
    }
    if let until = finding.endedAt {
      let part = finding.reason == .log ? "log" : finding.reason == .attestation ? "hash" : "book"
      verdict.summary = "\(name)'s \(part) was wrong from \(time(finding.beganAt)) to \(time(until + 999)) UTC"
    } else {
      verdict.summary = wrongText(verdict)
    }
    let corrected = finding.correctedRowsTotal ?? 0
    if finding.fill != nil || corrected > 0 {
      let rows = corrected > 0 ? "\(corrected.counted("exported row")) corrected" : nil
      let fill = finding.fill == nil ? nil : "\(name) lacked a fill that the others have"
      (verdict.impact, verdict.effect) = (.fills, [fill, rows].compactMap(\.self).joined(separator: "; "))
    } else if finding.reason == .log {
      (verdict.impact, verdict.effect) = (ClusterVerdict.Impact.none, "no fill differs")
    } else if kind == .wrong {
      verdict.effect = "\(name) refuses requests until its book is right"
    } else if finding.areDetailsWithheld != true {
      (verdict.impact, verdict.effect) = (ClusterVerdict.Impact.none, "no fill differs")
    }
    return verdict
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
