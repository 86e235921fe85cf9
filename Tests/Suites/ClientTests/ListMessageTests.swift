import OrderBook
import Primitives
import TestSupport
import Testing

@testable import RialtoClient

@Suite(.takesTurns) struct ListMessageTests {
  private static let dot = Dot(origin: OriginIndex(UInt32(Limits.originsMax - 1)), sequence: 1 << 46)
  private static let name = ClientOrderID(String(repeating: "x", count: 36))!

  @Test func queriesAreReadAsTheyAreWritten() throws {
    let queries: [ListQuery] = [
      .one(.dot(Self.dot)), .one(.client(Self.name)), .open(after: .none), .all(HistoryWindow(first: 7, count: 3)),
    ]
    for query in queries { #expect(try Query(bytes: Query.lists(query).bytes) == .lists(query)) }
    #expect(throws: CodecError.self) { try Query(bytes: [19, 5]) }
  }

  @Test func theLongestPageFitsAFrame() throws {
    let list = ListDetail(
      dot: Self.dot, instrument: Self.dot, symbol: Symbol(String(repeating: "A", count: 16))!, kind: .otoco,
      clientID: Self.name, stamp: Stamp(.max), changedStamp: Stamp(.max), isDone: true,
      orders: Array(repeating: ListDetail.Member(dot: Self.dot, clientOrderID: Self.name), count: 3))
    let page = ListPage(Array(repeating: list, count: ListPage.countMax), isTruncated: true)
    #expect(page.bytes.count <= ClientLimits.inspectionBytesMax)
    #expect(try ListPage(bytes: page.bytes) == page)
  }
}
