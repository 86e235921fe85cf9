import EventLog
import Foundation
import Histories
import Inspect
import OrderBook
import Primitives
import Replica
import TestSupport
import Testing

@testable import Storage

/// Verification, repair, comparison and printing of a history with money.
@Suite(.takesTurns) struct MoneyFileTests {
  private static let whole = Result { try make(isCompacted: false) }
  private static let compacted = Result { try make(isCompacted: true) }

  private static func make(isCompacted: Bool) throws -> VerificationTests.Made {
    var shape = BuiltHistory.Shape(entries: 3_000, seed: 3, isCompacted: isCompacted)
    shape.isFunded = true
    return try VerificationTests.make(shape)
  }

  private func copy(isCompacted: Bool = false, editing sql: String? = nil) throws -> TemporaryDirectory {
    let copy = try TemporaryDirectory(copyOf: (isCompacted ? Self.compacted : Self.whole).get().history.directory)
    if let sql {
      // The store's own writes leave no note in `changed_rows`, like damage.
      let store = try Store.open(directory: copy.path, identity: try Store.identity(of: copy.path))
      try store.faults.edit(sql)
      store.close()
    }
    return copy
  }

  private func verify(_ directory: TemporaryDirectory) throws -> VerificationReport {
    var options = Verification.Options()
    options.damagesMax = 10_000
    return try Verification.run(try NodeFile(directory.path), options)
  }

  @Test(arguments: [false, true]) func theTablesHaveTheLedgerOfTheBook(isCompacted: Bool) throws {
    let directory = try copy(isCompacted: isCompacted)
    let report = try verify(directory)
    #expect(report.isSound, "\(report.damages.map(\.text))")
    #expect(report.assets.count == 2 && report.assets.allSatisfy { $0.isConserved && $0.locked > .zero })
    let store = try Store.openReadOnly(directory: directory.path)
    #expect(store.logBase.isEmpty != isCompacted)
    for table in DerivedTable.ofMoney {
      #expect(try store.database.integer("SELECT count(*) FROM \(table.name)") ?? 0 > 0, "\(table.name)")
    }
  }

  @Test(arguments: [false, true]) func damageInEveryTableIsFoundAndRepaired(isCompacted: Bool) throws {
    let sql = """
      UPDATE balances SET free = '1' WHERE account = 3;
      DELETE FROM transfers WHERE dot = (SELECT min(dot) FROM transfers);
      UPDATE listings SET taker_rate = 7; UPDATE fill_fees SET taker_fee = '9'; DELETE FROM quote_orders;
      UPDATE cancel_afters SET account = 77; UPDATE instrument_changes SET status = 2;
      """
    let directory = try copy(isCompacted: isCompacted, editing: sql)
    let report = try verify(directory)
    #expect(Set(report.damages.compactMap(\.table)) == Set(DerivedTable.ofMoney.map(\.name)))
    #expect(report.damages.contains { $0.text.hasPrefix("balances USD:3: free is 1, derived ") })
    var repair = try Repair(directory.path)
    try repair.repairDerivedData(Verification.Options())
    repair.close()
    let after = try verify(directory)
    #expect(after.isSound, "\(after.damages.map(\.text))")
  }

  @Test func diffNamesTheBalanceAndWhoseItIs() async throws {
    let sound = try copy()
    let damaged = try copy(editing: "UPDATE balances SET free = '1.5' WHERE name = 'USD:3'")
    #expect(try await rialto("diff", sound.path, Self.whole.get().history.directory).code == 0)
    let found = try await rialto("diff", sound.path, damaged.path, "--json")
    let json = try found.json()
    let balance = try #require((json["ledger"] as? [[String: Any]])?.first)
    #expect(found.code == 1 && json["culprit"] as? String == damaged.path)
    #expect(balance["account"] as? Int == 3 && balance["asset"] as? String == "USD")
    #expect((balance["right"] as? String)?.hasPrefix("free 1.5, locked ") == true)
  }

  @Test func theLogShowsEveryEntryOfMoney() async throws {
    let output = try await rialto("log", Self.whole.get().history.directory, "--json").output
    for part in [
      "funded BTC for USD, maker fee 0.001, taker fee 0.0025, minimum 1", "deposit of ", "withdrawal of ",
      "payment of ",
      "change BTC-USD: maker fee 0.00", "cancel-after 1000 ms, account ", "cancel-after off", "buy BTC-USD for ",
      "\"to_account\"", "\"quote_quantity\"", "\"milliseconds\"",
    ] {
      #expect(output.contains(part), "\(part)")
    }
  }

  @Test func anOrdersFeesAreThoseOfItsFills() async throws {
    let directory = try copy()
    let store = try Store.openReadOnly(directory: directory.path)
    let source = try DirectorySource(try NodeFile(directory.path), label: "n1")
    func effect(_ sql: String) async throws -> EntryEffect? {
      let dot = try #require(try store.database.integer(sql).flatMap(PackedDot.decode))
      let answer = try await source.ask(.effect(dot))
      #expect(try Answer(bytes: answer.bytes) == answer)
      return if case .effect(let effect) = answer { effect } else { nil }
    }
    let taken = "FROM fills JOIN fill_fees USING (number) WHERE taker IN (SELECT dot FROM quote_orders)"
    let taker = try #require(try store.database.integer("SELECT min(taker) \(taken)"))
    let fees = try store.database.rows("SELECT taker_fee \(taken) AND taker = ?", [taker]) { $0.amount(0) ?? .zero }
    let order = try await effect("SELECT \(taker)")
    #expect(order?.fees == fees.reduce(.zero, +) && order?.rates.count == fees.count && order?.locked == .zero)
    #expect(try await effect("SELECT dot FROM transfers WHERE reason = 0")?.isDone == true)
    let repeated = try await effect("SELECT dot FROM rejections WHERE kind = 8 AND reason = 5")
    #expect(repeated?.isDone == false && repeated?.rejection == .repeated && repeated?.target.isNone == false)
  }
}
