import Gossip
import Membership
import Primitives
import Replica

/// Finality makes progress: while all members run and every two of them hear each other, directly or through a third,
/// no entry waits for long, whatever a minority of the clocks show. Every member takes orders then, and uses the
/// majority's time.
struct FinalityChecker: Checker {
  let name = "finality"
  /// How long all must have been well.
  static let calmMicroseconds: UInt64 = 3_000_000
  /// And how old what is tentative may be then.
  static let ageMillisecondsMax: UInt64 = 2_000
  /// How long a member may need until it takes orders.
  private static let readyMicroseconds: UInt64 = 5_000_000
  /// A member's time may be as far off.
  private static let strayMilliseconds: Int64 = 1_000
  /// A clock that is off by more is wrong.
  private static let skewMillisecondsMax: UInt64 = 250

  private var lateSince: UInt64?
  private var calmSince: UInt64?
  private var clocksOffset: Int64 = 0
  /// Half of the clocks were wrong at some time: what they showed may be kept for long.
  private var isMisled = false
  private var view: UInt64 = 0

  mutating func sample(_ world: Simulation) -> String? {
    isMisled = isMisled || 2 * wrongClocks(world) >= world.views.newest.members.count
    guard isWell(world), view == world.views.newest.number else {
      (lateSince, calmSince) = (nil, nil)
      view = world.views.newest.number
      return nil
    }
    let members = world.views.newest.members.map { world.node(of: $0) }
    if let late = members.first(where: { !isReady($0) }) {
      calmSince = nil
      lateSince = lateSince ?? world.now
      guard let since = lateSince, world.now >= since + Self.readyMicroseconds else { return nil }
      return "\(late.name) takes no orders after \(Self.readyMicroseconds / 1_000_000) s without faults"
    }
    lateSince = nil
    // A fresh stamp looks old when time jumps.
    if clocksOffset != world.clocksOffsetMilliseconds { calmSince = nil }
    clocksOffset = world.clocksOffsetMilliseconds
    let since = calmSince ?? world.now
    calmSince = since
    guard world.now >= since + Self.calmMicroseconds else { return nil }
    if !isMisled, let text = strayTime(of: members, world) { return text }
    for node in members {
      // Skip a node that is rebuilding its book.
      guard let process = node.process, process.replica.healthState.serves,
        let oldest = process.replica.status.oldestTentative
      else { continue }
      let time = process.replica.time(node.clock.read(world.now)).wallMilliseconds
      let age = time - min(time, oldest.milliseconds)
      guard age > Self.ageMillisecondsMax else { continue }
      return "no fault is in force, but an entry stamped \(oldest) is \(age) ms old at \(node.name) and not final: "
        + obstacles(to: oldest, process)
    }
    return nil
  }

  /// Describes what an entry with this stamp needs to become final at a node.
  private func obstacles(to stamp: Stamp, _ process: SimulatedProcess) -> String {
    let (status, gossip) = (process.replica.status, process.replica.gossip)
    var found: [String] = []
    for member in status.members {
      let (promise, acked) = (gossip.frontier.promise(of: member), gossip.frontier.majorityAcked(member))
      let held = status.vector[member]
      let missing = gossip.missing(held: { $0 == member ? held : .max })
      if promise < stamp { found.append("\(member) has promised \(promise)") }
      if acked < held { found.append("\(acked) of \(held) entries of \(member) are acked") }
      if missing > 0 { found.append("\(missing.counted("entry")) of \(member) \(missing.are) not here") }
    }
    return found.isEmpty ? "nothing is missing" : found.joined(separator: ", ")
  }

  private func isReady(_ node: SimulatedNode) -> Bool {
    guard let process = node.process else { return false }
    let status = process.replica.status
    return (status.isReady || !process.replica.healthState.serves) && !status.quarantined
  }

  /// Time advances at half speed until clocks that went back have caught up. So it lies between what the correct clocks
  /// show and what they would show without the jump.
  private func strayTime(of members: [SimulatedNode], _ world: Simulation) -> String? {
    let latest = Int64(SimulatedClock.wallStartMilliseconds + world.now / 1_000)
    let allowed = latest + world.clocksOffsetMilliseconds - Self.strayMilliseconds...latest + Self.strayMilliseconds
    for node in members {
      guard let process = node.process else { continue }
      let time = Int64(process.replica.time(node.clock.read(world.now)).wallMilliseconds)
      if !allowed.contains(time) {
        return "\(node.name) uses a time that is \(time - latest) ms ahead of the correct one"
      }
    }
    return nil
  }

  private func wrongClocks(_ world: Simulation) -> Int {
    world.views.newest.members.count { member in
      let clock = world.node(of: member).clock
      return (clock.offsetMilliseconds - world.clocksOffsetMilliseconds).magnitude > Self.skewMillisecondsMax
    }
  }

  private func isWell(_ world: Simulation) -> Bool {
    guard world.profile.lossPerMille == 0, world.profile.tailPerMille == 0 else { return false }
    var members: [Int] = []
    for member in world.views.newest.members {
      let node = world.node(of: member)
      members.append(node.index)
      guard let process = node.process, node.condition == .running, node.pauses == 0, node.slowness == 0,
        node.disk.slowness == 0, !node.disk.isFull, !node.disk.isUnreadable, !process.isLeaving
      else { return false }
      let status = process.replica.status
      guard status.view == world.views.newest.number, status.me == member.origin, !status.isWedged else { return false }
    }
    let wrongClocks = wrongClocks(world)
    guard wrongClocks == 0 || 2 * wrongClocks < members.count else { return false }
    return members.allSatisfy { one in members.allSatisfy { other in areNear(one, other, members, world) } }
  }

  private func areNear(_ one: Int, _ other: Int, _ members: [Int], _ world: Simulation) -> Bool {
    one == other || hear(one, other, world)
      || members.contains { $0 != one && $0 != other && hear(one, $0, world) && hear($0, other, world) }
  }

  private func hear(_ one: Int, _ other: Int, _ world: Simulation) -> Bool {
    world.nodes[one].process?.links[other] != nil && world.network.hears(from: one, to: other)
      && world.network.hears(from: other, to: one)
  }
}
