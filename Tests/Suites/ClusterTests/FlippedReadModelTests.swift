import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import ReadModel

/// Flips every bit of the read model's accounts, orders, lists, holdings and trades, and compares it with a twin.
@Suite(.takesTurns) struct FlippedReadModelTests {
  private static let accounts = (1...4).map { AccountID($0) }

  enum Use: CaseIterable { case read, change, copy }

  /// Each round flips one bit in every row.
  @Test(arguments: Use.allCases) func noUseMeetsAFlippedBit(first: Use) throws {
    var flow = CommandFlow(seed: 101)
    let (damaged, sound) = (ReadModelState(), ReadModelState())
    for model in [damaged, sound] {
      (model.bounds.endedOrders, model.bounds.fills, model.bounds.fillsOfInstrument) = (20, 8, 8)
    }
    func advance(_ entries: Int) {
      let run = flow.run(entries)
      _ = (damaged.apply(run), sound.apply(run))
    }
    advance(150)
    try #require(sound.orders.lists.rows.count > 0 && sound.holdings.all.count > 0 && sound.fills > 8)
    for bit in 0..<8 * MemoryLayout<FinalOrder>.size {
      flipEachRow(bit, of: damaged.orders.records)
      flipEachRow(bit, of: damaged.orders.owners)
      flipEachRow(bit, of: damaged.orders.lists.rows)
      flipEachRow(bit, of: damaged.holdings.all)
      let trade = damaged.markets[0].recent.kept[7]
      flip(&damaged.markets[0].recent.kept[7], bit: bit % (8 * MemoryLayout<RecentFills.Kept>.size))
      switch first {
      case .read: break
      case .change: advance(1)
      case .copy: try #require(damaged.continueImage(bytes: .max)?.bytes == sound.bytes, "bit \(bit)")
      }
      try #require(isSame(damaged, sound), "bit \(bit)")
      // A trade is repaired in each reader's copy. A second flip in it would be too many.
      let place = damaged.markets[0].recent.kept.firstIndex { $0.value.fill.number == trade.value.fill.number }
      if let place { damaged.markets[0].recent.kept[place] = trade }
    }
  }

  private func flipEachRow<Row>(_ bit: Int, of rows: borrowing SelfRepairingRows<Row>) {
    for slot in 0..<rows.count { flip(&rows.coded.address(slot).pointee, bit: bit % (8 * MemoryLayout<Row>.size)) }
  }

  /// It reads every row, also those of closed orders and free slots.
  private func isSame(_ one: ReadModelState, _ other: ReadModelState) -> Bool {
    (0..<one.orders.records.count).allSatisfy { one.order(at: $0) == other.order(at: $0) }
      && (0..<UInt32(one.orders.lists.rows.count)).allSatisfy { one.orders.lists[$0] == other.orders.lists[$0] }
      && (0..<one.orders.owners.count).allSatisfy { one.orders.owners[$0].account == other.orders.owners[$0].account }
      && Self.accounts.allSatisfy { one.holdings(of: $0) == other.holdings(of: $0) }
      && one.recentFills(count: 8).fills.elementsEqual(other.recentFills(count: 8).fills)
  }
}
