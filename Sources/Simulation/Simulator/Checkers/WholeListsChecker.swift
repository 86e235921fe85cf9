import OrderBook
import Primitives

/// Checks that an order list is atomic.
///
/// - Either all orders of a list are placed, or none is. A void list is never placed.
/// - A cancel of the list leaves none of its orders open.
/// - When one leg trades, triggers or closes, the other leg closes. The only exception is a profit target that is
///   cancelled at its release: its stop-loss stays open.
/// - Two open legs have the same quantity.
struct WholeListsChecker: Checker {
  let name = "whole lists"
  /// The causes that are meant for every order of a list.
  private static let sweeping: [CancelCause] = [.requested, .tombstone, .cancelAll, .cancelAfter, .frozen, .delisted]

  private struct Name: Hashable {
    var account: AccountID
    var id: ClientOrderID
  }

  private var lists = FinalLists()
  /// The client ids of lists and of their orders. Looked up only.
  private var dotByName: [Name: Dot] = [:]
  /// Orders with a role whose list entry is not final yet.
  private var undecided: [Dot] = []

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    for event in item.events { lists.follow(event, of: item) }
    let touched = item.events.flatMap(lists.lists(in:))
    let text = placement(item) ?? missedCancel(item) ?? touched.compactMap { remnant(of: $0, world) }.first
    return text.map { "\(item.dot): \($0)" }
  }

  /// Simulated clients send whole lists only.
  mutating func end(_ world: Simulation) -> String? {
    undecided.first.map { "\($0) is final, and the entry of its list is not" }
  }

  private mutating func placement(_ item: FinalEntry) -> String? {
    if let sibling = undecided.first(where: { $0.origin == item.dot.origin }), !item.isPartOfList {
      return "this entry lies between \(sibling) and the entry of its list"
    }
    guard item.isPartOfList else { return nil }
    guard case .list(let entry)? = item.entry.command else {
      undecided.append(item.dot)
      return item.events.first { $0.subjects.first == item.dot }.map { "\($0) comes before the entry of its list" }
    }
    let orders = item.placed.map(\.dot)
    guard orders == undecided.filter({ $0.origin == item.dot.origin }), orders.count == (entry.kind == .otoco ? 3 : 2)
    else { return "the \(entry.kind) list has the orders \(orders)" }
    undecided.removeAll { $0.origin == item.dot.origin }
    let accepted = orders.filter { item.events.contains(.accepted(order: $0)) }
    let causes = orders.map(item.rejection(of:))
    let isTaken = item.events.contains(.done(entry: item.dot))
    guard isTaken == (item.rejection == nil), accepted == (isTaken ? orders : []),
      causes.allSatisfy({ $0 == item.rejection })
    else { return "the list is placed in part: \(item.events)" }
    guard isTaken else { return nil }
    for (dot, id) in item.placed.map({ ($0.dot, $0.order.clientOrderID) }) + [(item.dot, entry.clientID)]
    where !id.isNone {
      dotByName[Name(account: entry.account, id: id)] = dot
    }
    return entry.firstDot.isNone ? nil : "the void list \(entry.firstDot) is placed"
  }

  /// A cancel of a list, or of one of its open orders, takes effect. `remnant` checks the other orders.
  /// An order that has ended no longer names its list: a late cancel of a filled working order leaves its exits.
  private func missedCancel(_ item: FinalEntry) -> String? {
    guard case .cancel(let cancel)? = item.entry.command else { return nil }
    let dot: Dot? =
      switch cancel.target {
      case .dot(let dot): dot
      case .client(let id): dotByName[Name(account: cancel.account, id: id)]
      }
    guard let list = dot.flatMap(lists.list(of:)), list.entry.account == cancel.account,
      let open = list.members.first(where: { $0.isOpen && (dot == list.dot || dot == $0.dot) })
    else { return nil }
    return "\(open.dot) stays open after a cancel of its list \(list.dot)"
  }

  private func remnant(of list: FinalLists.List, _ world: Simulation) -> String? {
    guard let open = list.members.first(where: \.isOpen) else { return nil }
    if let cause = list.members.compactMap(\.cancelCause).first(where: Self.sweeping.contains) {
      return "\(open.dot) stays open, although its list \(list.dot) was cancelled (\(cause))"
    }
    func hasWon(_ leg: FinalLists.Member) -> Bool { leg.hasTraded || leg.isTriggered || world.isQueued(leg.dot) }
    for (leg, other) in zip(list.legs, list.legs.reversed()) where other.isOpen {
      let isTarget = leg.order.postOnly || leg.order.protection.isTakeProfit
      if isTarget, other.isReleased, [.releaseRefused, .releaseUnfunded].contains(leg.cancelCause) { continue }
      if hasWon(leg) || !leg.isOpen && !hasWon(other) {
        return "\(other.dot) stays open, although its other leg has traded, triggered or ended"
      }
      if leg.isOpen, leg.openLots != other.openLots { return "the legs \(leg.dot) and \(other.dot) differ in quantity" }
    }
    return nil
  }
}
