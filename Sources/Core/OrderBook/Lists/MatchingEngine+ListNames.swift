import Primitives

/// The ids of order lists. A list's client id is remembered like an order's, and refers to the list's entry id. The
/// list's open orders keep that record alive.
extension MatchingEngine {
  /// The list of which this one is a copy; nil if it is new.
  func original(of list: OrderList, _ entry: ListEntry) -> NamedOrder? {
    let (account, fingerprint) = (entry.account.value, list.fingerprint)
    var found: NamedOrder?
    if !entry.firstDot.isNone {
      found = remembered(account, entry.firstDot)
      // The list itself is here: nobody has heard yet that it is void.
      if found == nil, isApplied(entry.firstDot) { found = NamedOrder(dot: entry.firstDot, fingerprint: fingerprint) }
    }
    if found == nil, !list.clientID.isNone, seam(.listID, true), let named = remembered(account, list.clientID),
      named.fingerprint == fingerprint
    {
      found = named
    }
    // A client can forge a fingerprint. The ids of the list's orders must exist even then.
    return found?.dot.sequence ?? 0 > list.orders.count ? found : nil
  }

  /// Rejects a duplicate list. Its entry ids become aliases of the original, and a pending cancel of them takes effect.
  mutating func repeats(
    _ first: NamedOrder, _ entry: ListEntry, _ parts: [ListPart], _ dot: Dot, _ isEntombed: Bool,
    _ tape: inout EventTape
  ) {
    let account = entry.account.value
    var isCancelled = isEntombed
    for (part, role) in zip(parts, entry.kind.roles) {
      let original = role.order(of: first.dot)
      tape.refuse(part.dot, .repeated, original)
      isCancelled = liftTombstone(part.order.firstDot, account) || isCancelled
      let slot = checkedSlot(of: original)
      // Only an order that has a name can get more of them.
      guard slot != noSlot, orders[slot].account == account, orders[slot].clientRecord != noSlot else { continue }
      let named = NamedOrder(dot: original, fingerprint: ids[orders[slot].clientRecord].fingerprint)
      alias(part.dot, orFirst: part.order.firstDot, named, account)
    }
    tape.refuse(dot, .repeated, first.dot)
    isCancelled = liftTombstone(entry.firstDot, account) || isCancelled
    if index.slot(of: first.dot) == noSlot { alias(dot, orFirst: entry.firstDot, first, account) }
    let open = firstOrder(ofList: first.dot)
    if isCancelled, open != noSlot, orders[open].account == account { cancel(withList: open, .tombstone, &tape) }
  }

  /// A void list reserves its original entry ids, but not its client id: the client may place it again.
  mutating func rememberSealed(_ list: OrderList, _ entry: ListEntry, _ dot: Dot) {
    func remember(_ first: Dot, as dot: Dot, _ fingerprint: UInt64) {
      _ = liftTombstone(first, entry.account.value)
      guard remembered(entry.account.value, first) == nil, !isApplied(first) else { return }
      _ = addName(ClientOrderID(naming: first), dot, entry.account.value, fingerprint, of: noSlot)
    }
    for (order, role) in zip(list.orders, list.kind.roles) {
      remember(order.firstDot, as: role.order(of: dot), order.fingerprint)
    }
    remember(entry.firstDot, as: dot, list.fingerprint)
  }

  /// Why a new list cannot have its client ids; nil if it can.
  func nameRefusal(of list: OrderList) -> RejectCause? {
    let names = list.names
    if seam(.listID, true), names.contains(where: { remembered(list.orders[0].account.value, $0.id) != nil }) {
      return .duplicateID
    }
    for name in names { if let cause = untimely(name.milliseconds, lastKey.stamp) { return cause } }
    return nil
  }

  /// Remembers the client id of a list, and then those of its orders.
  mutating func rememberNames(of list: OrderList, _ dot: Dot) -> [ListMember] {
    func addNameIfNew(_ id: ClientOrderID, _ dot: Dot, _ fingerprint: UInt64) -> UInt32 {
      let account = list.orders[0].account.value
      return id.isNone || remembered(account, id) != nil ? noSlot : addName(id, dot, account, fingerprint, of: noSlot)
    }
    let listRecord = addNameIfNew(list.clientID, dot, list.fingerprint)
    return zip(list.orders, list.kind.roles).map { order, role in
      let record = addNameIfNew(order.clientOrderID, role.order(of: dot), order.fingerprint)
      return ListMember(order: order, dot: role.order(of: dot), record: record, listRecord: listRecord)
    }
  }

  /// - Returns: whether a cancel waited for one of the list's client ids.
  mutating func liftTombstones(of list: OrderList) -> Bool {
    var found = false
    for name in list.names where lists.count != 0 {
      let stone = lists.tombstone(list.orders[0].account.value, name.id)
      guard stone != noSlot else { continue }
      lift(stone)
      found = true
    }
    return found
  }

  /// - Returns: whether a cancel was waiting for this entry id.
  private mutating func liftTombstone(_ dot: Dot, _ account: UInt64) -> Bool {
    let stone = dot.isNone ? noSlot : lists.tombstone(dot, account: account)
    if stone != noSlot { lift(stone) }
    return stone != noSlot
  }

  /// Whether a record is the client id of a list that has an open order.
  @inline(never) func namesOpenList(_ record: UInt32) -> Bool {
    let slot = firstOrder(ofList: ids[record].dot)
    return slot != noSlot && orders.terms[orders[slot].terms].secondRecord == record
  }
}

extension OrderList {
  /// As `Order.fingerprint`. It leaves out the client ids of the orders, which a gateway may make up for each copy.
  var fingerprint: UInt64 {
    var print = Fingerprint()
    print.combine(UInt64(kind.rawValue))
    for order in members { print.combine(order.fingerprint) }
    return print.bits
  }

  /// Its own client id and those of its orders, each with its client's time.
  fileprivate var names: [(id: ClientOrderID, milliseconds: UInt64)] {
    ([(clientID, clientTimeMilliseconds)] + members.map { ($0.clientOrderID, $0.clientTimeMilliseconds) })
      .filter { !$0.0.isNone }
  }
}
