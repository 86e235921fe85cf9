import Primitives

@testable import Oracle
@testable import OrderBook

/// Compares the engine with the oracle.
enum OracleComparison {
  /// Applies the entries to both; what differs first, or nil.
  static func difference(
    _ entries: [Entry], idsMax: Int = Limits.clientOrderIDsMax, settling: Bool = false, statesEvery period: Int = 48,
    checksEvery checkPeriod: Int = 2
  ) -> String? {
    var engine = MatchingEngine(clientOrderIDsMax: idsMax)
    var oracle = Oracle(idsMax: idsMax)
    var tape = EventTape()
    for (position, entry) in entries.enumerated() {
      tape.removeAll()
      engine.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
      let expected = oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp)
      if tape.all != expected { return "\(entry.dot) gave \(tape.all), the oracle \(expected)" }
      if settling && position % 7 == 0 { engine.settle(through: engine.undoMark) }
      if position % checkPeriod == 0, let broken = engine.brokenInvariant { return "after \(entry.dot): \(broken)" }
      if position % period == period - 1, let text = differenceInState(&engine, oracle) {
        return "after \(entry.dot): \(text)"
      }
    }
    engine.settle(through: engine.undoMark)
    return engine.brokenInvariant.map { "at the end: \($0)" } ?? differenceInState(&engine, oracle)
  }

  static func differenceInState(_ engine: inout MatchingEngine, _ oracle: Oracle) -> String? {
    if let text = differenceInLedger(&engine, oracle) { return text }
    let hash = engine.bookHash()
    if hash != engine.recomputedBookHash() { return "the kept hash differs from the recomputed one" }
    if hash != oracle.bookHash() { return "the hash is not as defined" }
    if engine.restingOrders != oracle.restingOrders { return "\(engine.restingOrders) orders rest" }
    if engine.waitingStops != oracle.waitingStops { return "\(engine.waitingStops) stops wait" }
    if engine.tombstones.count != oracle.stones.count { return "\(engine.tombstones.count) tombstones" }
    for book in oracle.books {
      if engine.lastTradePrice(of: book.dot) != book.lastTrade { return "the last trade price differs" }
      for side in Side.allCases {
        let levels = engine.levels(of: book.dot, side, limit: .max)
        if levels != oracle.levels(of: book.dot, side) { return "levels are \(levels)" }
        for level in levels {
          let queue = engine.orders(of: book.dot, side, priceTicks: level.priceTicks)
          if queue != oracle.queue(of: book.dot, side, priceTicks: level.priceTicks) {
            return "the queue at \(level.priceTicks) is \(queue)"
          }
        }
        let stops = engine.stops(of: book.dot, side)
        if stops != oracle.stops(of: book.dot, side) { return "waiting are \(stops)" }
      }
    }
    for account in 1...3 { if let text = difference(of: AccountID(UInt64(account)), &engine, oracle) { return text } }
    return nil
  }

  private static func differenceInLedger(_ engine: inout MatchingEngine, _ oracle: Oracle) -> String? {
    if engine.listings != oracle.listings { return "the listings are \(engine.listings)" }
    let balances = oracle.allBalances
    if engine.allBalances != balances { return "the balances are \(engine.allBalances), the oracle's \(balances)" }
    for account in [0, 1, 2, 3, .max].map(AccountID.init(_:)) {
      if engine.balances(of: account) != balances.filter({ $0.account == account }) {
        return "account \(account) owns \(engine.balances(of: account))"
      }
      if engine.usage(of: account) != oracle.usage(of: account) {
        return "account \(account) has used \(engine.usage(of: account))"
      }
      let (row, open) = (engine.controls.find(account.value), oracle.orders(of: account).count)
      if row != noSlot, engine.controls[row].openOrders != open {
        return "account \(account) has \(open) open orders, and its cap counts \(engine.controls[row].openOrders)"
      }
      if engine.deadline(of: account) != oracle.deadlines.first(where: { $0.account == account }) {
        return "account \(account) has another deadline"
      }
    }
    if engine.auditFunds() != oracle.auditFunds() { return "the audit says \(engine.auditFunds())" }
    if engine.allDeadlines != oracle.deadlines { return "the deadlines are \(engine.allDeadlines)" }
    if engine.transferCount != oracle.rememberedTransfers.count { return "\(engine.transferCount) transfers" }
    for account in Set(oracle.transfers.map(\.transfer.account)) {
      let own = oracle.rememberedTransfers.indices.reversed().filter { oracle.transfers[$0].concerns(account) }
      if engine.transferNumbers(of: account, below: oracle.transfers.count, count: .max) != own {
        return "account \(account) has other transfers"
      }
    }
    for (number, record) in zip(oracle.rememberedTransfers.indices, oracle.rememberedTransfers) {
      let found = engine.transfer(record.transfer.id, owner: record.transfer.idOwner)
      if found != record || engine.transfer(number: number) != record { return "\(record) is not found" }
    }
    return nil
  }

  private static func difference(
    of account: AccountID, _ engine: inout MatchingEngine, _ oracle: Oracle
  ) -> String? {
    let mine = oracle.orders(of: account)
    if engine.orders(of: account) != mine { return "account \(account) has \(engine.orders(of: account))" }
    if engine.openOrderCount(of: account) != mine.count { return "the orders of account \(account) are miscounted" }
    for order in mine where engine.order(order.dot) != order {
      return "\(order.dot) is \(String(describing: engine.order(order.dot)))"
    }
    for number in 0..<UInt64(9) {
      let found = engine.order(account: account, clientOrderID: ClientOrderID(number))
      if found != oracle.taken(account, ClientOrderID(number))?.dot {
        return "id \(number) is \(String(describing: found))"
      }
    }
    return nil
  }
}
