import Primitives
import Replica
import ScenarioLanguage
import Simulator

/// Measures the rows of a scenario's result. It looks after every step of a node, so its times are exact.
final class ScenarioMeter: Checker {
  private struct Watch {
    var row: ScenarioResult.Row
    var node: Int?
    var before: ScenarioResult.Counts
    /// How many entries each machine had accepted when the fault ended; nil until then.
    var accepted: [Int]?
    /// The newest timestamp among those entries, as of a view. A later view may make that entry void.
    var target: (stamp: Stamp, view: UInt64)?
  }

  let name = "meter"
  /// The first one is the whole run.
  private var watches: [Watch] = []
  /// The watches whose fault has ended, and whose agreement has not come yet.
  private var awaited: [Int] = []
  private var totals = ScenarioResult.Counts()
  private var start: UInt64 = 0

  var awaitsAgreement: Bool { !awaited.isEmpty }

  func countMessage(bodyBytes: Int) {
    totals.messages += 1
    totals.bytes += UInt64(SentFrames.headerBytes + bodyBytes)
  }

  /// Called at the scenario's time 0.
  func openRun(_ world: Simulation) {
    start = world.now
    watches = [Watch(row: ScenarioResult.Row(), before: counts(world))]
  }

  func closeRun(_ world: Simulation) { close(0, world) }

  /// A fault begins.
  /// - Returns: the number for `close`.
  func open(_ step: Scenario.Step, node: Int?, _ world: Simulation) -> Int {
    let row = ScenarioResult.Row(line: step.line, text: step.text, at: world.now - start)
    watches.append(Watch(row: row, node: node, before: counts(world)))
    return watches.count - 1
  }

  /// A fault ends.
  func close(_ index: Int, _ world: Simulation) {
    watches[index].row.lasted = world.now - start - watches[index].row.at
    watches[index].accepted = world.acknowledged.map(\.count)
    awaited.append(index)
    look(world)
  }

  /// The whole run, and a fault without agreement, count everything until now.
  func result(_ world: Simulation) -> ScenarioResult {
    let now = counts(world)
    let rows = watches.enumerated().map { index, watch -> ScenarioResult.Row in
      var row = watch.row
      if watch.accepted == nil { row.lasted = world.now - start - row.at }
      if index == 0 || row.agreedAfter == nil { row.counts = now.since(watch.before) }
      return row
    }
    return ScenarioResult(faults: Array(rows.dropFirst()), wholeRun: rows.first)
  }

  func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    look(world)
    return nil
  }

  func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    for report in reports where report.isCorrection { totals.corrections += 1 }
    return nil
  }

  private func counts(_ world: Simulation) -> ScenarioResult.Counts {
    var counts = totals
    counts.voidOrders = UInt64(world.voidOrderCount)
    return counts
  }

  private func look(_ world: Simulation) {
    for index in awaited {
      let view = world.views.newest.number
      if let accepted = watches[index].accepted, watches[index].target?.view != view {
        watches[index].target = (world.newestStamp(ofFirst: accepted), view)
      }
      let watch = watches[index]
      guard isAgreed(watch, world) else { continue }
      watches[index].row.agreedAfter = world.now - start - watch.row.at - watch.row.lasted
      watches[index].row.counts = counts(world).since(watch.before)
      awaited.removeAll { $0 == index }
    }
  }

  private func isAgreed(_ watch: Watch, _ world: Simulation) -> Bool {
    var isAnybodyThere = false
    for node in world.nodes where node.isWanted {
      if world.hasRecovered(node, through: watch.target?.stamp ?? .zero) {
        isAnybodyThere = true
      } else if !isExcused(node, watch) {
        return false
      }
    }
    return isAnybodyThere
  }

  /// Whether another fault keeps a node down or paused, or has ended it for good.
  private func isExcused(_ node: SimulatedNode, _ watch: Watch) -> Bool {
    if case .out = node.condition { return node.index != watch.node }
    guard node.process == nil || node.pauses > 0 else { return false }
    return watches.contains { $0.accepted == nil && $0.node == node.index }
  }
}
