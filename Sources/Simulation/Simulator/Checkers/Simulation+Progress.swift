import Gossip
import Primitives
import Replica

extension SimulatedNode {
  /// Its process runs, is not about to end, and no fault holds it.
  var runsWell: Bool {
    guard let process, !process.isLeaving, process.restartAt == nil else { return false }
    return pauses == 0 && slowness == 0 && disk.slowness == 0 && !disk.isFull && !disk.isUnreadable
  }
}

/// The queries that the progress checkers use.
extension Simulation {
  /// How old a tentative entry may be where finality must progress.
  private static let ageMillisecondsMax: UInt64 = 2_000
  /// A clock that is off by more is wrong.
  private static let skewMillisecondsMax: UInt64 = 250

  var isLossless: Bool { profile.lossPerMille == 0 && profile.tailPerMille == 0 }

  func hasRightClock(_ node: SimulatedNode) -> Bool {
    (node.clock.offsetMilliseconds - clocksOffsetMilliseconds).magnitude <= Self.skewMillisecondsMax
  }

  func areLinked(_ one: Int, _ other: Int) -> Bool {
    nodes[one].process?.links[other] != nil && network.hears(from: one, to: other)
      && network.hears(from: other, to: one)
  }

  /// Describes an entry that has been tentative at a node for too long. Skips a node that is rebuilding its book.
  func overdueEntry(at node: SimulatedNode) -> String? {
    guard let process = node.process, process.replica.healthState.serves,
      let oldest = process.replica.status.oldestTentative
    else { return nil }
    let time = process.replica.time(node.clock.read(now)).wallMilliseconds
    let age = time - min(time, oldest.milliseconds)
    guard age > Self.ageMillisecondsMax else { return nil }
    return "an entry with the timestamp \(oldest) is \(age) ms old at \(node.name) and not final: "
      + obstacles(to: oldest, process)
  }

  /// Describes what an entry with this timestamp needs to become final at a node.
  private func obstacles(to stamp: Stamp, _ process: SimulatedProcess) -> String {
    let (status, gossip) = (process.replica.status, process.replica.gossip)
    var found = status.isWedged ? ["view \(status.view) is wedged"] : []
    for member in status.writers {
      let (promise, acked) = (gossip.frontier.promise(of: member), gossip.frontier.majorityAcked(member))
      let held = status.vector[member]
      let missing = gossip.missing(held: { $0 == member ? held : .max })
      if promise < stamp { found.append("\(member) has promised \(promise)") }
      if acked < held { found.append("\(acked) of \(held) entries of \(member) are acked") }
      if missing > 0 { found.append("\(missing.counted("entry")) of \(member) \(missing.are) not here") }
    }
    return found.isEmpty ? "nothing is missing" : found.joined(separator: ", ")
  }
}
