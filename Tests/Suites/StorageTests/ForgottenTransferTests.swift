import EventLog
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Storage

/// The table `transfers` keeps the transfers that a real engine has forgotten.
@Suite(.takesTurns) struct ForgottenTransferTests {
  /// 300 deposits and payments, of which the book has forgotten 200. Every tenth is rejected.
  private struct Ledger: ~Copyable {
    var engine = MatchingEngine()
    var run = AppliedRun()
    private var milliseconds: UInt64 = 0

    init() {
      apply(.adoptRules(.version6(StepBudget(slicedSteps: 100, stepsMax: 1_000))))
      apply(.rememberTransfers(seconds: 10))
      for number in 1...300 as ClosedRange<UInt64> {
        if number == 201 { milliseconds += 20_000 }
        let kind: Transfer.Kind = number % 2 == 1 ? .deposit : .payment(to: AccountID(8))
        let amount = Amount(units: number % 10 == 0 ? 1_000 : 1)
        // Ids repeat once they are free.
        apply(
          .transfer(
            Transfer(
              kind, amount, Asset("USD")!, account: AccountID(7),
              id: TransferID((number - 1) % 200 + 1 + (number > 200 ? 10 : 0)))))
      }
    }

    mutating func apply(_ command: EngineCommand) {
      milliseconds += 1
      let dot = Dot(origin: OriginIndex(0), sequence: UInt64(run.items.count) + 1)
      let entry = Entry(stamp: Stamp(milliseconds: milliseconds), payload: .command(command))
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
      run.append(dot: dot, entry: entry, events: tape.all)
    }

    var seed: HistorySeed {
      let entries = UInt64(run.items.count)
      let base = LogBase(head: Head(sequence: entries, hash: .zero), stamp: Stamp(milliseconds: milliseconds))
      return HistorySeed(bases: [base], counts: HistoryCounts(entries: entries), book: engine)
    }
  }

  private let (run, seed): (AppliedRun, HistorySeed)
  /// Newest first.
  private var all: [NumberedTransfer] = []

  init() throws {
    let ledger = Ledger()
    (run, seed) = (ledger.run, ledger.seed)
    let remembered = ledger.engine.rememberedTransfers
    try #require(remembered == 200..<300)
    all = try withStore { [run] store in
      try store.history.writeHistory(run)
      return try store.reader.transfers(downFrom: 300, count: 999)
    }
    try #require(all.count == 300)
  }

  private func withStore<Value>(_ body: (Store) throws -> Value) throws -> Value {
    let scratch = try ScratchHistory()
    return try withExtendedLifetime(scratch) { try body(scratch.store) }
  }

  @Test func rowsAreFoundByIDAndByAccount() throws {
    try withStore { store in
      for _ in 0..<44 { try store.history.writeHistory([run], atMost: 7) }
      let reader = store.reader
      #expect(try reader.transfers(downFrom: 300, count: 999) == all)
      #expect(try reader.transfer(TransferID(11), owner: nil, through: 300)?.number == 201)
      #expect(try reader.transfer(TransferID(11), owner: nil, through: 200)?.number == 11)
      #expect(try reader.transfer(TransferID(12), owner: nil, through: 200) == nil)
      #expect(try reader.transfer(TransferID(12), owner: AccountID(7), through: 200)?.number == 12)
      #expect(try reader.transfers(of: AccountID(7), downFrom: 21, count: 3).map(\.number) == [21, 20, 19])
      #expect(try reader.transfers(of: AccountID(8), downFrom: 21, count: 2).map(\.number) == [18, 16])
    }
  }

  @Test(arguments: ["install", "salvage", "repair"]) func aSnapshotDoesNotReplaceForgottenRows(way: String) throws {
    try withStore { store in
      try store.history.writeHistory(run)
      switch way {
      case "install":
        try store.file.write { try store.history.skipHistory(to: seed, CheckpointList(), isBookWrong: false) }
      case "salvage": try store.history.resumeHistory(from: seed)
      default: _ = try store.history.rewindHistory(to: seed)
      }
      #expect(try store.reader.transfers(downFrom: 300, count: 999) == all && store.reader.transferGaps() == [])
    }
  }

  @Test func tablesFromASnapshotKnowTheirGapAndTakeOnlyRowsThatFit() throws {
    try withStore { store in
      try store.history.writeHistory([run], atMost: 52)
      try store.file.write { try store.history.skipHistory(to: seed, CheckpointList(), isBookWrong: false) }
      #expect(try store.reader.transferGaps() == [51...192] && store.reader.lackOfTransfers() != nil)
      let lacked = Array(all[108..<250])
      let late = NumberedTransfer(number: 192, record: all[0].record)
      for wrong in [[all[107]], [lacked[0], lacked[2]], [late], Array(all[108...])] {
        #expect(try !store.history.adopt(wrong))
      }
      #expect(try store.history.adopt(Array(lacked[1..<100])) && store.reader.transferGaps() == [192...192, 51...92])
      #expect(try store.reader.transferRun(through: 192, count: 999) == Array(lacked[1..<100]))
      #expect(try store.history.adopt([lacked[0]]) && store.reader.transferGaps() == [51...92])
      #expect(try store.history.adopt(Array(lacked[100...])) && store.reader.transfersBeginning() == nil)
      #expect(try store.reader.transfers(downFrom: 300, count: 999) == all)
    }
  }

  @Test func aSearchFindsRowsThatAreLost() throws {
    try withStore { store in
      try store.history.writeHistory(run)
      try store.file.database.execute("DELETE FROM transfers WHERE number IN (1, 70, 71)")
      #expect(
        try store.history.findTransferGaps() == [70...71, 1...1] && store.reader.transferGaps() == [70...71, 1...1])
    }
  }

  @Test func rowsOfAnEarlierVersionGetTheirNumbers() throws {
    try withStore { store in
      try store.history.writeHistory(run)
      try store.file.database.execute("UPDATE transfers SET number = NULL WHERE number > 120")
      #expect(try !store.reader.numbersTransfers() && store.reader.total(of: .transfers) == 300)
      try store.history.numberTransfers()
      #expect(try store.reader.transfers(downFrom: 300, count: 999) == all)
    }
  }
}
