import OrderBook
import Primitives

/// Records which orders their owners or an admin have asked to cancel, using only final entries and their events.
struct FinalRequests {
  private struct Name: Hashable {
    var account: AccountID
    var reference: OrderReference
  }

  /// Every name that an order has had, with those of its copies and of its list. Looked up only, like the next three.
  private var namesByOrder: [Dot: [OrderReference]] = [:]
  private var cancelled: Set<Name> = []
  private var deadlineByAccount: [AccountID: Stamp] = [:]
  private var frozen: Set<AccountID> = []
  private var previousStamp = Stamp.zero

  /// Call it before the entry's events are judged.
  mutating func begin(_ entry: FinalEntry) {
    if case .cancel(let cancel)? = entry.entry.command {
      cancelled.insert(Name(account: cancel.account, reference: cancel.target))
    }
    if let (order, amend) = entry.renaming { namesByOrder[order, default: []].append(.client(amend.newClientOrderID)) }
  }

  mutating func follow(_ event: EngineEvent, of entry: FinalEntry) {
    switch (event, entry.entry.command) {
    case (.accepted(let dot), _): namesByOrder[dot, default: []] += Self.names(of: dot, in: entry)
    case (.rejected(let copy, .repeated, let first), _):
      namesByOrder[first, default: []] += Self.names(of: copy, in: entry)
    case (.done, .cancelAfter(let after)?):
      let deadline = Stamp(entry.entry.stamp.value + Stamp(milliseconds: after.milliseconds).value)
      deadlineByAccount[after.account] = after.milliseconds == 0 ? nil : deadline
    case (.done, .account(let change)?):
      if change.isFrozen == true { frozen.insert(change.account) }
      if change.isFrozen == false { frozen.remove(change.account) }
    default: break
    }
  }

  /// Whether somebody has asked for this end of the order, in the way that the cause says.
  func explains(_ cause: CancelCause, of item: FinalOrders.Item, _ entry: FinalEntry, _ orders: FinalOrders) -> Bool {
    let (account, instrument) = (item.order.account, item.order.instrument)
    let family = [item.dot] + item.listed
    switch (cause, entry.entry.command) {
    case (.requested, .cancel(let cancel)?): return isTarget(item, of: cancel)
    case (.requested, .order?):
      // A void replacement places nothing, so it may end no stop.
      guard let replacement = entry.replacing?.replacement, replacement.firstDot.isNone else { return false }
      return isTarget(item, of: replacement.cancel)
    case (.requested, .amend(let amend)?):
      guard amend.account == account, amend.quantityMeaning == .total, let lots = amend.quantityLots else {
        return false
      }
      return family.contains { namesByOrder[$0]?.contains(amend.target) == true && lots <= orders[$0]?.filledLots ?? 0 }
    case (.tombstone, _):
      return allNames(of: item).contains { cancelled.contains(Name(account: account, reference: $0)) }
    case (.cancelAll, .cancelAll(let all)?):
      return all.account == account && (all.instrument.isNone || all.instrument == instrument)
    case (.cancelAfter, _):
      return deadlineByAccount[account].map { previousStamp < $0 && $0 <= entry.entry.stamp } ?? false
    case (.frozen, _): return frozen.contains(account)
    case (.delisted, .change(let change)?): return change.instrument == instrument && change.tradingStatus == .delisted
    default: return false
    }
  }

  func isTarget(_ item: FinalOrders.Item, of cancel: Cancel) -> Bool {
    cancel.account == item.order.account && allNames(of: item).contains(cancel.target)
  }

  /// A cancel of one order ends its whole list.
  private func allNames(of item: FinalOrders.Item) -> [OrderReference] {
    ([item.dot] + item.listed).flatMap { namesByOrder[$0] ?? [] }
  }

  /// Call it after an entry's last event: a deadline fires once.
  mutating func finish(_ entry: FinalEntry) { previousStamp = entry.entry.stamp }

  private static func names(of dot: Dot, in entry: FinalEntry) -> [OrderReference] {
    guard let order = entry.order(dot) else { return [] }
    var names: [OrderReference] = [.dot(dot), .dot(order.firstDot), .client(order.clientOrderID)]
    if case .list(let list)? = entry.entry.command {
      names += [.dot(entry.dot), .dot(list.firstDot), .client(list.clientID)]
    }
    return names.filter { $0 != .dot(.none) && $0 != .client(.none) }
  }
}
