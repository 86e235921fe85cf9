import OrderBook
import Primitives

/// How the entries of a list are collected, judged and placed.
extension Oracle {
  /// An order of a list, or the first entry of a replacement, while the last entry of its group has not arrived yet.
  struct Pending: Sendable {
    var command: EngineCommand
    var dot: Dot
    var stamp: Stamp
    var isCancelled = false

    var order: Order? { if case .order(let order) = command { order } else { nil } }
    var replacement: Replacement? { if case .replace(let replacement) = command { replacement } else { nil } }
  }

  private struct Part {
    var order: Order
    var dot: Dot
    var isCancelled: Bool
  }

  private static let roles: [ListKind: [ListRole]] = [
    .oco: [.ocoFirst, .ocoSecond], .oto: [.otoWorking, .otoHeld], .otoco: [.otocoWorking, .otocoFirst, .otocoSecond],
  ]

  // MARK: Pending entries

  /// Do the orders that its origin has collected and this one begin a list?
  private func fits(_ order: Order, _ dot: Dot) -> Bool {
    let begun = (pending.filter { $0.dot.origin == dot.origin }.compactMap(\.order) + [order]).map(\.protection.role)
    return [ListKind.oco, .oto, .otoco].contains { Self.roles[$0, default: []].starts(with: begun) { $0 == $1 } }
  }

  /// Rejects the entries of an origin that does not continue its group, or has not done so for a second.
  mutating func rejectStrays(before command: EngineCommand?, _ dot: Dot, _ stamp: Stamp) {
    if pending.isEmpty { return }
    let replacement = pending.first { $0.dot.origin == dot.origin }?.replacement
    var continues = false
    if case .order(let order) = command { continues = replacement?.isCompleted(by: order) ?? fits(order, dot) }
    if case .list = command { continues = replacement == nil }
    for part in pending {
      let isLate = part.stamp.milliseconds + 1_000 <= stamp.milliseconds
      guard part.dot.origin == dot.origin ? !continues : isLate else { continue }
      for stray in takePending(of: part.dot.origin) {
        count(part.dot.origin == dot.origin ? .strayOfOwnOrigin : .strayAfterASecond, if: stray.replacement != nil)
        reject(stray.dot, .invalidList)
      }
    }
  }

  mutating func collect(_ order: Order, _ dot: Dot, _ stamp: Stamp, isCancelled: Bool) {
    guard fits(order, dot) else { return reject(dot, .invalidList) }
    pending.append(Pending(command: .order(order), dot: dot, stamp: stamp, isCancelled: isCancelled))
  }

  mutating func takePending(of origin: OriginIndex) -> [Pending] {
    defer { pending.removeAll { $0.dot.origin == origin } }
    return pending.filter { $0.dot.origin == origin }
  }

  /// The index in `pending` of the list's order that the cancel names.
  func pendingPart(namedBy cancel: Cancel) -> Int? {
    pending.firstIndex { cancel.target == .dot($0.dot) && $0.order?.account == cancel.account }
  }

  // MARK: Placing

  mutating func apply(_ entry: ListEntry, _ dot: Dot, _ key: OrderKey, isEntombed: Bool) {
    let parts = takePending(of: dot.origin).compactMap { part in
      part.order.map { Part(order: $0, dot: part.dot, isCancelled: part.isCancelled) }
    }
    let orders = parts.map(\.order)
    func refuse(_ reason: RejectCause) { for entry in parts.map(\.dot) + [dot] { reject(entry, reason) } }
    guard Self.isWhole(entry, orders) else { return refuse(.invalidList) }
    guard let book = book(orders[0].instrument) else { return refuse(.unknownInstrument) }
    if let reason = Self.flaw(entry, orders) { return refuse(reason) }
    let isEntombed = isEntombed || parts.contains(where: \.isCancelled)
    if let first = original(of: entry, orders) { return repeats(first, entry, parts, dot, isEntombed: isEntombed) }
    if !entry.firstDot.isNone {
      seal(entry, parts, dot)
      return refuse(.sealed)
    }
    if let reason = rememberNames(of: entry, parts, dot, key.stamp) { return refuse(reason) }
    let ids = ([entry.clientID] + orders.map(\.clientOrderID)).filter { !$0.isNone }.map(OrderReference.client)
    let isCancelled = !removeStones { $0.account == entry.account && ids.contains($0.target) }.isEmpty || isEntombed
    var open = parts.map { Self.opened($0.order, $0.dot) }
    for index in open.indices { open[index].listClientID = entry.clientID }
    let (active, held) = entry.kind == .oco ? (open, []) : ([open[0]], Array(open[1...]))
    if !isCancelled, let reason = refusal(ofList: active, held: held, book) ?? refusal(ofStarting: active, book) {
      return refuse(reason)
    }
    events += [.done(entry: dot)] + open.map { .accepted(order: $0.dot) }
    if isCancelled { return cancel(open, .tombstone) }
    for var order in held {
      order.isHeld = true
      wait(order, book, key)
      events.append(.held(order: order.dot))
    }
    start(active, book, key, depth: 0)
  }

  /// Are these all the orders of the entry's list? Those of a void list were consecutive entries, too.
  private static func isWhole(_ entry: ListEntry, _ orders: [Order]) -> Bool {
    guard orders.compactMap(\.protection.role) == roles[entry.kind] else { return false }
    guard orders.allSatisfy({ $0.account == entry.account }) else { return false }
    if entry.firstDot.isNone { return orders.allSatisfy(\.firstDot.isNone) }
    let dots = orders.map(\.firstDot) + [entry.firstDot]
    return dots.allSatisfy(Order.mayBeFirst)
      && zip(dots, dots.dropFirst()).allSatisfy { $0.origin == $1.origin && $0.sequence + 1 == $1.sequence }
  }

  /// Why the list could never be taken, whatever the book holds.
  private static func flaw(_ entry: ListEntry, _ orders: [Order]) -> RejectCause? {
    if let reason = orders.compactMap(flaw).first { return reason }
    for order in orders {
      if order.instrument != orders[0].instrument || order.timeInForce == .goodTillDate || order.quoteValue != 0 {
        return .invalidList
      }
    }
    if entry.kind != .oco && orders[0].type != .limit { return .invalidList }
    let ids = ([entry.clientID] + orders.map(\.clientOrderID)).filter { !$0.isNone }
    if ids.contains(where: { id in ids.count { $0 == id } > 1 }) { return .duplicateID }
    if entry.kind == .oto { return nil }
    let legs = orders.suffix(2).map { opened($0, .none) }
    guard legs.count(where: \.isStopLoss) == 1, legs.contains(where: { $0.postOnly || $0.protection.isTakeProfit }),
      legs[0].side == legs[1].side, legs[0].openLots == legs[1].openLots
    else { return .invalidList }
    let (below, above) = prices(ofLegs: legs)
    if let below, let above, below >= above { return .legPrices }
    return nil
  }

  /// A sell has its stop-loss below, and a buy above. A leg that only trails has no price.
  private static func prices(ofLegs legs: [RestingOrder]) -> (below: Int64?, above: Int64?) {
    var prices: (below: Int64?, above: Int64?)
    for leg in legs {
      let price = leg.type == .limit || leg.type == .stopLimit && !leg.isStopLoss ? leg.priceTicks : leg.stopPriceTicks
      if price == 0 { continue }
      if leg.isStopLoss == (leg.side == .sell) { prices.below = price } else { prices.above = price }
    }
    return prices
  }

  /// Why the account's or the instrument's terms forbid a new list. They bind its held orders too.
  private func refusal(ofList active: [RestingOrder], held: [RestingOrder], _ book: Int) -> RejectCause? {
    let account = active[0].account
    if terms(of: account).isFrozen { return .frozen }
    let staying = held.count + active.count { $0.isStop || $0.timeInForce == .goodTillCancel }
    if let cap = terms(of: account).openOrdersMax, orders(of: account).count + staying > cap { return .tooManyOrders }
    if books[book].isHalted { return .notTrading }
    for order in active + held {
      if let reason = books[book].refusal(byTermsOf: order) { return reason }
      if isBelowMinimum(order, quoteValue: 0, book) { return .belowMinimum }
    }
    if held.isEmpty, let last = books[book].lastTrade {
      let (below, above) = Self.prices(ofLegs: active)
      if last <= below ?? .min || last >= above ?? .max { return .legPrices }
    }
    return exceedsUnbackedShare(active, held: held.count, book) ? .tooManyOrders : nil
  }

  // MARK: Names

  /// The list of which this one is a copy.
  private func original(of entry: ListEntry, _ orders: [Order]) -> Taken? {
    let content = Content.list(entry.kind, orders)
    var first = entry.firstDot.isNone ? nil : taken(entry.account, .dot(entry.firstDot))
    if first == nil, !entry.firstDot.isNone, isApplied(entry.firstDot) {
      first = Taken(dot: entry.firstDot, name: .dot(.none), content: content, second: second)
    }
    if first == nil, let same = taken(entry.account, entry.clientID), same.content == content { first = same }
    return first.flatMap { $0.dot.sequence > orders.count ? $0 : nil }
  }

  /// The dots of a copy become names of the first list, and of those of its open orders that have a name already.
  private mutating func repeats(_ first: Taken, _ entry: ListEntry, _ parts: [Part], _ dot: Dot, isEntombed: Bool) {
    var isCancelled = isEntombed
    for (index, part) in parts.enumerated() {
      let order = Dot(origin: first.dot.origin, sequence: first.dot.sequence - UInt64(parts.count - index))
      reject(part.dot, .repeated, order)
      if liftStone(entry.account, part.order.firstDot) { isCancelled = true }
      guard self.order(order)?.account == entry.account, let named = names(of: order).first else { continue }
      alias(part.dot, firstDot: part.order.firstDot, of: named)
    }
    reject(dot, .repeated, first.dot)
    if liftStone(entry.account, entry.firstDot) { isCancelled = true }
    if !isOpen(first.dot) { alias(dot, firstDot: entry.firstDot, of: first) }
    if isCancelled { cancel(members(of: first.dot).filter { $0.account == entry.account }, .tombstone) }
  }

  /// A void list takes its first dots as names, and leaves its client ids free.
  private mutating func seal(_ entry: ListEntry, _ parts: [Part], _ dot: Dot) {
    let orders = parts.map { (first: $0.order.firstDot, dot: $0.dot, content: Content.order($0.order)) }
    for (first, dot, content) in orders + [(entry.firstDot, dot, .list(entry.kind, parts.map(\.order)))] {
      _ = liftStone(entry.account, first)
      if taken(entry.account, .dot(first)) == nil, !isApplied(first) { take(.dot(first), dot, content) }
    }
  }

  /// - Returns: why the list cannot have its client ids.
  private mutating func rememberNames(of entry: ListEntry, _ parts: [Part], _ dot: Dot, _ stamp: Stamp) -> RejectCause?
  {
    let own = (entry.clientID, entry.clientTimeMilliseconds, dot, Content.list(entry.kind, parts.map(\.order)))
    let orders = parts.map {
      ($0.order.clientOrderID, $0.order.clientTimeMilliseconds, $0.dot, Content.order($0.order))
    }
    let names = ([own] + orders).filter { !$0.0.isNone }
    if names.contains(where: { taken(entry.account, $0.0) != nil }) { return .duplicateID }
    let reason = names.compactMap { Self.untimely($0.1, stamp) }.first
    if let reason, !takesIDs(despite: reason, .earlyList) { return reason }
    for (id, _, dot, content) in names { take(.client(id), dot, content) }
    return reason
  }

  private mutating func liftStone(_ account: AccountID, _ dot: Dot) -> Bool {
    !dot.isNone && !removeStones { $0.account == account && $0.target == .dot(dot) }.isEmpty
  }
}
