import Primitives
import TestSupport
import Testing

@testable import Oracle
@testable import OrderBook

/// The book forgets transfers that are older than the retention, and no others.
@Suite(.takesTurns) struct RetentionTests {
  private static let day: UInt64 = 86_400
  private let usd = Asset("USD")!

  private func venue(retention: UInt64?, deposits: Int = 1) -> Venue {
    var venue = Venue()
    venue.apply(.adoptRules(.version6(StepBudget(slicedSteps: 100, stepsMax: 1_000))))
    if let retention { venue.apply(.rememberTransfers(seconds: retention)) }
    venue.deposit(0..<deposits, usd)
    return venue
  }

  @Test func agreesWithTheOracleThroughRollbacksAndSnapshots() {
    var tally = RoughComparison.Tally()
    var forgotten = 0
    let failure = explore(.retention, seeds: (1...30).inDebugOnly(3), entries: 700) { entries, seed in
      var oracle = Oracle()
      for entry in entries { _ = oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp) }
      forgotten = max(forgotten, oracle.forgottenTransfers)
      return RoughComparison.difference(entries, seed: seed, &tally)
    }
    #expect(failure == nil, "\(failure ?? "")")
    #expect(forgotten > 2 * TransferLog.blockRecords)
  }

  @Test func anIDCountsOnceWithinItsRetentionAndAgainAfterIt() {
    var venue = venue(retention: 60)
    venue.wait(seconds: 60)
    #expect(venue.deposit(0..<1, usd) == 1)
    venue.wait(seconds: 1)
    #expect(venue.deposit(0..<1, usd) == 0)
    #expect(venue.engine.auditFunds().map(\.supply) == [Amount(units: 2)])
    #expect(venue.engine.rememberedTransfers == 1..<2)
  }

  @Test func withoutARetentionNothingIsForgotten() {
    var venue = venue(retention: nil)
    for _ in 0..<400 { venue.wait(seconds: Self.day) }
    #expect(venue.deposit(0..<1, usd) == 1)
    #expect(venue.engine.nextTickStamp(asOf: venue.stamp) == nil)
  }

  @Test func anEarlierVersionRejectsARetention() {
    var venue = Venue()
    #expect(venue.apply(.rememberTransfers(seconds: 60)) == .unsupported)
  }

  @Test(arguments: [false, true]) func aJumpOfTheClockCountsAsADay(isBeforeRetention: Bool) {
    var venue = venue(retention: isBeforeRetention ? nil : 3 * Self.day)
    venue.wait(seconds: 1_000 * Self.day)
    venue.apply(.rememberTransfers(seconds: 3 * Self.day))
    for _ in 0..<2 { venue.wait(seconds: Self.day) }
    #expect(venue.engine.transferCount == 1)
    venue.wait(seconds: 1)
    #expect(venue.engine.transferCount == 0)
  }

  @Test func nothingIsForgottenWhilePayoutsAreLocked() {
    var venue = venue(retention: 60)
    let incident = Incident(since: Stamp(1), evidence: Stamp(2), through: Stamp(3), survivor: OriginIndex(1))
    venue.apply(.lockPayouts(incident))
    venue.wait(seconds: 1_000)
    #expect(venue.deposit(0..<1, usd) == 1)
    venue.apply(.reconcile(incident))
    venue.apply(.tick)
    #expect(venue.engine.transferCount == 0)
  }

  @Test func aForgottenReconciliationStillCounts() {
    var venue = venue(retention: 60)
    let reconciliation = Transfer(reconcilingLossAt: Stamp(5))
    venue.apply(.transfer(reconciliation))
    venue.wait(seconds: 61)
    let isKept = venue.engine.hasForgotten(reconciliation: reconciliation.id)
    #expect(venue.engine.transferCount == 0)
    #expect(isKept)
  }

  @Test func anIdleBookAsksForTicksUntilItsBacklogIsGone() throws {
    var venue = venue(retention: 60, deposits: 1_000)
    var counts: [Int] = []
    while let due = venue.engine.nextTickStamp(asOf: venue.stamp) {
      venue.stamp = due
      venue.apply(.tick)
      counts.append(venue.engine.transferCount)
    }
    #expect(counts == Array(stride(from: 936, to: 0, by: -64)) + [0])
  }

  @Test func forgettingFreesAnAccountsQuota() {
    var venue = venue(retention: 60)
    let payer = AccountID(5)
    venue.apply(
      .transfer(Transfer(.payment(to: AccountID(6)), Amount(units: 9), usd, account: payer, id: TransferID(1))))
    #expect(venue.engine.usage(of: payer).refusedPayments == 1)
    venue.wait(seconds: 61)
    #expect(venue.engine.usage(of: payer) == AccountUsage())
  }

  @Test func memoryAndSnapshotStayLevel() {
    var venue = venue(retention: 2)
    var sizes: [(blocks: Int, bytes: Int)] = []
    for round in 1...40 {
      venue.deposit(round * 100..<round * 100 + 100, usd)
      venue.wait(seconds: 1)
      var out = PieceWriter(pieceBytes: 1 << 20)
      venue.engine.write(to: &out)
      sizes.append((venue.engine.transfers.blocks.count, out.finish().joined().count))
    }
    #expect(sizes.allSatisfy { $0.blocks <= 7 && $0.bytes < 16_000 }, "\(sizes)")
  }

  @Test func aSnapshotInProgressKeepsTheTransfersThatAreForgottenMeanwhile() throws {
    var venue = venue(retention: 60, deposits: 500)
    let hash = venue.engine.bookHash()
    var out = PieceWriter(pieceBytes: 1 << 20)
    var writer = venue.engine.beginWriting(to: &out)
    venue.wait(seconds: 61)
    venue.deposit(500..<520, usd)
    #expect(venue.engine.transferCount == 20)
    venue.engine.continueWriting(&writer, recordsMax: .max, to: &out)
    let restored = try Array(out.finish().joined()).withReader { (reader) throws(CodecError) in
      try MatchingEngine(from: &reader).recomputedBookHash()
    }
    #expect(restored == hash)
  }

  @Test func aSnapshotInProgressCopiesNoTransfer() {
    var venue = venue(retention: nil, deposits: 500)
    var (shared, copied) = (PieceWriter(pieceBytes: 1_000), PieceWriter(pieceBytes: 1_000))
    var writer = venue.engine.beginWriting(to: &shared)
    venue.engine.continueWriting(&writer, recordsMax: .max, to: &shared)
    venue.engine.write(to: &copied)
    #expect(shared.count == copied.count)
    let (pieces, blocks) = (shared.finish(), venue.engine.transfers.savedBlocks)
    #expect(Array(pieces.joined()) == Array(copied.finish().joined()))
    func addresses(_ arrays: [[UInt8]]) -> Set<UnsafeRawPointer?> {
      Set(arrays.map { $0.withUnsafeBytes(\.baseAddress) })
    }
    #expect(addresses(pieces).intersection(addresses(blocks)).count == 8)
  }
}

extension Venue {
  /// Lets time pass, and logs a tick.
  fileprivate mutating func wait(seconds: UInt64) {
    stamp = Stamp(milliseconds: stamp.milliseconds + 1_000 * seconds)
    apply(.tick)
    engine.settle(through: engine.undoMark)
  }
}
