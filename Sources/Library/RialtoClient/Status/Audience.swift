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
  /// The status as anybody may read it: without the details of its last finding and of a payout lock.
  ///
  /// The period that a set-back has lost would tell a customer which of its withdrawals the ledger has forgotten.
  /// - Parameter finding: the node's last finding; nil if it has none, or has not reported it.
  package func summary(lastFinding finding: NodeFinding?) -> NodeStatus {
    var summary = self
    let unreported = condition.findingsTotal == 0 ? "" : "finding \(condition.findingsTotal): \(Audience.withheldNote)"
    summary.lastFinding = finding?.summary.text ?? unreported
    summary.incidents = nil
    if cluster.payoutLock != nil {
      summary.payoutLock = "funds are locked until an admin has reconciled the ledger; \(Audience.withheldNote)"
    }
    return summary
  }
}
