import Foundation
import Histories
import Inspect
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

/// Verification, repair, comparison and printing of a history with an operator's terms.
@Suite(.takesTurns) struct TermsFileTests {
  private static let made = Result {
    try [false, true].map { isCompacted in
      var shape = BuiltHistory.Shape(entries: 3_000, seed: 3, isCompacted: isCompacted)
      (shape.isFunded, shape.hasTerms) = (true, true)
      return try VerificationTests.make(shape)
    }
  }

  private func copy(isCompacted: Bool = false, editing sql: String? = nil) throws -> TemporaryDirectory {
    let copy = try TemporaryDirectory(copyOf: Self.made.get()[isCompacted ? 1 : 0].history.directory)
    let store = try Store.open(directory: copy.path, identity: try Store.identity(of: copy.path))
    if let sql { try store.faults.edit(sql) }
    store.close()
    return copy
  }

  private func damages(_ directory: TemporaryDirectory) throws -> [Damage] {
    var options = Verification.Options()
    options.damagesMax = 10_000
    return try Verification.run(try NodeFile(directory.path), options).damages
  }

  @Test(arguments: [false, true]) func wrongTermsAndRebatesAreFoundAndRepaired(isCompacted: Bool) throws {
    #expect(try damages(copy(isCompacted: isCompacted)).map(\.text) == [])
    let sql = """
      UPDATE account_terms SET open_orders_max = 99; UPDATE instrument_terms SET price_step = 7;
      UPDATE fill_fees SET maker_rate = maker_rate + 1 WHERE number IN (SELECT fill FROM rebates_readable);
      """
    let directory = try copy(isCompacted: isCompacted, editing: sql)
    let found = try damages(directory)
    #expect(Set(found.compactMap(\.table)) == ["account_terms", "instrument_terms", "fill_fees"])
    #expect(found.contains { $0.text.hasPrefix("account_terms 3: open_orders_max is 99, derived ") })
    var repair = try Repair(directory.path)
    try repair.repairDerivedData(Verification.Options())
    repair.close()
    #expect(try damages(directory).map(\.text) == [])
  }

  @Test func diffNamesTheAccountAndTheFields() async throws {
    let sql = """
      UPDATE account_terms SET frozen = 1 - frozen WHERE account = 3; UPDATE instrument_terms SET fill_ask_down = 7
      """
    let (sound, damaged) = try (copy(), copy(editing: sql))
    let json = try await rialto("diff", sound.path, damaged.path, "--json").json()
    let ledger = try #require(json["ledger"] as? [[String: Any]])
    #expect(json["culprit"] as? String == damaged.path && ledger.last?["account"] as? Int == 3)
    #expect(ledger.map { $0["fields"] as? [String] } == [["fill_ask_down"], ["frozen"]])
    withExtendedLifetime(sound) {}
  }

  @Test func theLogShowsEveryTerm() async throws {
    let output = try await rialto("log", Self.made.get()[0].history.directory, "--json").output
    for part in [
      ", frozen, ", "own maker fee -0.00", "cap on open orders none", ": post-only, ", "price step 1.0",
      "fill-ask-down 0.9", #""frozen":false"#, #""taker_fee":null"#, #""quantity_step":"0.002""#,
      #""limit_bid_up":"1.0"#,
    ] {
      #expect(output.contains(part), "\(part)")
    }
  }

  @Test func anEffectNamesTheTermsOfItsTime() async throws {
    let directory = try copy()
    let store = try Store.openReadOnly(directory: directory.path)
    let source = try DirectorySource(try NodeFile(directory.path), label: "n1")
    func controls(_ select: String) async throws -> [EntryEffect.Controls] {
      var found: [EntryEffect.Controls] = []
      for dot in try store.database.rows("\(select) LIMIT 20", [], { $0.string(0) }) {
        let answer = try await Answer(bytes: source.ask(.effect(try #require(Dot(dot)))).bytes)
        if case .effect(let effect) = answer { found.append(try #require(effect.controls, "\(select)")) }
      }
      try #require(!found.isEmpty, "\(select)")
      return found
    }
    for (rows, term) in [
      ("orders_readable WHERE reason = 'frozen' AND status = 'cancelled'", "frozen=yes"),
      ("orders_readable WHERE reason = 'frozen' AND status = 'rejected'", "frozen=yes"),
      ("rejections_readable WHERE reason = 'frozen'", "frozen=yes"),
      ("orders_readable WHERE reason = 'offPriceStep' AND symbol = 'BTC-USD'", "price-step=1.0"),
      ("orders_readable WHERE reason = 'wouldTrade'", "status=post-only"),
    ] {
      for found in try await controls("SELECT id FROM \(rows)") {
        #expect(found.changes.map { $0.terms?.contains(term) } == [true], "\(rows)")
      }
    }
    let banded = try await controls("SELECT id FROM orders_readable WHERE reason = 'outsidePriceBand'")
    #expect(banded.allSatisfy { $0.changes.count == 1 && $0.lastTradeTicks != nil })
    let first = "FROM rebates_readable WHERE maker = (SELECT min(maker) FROM rebates_readable)"
    let amounts = try store.database.rows("SELECT amount \(first)") { $0.amount(0) ?? .zero }
    #expect(try await controls("SELECT maker \(first)")[0].rebates == amounts.reduce(.zero, +))
  }
}
