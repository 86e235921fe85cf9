import Membership
import Primitives

/// The part of a profile that tests members and writers: protocol versions, degraded nodes, restarts and upgrades.
extension SimulationProfile {
  /// Draws from a generator of its own, so that a shorter run has the same settings and the first faults of a longer.
  mutating func drawWriters(seed: UInt64, name: Name) {
    var generator = SeededGenerator(seed: seed &* 0x9E37_79B9_7F4A_7C15 ^ 0x57_5249_5445_5253)
    probationMicroseconds = [10_000, 50_000, 200_000, 1_000_000][generator.pick(0...3)]
    if [.swarm, .membership, .waves].contains(name) {
      if generator.chance(1, of: 6) { rules = .first }
      if name != .waves, generator.chance(1, of: 4) {
        removeAfterMicroseconds = UInt64(generator.pick(2...5)) * 1_000_000
        if generator.chance(2, of: 3) { membersMin = 3 }
      }
    }
    if name == .sick || name == .swarm && generator.chance(1, of: 2) {
      planSickness(pauseMax: name == .sick ? 3_000_000 : 20_000_000, &generator)
    }
    if name == .majority { planMajorities(seed: seed, &generator) }
    if name == .upgrade { planUpgrades(&generator) }
    faults.removeAll { $0.at >= seconds * 1_000_000 && name != .waves }
    faults.sort { ($0.at, $0.node) < ($1.at, $1.node) }
  }

  private mutating func add(_ kind: FaultKind, _ node: Int, at: UInt64, for duration: UInt64, detail: UInt64 = 0) {
    faults.append(Fault(kind: kind, at: at, microseconds: duration, node: node, detail: detail))
  }

  /// One node after another is degraded for some seconds: it is slow, or it fails for a part of every period.
  private mutating func planSickness(pauseMax: UInt64, _ generator: inout SeededGenerator) {
    var at = 700_000 + generator.below(pauseMax / 4)
    while at < seconds * 1_000_000 {
      let node = generator.pick(0...(nodes - 1))
      // A slow disk adds a fiftieth of this to each sync.
      let duration = 1_000_000 + generator.below(9_000_000)
      let kind = [FaultKind.slow, .slowDisk, .pause, .pause, .partition, .stop, .stop, .crash][generator.pick(0...7)]
      if kind == .slow || kind == .slowDisk {
        add(kind, node, at: at, for: duration)
      } else {
        let period = 300_000 + generator.below(1_700_000)
        let outage = 20_000 + generator.below(period / 2)
        for begin in stride(from: at, to: at + duration, by: Int(period)) {
          add(kind, node, at: begin, for: outage, detail: kind == .partition ? 1 << UInt64(node) : 0)
        }
      }
      // Occasionally two nodes are degraded at once.
      at += duration / 2 + generator.below(duration / 2 + pauseMax)
    }
  }

  /// In each round all nodes stop, a bare majority starts, and the others start when it has had time to finalise.
  ///
  /// The seed is the number of the first round's orders. Five nodes have 120 orders of stops, and 60 of three starts:
  /// any 7,200 consecutive seeds have all pairs, and the first round is over after 4 s.
  private mutating func planMajorities(seed: UInt64, _ generator: inout SeededGenerator) {
    returnsInPart = true
    var (at, number): (UInt64, UInt64) = (1_000_000, seed)
    while at < seconds * 1_000_000 {
      var digits = number
      let stops = Self.choose(nodes, of: Array(0..<nodes), &digits)
      digits &+= number
      let starts = Self.choose(nodes / 2 + 1, of: stops, &digits)
      let gap: UInt64 = [2_000, 40_000, 350_000, 350_000][generator.pick(0...3)]
      let killsInFour = [0, 2, 4][generator.pick(0...2)] as UInt64
      let allDown = at + UInt64(nodes) * gap
      let allBack = allDown + UInt64(starts.count) * gap + 8_000_000
      for (index, node) in stops.enumerated() {
        let down = at + UInt64(index) * gap
        let back = starts.firstIndex(of: node).map { allDown + UInt64($0) * gap } ?? allBack
        add(generator.chance(killsInFour, of: 4) ? .crash : .stop, node, at: down, for: back - down)
      }
      lastToReturn = stops.filter { !starts.contains($0) }
      (at, number) = (allBack + 2_000_000, generator.next())
    }
  }

  /// Takes items in the order that the lowest digits of a mixed-radix number name, and removes those digits.
  private static func choose(_ count: Int, of items: [Int], _ digits: inout UInt64) -> [Int] {
    var (left, chosen) = (items, [Int]())
    while chosen.count < count {
      let radix = UInt64(left.count)
      chosen.append(left.remove(at: Int(digits % radix)))
      digits /= radix
    }
    return chosen
  }

  /// The founders are upgraded in any order. In some runs the last one is down meanwhile.
  private mutating func planUpgrades(_ generator: inout SeededGenerator) {
    (rules, isUpgraded) = (.minimum, true)
    var digits = generator.next()
    let order = Self.choose(nodes, of: Array(0..<nodes), &digits)
    var at = 1_000_000 + generator.below(1_000_000)
    if nodes > 2, generator.chance(1, of: 2) {
      add(.crash, order[nodes - 1], at: at, for: 2_000_000 + generator.below(8_000_000))
      at += 1_000_000
    }
    for node in order {
      add(.upgrade, node, at: at, for: 10_000 + generator.below(1_000_000))
      at += 200_000 + generator.below(3_000_000)
    }
  }
}
