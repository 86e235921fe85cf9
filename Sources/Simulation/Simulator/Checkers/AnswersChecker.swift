import EventLog
import OrderBook
import Primitives
import Replica

/// Checks that a node's findings cover every false final answer that it has given, by id or by period.
///
/// An answer is false if the node's events about an order or a transfer differ from those of the sound nodes.
/// No node can know of an answer whose process ended before it stored a finding or the answer's checkpoint.
struct AnswersChecker: Checker {
  let name = "answers"

  private struct Answer {
    let node: Int
    /// In `Simulation.history`.
    let position: Int
    let stamp: Stamp
    let events: [EngineEvent]
    /// By the node's own clock.
    let milliseconds: UInt64
    var isOfRunningProcess = true
  }

  private var answers: [Answer] = []
  /// The orders and transfers with false answers that findings have named, and those that a period has covered.
  private(set) var covered = (byID: 0, byPeriod: 0)

  mutating func answered(_ run: AppliedRun, from first: Int, _ node: SimulatedNode, _ world: Simulation) {
    guard node.process?.replica.hasRecovered == true else { return }
    for index in run.items.indices {
      answers.append(
        Answer(
          node: node.index, position: first + index, stamp: run.items[index].key.stamp,
          events: Array(run.events(at: index)), milliseconds: node.clock.read(world.now).wallMilliseconds))
    }
  }

  mutating func started(_ node: SimulatedNode, _ world: Simulation) {
    let stored = node.disk.record(RecordKey.checkpoint).flatMap { record in
      try? record.withReader { (reader) throws(CodecError) in try reader.readVarint("checkpoint number") }
    }
    let noticed = findings(of: node).map(\.noticedMilliseconds).max() ?? 0
    answers.removeAll {
      $0.node == node.index && $0.isOfRunningProcess && $0.milliseconds > noticed
        && Checkpoint.number(closing: $0.stamp) > stored ?? 0
    }
    for index in answers.indices where answers[index].node == node.index { answers[index].isOfRunningProcess = false }
  }

  mutating func end(_ world: Simulation) -> String? {
    for answer in answers where answer.position < world.history.entries.count {
      let (node, truth) = (world.nodes[answer.node], world.history.entries[answer.position])
      guard node.process != nil, answer.events != truth.events else { continue }
      let admitted = findings(of: node).compactMap(\.settledAnswers)
      let subjects = wronglyAnswered(answer.events, truth)
      for subject in subjects {
        if admitted.contains(where: { names($0, subject, of: truth) }) {
          covered.byID += 1
        } else if admitted.contains(where: { $0.uncertain?.contains(answer.milliseconds) == true }) {
          covered.byPeriod += 1
        } else {
          return "no finding of \(node.name) covers its answer about \(subject): \(answer.events) instead of "
            + "\(truth.events); it has \(findings(of: node))"
        }
      }
    }
    return nil
  }

  private func findings(of node: SimulatedNode) -> [Finding] {
    let causes: [Finding.Cause] = [.bookDamage, .contradicted, .replayDiffers]
    return node.process?.replica.findings.findings.filter { causes.contains($0.cause) } ?? []
  }

  private func names(_ admitted: WrongAnswers, _ subject: Dot, of entry: FinalEntry) -> Bool {
    guard subject == entry.dot, case .transfer(let transfer)? = entry.entry.command else {
      return admitted.orders.contains(subject)
    }
    return admitted.transfers.contains(transfer.id)
  }

  private func wronglyAnswered(_ given: [EngineEvent], _ truth: FinalEntry) -> [Dot] {
    var subjects: [Dot] = []
    for case let dot? in (given + truth.events).flatMap({ [$0.subjects.first, $0.subjects.second] })
    where !subjects.contains(dot) && news(of: dot, in: given) != news(of: dot, in: truth.events) {
      subjects.append(dot)
    }
    switch truth.entry.command {
    // Its order stands for it.
    case .cancel?, .amend?: return subjects == [truth.dot] ? subjects : subjects.filter { $0 != truth.dot }
    default: return subjects
    }
  }

  /// What the owner of an order learns from these events.
  private func news(of dot: Dot, in events: [EngineEvent]) -> [String] {
    events.filter { $0.subjects.first == dot || $0.subjects.second == dot }.map { event in
      guard case .filled(let fill) = event else { return "\(event)" }
      let own = fill.maker == dot ? (fill.makerOpenLots, fill.fees.maker) : (fill.takerOpenLots, fill.fees.taker)
      return "\(OrderFill(fill, of: dot)) \(own)"
    }
  }
}
