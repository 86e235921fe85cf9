/// The kind of reader that gets a node's status and findings.
///
/// A finding can quote any customer's balances, orders and ids. So in a secure cluster only an admin gets its details,
/// and everybody else gets a summary.
package enum Audience: CaseIterable, Sendable {
  case anybody, admin

  /// - Parameter key: nil for a request without a key.
  package init(of key: AccountKey?) { self = key?.scopes.isSuperset(of: .admin) == true ? .admin : .anybody }

  /// A cluster that is not secure has no secrets.
  package func seesDetails(isSecure: Bool) -> Bool { self == .admin || !isSecure }

  fileprivate static let withheldNote = "details need an admin key"
}

extension NodeFinding {
  /// The part of the finding that anybody may read: its cause and state, and the nodes and checkpoint that it concerns.
  ///
  /// The summary is built from chosen fields, and its text from those alone. So a new field stays private until it
  /// is added here. The original `text` is never shown, whichever version wrote it.
  package var summary: NodeFinding {
    let words = cause == "wrong_attestation" ? "wrong hash" : cause.split(separator: "_").joined(separator: " ")
    let about = words + (member.map { " (\($0))" } ?? "")
    var summary = NodeFinding(
      number: number, cause: cause, state: state, noticedAt: noticedAt, changedAt: changedAt,
      text: "finding \(number): \(about); \(stateText); \(Audience.withheldNote)")
    (summary.origin, summary.member, summary.attempts) = (origin, member, attempts)
    (summary.checkpoint, summary.mine, summary.theirs) = (checkpoint, mine, theirs)
    (summary.differencesTotal, summary.correctedRowsTotal) = (differencesTotal, correctedRowsTotal)
    summary.cleanAt = cleanAt
    summary.wrongAnswers = wrongAnswers.map {
      WrongAnswers(total: $0.total, uncertainFrom: $0.uncertainFrom, uncertainUntil: $0.uncertainUntil)
    }
    summary.areDetailsWithheld = true
    return summary
  }
}

extension NodeStatus {
  /// The status as anybody may read it: without the details of its last finding, of a payout lock and of a rotation.
  ///
  /// The period that a set-back has lost would tell a customer which of its withdrawals the ledger has forgotten.
  /// - Parameter finding: the node's last finding; nil if it has none, or has not reported it.
  package func summary(lastFinding finding: NodeFinding?) -> NodeStatus {
    var summary = self
    let unreported = condition.findingsTotal == 0 ? "" : "finding \(condition.findingsTotal): \(Audience.withheldNote)"
    summary.lastFinding = finding?.summary.text ?? unreported
    (summary.incidents, summary.condition.otherCluster) = (nil, nil)
    (summary.condition.oldSecretHolders, summary.condition.hasSeveralSecrets) = (nil, nil)
    summary.condition.hasRefusedSecret = nil
    if cluster.payoutLock != nil {
      summary.payoutLock = "funds are locked until an admin has reconciled the ledger; \(Audience.withheldNote)"
    }
    return summary
  }
}

extension NodeStatus {
  /// The status for a caller without a key. A customer of a node gets the addresses, because its commands dial them.
  package var withoutAddresses: NodeStatus {
    var status = self
    for index in cluster.peers.indices { status.cluster.peers[index].address = "" }
    for index in cluster.dropped.indices { status.cluster.dropped[index].address = "" }
    status.cluster.awaited = cluster.awaited?.withoutAddresses
    status.cluster.upgradeAwaits = cluster.upgradeAwaits?.map(\.withoutAddresses)
    status.condition.obstacle = condition.obstacle?.withoutAddresses
    return status
  }
}

extension String {
  /// The text with a placeholder for each `host:port` and each IP address.
  ///
  /// It works on finished texts, because those come from nodes of any release, and from the system.
  package var withoutAddresses: String {
    guard utf8.contains(where: { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) else { return self }
    return split(separator: " ", omittingEmptySubsequences: false).map { word -> String in
      var core = word.drop { "(`'".contains($0) }
      while core.last.map({ ")`'.,:;".contains($0) }) == true { core = core.dropLast() }
      // Neither a time of day nor a version is an address.
      let isNamed = Address(String(core))?.host.contains { !$0.isNumber } == true
      let isLong = core.count(where: { $0 == "." }) == 3 || core.count(where: { $0 == ":" }) > 1
      guard isNamed || isLong && IPAddress(core) != nil else { return String(word) }
      return "\(word[..<core.startIndex])HOST:PORT\(word[core.endIndex...])"
    }.joined(separator: " ")
  }
}
