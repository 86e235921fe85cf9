import OrderBook
import Primitives

/// Counters of what happened to protective orders and order lists in a run. They show whether the run exercised the
/// cases that it is meant to test.
package enum ProtectionCount: String, CaseIterable, Sendable {
  case lists
  case refusedLists = "refused_lists"
  /// Triggered, like the next.
  case takeProfits = "take_profits"
  case trailingStops = "trailing_stops"
  /// Ended by the other leg.
  case endedLegs = "ended_legs"
  case releases
  case unfundedReleases = "unfunded_releases"

  // Protocol version 5 has kept these exits alive.
  /// Exits that shrank after a whole entry, and after a reduced one.
  case shrunkExits = "shrunk_exits"
  case scaledExits = "scaled_exits"
  /// Released without their target.
  case loneStops = "lone_stops"
  /// Came to rest at a band's edge: whole, and cut to the balance.
  case edgeStops = "edge_stops"
  case cutStops = "cut_stops"
  /// Counted only under the standard budget, where no stop is queued; like the next.
  case stalledStops = "stalled_stops"
  case wokenStops = "woken_stops"
  /// Resting stops that an amend gave another price.
  case movedStops = "moved_stops"

  // Each of these has met an open list.
  case amends
  case cancels
  /// Copies that the book answered with `repeated`.
  case resends
  /// Corrections that a client got for an order of the list.
  case rollbacks
  /// Fills with an order from a void tail.
  case voidFills = "void_fills"
  /// Lists from a void tail that the book answered with `repeated`, since another node had placed them.
  case voidResends = "void_resends"
  /// Snapshots that a node got from a peer.
  case snapshotJoins = "snapshot_joins"
  case restores
  case freezes
  case cancelAfters = "cancel_afters"

  /// Lists from a void tail that the book answered with `sealed`.
  case sealedLists = "sealed_lists"
}

/// The events of a run that final entries do not record: corrections, snapshot installations and restores.
struct ProtectionMoments {
  /// Entries for which a client got a correction.
  var corrected: [Dot] = []
  /// How many final entries each installed snapshot covered.
  var snapshots: [Int] = []
  /// How many entries were final at each restore.
  var restores: [Int] = []
}

extension Simulation {
  /// - Complexity: O(final events).
  package var protectionCounts: [ProtectionCount: Int] {
    var tally = ProtectionTally(countsStalls: stopQueues == nil)
    for (index, item) in history.entries.enumerated() {
      tally.follow(item)
      guard tally.lists.openCount > 0 else { continue }
      tally.add(.snapshotJoins, moments.snapshots.count { $0 == index + 1 })
      tally.add(.restores, moments.restores.count { $0 == index + 1 })
    }
    tally.add(.rollbacks, moments.corrected.count { tally.lists.list(of: $0) != nil })
    return tally.counts
  }
}

private struct ProtectionTally {
  private(set) var counts: [ProtectionCount: Int] = [:]
  private(set) var lists = FinalLists()
  private var orders = FinalOrders()
  /// Looked up only.
  private var stalled: Set<Dot> = []
  private let countsStalls: Bool

  init(countsStalls: Bool) { self.countsStalls = countsStalls }

  mutating func add(_ name: ProtectionCount, _ count: Int = 1) {
    if count > 0 { counts[name, default: 0] += count }
  }

  mutating func follow(_ item: FinalEntry) {
    for event in item.events {
      lists.follow(event, of: item)
      if let name = name(of: event, item) { add(name) }
      if let name = rescue(in: event) { add(name) }
      orders.follow(event, of: item)
      if case .filled(let fill) = event, stalled.remove(fill.taker) != nil { add(.wokenStops) }
      if case .rested(let dot, _) = event, stalled.remove(dot) != nil { add(.wokenStops) }
      // Each list counts once, with its last order.
      guard case .cancelled(let order, let cause, _) = event, lists.list(of: order)?.isOpen == false else { continue }
      if cause == .requested { add(.cancels) }
      if cause == .frozen { add(.freezes) }
      if cause == .cancelAfter { add(.cancelAfters) }
    }
    orders.finish(item)
    for case .triggered(let dot) in item.events where countsStalls {
      guard let stop = orders[dot], stop.isOpen, stop.phase == .taking else { continue }
      stalled.insert(dot)
      add(.stalledStops)
    }
  }

  /// - Precondition: `orders` has not followed the event yet.
  private func rescue(in event: EngineEvent) -> ProtectionCount? {
    guard orders.hasRules5, let item = event.subjects.first.flatMap({ orders[$0] }) else { return nil }
    switch event {
    case .adjusted(_, _, _, let cut):
      guard let working = orders.workingOrder(of: item) else { return cut > 0 ? .cutStops : .edgeStops }
      return working.reducedLots > 0 ? .scaledExits : .shrunkExits
    case .released: return orders.otherLeg(of: item)?.isOpen == false ? .loneStops : nil
    case .amended(_, _, let ticks, _, _):
      return item.order.isStop && item.phase == .resting && ticks != item.limitTicks ? .movedStops : nil
    default: return nil
    }
  }

  private func name(of event: EngineEvent, _ item: FinalEntry) -> ProtectionCount? {
    switch (event, item.entry.command) {
    case (.done, .list?): return .lists
    case (.rejected(item.dot, .repeated, let first), .list(let list)?):
      guard lists.list(of: first)?.isOpen == true else { return nil }
      return list.firstDot.isNone ? .resends : .voidResends
    case (.rejected(item.dot, let cause, _), .list?): return cause == .sealed ? .sealedLists : .refusedLists
    case (.triggered(let dot), _):
      guard let protection = orders[dot]?.order.protection else { return nil }
      return protection.isTrailing ? .trailingStops : protection.isTakeProfit ? .takeProfits : nil
    case (.cancelled(_, .otherLeg, _), _): return .endedLegs
    case (.cancelled(_, .releaseUnfunded, _), _): return .unfundedReleases
    case (.released, _): return .releases
    case (.amended(let dot, _, _, _, _), _): return lists.list(of: dot) == nil ? nil : .amends
    case (.filled(let fill), _):
      let dots = [fill.maker, fill.taker]
      let hasCopy = dots.contains { orders[$0]?.order.firstDot.isNone == false }
      return hasCopy && dots.contains { lists.list(of: $0) != nil } ? .voidFills : nil
    default: return nil
    }
  }
}
