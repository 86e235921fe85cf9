import Primitives

/// The working order of an order list, which has just left the book.
struct EndedWorkingOrder {
  let list: Dot
  let side: Side
  let isFilled: Bool
  /// Its quantity after and before all reductions.
  let lots: Int64
  let placedLots: Int64
}

/// Releases the held orders of a list. The list was judged when it was placed, so only money and post-only bind them.
/// - Source: `docs/protection.md`.
extension MatchingEngine {
  /// Queues the release of the held orders, or ends them.
  mutating func end(_ working: EndedWorkingOrder, _ tape: inout EventTape) {
    let first = firstOrder(ofList: working.list)
    guard first != noSlot else { return }
    guard working.isFilled || !seam(.release, true) else {
      return cancelOrders(ofList: working.list, .workingOrderEnded, &tape)
    }
    triggered.append(first)
    let held = orders[first]
    guard hasBudgets, held.side != working.side else { return }
    // The proportion is based on the placed quantities, so exits that the owner has also reduced do not shrink twice.
    let placed = held.openLots &+ orders.terms[held.terms].reducedLots
    let share = Int128(placed) * Int128(working.lots) / Int128(max(1, working.placedLots))
    dueExitLots[first] = min(held.openLots, max(1, Int64(clamping: share)))
  }

  /// Places the held orders of a list whose working order is filled.
  /// - Parameter first: the slot of the first of them.
  @inline(never) mutating func release(held first: UInt32, _ tape: inout EventTape) {
    let book = book(of: first)
    let exitLots = dueExitLots.removeValue(forKey: first)
    var members = takeOrders(ofList: protection(of: first).list(of: orders[first].dot))
    if hasBudgets, seam(.judgedOnce, true) {
      let isPair = members.count == 2
      drop(from: &members, as: .releaseRefused, &tape) { postOnlyRefusal(of: $0, isLeg: isPair, in: book) != nil }
      if let exitLots { shrink(&members, toAtMost: exitLots, in: book, &tape) }
      if books[book].money.isFunded { fund(&members, in: book, &tape) }
    } else {
      judgeAgain(&members, in: book, &tape)
    }
    for member in members { tape.append(.released(order: member.dot)) }
    if !members.isEmpty { start(members[...], in: book, &tape) }
  }

  private mutating func takeOrders(ofList list: Dot) -> [ListMember] {
    var members: [ListMember] = []
    while case let slot = firstOrder(ofList: list), slot != noSlot {
      let held = resting(slot)
      members.append(
        ListMember(
          order: Order(held), dot: held.dot, record: orders[slot].clientRecord,
          listRecord: orders.terms[orders[slot].terms].secondRecord))
      remove(slot)
    }
    return members
  }

  /// Ends the members that cannot start. A stop stands without its target, but no target stands without its stop.
  private func drop(
    from members: inout [ListMember], as cause: CancelCause, _ tape: inout EventTape, where fails: (Order) -> Bool
  ) {
    let endsAll = members.contains { fails($0.order) && ($0.order.isStopLoss || !seam(.loneStop, true)) }
    end(members.filter { endsAll || fails($0.order) }, cause, &tape)
    members.removeAll { endsAll || fails($0.order) }
  }

  /// Gives all exits the largest quantity that the free balance covers for each.
  private func shrink(_ exits: inout [ListMember], toAtMost due: Int64, in book: UInt32, _ tape: inout EventTape) {
    var lots = due
    if books[book].money.isFunded, seam(.exitSize, true) {
      for order in exits.map(\.order) where order.side == .sell || order.priceTicks != 0 {
        lots = min(lots, coveredLots(book, order.account.value, order.side, order.priceTicks))
      }
    }
    guard lots > 0 else { return end(exchange(&exits, with: []), .releaseUnfunded, &tape) }
    for (index, exit) in exits.enumerated() where lots < exit.order.quantityLots {
      let less = exit.order.quantityLots - lots
      tape.append(.adjusted(order: exit.dot, priceTicks: exit.order.priceTicks, openLots: lots, reducedLots: less))
      exits[index].order.quantityLots = lots
    }
  }

  private func fund(_ members: inout [ListMember], in book: UInt32, _ tape: inout EventTape) {
    func backing(of order: Order) -> UInt32? {
      if case .granted(let balance, _) = cover(order, book, lots: order.quantityLots) { balance } else { nil }
    }
    drop(from: &members, as: .releaseUnfunded, &tape) { backing(of: $0) == nil }
    for index in members.indices { members[index].balance = backing(of: members[index].order) ?? noSlot }
  }

  // MARK: Reductions

  /// Whether a release will need the quantity with which an order was placed.
  func keepsReductions(_ slot: UInt32) -> Bool {
    (protection(of: slot).role?.isWorking == true || isHeld(slot)) && hasBudgets
  }

  /// - Parameter lots: negative if a reduction is undone.
  mutating func count(reduction lots: Int64, of slot: UInt32) {
    if keepsReductions(slot) { orders.changeTerms(of: slot) { $0.reducedLots &+= lots } }
  }

  /// Before protocol version 5, held orders are validated like new ones on release. If one is refused, all are
  /// cancelled.
  private func judgeAgain(_ members: inout [ListMember], in book: UInt32, _ tape: inout EventTape) {
    guard let cause = admit(&members[...], to: book) else { return }
    end(exchange(&members, with: []), cause == .insufficientFunds ? .releaseUnfunded : .releaseRefused, &tape)
  }
}
