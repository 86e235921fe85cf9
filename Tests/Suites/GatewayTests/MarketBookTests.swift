import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct MarketBookTests {
  typealias Levels = [Int64: UInt128]

  /// A client that maintains a local book as the API's documentation describes, and reads at arbitrary times.
  private struct Client {
    var known: UInt64
    var bids: Levels
    var asks: Levels

    init(snapshot book: LiveBook) {
      known = book.update
      bids = Self.levels(book.bids)
      asks = Self.levels(book.asks)
    }

    static func levels(_ side: BookSide) -> Levels {
      Dictionary(uniqueKeysWithValues: side.open.map { ($0.priceTicks, $0.quantityLots) })
    }

    mutating func read(_ book: LiveBook) {
      for level in book.bids.levels where level.update > known { bids[level.priceTicks] = level.quantityLots }
      for level in book.asks.levels where level.update > known { asks[level.priceTicks] = level.quantityLots }
      known = book.update
    }
  }

  @Test(arguments: 1...20 as ClosedRange<UInt64>)
  func clientsOfEverySpeedKeepTheBook(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    var model: [Side: Levels] = [.buy: [:], .sell: [:]]
    var book = LiveBook(milliseconds: 1_000)
    var clients: [Client] = []
    var time: UInt64 = 1_000
    for _ in 0..<400 {
      time += random.below(3)
      let before = (book.update, model)
      if random.chance(1, of: 50) {
        model = [.buy: levels(&random, 1...60), .sell: levels(&random, 61...120)]
        book.replace(with: sides(model), milliseconds: time)
      } else {
        var changes: [MarketLevelChange] = []
        for price in Set((0..<random.pick(1...8)).map { _ in Int64(random.pick(1...120)) }).sorted() {
          let side: Side = price <= 60 ? .buy : .sell
          let lots = random.chance(1, of: 3) ? 0 : UInt128(random.pick(1...3))
          model[side]![price] = lots == 0 ? nil : lots
          changes.append(
            MarketLevelChange(side: side, level: MarketLevel(priceTicks: price, quantityLots: lots, orders: 1)))
        }
        book.change(changes, milliseconds: time)
      }
      #expect(book.update == (model == before.1 ? before.0 : max(before.0 + 1, time)))
      #expect(Client.levels(book.bids) == model[.buy] && Client.levels(book.asks) == model[.sell])
      #expect(book.bids.best?.priceTicks == model[.buy]!.keys.max())
      #expect(book.asks.best?.priceTicks == model[.sell]!.keys.min())
      if random.chance(1, of: 40) { clients.append(Client(snapshot: book)) }
      for index in clients.indices where random.chance(1, of: UInt64(index) + 1) {
        clients[index].read(book)
        #expect(clients[index].bids.filter { $0.value > 0 } == model[.buy])
        #expect(clients[index].asks.filter { $0.value > 0 } == model[.sell])
      }
      if random.chance(1, of: 10) { book.forgetGone(through: clients.map(\.known).min() ?? .max) }
    }
    book.forgetGone(through: .max)
    #expect(book.goneCount == 0)
  }

  private func levels(_ random: inout SeededGenerator, _ prices: ClosedRange<Int64>) -> Levels {
    var levels: Levels = [:]
    for price in prices where random.chance(1, of: 2) { levels[price] = UInt128(random.pick(1...3)) }
    return levels
  }

  private func sides(_ model: [Side: Levels]) -> MarketSides {
    func list(_ levels: Levels) -> [MarketLevel] {
      levels.map { MarketLevel(priceTicks: $0.key, quantityLots: $0.value, orders: 1) }
        .sorted { $0.priceTicks < $1.priceTicks }
    }
    return MarketSides(bids: list(model[.buy]!).reversed(), asks: list(model[.sell]!))
  }

  private func level(_ price: Int64, _ lots: UInt128) -> MarketLevel {
    MarketLevel(priceTicks: price, quantityLots: lots, orders: 1)
  }

  @Test func deepLevelsAreKnownOnlyAsFarAsTheyWereTold() {
    let count = Int64(ClientLimits.levelsPerSideMax)
    var side = BookSide(isBid: true)
    let prices = (10_000 - count + 1...10_000).reversed()
    _ = side.replace(with: prices.map { level($0, 1) }, update: 1)
    // There may be others between it and the last one that was told.
    let hasDeepLevel = side.change([level(5, 7)], update: 2)
    #expect(!hasDeepLevel && !side.needsMore)
    _ = side.change(prices.prefix(Int(count) / 2 + 1).map { level($0, 0) }, update: 3)
    #expect(side.needsMore)
    _ = side.replace(with: [level(5, 7)], update: 4)
    #expect(!side.needsMore && side.openCount == 1)
  }

  @Test func aSideHasALimit() {
    var side = BookSide(isBid: false)
    let count = Int64(BookSide.openMax)
    _ = side.change((1...count).map { level($0, 1) }, update: 1)
    #expect(side.openCount == Int(count))
    _ = side.change([level(count + 1, 1)], update: 2)
    #expect(side.openCount == Int(count) / 2)
    #expect(side.open.map(\.priceTicks) == Array(1...count / 2))
    // A subscriber that had them hears that they are gone.
    #expect(side.levels.filter { $0.update > 1 }.map(\.quantityLots) == Array(repeating: 0, count: Int(count) / 2 + 1))
  }

  @Test func theBestHasItsOwnNumber() {
    var book = LiveBook(milliseconds: 10)
    func change(_ side: Side, _ price: Int64, _ lots: UInt128) {
      book.change([MarketLevelChange(side: side, level: level(price, lots))], milliseconds: 5)
    }
    change(.buy, 100, 1)
    #expect((book.update, book.bestUpdate) == (11, 11))
    change(.buy, 99, 1)
    #expect((book.update, book.bestUpdate) == (12, 11))
    change(.buy, 99, 1)
    #expect((book.update, book.bestUpdate) == (12, 11))
    change(.buy, 100, 2)
    #expect((book.update, book.bestUpdate) == (13, 13))
  }
}
