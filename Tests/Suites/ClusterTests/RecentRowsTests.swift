import OrderBook
import Primitives
import ReadModel
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// A page of orders copies from memory only what can be on it.
@Suite(.takesTurns) struct RecentRowsTests {
  @Test(arguments: [0, 1] as [UInt64]) func aPageCopiesItsOwnLength(since: UInt64) throws {
    var flow = CommandFlow(seed: 101)
    let (model, account) = (ReadModelState(), AccountID(1))
    _ = model.apply(flow.run(600))
    let changed = model.orders(of: account, changedAfter: 0) { $0.rejectCause != .repeated && $0.status != .pending }
    let instrument = try #require(changed.first { $0.state.status != .rejected }).state.order.instrument
    let all = changed.filter { $0.state.order.instrument == instrument }
      .sorted { ($0.state.stamp, $0.state.dot) < ($1.state.stamp, $1.state.dot) }
    try #require(all.count > 5)
    let window = HistoryWindow(since: since, count: 5)
    let recent = RecentRows(of: account, in: instrument, window, changedAfter: 0, from: model)
    #expect(recent.rows == Array(window.isFromEnd ? all.suffix(5) : all.prefix(5)))
  }
}
