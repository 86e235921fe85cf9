import Formats
import RialtoClient

/// The state of all nodes of a cluster at one point in time, and whether they agree.
package struct ClusterReport: Sendable {
  package enum State: String, Sendable {
    case up, unreachable
    /// Only a demo cluster knows why a node does not answer.
    case paused, down
  }

  package struct Node: Sendable {
    package var name: String
    package var address: Address?
    var http: String?
    package var state: State
    /// Nil unless it is up.
    package var reading: NodeReading?
    /// Whether the newest view has it.
    package internal(set) var isMember = false
    package internal(set) var isWriter = false
    package internal(set) var holdsUpFinality = false
    /// Whether the cluster counts on it and lacks it.
    package internal(set) var isMissing = false
    package internal(set) var verdict = Agreement.Verdict.unknown
    /// At the checkpoint at which it was compared. Without one, of its book as it is now.
    package internal(set) var bookHash: String?
    /// See `Agreement.bookGroups`.
    var bookGroup: Int?
  }

  package let nodes: [Node]
  /// The node whose events are shown; nil if none answers.
  package let home: NodeStatus?
  let isDemo: Bool
  /// The newest view that any node is in.
  package let view: UInt64?
  package let writers: WriterSummary?
  package let agreement: Agreement

  /// - Parameter home: name of the node whose events are wanted.
  init(_ nodes: [Node], home: String?, isDemo: Bool) {
    let statuses = nodes.compactMap(\.reading?.status)
    self.home = statuses.first { $0.name == home } ?? statuses.first
    self.isDemo = isDemo
    let newest = statuses.max { $0.view < $1.view }
    view = newest?.view
    writers = WriterSummary(statuses)
    let missing = MissingNode.among(statuses)
    let unlisted = missing.filter { node in !nodes.contains { $0.name == node.name } }
    let absent = unlisted.map { Node(name: $0.name, address: Address($0.address), state: .unreachable) }
    var nodes = (nodes + absent).sorted(byName: \.name)
    agreement = Agreement(nodes.compactMap(\.reading), unreached: nodes.count - statuses.count)
    var judged = Array(zip(agreement.nodes, agreement.bookGroups))[...]
    for (index, node) in nodes.enumerated() {
      nodes[index].isMember = newest?.members.contains(node.name) == true
      nodes[index].isWriter = writers?.writers.contains(node.name) == true
      nodes[index].holdsUpFinality = writers?.holdingUp.contains(node.name) == true
      nodes[index].isMissing = missing.contains { $0.name == node.name }
      guard node.reading != nil, let (own, group) = judged.popFirst() else { continue }
      (nodes[index].verdict, nodes[index].bookHash) = (own.verdict, own.bookHash)
      nodes[index].bookGroup = group
    }
    self.nodes = nodes
  }

  /// The report as an audience may see it. A cluster that is becoming secure, node by node, counts as secure.
  package func shown(to audience: Audience) -> ClusterReport {
    if audience.seesDetails(isSecure: nodes.contains { $0.reading?.status.isSecure == true }) { return self }
    var nodes = nodes
    for index in nodes.indices { nodes[index].reading = nodes[index].reading?.summary }
    return ClusterReport(nodes, home: home?.name, isDemo: isDemo)
  }

  package var judgement: String { agreement.sentence(isAllWell: isGood) }

  /// Whether all nodes answer, none differs or is missing, every member writes and makes orders final, and origins
  /// are left.
  package var isGood: Bool {
    !agreement.hasFault && writers?.isGood == true
      && nodes.allSatisfy { !$0.isMissing && $0.reading?.status.isOutOfService == false }
  }

  /// Problems and their remedies, a sentence each; the worst first.
  package var remarks: [String] {
    let statuses = nodes.compactMap(\.reading?.status)
    let down = nodes.filter { $0.isMissing && $0.reading?.status.isObserver != false }.flatMap { node in
      ["\(node.name) is down or cut off: start it, or, if it is gone for good, see `rialto leave --help`"]
        + [writers?.outlook(ofMissing: node.name)].compactMap(\.self)
    }
    let unready = statuses.filter { $0.isOutOfService && !$0.isAboutToWrite }
    let warnings = NodeStatus.warnings(of: statuses)
    return down + unready.map { "\($0.name): \($0.notReadyReason ?? "")" } + (writers?.remarks ?? []) + warnings
  }

  /// The newest changes of writers and the other events of the home node, oldest first.
  private var events: [JSONLine] {
    let events = (home?.events ?? []).map { (at: $0.at, kind: $0.kind.rawValue, view: $0.view, member: $0.member) }
    let changes = (home?.writerChanges ?? []).map {
      (at: $0.at, kind: $0.writes ? "resumed" : "dropped", view: $0.view, member: Optional($0.member))
    }
    return (events + changes).sorted { ($0.view, $0.at) < ($1.view, $1.at) }.map {
      JSONLine(["at_ms": $0.at / 1_000, "kind": $0.kind, "view": $0.view, "member": $0.member])
    }
  }

  var holdsSameEntries: Bool {
    home != nil && nodes.allSatisfy { $0.reading.map { home?.holdsSameEntries(as: $0.status) == true } ?? true }
  }

  /// The findings of all nodes, oldest first.
  package var findings: [(node: String, finding: NodeFinding)] {
    nodes.flatMap { node in (node.reading?.findings ?? []).map { (node: node.name, finding: $0) } }
      .sorted { $0.finding.noticedAt < $1.finding.noticedAt }
  }
}

extension ClusterReport {
  package var json: JSONLine {
    JSONLine([
      "node": home?.name, "view": view, "demo": isDemo, "checkpoint": agreement.checkpoint,
      "agreement": agreement.holds,
      "same_entries": holdsSameEntries, "good": isGood, "remarks": remarks, "members": nodes.map(\.json),
      "events": events,
      "findings": findings.map { node, finding in
        JSONLine([
          "node": node, "number": finding.number, "cause": finding.cause, "state": finding.state,
          "noticed_ms": finding.noticedAt, "changed_ms": finding.changedAt, "text": finding.text,
          "details": finding.differenceLines, "details_withheld": finding.areDetailsWithheld == true,
        ])
      },
      "writers": writers?.writers, "holding_up": writers?.holdingUp, "rules": writers?.rules,
      "origins": writers?.origins.used, "origins_max": writers?.origins.max, "compared": agreement.compared,
      "judgement": judgement, "join_mutex": joinMutex,
    ])
  }

  /// A node holds the mutex while a majority of the members report a vote for it.
  private var joinMutex: JSONLine {
    let statuses: [NodeStatus] = nodes.compactMap(\.reading?.status)
    let votes: [JoinMutexStatus] = nodes.filter(\.isMember).compactMap { $0.reading?.status.joinMutex }
    let newest: [NodeStatus] = statuses.filter { $0.view == view }
    let half = (newest.first?.members.count ?? 0) / 2
    let won = votes.first { vote in votes.count(where: { $0.holder == vote.holder }) > half }
    var holder: String?
    if let won, let id = won.holder {
      // The members know the name only of a node that has been one of them.
      let own: String? = statuses.first { $0.nodeID == id }?.identity.name
      holder = won.holderName ?? own ?? String(id.prefix(8))
    }
    let lastHolders: [String] = newest.compactMap { $0.joinMutex.lastHolderName }
    return JSONLine([
      "holder": holder, "last_holder": lastHolders.first, "grants_total": newest.first?.joinMutex.grantsTotal,
    ])
  }
}

extension ClusterReport.Node {
  fileprivate var json: JSONLine {
    let status = reading?.status
    let currentHash: String? = bookHash == nil ? nil : status?.history.bookHash
    return JSONLine([
      "name": name, "address": address?.description, "http": http, "state": state.rawValue, "member": isMember,
      "verdict": verdict.rawValue, "view": status?.view, "health": status?.health, "ready": status?.ready,
      "finality_stopped": status?.isFinalityStopped, "finality_lag_ms": status?.lagMilliseconds,
      "entries": status?.entries, "tentative": status?.tentative, "orders": status?.orders, "fills": status?.fills,
      "cut_from": status?.cutFrom.sorted(byName: \.self), "book_hash": bookHash, "missing": isMissing,
      "not_ready": status?.notReadyReason, "stale": status?.staleness, "writer": isWriter,
      "holding_up": holdsUpFinality,
      "starting": status?.isAboutToWrite ?? false, "origin": status?.identity.origin, "book_group": bookGroup,
      "present_book_hash": currentHash, "gossips_to": gossipPeers,
    ])
  }

  /// Nil if the node does not report them.
  private var gossipPeers: [String]? {
    guard let peers = reading?.status.cluster.peers.filter(\.connected) else { return nil }
    guard peers.allSatisfy({ $0.gossips != nil }) else { return nil }
    return peers.filter { $0.gossips == true }.map(\.name).sorted(byName: \.self)
  }
}
