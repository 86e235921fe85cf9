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
    return ["wrong", "repaired"].contains(state) ? ["an accusation: \(state)"] : []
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

  var state: String
  var nodes: [String] = []
  var cause: String?
  var effect: String?
  var nextStep = "none"
  var place = Place()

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
      case .corruption: preconditionFailure("a corruption is no outage")
      }
    return LiveDiffTruth(state: state, nodes: nodes, cause: cause, effect: effect, nextStep: step)
  }

  /// The verdict before the repair.
  /// - Parameter fillsDiffer: the node has shown other final fills than a healthy node.
  static func corruption(_ kind: CorruptionKind, of node: String, at place: Place, fillsDiffer: Bool) -> LiveDiffTruth {
    let (cause, effect) =
      switch kind {
      case .one(.skipFill): ("fill", "fills")
      case .one(.equivocate): ("equivocation", "void_orders")
      case .one(.bitflipBook), .one(.bitflipBalance), .state: ("memory", fillsDiffer ? "fills" : "none")
      case .one(.bitflipLog), .one(.dropEntry), .one(.alterEntry), .neighbours: ("log", "none")
      }
    return LiveDiffTruth(state: "wrong", nodes: [node], cause: cause, effect: effect, nextStep: "wait", place: place)
  }

  /// The verdict after the repair. Wrong fills were in the history tables, so an export may contain them.
  var repaired: LiveDiffTruth {
    var truth = self
    (truth.state, truth.nextStep) = ("repaired", effect == "fills" ? "export_again" : "none")
    return truth
  }

  /// Each way in which the answer differs from the truth.
  func mistakes(in answer: LiveDiffAnswer) -> [String] {
    let said = answer.verdict
    guard said["kind"].text != nil else { return answer.accusations }
    let named = said["nodes"].items.compactMap(\.text).sorted()
    let expected: KeyValuePairs<String, String?> = ["kind": state, "reason": cause, "impact": effect, "step": nextStep]
    var mistakes = expected.filter { said[$0.key].text != $0.value }.map {
      "\($0.key) \(said[$0.key].text ?? "null") instead of \($0.value ?? "null")"
    }
    if named != nodes.sorted() { mistakes.append("nodes \(named) instead of \(nodes.sorted())") }
    if state == "repaired", said["since_ms"].number ?? .infinity > said["until_ms"].number ?? 0 {
      mistakes.append("the incident has no period")
    }
    // The exit code for a node that is behind depends on whether it could be compared.
    let codes: [String: Int32] = ["good": 0, "repaired": 0, "wrong": 1, "partitioned": 2, "unreachable": 2]
    if let code = codes[state], code != answer.exitCode {
      mistakes.append("exit code \(answer.exitCode) instead of \(code)")
    }
    return mistakes + place.mistakes(in: said["cause"].literal)
  }
}
