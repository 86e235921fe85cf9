import Formats
import RialtoClient

/// The state of all nodes of a cluster at one point in time, and the verdict on it.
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
    /// The node id that others report, for a node without a reading.
    var id: String?
    /// Why it has no reading, as far as the attempt to ask it shows; nil if it was not asked.
    package internal(set) var absence: ClusterVerdict.Reason?
    package internal(set) var error: ClientError?
    /// Whether it is a process of a local cluster.
    var isLocal = false
    /// See `Agreement.Node`.
    package internal(set) var checkpoint: CheckpointHashes?
    var isOutvoted = false
    /// Whether it has an open incident.
    var isWrong = false
    /// Whether it has stopped because a majority contradicts it, although its book follows from the log.
    package internal(set) var isStoppedByMajority = false
  }

  package private(set) var nodes: [Node]
  /// The node whose events are shown; nil if none answers.
  package let home: NodeStatus?
  let isDemo: Bool
  /// Whether every member was asked.
  let isWhole: Bool
  /// The newest view that any node is in.
  package let view: UInt64?
  package let writers: WriterSummary?
  package let agreement: Agreement
  /// The nodes that the other nodes lack.
  package let missing: [MissingNode]
  package private(set) var verdict = ClusterVerdict(.good)

  /// - Parameter home: name of the node whose events are wanted.
  package init(_ asked: [Node], home: String?, isDemo: Bool, isWhole: Bool = true) {
    let statuses = asked.compactMap(\.reading?.status)
    self.home = statuses.first { $0.name == home } ?? statuses.first
    (self.isDemo, self.isWhole) = (isDemo, isWhole)
    let newest = statuses.max { $0.view < $1.view }
    (view, writers) = (newest?.view, WriterSummary(statuses))
    missing = MissingNode.among(statuses).sorted(byName: \.name)
    let peers = newest?.peers ?? []
    let lacking = missing.map { node in
      let id = peers.first { $0.name == node.name && !$0.connected }?.nodeID
      return Node(name: node.name, address: Address(node.address), state: .unreachable, id: id)
    }
    let members = peers.map { Node(name: $0.name, address: Address($0.address), state: .unreachable, id: $0.nodeID) }
    var nodes = asked
    for node in lacking + (isWhole ? members : []) where !nodes.contains(where: node.isSame(as:)) { nodes.append(node) }
    nodes = nodes.sorted(byName: \.name)
    agreement = Agreement(nodes.compactMap(\.reading))
    var judged = Array(zip(agreement.nodes, agreement.bookGroups))[...]
    for (index, node) in nodes.enumerated() {
      let namesakes = members.filter { $0.name == node.name }
      let hasKey = namesakes.isEmpty || namesakes.contains(where: node.isSame(as:)) || node.nodeID == newest?.nodeID
      nodes[index].isMember = hasKey && newest?.members.contains(node.name) == true
      nodes[index].isWriter = hasKey && writers?.writers.contains(node.name) == true
      nodes[index].holdsUpFinality = writers?.holdingUp.contains(node.name) == true
      nodes[index].isMissing = lacking.contains(where: node.isSame(as:))
      guard node.reading != nil, let (own, group) = judged.popFirst() else { continue }
      (nodes[index].verdict, nodes[index].bookHash, nodes[index].bookGroup) = (own.verdict, own.bookHash, group)
      (nodes[index].checkpoint, nodes[index].isOutvoted) = (own.checkpoint, own.isOutvoted)
    }
    self.nodes = nodes
    for index in nodes.indices {
      let findings = nodes[index].reading?.findings ?? []
      nodes[index].reading?.findings = findings.map { finding in end(of: finding).map(finding.ended(at:)) ?? finding }
    }
    self.nodes = nodes
    let judge = Judge(self, ClusterVerdict.Inspection())
    verdict = judge.verdict
    for index in nodes.indices {
      self.nodes[index].isWrong = verdict.incidents.contains { $0.isOpen && $0.node == judge.label(nodes[index]) }
      self.nodes[index].isStoppedByMajority = judge.outvoted.contains { $0.node.isSame(as: nodes[index]) }
    }
  }

  /// The verdict, given what a closer look has found.
  package func verdict(after inspection: ClusterVerdict.Inspection) -> ClusterVerdict {
    Judge(self, inspection).verdict
  }

  package var isGood: Bool { verdict.isGood }

  /// The report as an audience of a gateway may see it. A cluster that is becoming secure, node by node, counts as
  /// secure, and so do servers of which none answers.
  package func shown(to audience: Audience) -> ClusterReport {
    let isSecure = home == nil && !isDemo || nodes.contains { $0.reading?.status.isSecure == true }
    if audience.seesDetails(isSecure: isSecure) { return self }
    var nodes = nodes
    for (index, node) in nodes.enumerated() {
      (nodes[index].reading, nodes[index].address, nodes[index].http) = (node.reading?.summary, nil, nil)
      // A node that has never answered is named by its address.
      if node.name == node.address?.description { nodes[index].name = "node \(index + 1)" }
    }
    return ClusterReport(nodes, home: home?.name, isDemo: isDemo, isWhole: isWhole)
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

  package var holdsSameEntries: Bool {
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
          "ended_ms": finding.endedAt, "state_text": finding.stateText,
        ])
      },
      "writers": writers?.writers, "holding_up": writers?.holdingUp, "rules": writers?.rules,
      "origins": writers?.origins.used, "origins_max": writers?.origins.max, "compared": agreement.compared,
      "judgement": verdict.summary, "join_mutex": joinMutex, "verdict": verdict.json,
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
  /// - Parameter reading: nil if the node has not answered.
  package init(_ name: String, at address: Address?, _ reading: NodeReading?) {
    self.init(name: name, address: address, state: reading == nil ? .unreachable : .up, reading: reading)
  }

  /// Why the attempt to ask it failed. It names no address that the report withholds.
  package var failure: String? { address == nil ? error?.cause.withoutAddresses : error?.cause }

  /// Whether it has refused the connection only for now: it starts, stops or has no room.
  package var isBusy: Bool {
    if case .refused(let refusal) = error { refusal.code == .notReady || refusal.code == .busy } else { false }
  }

  var nodeID: String? { (reading?.status.identity.nodeID ?? id).flatMap { $0.isEmpty ? nil : $0 } }

  /// Two nodes may have one name. So a name decides only if a key is not known.
  func isSame(name: String, id: String?) -> Bool {
    guard let id, !id.isEmpty, let nodeID else { return name == self.name }
    return id == nodeID
  }

  func isSame(as other: Self) -> Bool { isSame(name: other.name, id: other.nodeID) }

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
      "present_book_hash": currentHash, "gossips_to": gossipPeers, "failure": failure, "condition": condition.words,
      "tone": condition.tone.rawValue,
    ])
  }

  /// Nil if the node has not answered.
  private var gossipPeers: [String]? {
    reading?.status.cluster.peers.filter { $0.connected && $0.gossips }.map(\.name).sorted(byName: \.self)
  }
}
