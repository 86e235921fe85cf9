import Membership
import Primitives
import Replica

/// Checks that finality makes progress in a healthy cluster.
///
/// The cluster is healthy if all members run without faults in the same view, and the network loses nothing. Every two
/// members must also be connected, directly or through a third member. A minority of the clocks may be wrong. Then:
///
/// - Every writer accepts orders within 5 s.
/// - Every other member becomes a writer again within 5 s after its probation.
/// - After 3 s in which all writers accept orders, no tentative entry is more than 2 s old.
/// - After those 3 s, every node's cluster time is within 1 s of the majority's clocks.
struct FinalityChecker: Checker {
  let name = "finality"
  /// How long all must have been well.
  static let calmMicroseconds: UInt64 = 3_000_000
  /// How long a member may need until it takes orders.
  private static let readyMicroseconds: UInt64 = 5_000_000
  /// A member's time may be as far off.
  private static let strayMilliseconds: Int64 = 1_000
  /// How long nodes keep a clock's highest reading: they cannot distinguish a corrected clock from a delayed heartbeat.
  private static let readingMicroseconds: UInt64 = 2_000_000

  private var lateSince: UInt64?
  private var calmSince: UInt64?
  private var clocksOffset: Int64 = 0
  /// Half of the clocks were wrong at some time, or most seemed far ahead: what they showed may be kept for long.
  private var isMisled = false
  private var view: UInt64 = 0
  /// When each machine was last a writer, or anything was not well.
  private var excusedAt: [UInt64]
  /// Until when the others may take each machine's clock to be ahead.
  private var aheadUntil: [UInt64]

  init(nodes: Int) {
    excusedAt = Array(repeating: 0, count: nodes)
    aheadUntil = excusedAt
  }

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    if isMisled || world.hasRightClock(node) || node.clock.offsetMilliseconds < Self.strayMilliseconds { return nil }
    aheadUntil[node.index] = world.now + Self.readingMicroseconds
    let members = world.views.newest.members
    isMisled = 2 * members.count { world.now < aheadUntil[world.node(of: $0).index] } > members.count
    return nil
  }

  mutating func sample(_ world: Simulation) -> String? {
    isMisled = isMisled || 2 * wrongClocks(world) >= world.views.newest.members.count
    guard isWell(world), view == world.views.newest.number else {
      (lateSince, calmSince) = (nil, nil)
      view = world.views.newest.number
      for index in excusedAt.indices { excusedAt[index] = world.now }
      return nil
    }
    let members = world.views.newest.members.map { world.node(of: $0) }
    var writers: [SimulatedNode] = []
    for (member, node) in zip(world.views.newest.members, members) {
      let isWriter = world.views.newest.isWriter(member.origin)
      if isWriter { writers.append(node) }
      if isWriter || node.process?.replica.healthState.serves != true { excusedAt[node.index] = world.now }
      let waited = world.now - excusedAt[node.index]
      guard waited >= Self.readyMicroseconds + world.longestProbation(of: node) else { continue }
      return "\(node.name) is no writer after \(waited / 1_000_000) s without faults"
    }
    if let late = writers.first(where: { !isReady($0) }) {
      calmSince = nil
      lateSince = lateSince ?? world.now
      guard let since = lateSince, world.now >= since + Self.readyMicroseconds else { return nil }
      return "\(late.name) takes no orders after \(Self.readyMicroseconds / 1_000_000) s without faults"
    }
    lateSince = nil
    // A fresh timestamp looks old when time jumps.
    if clocksOffset != world.clocksOffsetMilliseconds { calmSince = nil }
    clocksOffset = world.clocksOffsetMilliseconds
    let since = calmSince ?? world.now
    calmSince = since
    guard world.now >= since + Self.calmMicroseconds else { return nil }
    if !isMisled, let text = strayTime(of: members, world) { return text }
    for node in members {
      if let text = world.overdueEntry(at: node) { return "no fault is in force, but \(text)" }
    }
    return nil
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
    world.views.newest.members.count { !world.hasRightClock(world.node(of: $0)) }
  }

  private func isWell(_ world: Simulation) -> Bool {
    guard world.isLossless else { return false }
    var members: [Int] = []
    for member in world.views.newest.members {
      let node = world.node(of: member)
      members.append(node.index)
      guard let process = node.process, node.runsWell else { return false }
      let status = process.replica.status
      guard status.view == world.views.newest.number, status.me == member.origin, !status.isWedged else { return false }
    }
    let wrongClocks = wrongClocks(world)
    guard wrongClocks == 0 || 2 * wrongClocks < members.count else { return false }
    return members.allSatisfy { one in members.allSatisfy { other in areNear(one, other, members, world) } }
  }

  private func areNear(_ one: Int, _ other: Int, _ members: [Int], _ world: Simulation) -> Bool {
    one == other || world.areLinked(one, other)
      || members.contains { $0 != one && $0 != other && world.areLinked(one, $0) && world.areLinked($0, other) }
  }
}
