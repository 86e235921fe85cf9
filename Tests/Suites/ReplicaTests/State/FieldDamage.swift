import Primitives
import TestSupport

@testable import OrderBook

/// Flips one bit of one stored field in a book that has the `FullState`.
struct FieldDamage: Sendable, CustomStringConvertible {
  /// As `StateCensus` names it. A remark may follow a space.
  let description: String
  /// The field is the key of its item, so each side has an item that the other lacks.
  var isKey = false
  let apply: @Sendable (inout MatchingEngine) -> Void

  init(_ field: String, isKey: Bool = false, _ apply: @escaping @Sendable (inout MatchingEngine) -> Void) {
    (description, self.isKey, self.apply) = (field, isKey, apply)
  }

  var field: String { String(description.prefix { $0 != " " }) }

  static let all = [rules, orders, extremes, instruments, money, terms, names, pending].flatMap { $0 }

  /// A case for each of some fields of one value.
  private static func fields<Value>(
    of type: String, _ fields: KeyValuePairs<String, PartialKeyPath<Value>>, bit: Int = 0, isKey: Bool = false,
    _ reach: @escaping @Sendable (inout MatchingEngine, (inout Value) -> Void) -> Void
  ) -> [FieldDamage] {
    fields.map { name, path in
      let offset = MemoryLayout<Value>.offset(of: path)!
      return FieldDamage("\(type).\(name)", isKey: isKey) { reach(&$0) { flip(&$0, bit: 8 * offset + bit) } }
    }
  }

  private static var rules: [FieldDamage] {
    var all: [FieldDamage] = [
      Self("MatchingEngine.second") { flip(&$0.second) }, Self("MatchingEngine.secondStart") { flip(&$0.secondStart) },
      Self("MatchingEngine.quietEnd") { flip(&$0.quietEnd, bit: 62) },
      Self("MatchingEngine.restingCount") { flip(&$0.$restingCount.raw) },
      Self("MatchingEngine.waitingCount") { flip(&$0.$waitingCount.raw) },
      Self("MatchingEngine.queuedOrders") { flip(&$0.$queuedOrders.raw) },
      Self("MatchingEngine.budgetsAdoption") { flip(&$0.$budgetsAdoption.raw) },
      Self("MatchingEngine.version6Adoption") { flip(&$0.$version6Adoption.raw) },
      Self("MatchingEngine.version7Adoption") { flip(&$0.$version7Adoption.raw) },
      Self("MatchingEngine.version8Adoption") { flip(&$0.$version8Adoption.raw) },
      Self("MatchingEngine.stalledStops") { flip(&$0.$stalledStops.raw) },
      Self("MatchingEngine.lostBeforeSecond") { flip(&$0.$lostBeforeSecond.raw) },
      Self("MatchingEngine.hasSeenLists") { flip(&$0.hasSeenLists) },
      Self("AccountIndex.isKept") { flip(&$0.accounts.isKept) }, Self("ExpiryQueue.next") { flip(&$0.expiries.next) },
      Self("ClientIDLimit.floor") { flip(&$0.ids.$limit.raw.floor, bit: 4) },
    ]
    all += fields(of: "Adoption", ["stamp": \Adoption.stamp, "transfers": \.transfers]) { $1(&$0.$adoption.raw!) }
    all += fields(of: "IncidentRecord", ["stamp": \IncidentRecord.stamp, "isReconciliation": \.isReconciliation]) {
      $1(&$0.$incidents.raw[0])
    }
    all += fields(
      of: "Incident", ["since": \Incident.since, "evidence": \.evidence, "through": \.through, "survivor": \.survivor]
    ) { $1(&$0.$incidents.raw[0].incident) }
    all += fields(of: "StepBudget", ["slicedSteps": \StepBudget.slicedSteps, "stepsMax": \.stepsMax]) {
      $1(&$0.$budget.raw)
    }
    all += fields(of: "ClientIDLimit", ["recordsMax": \ClientIDLimit.recordsMax, "setSecond": \.setSecond]) {
      $1(&$0.ids.$limit.raw)
    }
    all += fields(
      of: "OwnListLimits",
      ["perAccount": \OwnListLimits.perAccount, "inAll": \.inAll, "expiredAtOnce": \.expiredAtOnce]
    ) { $1(&$0.$ownLimits.raw) }
    all += fields(
      of: "Bounds",
      [
        "priceTicksMax": \Bounds.priceTicksMax, "quantityLotsMax": \.quantityLotsMax, "quoteValueMax": \.quoteValueMax,
        "windowMilliseconds": \.windowMilliseconds, "aheadMillisecondsMax": \.aheadMillisecondsMax,
      ]
    ) { $1(&$0.bounds) }
    return all
  }

  private static var orders: [FieldDamage] {
    var all: [FieldDamage] = [
      Self("OrderSlot.sequence", isKey: true) { flip(&$0[.plain].sequence, bit: 20) },
      Self("OrderSlot.packed origin", isKey: true) { flip(&$0[.plain].packed, bit: 5) },
      Self("OrderSlot.packed flags") { flip(&$0[.plain].packed, bit: 21) },
      Self("Level.sumLow") { flip(&$0.ladder.pages[$0[.plain].level].total) },
      Self("Level.sumHigh") { flip(&$0.ladder.pages[$0[.plain].level].total, bit: 64) },
      Self("Level.count") { flip(&$0.ladder.pages[$0[.plain].level].count, bit: 1) },
      Self("LevelPages.hidden") { flip(&$0.ladder.pages.hidden.address($0[.iceberg].level).pointee) },
      Self("LevelPage.number", isKey: true) {
        flip(&$0.ladder.pages[page: $0[.plain].level / LevelPages.width].number, bit: 1)
      },
      Self("PriceLadder.SideRow.bestKey") { flip(&$0.ladder.address(0, .buy).pointee.bestKey) },
      Self("OrderTerms.sharesLock") { flip(&$0[termsOf: .oco].sharesLock) },
      Self("OrderTerms.protection role") { flip(&$0[termsOf: .oto].protection, bit: 2) },
      Self("OrderTerms.protection distance") { flip(&$0[termsOf: .trailing].protection, bit: 8) },
      Self("OrderTerms.isQueued") { flip(&$0[termsOf: .queued].isQueued) },
      Self("OrderTerms.hasEntered") { flip(&$0[termsOf: .queued].hasEntered) },
      Self("OrderTerms.reducedLots") { flip(&$0[termsOf: .oto].reducedLots) },
      Self("OrderTerms.group") { $0[termsOf: .trailing].group = $0[termsOf: .laterTrailing].group },
    ]
    all += fields(
      of: "OrderSlot",
      ["openLots": \OrderSlot.openLots, "filledLots": \.filledLots, "account": \.account, "balance": \.balance]
    ) { $1(&$0[.plain]) }
    all += fields(
      of: "OrderTerms", ["displayLots": \OrderTerms.displayLots, "visibleLots": \.visibleLots, "expiry": \.expiry]
    ) { $1(&$0[termsOf: .iceberg]) }
    all += fields(
      of: "OrderTerms",
      [
        "stopPriceTicks": \OrderTerms.stopPriceTicks, "limitTicks": \.limitTicks, "sinceStamp": \.sinceStamp,
        "sinceOrigin": \.sinceOrigin,
      ]
    ) { $1(&$0[termsOf: .stop]) }
    all += fields(
      of: "ExpiryQueue.Item", ["expiry": \ExpiryQueue.Item.expiry, "sequence": \.sequence, "origin": \.origin]
    ) { $1(&$0.expiries.items.elements[0]) }
    all += fields(
      of: "Turns",
      ["current": \Turns.current, "roundEnd": \.roundEnd, "newest": \.newest, "reached": \.reached, "served": \.served]
    ) { $1(&$0.books[1].turns) }
    all += fields(
      of: "AccountIndex.Group", ["account": \AccountIndex.Group.account, "ticket": \.ticket, "book": \.book]
    ) { $1(&$0.accounts.groups.address($0.accounts.links[$0.slot(of: .queued)].group).pointee) }
    return all
  }

  private static var extremes: [FieldDamage] {
    fields(of: "Extremes.Group", ["ticks": \Extremes.Group.ticks, "members": \.members]) {
      $1(&$0.extremes.groups[$0.extremes.root(of: $0[termsOf: .trailing].group)])
    } + [
      Self("Trail.triggerKeyMax") { flip(&$0.books[0].trails[.sell].triggerKeyMax, bit: 63) },
      Self("TrailBands.bounds") { flip(&$0.extremes.bands[0, .sell, 800], bit: 63) },
    ]
  }

  private static var instruments: [FieldDamage] {
    var all: [FieldDamage] = [
      Self("Book.dot", isKey: true) { flip(&$0.books[0].dot, bit: 9) },
      Self("BookTable.recentBook") { if $0.books.find($0.books[0].dot) != nil { flip(&$0.books.recentBook) } },
      Self("BookTable.recentHasRules") { if $0.books.find($0.books[0].dot) != nil { flip(&$0.books.recentHasRules) } },
    ]
    all += fields(
      of: "Book",
      ["status": \Book.status, "hasRules": \.hasRules, "hasTerms": \.hasTerms, "lastTradeTicks": \.lastTradeTicks]
    ) { $1(&$0.books[0]) }
    all += fields(of: "Instrument", ["symbol": \Instrument.symbol, "tick": \.tick, "lot": \.lot]) {
      $1(&$0.books[0].instrument)
    }
    all += fields(
      of: "Funding",
      [
        "base": \Funding.base, "quote": \.quote, "makerFee": \.makerFee, "takerFee": \.takerFee,
        "minNotional": \.minNotional,
      ]
    ) { $1(&$0.books[0].instrument.funding!) }
    all += fields(
      of: "TradingTerms", ["priceStepTicks": \TradingTerms.priceStepTicks, "quantityStepLots": \.quantityStepLots]
    ) { $1(&$0.books[0].terms) }
    all += PriceBound.allCases.map { bound in
      Self("PriceBands.words \(bound)") { flip(&$0.books[0].terms.bands, bit: 32 * Int(bound.rawValue) + 3) }
    }
    all += fields(of: "BookMoney", ["valueMin": \BookMoney.valueMin, "isFunded": \.isFunded]) { $1(&$0.books[0].money) }
    all += fields(of: "FillFees", ["maker": \FillFees.maker, "taker": \.taker], bit: 30) { $1(&$0.books[0].money.fees) }
    all += fields(
      of: "Tender",
      ["stepUnits": \Tender.stepUnits, "priceMask": \.priceMask, "asset": \.asset, "feeBalance": \.feeBalance]
    ) { $1(&$0.books[0].money.tenders[1]) }
    return all
  }

  private static var money: [FieldDamage] {
    var all: [FieldDamage] = [
      Self("AssetSlot.name", isKey: true) { flip(&$0.ledger.assets[0].name) },
      Self("AssetSlot.supply") { flip(&$0.ledger.assets[0].$supply.raw) },
      Self("BalanceSlot.free of nobody") { flip(&$0.ledger[noSlot].free, bit: 70) },
      Self("Deadline.account", isKey: true) { flip(&$0.deadlines.slots[$0.deadlines.first].raw.account) },
      Self("Deadlines.next") { flip(&$0.deadlines.next) },
    ]
    all += fields(of: "BalanceSlot", ["free": \BalanceSlot.free, "locked": \.locked]) {
      $1(&$0.ledger[$0[.plain].balance])
    }
    all += fields(of: "BalanceSlot", ["account": \BalanceSlot.account, "asset": \.asset], bit: 8, isKey: true) {
      $1(&$0.ledger[$0.ledger.find(FullState.Owner.queued.rawValue, 0)])
    }
    all += fields(of: "Deadline", ["stamp": \Deadline.stamp, "entry": \.entry]) {
      $1(&$0.deadlines.slots[$0.deadlines.first].raw)
    }
    // In a full block, and in the last one.
    all += [3, 71].map { number in
      Self("TransferLog.Block.bytes \(number)") {
        let (block, bytes) = $0.transfers.position(of: number)
        flip(&$0.transfers.blocks[block].bytes[bytes.lowerBound + 12])
      }
    }
    all += [
      Self("TransferLog.first") { flip(&$0.transfers.$first.raw) },
      Self("TransferLog.base") { $0.transfers.base = SHA256().hash([1]) },
      Self("MatchingEngine.forgettingSecond") { flip(&$0.forgettingSecond) },
      Self("TransferRetention.seconds") { flip(&$0.$retention.raw.seconds) },
      Self("TransferRetention.gaps") { $0.$retention.raw.gaps.append(TransferRetention.Gap(from: 0, to: 100_000)!) },
      Self("TransferRetention.reconciliations") { $0.$retention.raw.reconciliations.append(TransferID(1)) },
    ]
    return all
  }

  private static var terms: [FieldDamage] {
    let account = FullState.Owner.plain.id
    var all: [FieldDamage] = [
      Self("AccountTable.changed", isKey: true) { flip(&$0.accountTable.changed[0]) },
      Self("AccountControls.Row.isFrozen of everybody") { flip(&$0.controls.rows[noSlot].isFrozen) },
    ]
    all += fields(
      of: "AccountTerms",
      [
        "isFrozen": \AccountTerms.isFrozen, "makerFee": \.makerFee, "takerFee": \.takerFee,
        "openOrdersMax": \.openOrdersMax, "unbackedOrdersMax": \.unbackedOrdersMax, "paymentsMax": \.paymentsMax,
        "refusedPaymentsMax": \.refusedPaymentsMax,
      ]
    ) { $1(&$0.accountTable[account]!) }
    all += fields(
      of: "AccountControls.Row",
      [
        "account": \AccountControls.Row.account, "openOrders": \.openOrders, "openOrdersMax": \.openOrdersMax,
        "makerFee": \.makerFee, "isFrozen": \.isFrozen, "takerFee": \.takerFee,
      ]
    ) { $1(&$0.controls.rows[$0.controls.find(account.value)]) }
    all += fields(
      of: "AccountTable.Used",
      [
        "account": \AccountTable.Used.account, "unbackedOrders": \.unbackedOrders, "payments": \.payments,
        "refusedPayments": \.refusedPayments,
      ]
    ) { $1(&$0.accountTable.used[account]!.raw) }
    return all
  }

  private static var names: [FieldDamage] {
    var all: [FieldDamage] = [
      Self("NameLists.count") { flip(&$0.lists.$count.raw) },
      Self("NameLists.Ends.count") { flip(&$0.lists.ends[0].count) },
      Self("NameLists.awaitedDots") { flip(&$0.lists.$awaitedDots.raw) },
      Self("NameLists.dotNames") { flip(&$0.lists.$dotNames.raw) },
    ]
    let ofID: KeyValuePairs<String, PartialKeyPath<ClientIDRecord>> = [
      "id": \.id, "id unused word": \.id.word3, "sequence": \.sequence, "origin": \.origin, "account": \.account,
      "fingerprint": \.fingerprint, "second": \.second, "ordinal": \.ordinal,
    ]
    // The newest one is in no kept block, and the others have left the window.
    all += fields(of: "ClientIDRecord", ofID) { $1(&$0.ids.records[$0.ids.record(at: $0.ids.total - 1)]) }
    all += fields(of: "ClientIDRecord", ofID) { $1(&$0.ids.records[$0[.plain].clientRecord]) }
    all += fields(of: "ClientIDRecord", ofID) { $1(&$0.ids.records[$0[termsOf: .oco].secondRecord]) }
    for list in NameList.allCases {
      all += fields(
        of: "ListRecord",
        [
          "id": \ListRecord.id, "list": \.list, "number": \.number, "account": \.account, "second": \.second,
          "value": \.value, "sequence": \.sequence, "origin": \.origin,
        ]
      ) { $1(&$0.lists.records[$0.lists[list].oldest]) }
    }
    return all
  }

  private static var pending: [FieldDamage] {
    var all = fields(
      of: "PendingEntry", ["dot": \PendingEntry.dot, "stamp": \.stamp, "isCancelled": \.isCancelled]
    ) { $1(&$0.$pendingEntries.raw[0]) }
    all += fields(
      of: "PendingEntry", ["command": \Order.quantityLots, "command id": \.clientOrderID, "command side": \.side]
    ) { engine, damage in
      guard var order = engine.pendingEntries[0].order else { return }
      damage(&order)
      engine.$pendingEntries.raw[0].command = .order(order)
    }
    let ofReplacement: KeyValuePairs<String, PartialKeyPath<Replacement>> = [
      "command replacement account": \.cancel.account, "command replacement target": \.cancel.target,
      "command replacement stamp": \.cancel.targetStamp, "command replacement first dot": \.firstDot,
    ]
    all += fields(of: "PendingEntry", ofReplacement) { engine, damage in
      let last = engine.pendingEntries.count - 1
      guard case .replace(var replacement) = engine.pendingEntries[last].command else { return }
      damage(&replacement)
      engine.$pendingEntries.raw[last].command = .replace(replacement)
    }
    return all
  }
}

extension MatchingEngine {
  /// Of the owner's oldest open order.
  fileprivate func slot(of owner: FullState.Owner) -> UInt32 {
    index.slot(of: openOrders.filter { $0.account == owner.id }.map(\.dot).min()!)
  }

  fileprivate subscript(owner: FullState.Owner) -> OrderSlot {
    get { orders[slot(of: owner)] }
    set { orders[slot(of: owner)] = newValue }
  }

  fileprivate subscript(termsOf owner: FullState.Owner) -> OrderTerms {
    get { orders.terms[self[owner].terms] }
    set { orders.terms[self[owner].terms] = newValue }
  }
}
