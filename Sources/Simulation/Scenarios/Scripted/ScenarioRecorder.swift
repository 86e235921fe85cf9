import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import Replica
import ScenarioLanguage
import Simulator

/// Records the transcript of a scenario, and the state that the scenario's expectations check.
final class ScenarioRecorder {
  /// Nodes that say the same within this time share a line.
  private static let sharedMicroseconds: UInt64 = 20_000

  private struct Line {
    var at: UInt64
    var who: [String]
    var text: String
  }

  /// The state of one node, as the recorder has observed it so far.
  struct Seen {
    var held = VersionVector()
    var rollbacks: UInt64 = 0
    var undone: UInt64 = 0
    var finals = ScenarioFinals()
    /// The final entries that were already recorded. A node reports them again after a restart.
    var shownDots: Set<Dot> = []
    /// As which member it was last seen.
    var member: OriginIndex?
    /// The rules that it was last seen to rise to.
    var rules: Rules?
    /// Members that it gave up.
    var gaveUp: Set<OriginIndex> = []
  }

  /// A client's request and its answer.
  struct Asked {
    var text: String
    /// The label of each of its entries, in addition to the entry id.
    var labels: [String?]
    var answer: Scenario.Answer = .unanswered
  }

  private(set) var transcript: [String] = []
  private var lines: [Line] = []
  var seen: [Seen]
  private(set) var askedBySubmission: [Int: Asked] = [:]
  var client = ScenarioClient()
  /// Nil unless the flow has begun.
  var flow: SimulatedFlow?
  private var labelByDot: [Dot: String] = [:]
  /// The newest id of each resubmitted order, keyed by its original id.
  private var currentByDot: [Dot: Dot] = [:]
  /// Its first copy that became final: a later one is a repeat.
  private var finalByDot: [Dot: Dot] = [:]
  /// The newest report of each order, keyed by the order id that its client knows.
  private(set) var reportedByDot: [Dot: OrderReport] = [:]
  /// When the script's time 0 was; nothing is written before.
  private var start: UInt64?
  weak var world: Simulation?

  /// View messages already written, so that a resend is not written again.
  var shownMessages: Set<String> = []

  init(nodes: Int, spares: Int) {
    seen = (0..<nodes + spares).map { Seen(member: $0 < nodes ? OriginIndex(UInt32($0)) : nil) }
  }

  private func clock() -> UInt64 { world?.now ?? 0 }

  // MARK: Writing

  func begin() { start = clock() }

  /// Ends the transcript: what comes after this is not written.
  func end() {
    flush()
    start = nil
  }

  /// A line of the script, at the margin.
  func echo(_ line: String) {
    flush()
    transcript.append(line)
  }

  func write(_ text: String) { write([], text) }

  func write(_ node: SimulatedNode, _ text: String) {
    noteRollbacks(node)
    write([node.name], text)
  }

  private func write(_ who: [String], _ text: String) {
    guard start != nil else { return }
    let now = clock()
    // Each node's own lines stay in their order.
    if let first = who.first,
      let index = lines.lastIndex(where: { $0.text == text || $0.who.contains(first) }), lines[index].text == text,
      !lines[index].who.contains(first), now <= lines[index].at + Self.sharedMicroseconds
    {
      lines[index].who.append(contentsOf: who)
      return
    }
    lines.append(Line(at: now, who: who, text: text))
  }

  private func flush() {
    guard let start else { return }
    for line in lines {
      let milliseconds = (line.at - start) / 1_000
      let time = "\(milliseconds / 1_000).\("\(milliseconds % 1_000 + 1_000)".dropFirst())"
      let who = line.who.sorted { ($0.count, $0) < ($1.count, $1) }.joined(separator: " ")
      let padding = String(repeating: " ", count: max(0, max(8, 3 * seen.count - 1) - who.count))
      transcript.append("    \(time) s  \(who)\(padding)  \(line.text)")
    }
    lines.removeAll()
  }

  // MARK: Names

  func ask(_ submission: Int, _ text: String, labels: [String?]) {
    askedBySubmission[submission] = Asked(text: text, labels: labels)
  }

  /// The entry id, with the label that its client gave it.
  func name(_ dot: Dot) -> String { labelByDot[dot].map { "\(dot) (\($0))" } ?? "\(dot)" }

  /// Labels the entries that nodes write by themselves, which no client has named.
  private func label(_ dot: Dot, _ payload: Payload?) {
    switch payload {
    case .fill: labelByDot[dot] = "fill"
    case .checkpoint: labelByDot[dot] = "checkpoint"
    case .command(.tick): labelByDot[dot] = "tick"
    case .command(.adoptRules): labelByDot[dot] = "rules"
    case .command(let command):
      guard let first = command.copiedDot else { return }
      labelByDot[dot] = labelByDot[first]
      currentByDot[first] = max(dot, currentByDot[first] ?? dot)
    case nil: break
    }
  }

  /// The id that an order has now.
  func current(_ dot: Dot) -> Dot { finalByDot[dot] ?? currentByDot[dot] ?? dot }

  func names(_ dots: some Sequence<Dot>) -> String { dots.map { name($0) }.joined(separator: ", ") }

  /// The final state that a node has reported.
  func finals(of node: Int) -> ScenarioFinals { seen[node].finals }

  /// Whether an entry is final at any node.
  func isFinal(_ dot: Dot) -> Bool { seen.contains { $0.shownDots.contains(dot) } }
}

// MARK: Steps of nodes

extension ScenarioRecorder: Checker {
  var name: String { "scenario" }
  var hearsMessages: Bool { true }

  func started(_ node: SimulatedNode, _ world: Simulation) {
    let vector = node.process?.replica.status.vector ?? VersionVector()
    let before = seen[node.index]
    seen[node.index] = Seen(held: vector, shownDots: before.shownDots, member: before.member, rules: before.rules)
    write([node.name], "started, with \(vector.entries.counted("entry")) on its disk")
  }

  func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let status = node.process?.replica.status else { return nil }
    if status.rollbacks > seen[node.index].rollbacks { noteRollbacks(node) }
    let before = seen[node.index].held
    guard status.vector != before else { return nil }
    seen[node.index].held = status.vector
    var dots: [Dot] = []
    for (index, sequence) in status.vector.sequences.enumerated() {
      let origin = OriginIndex(UInt32(index))
      guard sequence > before[origin] else { continue }
      let news = (before[origin] + 1...sequence).map { Dot(origin: origin, sequence: $0) }
      for dot in news { label(dot, node.process?.replica.entry(dot)?.payload) }
      // A node's own entries are no news to it.
      if origin != status.me { dots += news }
    }
    if !dots.isEmpty { write(node, "holds \(names(dots))") }
    return nil
  }

  func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? {
    if case .view(let signed) = message { showView(signed.message, of: node) }
    return nil
  }

  func finalised(_ run: AppliedRun, _ node: SimulatedNode) {
    var news: [String] = []
    for index in run.items.indices {
      let dot = run.items[index].dot
      label(dot, run.items[index].entry.payload)
      if let first = run.items[index].entry.command?.copiedDot { finalByDot[first] = finalByDot[first] ?? dot }
      let events = run.events(at: index)
      seen[node.index].finals.record(dot, events)
      guard seen[node.index].shownDots.insert(dot).inserted else { continue }
      let effects = events.compactMap { effect($0, of: dot) }
      news.append(name(dot) + (effects.isEmpty ? "" : ": " + effects.joined(separator: ", ")))
    }
    if !news.isEmpty { write(node, "final " + news.joined(separator: "; ")) }
  }

  func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    for report in reports {
      reportedByDot[report.entry] = report
      // The success of a definition needs no line.
      if report.state == .done, case .instrument? = node.process?.replica.entry(report.entry)?.command { continue }
      var text = "\(report.isCorrection ? "corrects" : "tells") \(name(report.entry)): "
      for fill in report.newFills {
        text += "\(fill.quantityLots) @ \(fill.priceTicks) with \(name(fill.counterparty)), "
      }
      write(node, text + standing(report) + (report.isFinal ? ", final" : ""))
    }
    return nil
  }

  private func standing(_ report: OrderReport) -> String {
    switch report.state {
    case .pending: "pending"
    case .open, .partiallyFilled: "open \(report.openLots)"
    case .filled: "filled"
    case .cancelled: "cancelled (\(CancelCause(known: report.reason).map { "\($0)" } ?? "\(report.reason)"))"
    case .expired: "expired"
    case .rejected:
      "rejected (\(RejectCause(known: report.reason).map { "\($0)" } ?? "\(report.reason)")"
        + (report.other.isNone ? "" : ", \(name(report.other))") + ")"
    case .done: "done"
    }
  }

  /// Before anything else that a node did: it may follow from that.
  private func noteRollbacks(_ node: SimulatedNode) {
    guard let status = node.process?.replica.status, status.rollbacks > seen[node.index].rollbacks else { return }
    let count = status.undone - seen[node.index].undone
    seen[node.index].rollbacks = status.rollbacks
    seen[node.index].undone = status.undone
    write([node.name], "rolls back \(count.counted("entry"))")
  }

  private func effect(_ event: EngineEvent, of dot: Dot) -> String? {
    switch event {
    case .accepted, .waiting, .rested, .refreshed, .instrumentDefined, .done: nil
    case .sized(_, let lots): "sized to \(lots)"
    case .triggered(let order): "triggers \(name(order))"
    case .tracking(let order): "\(name(order)) tracks"
    case .held(let order): "\(name(order)) is held"
    case .released(let order): "releases \(name(order))"
    case .filled(let fill):
      "trade \(fill.quantityLots) @ \(fill.priceTicks)" + (fill.taker == dot ? "" : " of \(name(fill.taker))")
        + " with \(name(fill.maker))"
    case .cancelled(let order, let reason, _):
      order == dot ? "cancelled (\(reason))" : "cancels \(name(order)) (\(reason))"
    case .expired(let order, _): "expires \(name(order))"
    case .reduced(let order, let lots, _): "reduces \(name(order)) by \(lots)"
    case .amended(let order, _, let price, let open, _): "amends \(name(order)) to \(open) @ \(price)"
    case .adjusted(let order, let price, let open, _):
      "adjusts \(name(order)) to \(open)" + (price == 0 ? "" : " @ \(price)")
    // The last entry of a list or a replacement gives the same reason.
    case .rejected(let entry, _, _) where entry != dot: nil
    case .rejected(_, let reason, let order):
      "rejected (\(reason)\(order.isNone ? "" : ", \(name(order))"))"
    }
  }
}

// MARK: Events of the simulation

extension ScenarioRecorder: ScriptedClient {
  func noted(_ what: Timeline.What, _ node: SimulatedNode) {
    switch what {
    case .linkUp(let peer):
      let ends = [node.index, peer].sorted().map { "n\($0 + 1)" }.joined(separator: "–")
      if let last = lines.last, last.text == "connected", last.who.contains(ends), last.at == clock() { return }
      write([ends], "connected")
    case .linkDown(let peer, let reason): write(node, "link to n\(peer + 1) is down: \(reason)")
    // `started` writes a fuller line for a start.
    case .noticed(let notice): show(notice, of: node)
    case .said(let text): if !text.hasPrefix("started (") { write(node, text) }
    default: break
    }
  }

  func accepted(_ request: UInt64, _ first: Dot, _ stamps: [Stamp], _ node: SimulatedNode) {
    let submission = Int(request >> 16)
    flow?.noteAccepted(submission, as: first, through: stamps.last ?? .zero, at: node)
    guard let ask = askedBySubmission[submission], !stamps.isEmpty else { return }
    askedBySubmission[submission]?.answer = .accepted
    for (offset, (stamp, label)) in zip(stamps, ask.labels).enumerated() {
      let dot = Dot(origin: first.origin, sequence: first.sequence + UInt64(offset))
      labelByDot[dot] = label
      client.noteAccepted(dot, stamp: stamp, of: submission)
    }
    write(node, "accepted \(first): \(ask.text)")
  }

  func refused(_ request: UInt64, _ reason: RefusalReason, _ node: SimulatedNode) {
    let submission = Int(request >> 16)
    flow?.noteRefused(submission, reason, at: node)
    guard let ask = askedBySubmission[submission] else { return }
    askedBySubmission[submission]?.answer = .refused("\(reason)")
    write(node, "refused (\(reason)): \(ask.text)")
  }
}

/// The final state that a node has reported: the status of each order, and the trades.
struct ScenarioFinals {
  /// Looked up, never iterated.
  private var standingByDot: [Dot: OrderReport] = [:]
  private var finalDots: Set<Dot> = []
  private(set) var trades: [Scenario.Level] = []

  func contains(_ dot: Dot) -> Bool { finalDots.contains(dot) }
  func report(_ dot: Dot) -> OrderReport { standingByDot[dot] ?? OrderReport(entry: dot, state: .pending) }

  mutating func record(_ dot: Dot, _ events: some Sequence<EngineEvent>) {
    finalDots.insert(dot)
    for event in events {
      if case .filled(let fill) = event {
        trades.append(Scenario.Level(quantityLots: fill.quantityLots, priceTicks: fill.priceTicks))
      }
      for case let subject? in [event.subjects.first, event.subjects.second] {
        var report = report(subject)
        report.apply(event, of: subject, isNew: false)
        standingByDot[subject] = report
      }
    }
  }
}
