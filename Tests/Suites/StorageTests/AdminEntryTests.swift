import EventLog
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Storage

/// The rows of admin entries, from a real engine.
@Suite(.takesTurns) struct AdminEntryTests {
  private struct Market: ~Copyable {
    var engine = MatchingEngine()
    var run = AppliedRun()

    init() throws {
      let tick = try #require(Increment(mantissa: 1, scale: 2))
      let instrument = apply(.instrument(Instrument(symbol: Symbol("OLD")!, tick: tick)), by: nil)
      apply(.adoptRules(.shares), by: nil)
      try transfer(.deposit, id: "d", by: "alice")
      try transfer(.deposit, id: "d", by: nil)
      try transfer(.payment(to: AccountID(8)), id: "own", by: nil)
      try transfer(.payment(to: AccountID(8)), id: "7", by: "bob")
      var change = InstrumentChange(instrument: instrument, status: .postOnly)
      change.terms.priceStepTicks = 50
      change.terms.setBands(width: try Multiplier(decimal: "0.05"))
      apply(.change(change), by: "bob")
      change = InstrumentChange(instrument: Dot(origin: OriginIndex(0), sequence: 9))
      change.terms[.fillAskDown] = .remove
      apply(.change(change), by: "bob")
      apply(.instrument(Instrument(symbol: Symbol("NEW")!)), by: "alice")
      let rebate = try FeeRate(signedDecimal: "-0.0001")
      let terms = AccountChange(account: AccountID(7), isFrozen: true, makerFee: .set(rebate), openOrdersMax: .remove)
      apply(.account(terms), by: "alice")
      apply(.rememberIDs(atMost: 0), by: "alice")
      apply(.transfer(Transfer(reconciling: .zero)), by: "alice")
    }

    @discardableResult mutating func apply(_ command: EngineCommand, by label: String?) -> Dot {
      let dot = Dot(origin: OriginIndex(0), sequence: UInt64(run.items.count) + 1)
      let author = label.map { Author(KeyName(label: $0, fingerprint: "0123abcd")) }
      let entry = Entry(stamp: Stamp(milliseconds: dot.sequence), payload: .command(command), author: author)
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
      run.append(dot: dot, entry: entry, events: tape.all)
      return dot
    }

    mutating func transfer(_ kind: Transfer.Kind, id: String, by label: String?) throws {
      let amount = try Amount(decimal: "5")
      apply(.transfer(Transfer(kind, amount, Asset("USD")!, account: AccountID(7), id: TransferID(id)!)), by: label)
    }
  }

  private func withStore(_ body: (Store) throws -> Void) throws {
    let scratch = try ScratchHistory()
    try StoreSchema.refreshViews(scratch.store.file.database)
    try withExtendedLifetime(scratch) { try body(scratch.store) }
  }

  @Test(arguments: [1, 100]) func theViewSaysWhoChangedWhat(entriesAtOnce: Int) throws {
    let run = try Market().run
    try withStore { store in
      for _ in run.items { try store.history.writeHistory([run], atMost: entriesAtOnce) }
      let lines = try store.file.database.rows(
        "SELECT number, author, action, account, to_account, symbol, amount, terms, status, reason FROM admin_readable"
      ) { row in (0..<10 as Range<CInt>).map(row.string).filter { !$0.isEmpty }.joined(separator: " ") }
      #expect(
        lines == [
          "1 alice deposit 7 5 done", "2 deposit 7 5 rejected repeated",
          "3 bob payment 7 8 5 rejected insufficientFunds",
          "4 bob set-instrument OLD status=post-only price-step=0.50 price-band=0.05 done",
          "5 bob set-instrument instrument=0-9 fill-ask-down=none rejected unknownInstrument",
          "6 alice define-instrument NEW tick=1 lot=1 done",
          "7 alice set-account 7 frozen=yes maker-fee=-0.0001 max-open-orders=none done",
          "8 alice set-client-ids max=0 rejected invalidQuantity", "9 alice reconcile done",
        ])
      #expect(try store.reader.hasUnlistedAdminEntries(before: Stamp(milliseconds: 2)))
    }
  }

  @Test func tablesWithoutOrdersKeepTheRowsThatASnapshotCovers() throws {
    var market = try Market()
    let base = LogBase(head: Head(sequence: 12, hash: .zero), stamp: Stamp(milliseconds: 12))
    let seed = HistorySeed(bases: [base], counts: HistoryCounts(entries: 12), adminEntries: 9, book: market.engine)
    try market.transfer(.deposit, id: "later", by: "bob")
    let run = market.run
    try withStore { store in
      try store.history.writeHistory(run)
      try store.file.write { try store.history.skipHistory(to: seed, CheckpointList(), isBookWrong: false) }
      #expect(try store.reader.adminEntries(from: 1, count: 99).map(\.number) == Array(1...9))
      #expect(try store.reader.lackedAdminEntries() == nil)
    }
  }

  @Test func tablesFromASnapshotKeepTheNumbersAndTakeOnlyRowsThatFit() throws {
    var market = try Market()
    let base = LogBase(head: Head(sequence: 12, hash: .zero), stamp: Stamp(milliseconds: 12))
    let seed = HistorySeed(bases: [base], counts: HistoryCounts(entries: 12), adminEntries: 9, book: market.engine)
    try market.transfer(.deposit, id: "later", by: "bob")
    let run = market.run
    var all: [AdminEntry] = []
    try withStore { store in
      try store.history.writeHistory(run)
      all = try store.reader.adminEntries(downFrom: 10, count: 99)
    }
    try #require(all.count == 10)
    try withStore { store in
      try store.history.resumeHistory(from: seed)
      try store.history.writeHistory(run)
      #expect(
        try store.reader.adminEntries(downFrom: 10, count: 99) == [all[0]] && store.reader.lackedAdminEntries() == 1...9
      )
      var (late, taken) = (all[1], all[1])
      (late.stamp, taken.entry) = (all[0].stamp, all[0].entry)
      for wrong in [[all[0]], [all[1], all[3]], [all[2], all[1]], [late], [taken]] {
        #expect(try !store.history.adopt(wrong))
      }
      #expect(try store.history.adopt(Array(all[7...])) && store.reader.lackedAdminEntries() == 4...9)
      #expect(try store.history.adopt(Array(all[1..<7])) && store.reader.lackedAdminEntries() == nil)
      #expect(try store.reader.adminEntries(downFrom: 10, count: 99) == all)
    }
  }
}
