import EventLog
import Inspect
import OperatorCommands
import OrderBook
import Primitives
import RialtoClient

/// The ground truth about an injected corruption, as far as the node's response and its log describe it.
struct LiveDiffTruth {
  private let kind: Corruption
  private let isPlaceKnown: Bool
  /// Orders or entries that it names.
  private(set) var dots: [String] = []
  private var price: Int64?
  private var lots: Int64?
  /// The victim's, before.
  private var origin: UInt32?
  /// Damaged parts of logs.
  private var parts: [(first: Dot, last: UInt64)] = []
  /// The order whose bit was flipped, or the first one of the level whose sum it is.
  private(set) var flipped: String?

  /// Whether it has happened, and where is known.
  var isKnown: Bool { !dots.isEmpty || price != nil }

  /// - Parameters:
  ///   - done: what the node said when it was asked to damage itself.
  ///   - log: what it has written into its log since.
  ///   - isPlaceKnown: false if `done` names only a part of what is damaged.
  init(_ kind: Corruption, done: String, log: String, origin: UInt32?, isPlaceKnown: Bool = true) {
    self.kind = kind
    self.isPlaceKnown = isPlaceKnown
    self.origin = origin
    let text = kind == .skipFill || kind == .equivocate ? log : done
    switch kind {
    case .bitflipBook, .bitflipBalance:
      // For a sum, only the level can be named.
      let isSum = text.contains("sum of the level")
      if let match = text.firstMatch(of: #/order (\d+-\d+)/#) { flipped = String(match.1) }
      if !isSum, let flipped { dots = [flipped] }
      if let match = text.firstMatch(of: #/at (\d+) ticks/#) { price = Int64(match.1) }
    case .bitflipLog, .dropEntry, .alterEntry:
      // Batches, of one entry or of several; not the entry that was altered in one.
      parts = text.matches(of: #/entr(?:y|ies) (\d+-\d+)(?: to (\d+))?(?!\d| in the stored)/#).compactMap { match in
        Dot(String(match.1)).map { first in (first, match.2.flatMap { UInt64($0) } ?? first.sequence) }
      }
      dots = parts.map(\.first.description)
    case .equivocate:
      if let match = text.firstMatch(of: #/sent two versions of entries (\d+-\d+) to (\d+)/#) {
        dots = [String(match.1)]
      }
    case .skipFill:
      let pattern = #/left out the fill of (\d+) lots at (\d+) ticks, maker (\d+-\d+), taker (\d+-\d+)/#
      if let match = text.firstMatch(of: pattern) {
        lots = Int64(match.1)
        price = Int64(match.2)
        dots = [String(match.3), String(match.4)]
      }
    }
  }

  /// Describes how the finding, or `diff`, differs from the injected damage; nil if both match.
  func disagreement(with finding: NodeFinding?, _ report: DiffReport, victim: String) -> String? {
    guard let finding else { return "there is no finding" }
    guard isKnown else { return "what was done is not known: \(kind.name)" }
    let causes =
      switch kind {
      // Where others trade, what comes of it may be noticed before the damage itself.
      case .bitflipBook, .bitflipBalance: ["book_damage", "contradicted", "replay_differs"]
      case .bitflipLog, .dropEntry, .alterEntry: ["log_damage"]
      case .equivocate: ["equivocation"]
      case .skipFill: ["contradicted", "replay_differs"]
      }
    guard causes.contains(finding.cause) else { return "cause \(finding.cause): \(finding.text)" }
    guard report.findings.contains(where: { $0.finding.cause == finding.cause && $0.finding.entry == finding.entry })
    else { return "diff does not tell the finding" }
    let place = dots.isEmpty ? "\(price ?? 0) ticks" : dots.joined(separator: ", ")
    return isRightPlace(finding, report, victim) ? nil : "another place than \(place): \(finding.text)"
  }

  /// Describes how a comparison differs from the damage while that is there; nil if it matches.
  func disagreement(during report: DiffReport, victim: String) -> String? {
    let found = report.divergence
    guard found.verdict == .divergent else { return "while it was there, diff says \(found.verdict.rawValue)" }
    let cause = found.cause?.rawValue ?? "no cause"
    let expected: Divergence.Cause =
      switch kind {
      case .bitflipBook, .bitflipBalance: .sameLog
      case .bitflipLog, .alterEntry: .altered
      case .dropEntry, .skipFill: .missing
      case .equivocate: .equivocation
      }
    // An order that trades with a flipped quantity leads to other fills: then these come first.
    let isOfFlipped = kind == .bitflipBook && found.fill != nil
    guard found.cause == expected || isOfFlipped else { return "while it was there, diff says \(cause)" }
    let culprit = found.culprit.map { $0 == .left ? report.left : report.right }
    guard culprit == nil && kind == .bitflipBook || culprit == victim else {
      return "while it was there, diff blames \(culprit ?? "nobody")"
    }
    return isNamed(by: found) ? nil : "while it was there, diff names another place: \(report.json.text)"
  }

  /// Whether each log that was damaged has a finding.
  func isFoundEverywhere(by findings: [NodeFinding]) -> Bool {
    !isPlaceKnown || parts.allSatisfy { part in findings.contains { Dot($0.entry)?.origin == part.first.origin } }
  }

  private func isDamaged(_ dot: Dot) -> Bool {
    parts.contains { $0.first.origin == dot.origin && ($0.first.sequence...$0.last).contains(dot.sequence) }
  }

  private func isNamed(by found: Divergence) -> Bool {
    let fill = found.fill?.fills.left ?? found.fill?.fills.right
    switch kind {
    case .bitflipBook, .bitflipBalance:
      let named = [found.book?.orders.left ?? found.book?.orders.right].compactMap { $0?.resting.dot }
      let filled = [fill?.maker, fill?.taker].compactMap { $0 }
      if let flipped, (named + filled).contains(where: { $0.description == flipped }) { return true }
      return dots.isEmpty && found.book?.level?.priceTicks == price && found.book?.levels.left != nil
    case .bitflipLog, .dropEntry, .alterEntry:
      return found.entry.map { isDamaged($0.dot) } ?? false
    case .skipFill:
      guard let fill else { return false }
      return [fill.maker.description, fill.taker.description] == dots && fill.priceTicks == price
        && fill.quantityLots == lots
    case .equivocate: return !found.forks.isEmpty
    }
  }

  private func isRightPlace(_ finding: NodeFinding, _ report: DiffReport, _ victim: String) -> Bool {
    switch kind {
    case .bitflipBook, .bitflipBalance:
      let named = finding.orders + finding.differences.map(\.order)
      if dots.contains(where: { named.contains($0) }) { return true }
      return dots.isEmpty && finding.price.filter(\.isNumber) == price.map { "\($0)" }
    case .bitflipLog, .dropEntry, .alterEntry:
      return Dot(finding.entry).map { isDamaged($0) || !isPlaceKnown } ?? false
    case .equivocate:
      guard finding.entry == dots[0], finding.member == victim, finding.origin == origin else { return false }
      return report.divergence.forks.contains { fork in
        Dot(origin: fork.log.origin, sequence: fork.log.sequence).description == dots[0] && fork.isProven
          && fork.entries.left != fork.entries.right
      }
    case .skipFill:
      guard let fill = finding.fill else { return false }
      return [fill.maker, fill.taker] == dots && fill.priceTicks == price && fill.quantityLots == lots
    }
  }
}
