import Formats
import RialtoClient

/// The state of a cluster and its incidents: what is wrong, where, since when, why, and what to do next.
///
/// The fields from `kind` to `step` describe the most urgent matter, and `summary` and `lines` cover all of them.
/// Every command, route and page that judges a cluster shows this value, and decides nothing itself.
package struct ClusterVerdict: Equatable, Sendable {
  package enum Kind: String, Sendable, CaseIterable {
    case good, repaired, behind, unreachable, partitioned, locked, wrong
  }

  /// The cause, for programs.
  package enum Reason: String, Sendable {
    /// Of a node that is or was wrong. `book` is another book from the same log, for no known reason.
    case memory, fill, book, log, equivocation
    case attestation = "false_hash"
    /// Only of an incident. `history` is anything on disk that derives from the log.
    case history
    case lostData = "lost_data"
    /// Of an unreachable node. A paused one accepts connections, and a silent one does not even refuse them.
    case down, paused, silent, refused
    case noAddress = "no_address"
    /// Of a partition.
    case injected, network
    case otherCluster = "other_cluster"
    /// Of a node that is behind.
    case lagging, starting, rotation
    case notWriting = "not_writing"
    case notReady = "not_ready"
    case diskFull = "disk_full"
    case notCompared = "not_compared"
    /// Of a locked cluster.
    case payouts, replaced, origins
    case lostDisks = "lost_disks"
    case secondCluster = "second_cluster"
  }

  /// The effect, for programs.
  package enum Impact: String, Sendable {
    case none, fills, tentative, locked
    case voidOrders = "void_orders"
    case noQuorum = "no_quorum"
    case staleReads = "stale_reads"
  }

  /// The next step, for programs.
  package enum Step: String, Sendable {
    case none, wait, repair, restart, reconnect, resume, reconcile, restore, compare, check
    case exportAgain = "export_again"
  }

  package enum Tone: String, Sendable { case good, warn, bad }

  /// A finding on which a verdict rests.
  package struct Source: Equatable, Sendable {
    package var node: String
    package var number: UInt64

    var json: JSONLine { JSONLine(["node": node, "number": number]) }
  }

  package var kind: Kind
  package var reason: Reason?
  /// The nodes concerned. A `wrong` verdict has none if nothing shows which of the differing nodes is wrong.
  package var nodes: [String] = []
  package var agreeing: [String] = []
  package var notCompared: [String] = []
  /// Milliseconds since 1970; nil if they are not known, or if the state lasts.
  package var since: UInt64?
  package var until: UInt64?
  package var summary = ""
  package var cause: String?
  package var effect: String?
  package var next: String?
  package var impact: Impact?
  package var step = Step.none
  package var findings: [Source] = []
  /// The open ones first.
  package var incidents: [Incident] = []
  /// One statement for the cluster's state and each incident that the text shows; empty if there is only one.
  var parts: [ClusterVerdict] = []

  init(_ kind: Kind, _ reason: Reason? = nil, nodes: [String] = []) {
    self.kind = kind
    self.reason = reason
    self.nodes = nodes
  }

  /// Judges a cluster by what its nodes have answered. It reads no clock, and asks no node.
  /// - Parameters:
  ///   - nodes: empty if only directories were inspected.
  ///   - isWhole: whether all members were asked.
  package init(_ nodes: [ClusterReport.Node], isWhole: Bool = true, inspection: Inspection? = nil) {
    self = ClusterReport(nodes, home: nil, isDemo: false, isWhole: isWhole).verdict(after: inspection ?? Inspection())
  }

  /// Whether commands exit with code 0.
  package var isGood: Bool { kind == .good || kind == .repaired }

  package var tone: Tone {
    switch kind {
    case .good, .repaired: .good
    case .behind: reason == .diskFull ? .bad : .warn
    case .unreachable, .partitioned, .locked, .wrong: .bad
    }
  }

  /// The cluster's state apart from its incidents; nil if that is good.
  package var state: ClusterVerdict? {
    (parts.isEmpty ? [self] : parts).first { !$0.isGood && ($0.kind != .wrong || $0.nodes.isEmpty) }
  }

  package var lines: [String] {
    guard parts.isEmpty else { return [summary] + parts.flatMap { [$0.summary] + $0.details.map { "  " + $0 } } }
    return [summary] + details
  }

  private var details: [String] {
    let step = kind == .wrong || kind == .repaired ? "repair   " : "next     "
    return [cause.map { "cause    " + $0 }, effect.map { "effect   " + $0 }, next.map { step + $0 }].compactMap(\.self)
  }

  package var json: JSONLine {
    let parts = parts.map {
      JSONLine([
        "kind": $0.kind.rawValue, "tone": $0.tone.rawValue, "summary": $0.summary, "cause": $0.cause,
        "effect": $0.effect, "next": $0.next,
      ])
    }
    return JSONLine([
      "kind": kind.rawValue, "good": isGood, "reason": reason?.rawValue, "impact": impact?.rawValue,
      "step": step.rawValue, "nodes": nodes, "agreeing": agreeing, "not_compared": notCompared, "since_ms": since,
      "until_ms": until, "summary": summary, "cause": cause, "effect": effect, "next": next, "lines": lines,
      "tone": tone.rawValue, "findings": findings.map(\.json), "incidents": incidents.map(\.json), "parts": parts,
    ])
  }

  /// The time of day in UTC.
  package static func time(_ milliseconds: UInt64) -> String { UTCTime(milliseconds: milliseconds).text("%H:%M:%S") }
}

extension [String] {
  /// `n1, n2 and n3`.
  package var listed: String {
    count < 2 ? joined() : dropLast().joined(separator: ", ") + " and " + self[count - 1]
  }

  /// `n1 is` or `n1 and n2 are`.
  func subject(_ singular: String, _ plural: String) -> String { listed + " " + (count == 1 ? singular : plural) }
}
