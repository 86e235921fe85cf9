import RialtoClient

/// Puts incidents into words.
extension Judge {
  /// The text names at most this many orders, and this many transfers. JSON has all that the node has sent.
  private static let namedAnswersMax = 6
  /// The text describes at most this many repaired incidents of one node.
  private static let repairsShownMax = 2

  // MARK: The list

  /// A statement for each incident, and one for all incidents that differ only in their node.
  /// - Returns: also a line for each node that has too many incidents to show.
  func statements(_ incidents: [Incident]) -> (shown: [ClusterVerdict], omitted: [String]) {
    var shown: [Incident] = []
    var omitted: [Incident] = []
    for incident in incidents {
      let repairs = shown.count { $0.node == incident.node && !$0.isOpen }
      if repairs < Self.repairsShownMax { shown.append(incident) } else { omitted.append(incident) }
    }
    let alike = shown.groups {
      $0.node != $1.node && ($0.cause, $0.effect, $0.next, $0.until) == ($1.cause, $1.effect, $1.next, $1.until)
    }
    let statements = alike.sorted { $0[0] < $1[0] }.map { indices in
      var statement = ClusterVerdict(shown[indices[0]], nodes: indices.map { shown[$0].node })
      statement.summary = heading(shown[indices[0]], of: statement.nodes)
      return statement
    }
    let lines = omitted.groups { $0.node == $1.node }.map { indices in
      let tasks = indices.count { omitted[$0].step != .none }
      return "\(omitted[indices[0]].node) had \(indices.count.counted("more incident")) within an hour"
        + (tasks > 0 ? ", \(tasks) of them with work to do" : "") + ": check its machine, and see `rialto findings`"
    }
    return (statements, lines)
  }

  /// Names every node that has an incident, without times.
  func overview(_ incidents: [Incident]) -> [String] {
    let alike = incidents.groups { Self.claim($0, of: [""]) == Self.claim($1, of: [""]) }
    return alike.sorted { $0[0] < $1[0] }.map { indices in
      Self.claim(incidents[indices[0]], of: Set(indices.map { incidents[$0].node }).sorted(byName: \.self))
    }
  }

  func heading(_ incident: Incident, of nodes: [String]) -> String {
    let claim = Self.claim(incident, of: nodes)
    guard let since = incident.since.map(time) else { return claim }
    if incident.reason == .equivocation { return "\(claim) at \(since) UTC" }
    let earlier = incident.mayBeOlder ? " or earlier" : ""
    guard let until = incident.until else { return "\(claim) since \(since) UTC\(earlier)" }
    return "\(claim) from \(since)\(earlier) to \(time(until + 999)) UTC"
  }

  private static func claim(_ incident: Incident, of nodes: [String]) -> String {
    let (singular, plural) = incident.isOpen ? ("is", "are") : ("was", "were")
    if incident.reason == .equivocation { return nodes.listed + " signed two versions of its log" }
    if incident.reason == .lostData { return nodes.subject(singular, plural) + " missing data" }
    let parts: [ClusterVerdict.Reason: (String, String)] = [
      .log: ("log", "logs"), .history: ("stored history", "stored histories"), .attestation: ("hash", "hashes"),
    ]
    let (part, several) = parts[incident.reason] ?? ("book", "books")
    return nodes.count == 1
      ? "\(nodes[0])'s \(part) \(singular) wrong" : "the \(several) of \(nodes.listed) \(plural) wrong"
  }

  // MARK: A finding

  /// - Parameter name: of the wrong node.
  func describe(_ source: Found, of name: String) -> Incident {
    let finding = source.finding
    var incident = Incident(node: name, reason: finding.reason, cause: finding.causeText)
    incident.findings = [Self.source(source)]
    incident.since = finding.cleanAt ?? finding.beganAt
    incident.mayBeOlder = finding.cleanAt == nil && finding.reason != .equivocation
    incident.until = finding.endedAt
    if finding.isOwn, finding.cleanAt == nil { incident.cause += "; noticed at \(time(finding.noticedAt))" }
    let tasks = addEffect(of: finding, to: &incident)
    if incident.isOpen {
      (incident.step, incident.next) = advice(on: finding, of: name)
    } else {
      incident.step = finding.correctedRowsTotal ?? 0 > 0 ? .exportAgain : tasks.isEmpty ? .none : .check
      incident.next = ([repair(of: finding, at: name)] + (tasks.isEmpty ? ["nothing to do"] : tasks))
        .joined(separator: "; ")
    }
    return incident
  }

  /// - Returns: the work that remains after the repair.
  private func addEffect(of finding: NodeFinding, to incident: inout Incident) -> [String] {
    let name = incident.node
    guard finding.reason != .equivocation else {
      incident.impact = .voidOrders
      incident.effect = "the orders of the discarded version are void"
      return ["clients must place the void orders again"]
    }
    guard finding.reason != .lostData else {
      incident.effect = "orders that no other node had are void, and \(name) cannot tell whether there were any"
      return ["have its clients query their newest orders again", "check its disk, unless you have replaced it"]
    }
    // Answers come from the book, to which a node applies only entries that it has checked.
    incident.wrongAnswers = finding.wrongAnswers ?? (finding.reason == .log ? NodeFinding.WrongAnswers() : nil)
    var effects: [String] = []
    var tasks: [String] = []
    if let answers = incident.wrongAnswers, answers.total > 0 {
      effects.append("\(name) gave wrong answers about \(Self.list(answers))")
      tasks.append("have their owners query them again")
    }
    if let from = incident.wrongAnswers?.uncertainFrom {
      // A node without a clean check reports 0.
      let start = from > 0 ? "from \(time(from)) to" : "until"
      let end = time((incident.wrongAnswers?.uncertainUntil ?? now) + 999)
      effects.append("\(name) cannot tell whether its answers \(start) \(end) UTC were right")
    } else if incident.wrongAnswers == nil {
      let isRebuilding = incident.isOpen && incident.isOfBook
      effects.append(
        isRebuilding
          ? "not known until \(name) has rebuilt its book; it refuses requests meanwhile"
          : "\(name) cannot tell whether it gave wrong answers")
    }
    let isUncertain = incident.wrongAnswers == nil || incident.wrongAnswers?.uncertainFrom != nil
    if isUncertain { tasks.append("have its clients query the orders and transfers of that period again") }
    if effects.isEmpty { effects.append("no answer was wrong") }
    if finding.fill != nil { effects.append("it lacked a fill that the others have") }
    let rows = finding.correctedRowsTotal ?? 0
    if rows > 0 {
      effects.append("\(rows.counted("exported row")) corrected")
      tasks.append("export the corrected rows again, if they came from \(name)")
    }
    let hasHarmed = finding.fill != nil || rows > 0 || incident.wrongAnswers?.total ?? 0 > 0
    incident.impact = hasHarmed ? .fills : isUncertain ? nil : ClusterVerdict.Impact.none
    incident.effect = effects.joined(separator: "; ")
    return tasks
  }

  private static func list(_ answers: NodeFinding.WrongAnswers) -> String {
    let kinds = [("order", answers.orders), ("transfer", answers.transfers)].filter { !$1.isEmpty }
    guard !kinds.isEmpty else {
      return "\(answers.total.grouped) of its orders and transfers; the ids need an admin key"
    }
    let named = kinds.map { kind, ids in
      "\(kind)\(ids.count > 1 ? "s" : "") " + ids.prefix(namedAnswersMax).joined(separator: ", ")
    }
    let more = Int(clamping: answers.total) - kinds.reduce(0) { $0 + min($1.1.count, namedAnswersMax) }
    return (named + (more > 0 ? ["\(more.grouped) more (see `rialto findings --json`)"] : [])).listed
  }

  private func advice(on finding: NodeFinding, of name: String) -> (ClusterVerdict.Step, String) {
    if finding.reason == .equivocation {
      if finding.isOpen {
        return (.restart, "start the members that are down: nothing becomes final until they are back")
      }
      return up.contains { $0.node.name == name }
        ? (.wait, "\(name) rejoins under a new origin; wait")
        : (.restart, "find out who else has its key, then start \(name) again")
    }
    let isOfLog = finding.reason == .log || finding.reason == .lostData
    guard finding.state == "unreconciled" else {
      return (.wait, "\(name) is \(isOfLog ? "fetching the entries from its peers" : "rebuilding its book"); wait")
    }
    return isOfLog
      ? (.repair, "no connected node has these entries: start or reconnect a node that has them")
      : (.repair, "\(name) cannot repair itself: stop it, and run `rialto verify DIR --repair --from HOST:PORT`")
  }

  private func repair(of finding: NodeFinding, at name: String) -> String {
    switch finding.reason {
    case .log where finding.state == "outlived": "a snapshot replaces the entries, which no node keeps"
    case .lostData where finding.state == "outlived": "\(name) has no peers, so what it has lost is gone"
    case .log where finding.entry.isEmpty: "\(name) restored its file from what was intact and its peers"
    case .log, .lostData: "\(name) fetched the entries from its peers"
    case .equivocation: "the cluster kept one version, and closed that log"
    case .attestation:
      name + (report.isWhole && report.node(blamedBy: finding) == nil ? " has left the cluster" : " agrees again")
    default: "\(name) rebuilt its book from its log"
    }
  }
}
