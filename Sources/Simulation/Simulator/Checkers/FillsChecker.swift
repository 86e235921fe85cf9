import EventLog
import OrderBook
import Primitives
import Replica

/// Checks that every final fill is published in a log exactly once, in execution order, and that no other fill is
/// published.
///
/// A fill is published by its *home*: the origin that logged the taker order. While a home is not a writer, other nodes
/// publish for it. So the fills of the entries that the home logged before it was dropped may be published more than
/// once.
struct FillsChecker: Checker {
  let name = "fills"
  /// Each home's fills in the order of execution, and how many of them were published.
  private var derived: [[FillAttestation]] = []
  private var published: [Int] = []
  /// Fills that a damaged home published out of turn.
  private var early: [[FillAttestation]] = []

  private mutating func reserve(_ home: OriginIndex) {
    while derived.count <= home.int {
      derived.append([])
      published.append(0)
      early.append([])
    }
  }

  /// Counts the fills that were published out of turn and are next now.
  private mutating func catchUp(_ home: Int) {
    while published[home] < derived[home].count,
      let index = early[home].firstIndex(of: derived[home][published[home]])
    {
      early[home].remove(at: index)
      published[home] += 1
    }
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    for case .filled(let fill) in item.events {
      reserve(fill.taker.origin)
      derived[fill.taker.origin.int].append(
        FillAttestation(
          maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots))
    }
    guard case .fill(let fill) = item.entry.payload else { return nil }
    let home = fill.taker.origin.int
    reserve(fill.taker.origin)
    let expected = published[home] < derived[home].count ? derived[home][published[home]] : nil
    if fill == expected {
      published[home] += 1
      catchUp(home)
    } else if world.machine(of: item.dot.origin).map({ world.nodes[$0].wasDamaged }) == true {
      // The home derived wrong fills, and publishes the right ones after them.
      early[home].append(fill)
    } else if !world.views.wasClosed(after: fill.taker) || !derived[home].prefix(published[home]).contains(fill) {
      return "\(item.dot) is \(fill), the next fill is \(expected.map { "\($0)" } ?? "none")"
    }
    if !world.views.wasClosed(after: fill.taker), home != item.dot.origin.int {
      return "\(item.dot) is a fill of another home: \(fill)"
    }
    return nil
  }

  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? {
    // A missing fill may only be late: its home node may not receive messages from the others while they receive its
    // own.
    if case .fillDiffers = notice, !world.hadDamage { "\(node.name) noticed: \(notice)" } else { nil }
  }

  mutating func end(_ world: Simulation) -> String? {
    guard world.isEverybodyRunning else { return nil }
    for home in derived.indices { catchUp(home) }
    for home in derived.indices where published[home] < derived[home].count {
      return "\(published[home]) of \(derived[home].count) fills of origin \(home) are published"
    }
    return nil
  }
}
