import EventLog
import OrderBook
import Primitives
import Testing

@testable import Storage

/// Answers before the tables are written are the ones that they give afterwards.
@Suite struct UnwrittenRowsTests {
  @Test(arguments: 1...8 as ClosedRange<UInt64>)
  func theySayWhatTheTablesWillSay(seed: UInt64) throws {
    var history = History(seed: seed)
    let runs = [history.next(entries: 400), history.next(entries: 300)]
    let store = try TemporaryDirectory().open()
    try store.writeAudit(runs[0])
    let unwritten = UnwrittenRows(runs[1])
    let before = store.counts().fills
    let orders = try history.expected.keys.sorted().map { unwritten.order($0, stored: try store.order($0)) }
    let fills = unwritten.fills(after: before) { _ in true }
    let names = try history.expected.keys.sorted().compactMap {
      unwritten.order($0, stored: try store.order($0))?.order
    }
    .filter { !$0.clientOrderID.isNone }
    let named = try names.map { name in
      unwritten.order(besides: try store.order(account: name.account, clientOrderID: name.clientOrderID)) {
        $0.account == name.account && $0.clientOrderID == name.clientOrderID
      }
    }
    try store.writeAudit(runs[1])
    #expect(!names.isEmpty)
    #expect(try named == names.map { try store.order(account: $0.account, clientOrderID: $0.clientOrderID) })
    #expect(try orders == history.expected.keys.sorted().map { try store.order($0) })
    #expect(try fills == store.fills(from: before + 1, count: .max))
    #expect(unwritten.order(Dot(origin: OriginIndex(9), sequence: 9), stored: nil) == nil)
  }
}
