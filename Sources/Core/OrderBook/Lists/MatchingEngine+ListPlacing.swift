import Primitives

/// One order of an order list that is about to be judged.
struct ListPart {
  let order: Order
  let dot: Dot
  let isCancelled: Bool
}

/// One order of an order list that is about to be placed.
struct ListMember {
  var order: Order
  let dot: Dot
  /// The records of its own name and of its list's.
  var record = noSlot
  var listRecord = noSlot
  var balance = noSlot

  func incoming(in book: UInt32) -> Incoming {
    var incoming = Incoming(order, dot, book: book, record: record)
    (incoming.balance, incoming.secondRecord) = (balance, listRecord)
    return incoming
  }
}

/// Places lists, all orders or none.
/// - Source: `docs/protection.md`.
extension MatchingEngine {
  /// - Parameter isEntombed: a cancel was waiting for the entry's own id.
  @inline(never) mutating func applyList(_ entry: ListEntry, _ dot: Dot, _ isEntombed: Bool, _ tape: inout EventTape) {
    let parts = takePending(of: dot.origin).compactMap { entry in
      entry.order.map { ListPart(order: $0, dot: entry.dot, isCancelled: entry.isCancelled) }
    }
    func refuse(_ cause: RejectCause) {
      for part in parts { tape.refuse(part.dot, cause) }
      tape.refuse(dot, cause)
    }
    guard let list = OrderList(entry, parts) else { return refuse(.invalidList) }
    guard let book = books.find(list.orders[0].instrument) else { return refuse(.unknownInstrument) }
    if let cause = list.flaw { return refuse(cause) }
    let isEntombed = isEntombed || parts.contains(where: \.isCancelled)
    if let first = original(of: list, entry) { return repeats(first, entry, parts, dot, isEntombed, &tape) }
    guard entry.firstDot.isNone else {
      rememberSealed(list, entry, dot)
      return refuse(.sealed)
    }
    if let cause = nameRefusal(of: list) {
      if takesIDs(despite: cause) { _ = rememberNames(of: list, dot) }
      return refuse(cause)
    }
    var members = rememberNames(of: list, dot)
    let isCancelled = liftTombstones(of: list) || isEntombed
    let active = list.kind == .oco ? 2 : 1
    if !isCancelled, let cause = refusal(of: list, in: book) ?? admit(&members[..<active], to: book) {
      return refuse(cause)
    }
    hasSeenLists = true
    tape.append(.done(entry: dot))
    for member in members { tape.append(.accepted(order: member.dot)) }
    guard !isCancelled else { return end(members, .tombstone, &tape) }
    for member in members[active...] {
      let trigger = Trigger(stopTicks: member.order.stopPriceTicks, limitTicks: member.order.priceTicks, since: lastKey)
      wait(member.incoming(in: book), trigger, in: .held, at: Queue.onlyLevelTicks)
      tape.append(.held(order: member.dot))
    }
    start(members[..<active], in: book, &tape)
    if triggered.count != 0 { enterTriggered(by: entry.account.value, &tape) }
  }

  func end(_ members: [ListMember], _ cause: CancelCause, _ tape: inout EventTape) {
    for member in members {
      tape.append(.cancelled(order: member.dot, reason: cause, openLots: member.order.quantityLots))
    }
  }

  // MARK: Checks

  /// Judges what binds all orders of a new list, held ones too.
  private func refusal(of list: OrderList, in book: UInt32) -> RejectCause? {
    let account = list.orders[0].account
    if let cause = controlRefusal(of: account, opening: list.orders.count(where: \.mayStayOpen)) { return cause }
    guard books[book].status.takesOrders else { return .notTrading }
    let last = books[book].lastTradeTicks
    for order in list.orders {
      if let cause = books[book].terms.refusal(of: order, lastTradeTicks: last) { return cause }
      if isBelowMinimum(order, in: book, lots: order.quantityLots) { return .belowMinimum }
    }
    guard list.surrounds(lastTradeTicks: last) else { return .legPrices }
    let unbacked = list.orders.count { waitsUnbacked($0, in: book) }
    return unbacked == 0 || hasRoom(forUnbacked: unbacked, of: account) ? nil : .tooManyOrders
  }

  /// Judges the orders that would start now, and sets their balances. Only one leg of a pair can trade, so each is
  /// judged alone.
  func admit(_ members: inout ArraySlice<ListMember>, to book: UInt32) -> RejectCause? {
    for index in members.indices {
      let order = members[index].order
      if let cause = refusal(ofStarting: order, in: book) { return cause }
      if books[book].money.isFunded {
        switch admit(order, book, lots: order.quantityLots) {
        case .granted(let balance, _): members[index].balance = balance
        case .refused(let cause): return cause
        }
      }
      if let cause = postOnlyRefusal(of: order, isLeg: members.count == 2, in: book) { return cause }
    }
    return nil
  }

  /// Why a post-only order cannot start now; nil if it can, or is of another kind.
  func postOnlyRefusal(of order: Order, isLeg: Bool, in book: UInt32) -> RejectCause? {
    guard order.postOnly else { return nil }
    if crosses(book, order.side, order.priceTicks) { return .wouldTrade }
    return isLeg && blocksTakers(book, order.side, order.priceTicks) ? .outsidePriceBand : nil
  }

  // MARK: Starting

  /// Starts one order, or the two legs of a pair.
  /// - Precondition: the slice begins at 0.
  mutating func start(_ members: ArraySlice<ListMember>, in book: UInt32, _ tape: inout EventTape) {
    guard members.count == 2 else { return start(members[0], in: book, &tape) }
    if let position = members.firstIndex(where: { $0.order.isStop && !wouldWait($0.order, in: book) }) {
      end([members[1 - position]], .otherLeg, &tape)
      return start(members[position], in: book, &tape)
    }
    for member in members { start(member, in: book, &tape) }
    let sharer = legThatSharesLock(index.slot(of: members[0].dot), index.slot(of: members[1].dot))
    if sharer != noSlot { shareLock(sharer, true) }
  }

  private mutating func start(_ member: ListMember, in book: UInt32, _ tape: inout EventTape) {
    var incoming = member.incoming(in: book)
    incoming.mayQueue = member.order.protection.role?.isHeldAtFirst == true
    start(member.order, &incoming, &tape)
    guard let role = member.order.protection.role, role.isWorking else { return }
    let (slot, placed) = (index.slot(of: member.dot), member.order.quantityLots)
    guard slot == noSlot else { return count(reduction: placed - incoming.openLots - incoming.filledLots, of: slot) }
    let isFilled = incoming.openLots == 0 && !incoming.isCancelled
    let working = EndedWorkingOrder(
      list: role.list(of: member.dot), side: incoming.side, isFilled: isFilled, lots: incoming.filledLots,
      placedLots: placed)
    end(working, &tape)
  }
}

extension OrderList {
  /// Nil unless the parts are all orders of the entry's list.
  fileprivate init?(_ entry: ListEntry, _ parts: [ListPart]) {
    let roles = entry.kind.roles
    guard !roles.isEmpty, roles.count == parts.count, entry.firstDot.isNone || Order.mayBeFirst(entry.firstDot) else {
      return nil
    }
    for (part, role) in zip(parts, roles) {
      let firstDot = entry.firstDot.isNone ? Dot.none : role.order(of: entry.firstDot)
      guard part.order.protection.role == role, part.order.account == entry.account, part.order.firstDot == firstDot,
        firstDot.isNone == entry.firstDot.isNone
      else { return nil }
    }
    self.init(entry.kind, parts.map(\.order))
    (clientID, clientTimeMilliseconds) = (entry.clientID, entry.clientTimeMilliseconds)
  }
}
