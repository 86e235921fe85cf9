import Foundation
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Commands
@testable import Server

/// The lines that a peer prints about its fills, and what it remembers for them.
@Suite(.takesTurns) struct FillStoryTests {
  private let text: TradingText

  init() throws {
    let symbol = try #require(Symbol("BTC-USD"))
    let unit = try #require(Increment(mantissa: 1, scale: 0))
    let market = InstrumentRecord(dot: Self.id(1), instrument: Instrument(symbol: symbol, tick: unit, lot: unit))
    text = TradingText(market: market, account: AccountID(1_000_000), names: ["n1", "n2"])
  }

  private static func id(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(0), sequence: sequence) }

  /// Order 0-2 buys at 100.
  private func fill(_ lots: Int64, from order: UInt64, account: UInt64? = 7, leaving: Int64? = 0) -> AccountFill {
    let trade = AccountTrade(
      number: 0, stamp: Stamp(1), order: Self.id(2), counterparty: Self.id(order), side: .buy, isMaker: true,
      priceTicks: 100, quantityLots: lots)
    return AccountFill(trade, otherAccount: account.map { AccountID($0) }, openLots: leaving)
  }

  private func lines(_ changes: [(fill: AccountFill, fate: ShownFills.Fate)]) -> [String] {
    changes.map { text.line($0.fill, $0.fate, isFinal: false) }
  }

  @Test func aFillNamesTheOtherAccountAndNotTheNodeThatTookItsOrder() {
    let names: [(UInt64?, String)] = [
      (7, "account 7"), (1_000_000, "itself"), (1_000_001, "n2"), (1_000_002, "account 1000002"), (nil, "order 0-3"),
    ]
    for (account, name) in names {
      let line = text.line(fill(5, from: 3, account: account, leaving: 1), .new, isFinal: true)
      #expect(line == "order 0-2: partial fill, bought 5 at 100 from \(name), 1 left")
    }
  }

  @Test func eachTentativeFillIsShownOnceAndThenItsFate() {
    var shown = ShownFills()
    let (kept, reduced, undone) = (fill(1, from: 3), fill(5, from: 4), fill(7, from: 5))
    #expect(shown.update(to: [kept], isComplete: true, showsNew: false).isEmpty)
    #expect(
      lines(shown.update(to: [kept], isComplete: true, showsNew: true))
        == ["order 0-2: filled, bought 1 at 100 from account 7, tentative"])
    #expect(shown.update(to: [kept, reduced, undone], isComplete: true, showsNew: true).count == 2)
    // These may have become final.
    #expect(shown.update(to: [], isComplete: false, showsNew: true).isEmpty)
    #expect(
      lines(shown.update(to: [kept, fill(4, from: 4)], isComplete: true, showsNew: false)) == [
        "order 0-2: the tentative fill of 7 at 100 is gone",
        "order 0-2: filled, bought 4 at 100 from account 7, changed from 5 at 100, tentative",
      ])
    let finals = [kept, fill(3, from: 4), kept].map { text.line($0, shown.finalize($0.trade), isFinal: true) }
    #expect(
      finals == [
        "order 0-2: filled, bought 1 at 100 from account 7, now final",
        "order 0-2: filled, bought 3 at 100 from account 7, changed from 4 at 100, now final",
        "order 0-2: filled, bought 1 at 100 from account 7",
      ])
    #expect(shown.isEmpty)
  }

  @Test func equalFillsOfAnIcebergAreCountedSeparately() {
    var shown = ShownFills()
    let slice = fill(1, from: 3)
    #expect(shown.update(to: [slice, slice], isComplete: true, showsNew: true).count == 2)
    #expect(shown.update(to: [slice], isComplete: true, showsNew: true).map(\.fate) == [.gone])
  }

  @Test func theMarkOutlastsARestartAndADamagedFileCountsAsNone() throws {
    let folder = try TemporaryDirectory()
    #expect(FillMark(in: folder.path).position == nil)
    for position in [FillMark.Position(number: .max, stamp: Stamp(.max)), .init(number: 3, stamp: Stamp(9))] {
      FillMark(in: folder.path).move(to: position)
      #expect(FillMark(in: folder.path).position == position)
    }
    try String(repeating: "x", count: 99).write(
      toFile: folder.path + "/" + FillMark.fileName, atomically: false, encoding: .utf8)
    #expect(FillMark(in: folder.path).position == nil)
  }

  @Test func randomOrdersNeverPushTypedOnesOutOfTheList() {
    var recent = RecentOrders()
    recent.note(Self.id(1), isRandom: false)
    for sequence in 2...200 as ClosedRange<UInt64> { recent.note(Self.id(sequence), isRandom: true) }
    #expect(recent.all.contains(Self.id(1)) && recent.all.count == RecentOrders.randomMax + 1)
  }

  @Test(arguments: 0..<10 as Range<UInt64>) func randomOrdersNeverCancelTypedOnes(seed: UInt64) {
    var strategy = RandomStrategy(text.market, account: AccountID(7), seed: seed)
    let typed = (2..<40 as Range<UInt64>).map {
      OrderDetail(
        dot: Self.id($0), stamp: Stamp($0), symbol: text.market.instrument.symbol, account: AccountID(7), side: .buy,
        type: .limit, timeInForce: .goodTillCancel, priceTicks: 100, quantityLots: 1, openLots: 1, filledLots: 0,
        status: .open)
    }
    let book = MarketSides(bids: [
      MarketLevel(priceTicks: 100, quantityLots: 38, orders: 38),
      MarketLevel(priceTicks: 90, quantityLots: 1, orders: 1),
    ])
    for command in (0..<6).flatMap({ _ in strategy.commands(book: book, open: typed) }) {
      guard case .order(let order) = command, order.side == .buy || order.priceTicks > 100 else {
        Issue.record("\(command)")
        continue
      }
    }
  }
}
