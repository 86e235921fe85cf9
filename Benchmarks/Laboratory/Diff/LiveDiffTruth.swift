import ClusterCommands
import Experiments
import Primitives

/// One answer of `rialto diff --json`.
struct LiveDiffAnswer {
  /// Null if the command printed none.
  let verdict: JSONTree
  let exitCode: Int32

  init(output: String, exitCode: Int32) {
    verdict = (output.split(separator: "\n").last.flatMap { JSONTree(String($0)) } ?? .null)["cluster_verdict"]
    self.exitCode = exitCode
  }

  /// The mistakes of an answer about healthy nodes that may still be starting or catching up.
  var accusations: [String] {
    guard let state = verdict["kind"].text else { return ["no verdict, exit code \(exitCode)"] }
    let isAccusing = ["wrong", "repaired"].contains(state) || !verdict["incidents"].items.isEmpty
    return isAccusing ? ["an accusation: \(state)"] : []
  }
}

/// The verdict that `rialto diff` must give, in the words of its JSON.
///
/// It follows from the injected fault and from what the benchmark saw as a client, never from a node's findings.
struct LiveDiffTruth {
  /// The place of an injected corruption, from the injector's description of it.
  struct Place {
    private(set) var order: String?
    /// The damaged ranges of logs.
    private(set) var batches: [(first: Dot, last: UInt64)] = []
    /// Whether the verdict must name the order or an entry. If it names one, that must be the damaged one in any case.
    var isRequired = false

    init(_ description: String = "") {
      order = description.firstMatch(of: #/order (\d+-\d+)/#).map { String($0.1) }
      // An altered entry is followed by its batch, which is the damaged range.
      batches = description.matches(of: #/entr(?:y|ies) (\d+-\d+)(?: to (\d+))?(?!\d| in the stored)/#).compactMap {
        match in Dot(String(match.1)).map { ($0, match.2.flatMap { UInt64($0) } ?? $0.sequence) }
      }
    }

    fileprivate func mistakes(in cause: String) -> [String] {
      let named = cause.matches(of: #/\d+-\d+/#).compactMap { Dot(String($0.0)) }
      let isChecked = isRequired || !named.isEmpty && (order != nil || !batches.isEmpty)
      return isChecked && !named.contains(where: isDamaged) ? ["the cause does not name the damaged place"] : []
    }

    private func isDamaged(_ dot: Dot) -> Bool {
      dot.description == order
        || batches.contains { dot.origin == $0.first.origin && ($0.first.sequence...$0.last).contains(dot.sequence) }
    }
  }

  /// One fault of one node.
  struct Incident {
    var node: String
    var reason: String
    /// When the benchmark caused it, in milliseconds since 1970.
    var during: ClosedRange<UInt64>
    var place = Place()
    /// The orders of which the node has shown other final fills than a healthy node.
    var wrongOrders: [String] = []
    var isOpen = true
    var step = "wait"
    /// Whether a damaged file may cause several incidents, as it holds several logs.
    var isSpread = false
    /// Whether no parity guards the flipped bit. The node then cannot tell what the benchmark's reads have seen.
    var isUnguarded = false
  }

  var state: String
  var nodes: [String] = []
  var cause: String?
  var effect: String?
  var nextStep = "none"
  /// If there are any, they replace the three fields above.
  var incidents: [Incident] = []

  static var good: LiveDiffTruth { LiveDiffTruth(state: "good") }

  /// - Parameter members: the size of the cluster. A partition cuts off a minority of it.
  static func outage(_ fault: LiveFault, of nodes: [String], members: Int) -> LiveDiffTruth {
    let rest = 2 * (members - nodes.count) > members ? "none" : "no_quorum"
    let (state, cause, effect, step) =
      switch fault {
      case .partition: ("partitioned", "injected", "tentative", "reconnect")
      case .paused: ("unreachable", "paused", rest, "resume")
      case .dead: ("unreachable", "down", rest, "restart")
      case .behind: ("behind", "lagging", "stale_reads", "wait")
      case .corruption, .twoFaults, .sharedFault, .oldCopy, .lostDatabase: preconditionFailure("this is no outage")
      }
    return LiveDiffTruth(state: state, nodes: nodes, cause: cause, effect: effect, nextStep: step)
  }

  /// The verdict before the repairs.
  static func wrong(_ incidents: [Incident]) -> LiveDiffTruth {
    LiveDiffTruth(state: "wrong", nodes: incidents.map(\.node), incidents: incidents)
  }

  /// The verdict after the repairs. Wrong fills were in the history tables, so an export may contain them.
  var repaired: LiveDiffTruth {
    var truth = self
    truth.state = "repaired"
    for (index, incident) in incidents.enumerated() {
      let needsCheck = ["equivocation", "lost_data"].contains(incident.reason)
      truth.incidents[index].isOpen = false
      truth.incidents[index].step = needsCheck ? "check" : incident.wrongOrders.isEmpty ? "none" : "export_again"
    }
    return truth
  }

  /// Each way in which the answer differs from the truth.
  func mistakes(in answer: LiveDiffAnswer) -> [String] {
    let said = answer.verdict
    guard said["kind"].text != nil else { return answer.accusations }
    let named = said["nodes"].items.compactMap(\.text).sorted()
    var mistakes = said.mistakes(["kind": state])
    if incidents.isEmpty { mistakes += said.mistakes(["reason": cause, "impact": effect, "step": nextStep]) }
    if named != nodes.sorted() { mistakes.append("nodes \(named) instead of \(nodes.sorted())") }
    // The exit code for a node that is behind depends on whether it could be compared.
    let codes: [String: Int32] = ["good": 0, "repaired": 0, "wrong": 1, "partitioned": 2, "unreachable": 2]
    if let code = codes[state], code != answer.exitCode {
      mistakes.append("exit code \(answer.exitCode) instead of \(code)")
    }
    let listed = said["incidents"].items
    let blamed = listed.map { $0["node"].literal }.filter { name in !incidents.contains { $0.node == name } }
    return mistakes + blamed.map { "an accusation of \($0)" }
      + incidents.flatMap { truth in
        truth.mistakes(in: listed.filter { $0["node"].text == truth.node }).map { "\(truth.node): \($0)" }
      }
  }
}

extension LiveDiffTruth.Incident {
  init(_ kind: CorruptionKind, of node: String, at place: LiveDiffTruth.Place, during: ClosedRange<UInt64>) {
    let reason =
      switch kind {
      case .one(.skipFill): "fill"
      case .one(.equivocate): "equivocation"
      case .one(.bitflipBook), .one(.bitflipBalance), .state: "memory"
      case .one(.bitflipLog), .one(.dropEntry), .one(.alterEntry), .neighbours: "log"
      }
    self.init(node: node, reason: reason, during: during, place: place)
    if case .neighbours = kind { isSpread = true }
    if case .state = kind { isUnguarded = true }
    // The sum of a level belongs to no order.
    if kind == .one(.bitflipBook), !place.isRequired { isUnguarded = true }
  }

  /// - Parameter listed: the verdict's incidents of this node.
  fileprivate func mistakes(in listed: [JSONTree]) -> [String] {
    guard let said = listed.first(where: { $0["reason"].text == reason }) ?? listed.first, listed.count == 1 || isSpread
    else { return ["\(listed.count) incidents instead of 1"] }
    let common =
      said.mistakes(["reason": reason]) + place.mistakes(in: said["cause"].literal) + periodMistakes(in: said)
    guard isUnguarded, !isOpen, wrongOrders.isEmpty, isUncertain(in: said) else {
      return common + said.mistakes(["step": step]) + effectMistakes(in: said)
    }
    return common + said.mistakes(["step": "check", "impact": nil])
  }

  /// Whether the node says that it cannot tell, for a period that covers the fault.
  private func isUncertain(in said: JSONTree) -> Bool {
    let answers = said["wrong_answers"]
    return answers["uncertain_from_ms"].unsigned ?? .max <= during.upperBound
      && answers["uncertain_until_ms"].unsigned ?? 0 >= during.lowerBound
  }

  private func periodMistakes(in said: JSONTree) -> [String] {
    var mistakes: [String] = []
    // Only a node that has repaired its memory must know when that was last clean.
    let mayBeOlder = said["may_be_older"].number == 1 && (isOpen || reason != "memory")
    // The author of two versions is caught only when they meet.
    if !mayBeOlder, reason != "equivocation", said["since_ms"].unsigned ?? .max > during.upperBound {
      mistakes.append("the period begins after the fault")
    }
    let until = said["until_ms"].unsigned
    if isOpen ? until != nil : until ?? 0 < during.lowerBound { mistakes.append("the period has a wrong end") }
    return mistakes
  }

  private func effectMistakes(in said: JSONTree) -> [String] {
    guard reason != "equivocation" else { return said.mistakes(["impact": "void_orders"]) }
    // A node cannot know what it has lost.
    guard reason != "lost_data" else { return said.mistakes(["impact": nil]) }
    let answers = said["wrong_answers"]
    let total = answers["total"].integer
    guard !wrongOrders.isEmpty else {
      // A node that has stopped knows the effect only after its repair.
      let isUnknown = isOpen && reason == "memory" && said["impact"].text == nil
      return isUnknown ? [] : said.mistakes(["impact": "none"]) + (total ?? 0 > 0 ? ["it names wrong answers"] : [])
    }
    let named = answers["orders"].items.compactMap(\.text)
    let isCovered = isOpen && total == nil || isUncertain(in: said)
    let isNamed = wrongOrders.allSatisfy(named.contains) || total ?? 0 > named.count
    return said.mistakes(["impact": "fills"]) + (isCovered || isNamed ? [] : ["it leaves out a wrong answer"])
  }
}

extension JSONTree {
  fileprivate func mistakes(_ expected: KeyValuePairs<String, String?>) -> [String] {
    expected.filter { self[$0.key].text != $0.value }.map {
      "\($0.key) \(self[$0.key].text ?? "null") instead of \($0.value ?? "null")"
    }
  }
}
