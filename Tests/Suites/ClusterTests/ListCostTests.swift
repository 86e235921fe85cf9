import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Gateway
@testable import ReadModel
@testable import RialtoClient
@testable import Server

/// The work of the lists that a node serves from memory.
@Suite(.takesTurns, .endsIfItHangs) struct ListCostTests {
  private static func dot(_ number: Int) -> Dot {
    Dot(origin: OriginIndex(UInt32(number % 3)), sequence: UInt64(number))
  }

  @Test func pagingThroughOpenOrdersCollectsTheirIDsOnce() {
    let (listing, all) = (OpenListing(), (1...1_000).map(Self.dot))
    var (listed, scans, lookups, isTruncated) = ([Dot](), 0, 0, true)
    while isTruncated {
      let after = listed.last ?? .none
      listing.prepare(.lists, after: after) {
        scans += 1
        return all.map(\.slotKey)
      }
      let page = listing.page(after: after, count: 10) { dot -> Dot? in
        lookups += 1
        return dot.sequence % 10 == 0 ? nil : dot
      }
      (listed, isTruncated) = (listed + page.rows, page.isTruncated)
    }
    #expect(listed == all.filter { $0.sequence % 10 != 0 }.sorted())
    #expect(scans == 1 && lookups < 1_200)
  }

  @Test func anotherListingDoesNotUseOldIDs() {
    let others: [(OpenListing.Kind, Dot)] = [
      (.lists, .none), (.lists, Self.dot(6)), (.orders(.final, isFinal: true), Self.dot(3)),
    ]
    for (kind, after) in others {
      let listing = OpenListing()
      listing.prepare(.lists, after: .none) { [3, 9].map { Self.dot($0).slotKey } }
      #expect(listing.page(after: .none, count: 1) { dot -> Dot? in dot }.isTruncated)
      listing.prepare(kind, after: after) { [Self.dot(12).slotKey] }
      #expect(listing.page(after: after, count: 1) { dot -> Dot? in dot }.rows == [Self.dot(12)])
    }
  }

  @Test func theKeysOfAnAccountComeWithoutOthers() throws {
    var keys = SharedKeys()
    for number: UInt64 in 0..<3_000 {
      let key = AccountKey(key: "k\(number)", secret: [97], account: AccountID(number % 10), scopes: .read)
      keys.merge([.key(key, comment: "", version: 1)])
      if number % 70 == 7 { keys.merge([.removal(key: key.key)]) }
      keys.merge([.limit(key.account, LimitChange(.sockets, 5), version: number)])
    }
    var (own, sent, page) = (SharedKeys(), 0, KeyPage(through: 0, isLast: false, records: []))
    while !page.isLast {
      let request = KeyRequest.inForce(after: page.through, of: AccountID(7))
      #expect(try KeyRequest(bytes: request.bytes) == request)
      page = keys.pageInForce(after: page.through, of: AccountID(7))
      own.merge(page.records)
      sent += page.records.count
    }
    #expect(own.listed == keys.listed.filter { $0.account == AccountID(7) })
    #expect(sent == own.count && sent > KeyPage.recordsMax)
  }

  @Test(arguments: [0, 330]) func oldCandlesNeedOnlyTheTradesBeforeThoseOfTheNode(zoneMinutes: Int) {
    let trades = (1...UInt64(9_000)).map { (number: UInt64) -> StoredFill in
      StoredFill(
        number: number, instrument: Self.dot(1), maker: Self.dot(2), taker: Self.dot(3),
        priceTicks: Int64(100 + number % 17), quantityLots: 1, takerSide: .buy,
        stamp: Stamp(milliseconds: 1_700_000_000_000 + number * 400_000))
    }
    let grid = CandleGrid(.hour, zoneMinutes: zoneMinutes)
    func candles(_ some: [StoredFill]) -> [Candle] { grid.join([Candle](some, length: 1_000), of: .second) }
    let first = grid.period(of: trades[0].stamp.milliseconds)
    for lacked in [0, 4_504] {
      for start: UInt64 in [0, 200, 450, 600] {
        let periods = first + start...first + start + 99
        var old = OldCandles(grid, periods)
        let kept = [Candle](trades.dropFirst(lacked), length: old.length.seconds * 1_000)
        while let next = old.next {
          let before = kept.filter { $0.period < next }
          let older: CandlePage.Older = before.count > 64 ? .candles : lacked > 0 ? .trades : .nothing
          old.add(CandlePage(through: 9_000, firstStamp: .zero, older: older, candles: Array(before.suffix(64))))
        }
        let read = trades.filter { $0.stamp.milliseconds <= old.tradesUntil ?? 0 }
        #expect(old.rows(after: candles(read)) == candles(trades).filled(periods))
        #expect(lacked == 0 || start == 600 ? read.isEmpty : read.count < lacked + 10)
      }
    }
  }
}

extension ReadModelState {
  func openLists(of account: AccountID) -> [ListState] {
    let listing = OpenListing()
    listing.prepare(.lists, after: .none) { openListKeys(of: account) }
    return listing.page(after: .none, count: .max) { list($0) }.rows
  }
}
