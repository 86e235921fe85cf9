import TestSupport
import Testing

@testable import Gateway
@testable import RialtoClient

/// Flips every bit of a gateway's copy of an order, a level, a trade, a key or an instrument, and then uses the copy.
@Suite(.takesTurns) struct FlippedCopyTests {
  @Test func anOpenOrderStaysAsItWas() throws {
    let order = AccountOrder.limit("1-5", .buy, priceTicks: 100, lots: 6, name: "mine")
    let later = order.filled(lots: 2, priceTicks: 100)
    let truth = try #require(locked(after: later, flipping: nil))
    for bit in 0..<8 * MemoryLayout<AccountOrder>.size {
      let book = AccountBook([order])
      flip(&book.orders.rows { _ in true }[0].stored, bit: bit)
      #expect(book[.dot(order.dot)] == order, "bit \(bit)")
      #expect(locked(after: later, flipping: bit) == truth, "bit \(bit)")
    }

    func locked(after change: AccountOrder, flipping bit: Int?) -> UInt128? {
      var book = AccountBook([order])
      if let bit { flip(&book.orders.rows { _ in true }[0].stored, bit: bit) }
      book.add([change][...])
      return book.positions[order.instrument]?.lockedValue
    }
  }

  @Test func anAccountFindsOnlyItsOwnSession() {
    let (own, other) = (AccountID(7), AccountID(6))
    for bit in 0..<8 * MemoryLayout<SelfRepairing<1, AccountID>>.size {
      var (table, key) = (AccountTable<String>(), SelfRepairing<1, AccountID>(own))
      flip(&key, bit: bit)
      table.stored[key] = "own"
      #expect(table[own] == "own" && table[other] == nil && table.keys == [own], "bit \(bit)")
    }
  }

  @Test func aLevelStaysAsItWas() {
    func levels(_ pairs: KeyValuePairs<Int64, UInt128>) -> [MarketLevel] {
      pairs.map { MarketLevel(priceTicks: $0, quantityLots: $1, orders: 1) }
    }
    for bit in 0..<8 * MemoryLayout<BookSide.Kept>.size {
      var side = BookSide(isBid: true)
      _ = side.replace(with: levels([30: 3, 20: 2, 10: 1]), update: 1)
      flip(&side.kept[1], bit: bit)
      _ = side.change(levels([15: 7, 30: 0]), update: 2)
      #expect(
        side.open.map { [UInt128($0.priceTicks), $0.quantityLots] } == [[20, 2], [15, 7], [10, 1]], "bit \(bit)")
      _ = side.change(levels([20: 0]), update: 3)
      #expect(side.best?.priceTicks == 15 && side.openCount == 2, "bit \(bit)")
    }
  }

  @Test func aKeyKeepsItsAccountAndScopes() {
    let original = AccountKey(key: "bot", secret: [1], account: AccountID(7), scopes: .read)
    for bit in 0..<8 * MemoryLayout.size(ofValue: original.grant) {
      var key = original
      flip(&key.grant, bit: bit)
      #expect(key.account == AccountID(7) && key.scopes == .read && key == original, "bit \(bit)")
    }
  }

  @Test func anInstrumentKeepsItsIDAndItsSteps() {
    let original = Markets([Listing(dot: Market.bitcoin.dot, instrument: Market.bitcoin.instrument)])
    for bit in 0..<8 * MemoryLayout<Market>.offset(of: \.name)! {
      var markets = original
      flip(&markets.includingDelisted[0], bit: bit)
      #expect(markets["BTCUSD"] == .bitcoin && markets[Market.bitcoin.dot] == .bitcoin, "bit \(bit)")
    }
  }

  @Test func aTradeStaysAsItWas() {
    var random = SeededGenerator(seed: 1)
    let trades = MarketHistory(&random, count: 5).trades
    for bit in 0..<8 * MemoryLayout<RecentTrades.Kept>.size {
      var recent = RecentTrades()
      recent.add(trades)
      flip(&recent.kept[2], bit: bit)
      #expect(recent.answer(HistoryWindow(first: trades[1].number, count: 3)) == Array(trades[1...3]), "bit \(bit)")
    }
  }
}
