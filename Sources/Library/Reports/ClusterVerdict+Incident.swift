import Formats
import RialtoClient

extension ClusterVerdict {
  /// One fault of one node: its cause, its period, its effect, and the step that ends it.
  package struct Incident: Equatable, Sendable {
    package var node: String
    package var reason: Reason
    /// The last time at which the node is known to have been right, unless `mayBeOlder`. Milliseconds since 1970.
    package var since: UInt64?
    /// Whether `since` is only the first sign of the fault.
    package var mayBeOlder = true
    /// When the repair ended; nil while the incident is open.
    package var until: UInt64?
    package var summary = ""
    package var cause: String
    package var effect = ""
    package var impact: Impact?
    /// Nil if they are not known.
    package var wrongAnswers: NodeFinding.WrongAnswers?
    package var step = Step.wait
    package var next = ""
    package var findings: [Source] = []

    package init(node: String, reason: Reason, cause: String) {
      self.node = node
      self.reason = reason
      self.cause = cause
    }

    package var isOpen: Bool { until == nil }
    /// Whether the fault lies in what the node has derived from its log.
    package var isOfBook: Bool { [.memory, .fill, .book].contains(reason) }

    var json: JSONLine {
      JSONLine([
        "node": node, "open": isOpen, "reason": reason.rawValue, "since_ms": since, "may_be_older": mayBeOlder,
        "until_ms": until, "impact": impact?.rawValue, "wrong_answers": wrongAnswers?.json, "step": step.rawValue,
        "summary": summary, "cause": cause, "effect": effect, "next": next, "findings": findings.map(\.json),
      ])
    }
  }

  /// What `diff` has found by reading more than statuses: books, logs and stopped directories.
  package struct Inspection: Sendable {
    package var agreeing: [String] = []
    /// The replicas that match a replay of the log.
    package var confirmed: [String] = []
    package var notCompared: [String] = []
    package var incidents: [Incident] = []
    /// Replicas that differ while nothing shows which one is wrong, and their difference.
    package var undecided: (nodes: [String], difference: Incident)?
    /// Why replicas were not compared, and what to do about it.
    package var obstacle: (cause: String, next: String)?
    /// How to restore the cluster, if a wrong majority has outvoted the right replicas.
    package var restoreAdvice: String?

    package init() {}

    package var faulty: [String] { incidents.map(\.node) + (undecided?.nodes ?? []) }
  }

  /// The statement about incidents that read alike.
  init(_ first: Incident, nodes: [String]) {
    // The field `reason` of a verdict keeps its released values.
    let reason = first.reason == .history ? .book : first.reason == .lostData ? .log : first.reason
    self.init(first.isOpen ? .wrong : .repaired, reason, nodes: nodes)
    since = first.since
    until = first.until
    cause = first.cause
    effect = first.effect
    impact = first.impact
    step = first.step
    next = first.next
  }
}

extension NodeFinding.WrongAnswers {
  var json: JSONLine {
    JSONLine([
      "orders": orders, "transfers": transfers, "total": total, "uncertain_from_ms": uncertainFrom,
      "uncertain_until_ms": uncertainUntil,
    ])
  }
}
