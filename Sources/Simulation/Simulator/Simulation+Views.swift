import Membership
import Primitives
import Replica

/// The simulator's global record of all views. No single node has this knowledge.
package struct WorldViews {
  /// The newest view that any node has entered.
  package private(set) var newest: ViewValue
  /// The machine that each origin is, by place.
  private(set) var machines: [Int]
  /// Values by number, as the first node that entered the view had it.
  private(set) var values: [UInt64: ViewValue]
  /// How often each machine has ceased to be a writer and stayed a member.
  package private(set) var drops: [Int]
  /// The latest end at which each log was closed, even if it is open again. Looked up only.
  private var closings: [OriginIndex: UInt64] = [:]
  private let keys: [PublicKey]

  init(genesis: Genesis, rules: Rules, keys: [PublicKey]) {
    self.keys = keys
    drops = Array(repeating: 0, count: keys.count)
    newest = Decision(genesis: genesis, rules: min(rules, .assumed)).value
    machines = []
    values = [0: newest]
    grow()
  }

  /// A node has entered a view.
  /// - Returns: the value that another node had under that number, if it is another one.
  mutating func entered(_ value: ViewValue) -> ViewValue? {
    // Nobody has decided the rules of view 0, so nodes may differ on them.
    guard value.number > 0 else { return nil }
    if let known = values[value.number] { return known == value ? nil : known }
    values[value.number] = value
    if value.number > newest.number {
      for origin in value.dropped(since: newest) {
        drops[machines[origin.int]] += 1
        closings[origin] = value.truncationPoint(of: origin)
      }
      newest = value
      grow()
    }
    return nil
  }

  /// Frees the values of all but the newest views, once there are twice as many.
  package mutating func forgetValues(keeping count: Int) {
    guard values.count > 2 * count else { return }
    // The numbers that are kept have no gap.
    let end = newest.number + 1
    for number in end - UInt64(values.count)..<end - UInt64(count) { values[number] = nil }
  }

  private mutating func grow() {
    for origin in newest.origins[machines.count...] {
      // An origin that a restore has skipped never writes, so any machine will do.
      guard let machine = origin.isSkipped ? 0 : keys.firstIndex(of: origin.publicKey) else {
        preconditionFailure("every origin has a machine")
      }
      machines.append(machine)
    }
  }

  /// Whether an entry's author has ceased to be a writer since it wrote the entry, if only for a time.
  func wasClosed(after dot: Dot) -> Bool { !newest.isWriter(dot.origin) || dot.sequence <= closings[dot.origin] ?? 0 }

  /// Whether an entry counts for nothing: its log ends before it. A closed log with such an entry never reopens.
  package func isVoid(_ dot: Dot) -> Bool { newest.truncationPoint(of: dot.origin).map { dot.sequence > $0 } ?? false }
}

extension ViewValue {
  /// The writers of an earlier view that are members of this one, but no writers.
  func dropped(since earlier: ViewValue) -> [OriginIndex] {
    members.map(\.origin).filter { earlier.isWriter($0) && !isWriter($0) }
  }

  /// The writers of this view that were none in an earlier one: they are new, or they resume.
  func opened(since earlier: ViewValue) -> [OriginIndex] {
    members.map(\.origin).filter { isWriter($0) && !earlier.isWriter($0) }
  }
}

extension Simulation {
  private static let probationMicrosecondsMax: UInt64 = 600_000_000

  /// How long a node may have to keep up before it writes again: each drop of its process may have doubled that.
  func longestProbation(of node: SimulatedNode) -> UInt64 {
    guard let process = node.process else { return 0 }
    let drops = views.drops[node.index] - process.dropsBefore
    return min(Self.probationMicrosecondsMax, profile.probationMicroseconds << min(drops, 20))
  }

  /// The machine that writes as an origin; nil for one that no node has entered a view with yet.
  package func machine(of origin: OriginIndex) -> Int? {
    origin.int < views.machines.count ? views.machines[origin.int] : nil
  }

  package func node(of member: ViewMember) -> SimulatedNode { nodes[views.machines[member.origin.int]] }

  /// Whether every node that should run does.
  var isEverybodyRunning: Bool { nodes.allSatisfy { $0.condition == .running || !$0.isWanted } }

  /// Whether a node may lose what it has on disk now: those who decide on the successor of every view that may still
  /// have one keep what they have said. Beyond that nothing is promised.
  func mayLoseDisk(_ victim: Int) -> Bool {
    var numbers = [views.newest.number]
    for node in nodes {
      // The next view's members are not known yet, and may not be able to spare anybody.
      if node.disk.hasPromised(in: node.viewNumber) || node.process?.replica.isWedged == true { return false }
      numbers.append(node.viewNumber)
    }
    return numbers.allSatisfy { number in
      guard let value = views.values[number] else { return false }
      let whole = value.members.count { member in
        let node = self.node(of: member)
        return node.index != victim && node.token == member.token && node.weakToken != member.token
      }
      guard let tieBreaker = value.tieBreaker else {
        return whole >= (value.members.count == 2 ? 1 : value.view.majority)
      }
      let node = nodes[views.machines[tieBreaker.int]]
      let identity = node.disk.identity(genesis: genesis, publicKey: keys[node.index].publicKey)
      let hasVote =
        node.index != victim && node.weakToken != node.token
        && identity == ViewMember(origin: tieBreaker, token: node.token)
      return whole + (hasVote ? 1 : 0) >= value.view.majority
    }
  }

  /// After each sync of a node: which view is it in?
  func noteView(_ node: SimulatedNode) {
    guard let value = node.disk.takeNewView(), value.number != node.viewNumber || value.number == 0 else { return }
    node.viewNumber = value.number
    let before = views.newest
    if let other = views.entered(value) {
      fail(
        "views", "\(node.name) has entered view \(value.number) as \(value), another node as \(other)", node: node.index
      )
    }
    if value.number > before.number { check(node) { $0.decided(value, after: before, self) } }
  }
}
