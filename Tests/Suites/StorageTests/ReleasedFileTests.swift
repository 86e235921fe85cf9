import EventLog
import Foundation
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

/// A file of an earlier release is migrated to have the newer columns, tables and indexes.
@Suite(.takesTurns) struct ReleasedFileTests {
  private static let released = Repository.fixture("Released").path

  private func unpacked(_ release: String = "46244c0") throws -> TemporaryDirectory {
    let directory = try TemporaryDirectory()
    let tar = try Process.run(
      URL(fileURLWithPath: "/usr/bin/env"),
      arguments: ["tar", "-xzf", "\(Self.released)/\(release)/n1.tar.gz", "--strip-components=1", "-C", directory.path])
    tar.waitUntilExit()
    try #require(tar.terminationStatus == 0)
    return directory
  }

  /// All that the earlier version knows of an order.
  private static let columns = """
    dot, stamp, account, client_order_id, instrument, side, type, time_in_force, self_trade, post_only, price,
    stop_price, quantity, display, expiry, open, filled, unfilled, reduced, status, reason, refers_to, changed_by,
    changed_stamp, triggered, first_dot
    """

  @Test func ordersGetTheColumnAndKeepTheirRows() throws {
    let directory = try unpacked()
    let earlier = try Store.openReadOnly(directory: directory.path)
    let rows = try earlier.database.texts("SELECT \(Self.columns) FROM orders ORDER BY dot")
    let orders = try earlier.openOrders()
    #expect(rows.count > 20 && !orders.isEmpty)
    #expect(!earlier.countsPrevented)
    earlier.close()

    let identity = try Store.identity(of: directory.path)
    let store = try Store.open(directory: directory.path, identity: identity)
    #expect(try store.file.database.texts("SELECT \(Self.columns) FROM orders ORDER BY dot") == rows)
    #expect(try store.reader.openOrders() == orders && orders.allSatisfy { $0.preventedLots == 0 })
    #expect(try store.file.database.integer("SELECT sum(prevented) FROM orders") == 0)

    // What others change is put back, that column too.
    try store.file.database.run("UPDATE orders SET prevented = 7")
    try directory.tamper("UPDATE orders SET prevented = 8, price = 99")
    #expect(try store.history.restoreChangedRows() == rows.count)
    #expect(try store.file.database.integer("SELECT count(*) FROM orders WHERE prevented <> 7") == 0)
    store.close()
    try Store.open(directory: directory.path, identity: identity).close()
  }

  @Test(arguments: ["46244c0", "0d73651", "0d73651-journal"])
  func theTablesOfMoneyComeAndSymbolsAreFreed(release: String) throws {
    let directory = try unpacked(release)
    let earlier = try Store.openReadOnly(directory: directory.path)
    let (listings, fills) = (try earlier.listings(), try earlier.fills(from: 1, count: .max))
    let instruments = try earlier.database.texts("SELECT * FROM instruments")
    #expect(!listings.isEmpty && !fills.isEmpty)
    #expect(try earlier.balances().isEmpty)
    earlier.close()

    let store = try Store.open(directory: directory.path, identity: try Store.identity(of: directory.path))
    #expect(try store.reader.listings() == listings)
    #expect(try store.reader.fills(from: 1, count: .max) == fills)
    #expect(try store.file.database.texts("SELECT * FROM instruments") == instruments)
    #expect(try store.file.database.setting("user_version") == "14")
    #expect(try store.file.database.string("PRAGMA integrity_check") == "ok")
    // A second row of a symbol is accepted, and the new table notes other programs' changes as the old one did.
    try directory.tamper("INSERT INTO instruments SELECT 77, symbol, 1, 0, 1, 0, 5 FROM instruments LIMIT 1")
    #expect(try store.history.restoreChangedRows() == 1)
    #expect(try store.reader.listings() == listings)
  }

  @Test func everyFillIsFoundByItsAccounts() throws {
    let directory = try unpacked()
    let store = try Store.open(directory: directory.path, identity: try Store.identity(of: directory.path))
    let fills = try store.reader.fills(from: 1, count: .max)
    #expect(!fills.isEmpty)
    try store.history.completeIndex()
    #expect(try store.reader.answersFromChunks)
    for fill in fills {
      for order in [fill.maker, fill.taker] {
        let account = try #require(try store.reader.order(order)).order.account
        let found = try store.reader.fills(of: account, in: fill.instrument, 1 ... .max, count: 1_000, fromEnd: false)
        #expect(found.contains { $0.fill == fill })
      }
    }
  }

  @Test(arguments: ["0d73651", "8891448b"]) func indexingSurvivesAKillAfterEveryStep(release: String) throws {
    var (directory, generator) = (try unpacked(release), SeededGenerator(seed: 1))
    try Store.openReadOnly(directory: directory.path).checkAccountReads(&generator, "as released")
    let identity = try Store.identity(of: directory.path)
    var store = try directory.open(identity)
    let rows = try store.historyDump()
    #expect(try !StoreSchema.hasTable("account_fills", store.file.database))
    var steps = 0
    while store.history.index.isIndexing {
      store.history.index.sizes = IndexSizes(chunk: 16, block: 4, stepRows: Int(store.reader.counts().orders) / 3)
      try store.history.extendIndex()
      let copy = try directory.copyLive()
      (store, directory) = (try copy.open(identity), copy)
      steps += 1
      try store.reader.checkAccountReads(&generator, "step \(steps)")
    }
    #expect(
      try steps > 6 && store.reader.answersFromChunks && !store.file.database.hasOlderIndexes()
        && store.historyDump() == rows)
  }

  @Test func openOrdersAreFoundWithoutAScanByEitherIndex() throws {
    let directory = try unpacked("8891448b")
    let store = try directory.open(Store.identity(of: directory.path))
    for index in ["orders_open", "orders_still_open"] {
      for query in ["count(*) FROM orders WHERE ?", "* FROM orders WHERE ? ORDER BY stamp, dot"] {
        let sql = "EXPLAIN QUERY PLAN SELECT " + query.replacing("?", with: StoreSchema.isOpenSQL)
        #expect(try store.file.database.rows(sql) { $0.string(3) }.first?.hasSuffix(index) == true)
      }
      try store.history.completeIndex()
    }
  }

  @Test func aFileWithoutTheLaterTablesCanBeSalvaged() throws {
    let directory = try unpacked()
    let identity = try Store.identity(of: directory.path)
    _ = try Salvager.salvage(directory: directory.path, identity: identity) { _, _ in }
    #expect(try !Store.open(directory: directory.path, identity: identity).reader.openOrders().isEmpty)
  }

  /// What was noted of other programs' changes before there was the column is put back after it has come.
  @Test func notedChangesSurviveTheNewColumn() throws {
    let directory = try unpacked()
    let earlier = try Store.openReadOnly(directory: directory.path)
    let rows = try earlier.database.texts("SELECT \(Self.columns) FROM orders ORDER BY dot")
    earlier.close()
    try directory.tamper(
      """
      CREATE TABLE changed_rows (id INTEGER PRIMARY KEY, name TEXT NOT NULL, key INTEGER NOT NULL, row TEXT);
      INSERT INTO changed_rows (name, key, row) SELECT 'orders', dot,
        json_array(dot, stamp, account, client_order_id, instrument, side, type, time_in_force, self_trade, post_only,
          price, stop_price, quantity, display, expiry, open, filled, unfilled, reduced, status, reason, refers_to,
          triggered, first_dot, changed_by, changed_stamp) FROM orders;
      UPDATE orders SET price = 1
      """)
    let store = try Store.open(directory: directory.path, identity: try Store.identity(of: directory.path))
    #expect(try store.history.restoreChangedRows() == rows.count)
    #expect(try store.file.database.texts("SELECT \(Self.columns) FROM orders ORDER BY dot") == rows)
  }
}
