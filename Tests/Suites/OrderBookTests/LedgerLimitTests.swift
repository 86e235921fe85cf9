import Foundation
import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// A full ledger rejects additions with a specific reason, keeps working, and can be restored from its snapshot.
@Suite(.takesTurns) struct LedgerLimitTests {
  private static func definition(_ base: String, _ quote: String) -> EngineCommand {
    let funding = Funding(base: Asset(base)!, quote: Asset(quote)!)
    return .instrument(Instrument(symbol: Symbol("\(base)-\(quote)")!, tick: .one, lot: .one, funding: funding))
  }

  private static func deposit(_ asset: String, id: UInt64) -> EngineCommand {
    .transfer(Transfer(.deposit, Amount(units: 1), Asset(asset)!, account: AccountID(1), id: TransferID(id)))
  }

  private static func expectRestored(_ venue: inout Venue) throws {
    let bytes = StateTests.bytes(venue.engine, pieceBytes: 65_536)
    let count = bytes.count
    #expect(count < Limits.snapshotBytesMax)
    var restored = try StateTests.engine(bytes)
    let hashes = (restored.bookHash(), venue.engine.bookHash())
    #expect(hashes.0 == hashes.1)
  }

  @Test func assets() throws {
    var venue = Venue()
    let rejected = venue.deposit(1..<Limits.assetsMax, nil)
    #expect(rejected == 0)
    let steps: [(EngineCommand, RejectCause?)] = [
      // There is room for one.
      (Self.definition("X", "Y"), .tooManyAssets), (Self.definition("Y", "A1"), nil),
      (Self.definition("X", "A1"), .tooManyAssets), (Self.definition("A1", "A2"), nil),
      (Self.deposit("X", id: 10_001), .tooManyAssets), (Self.deposit("X", id: 10_001), .repeated),
      (Self.deposit("Y", id: 10_002), nil),
    ]
    for (command, expected) in steps {
      let reason = venue.apply(command)
      #expect(reason == expected, "\(command)")
    }
    try Self.expectRestored(&venue)
  }

  @Test func cancelAfters() throws {
    var venue = Venue()
    let rejected = venue.arm(0..<Limits.cancelAftersMax)
    #expect(rejected == 0)
    let steps: [(account: UInt64, milliseconds: UInt64, RejectCause?)] = [
      (100_000, 5_000, .tooManyCancelAfters), (100_000, 0, nil), (7, 5_000, nil), (7, 0, nil), (100_000, 5_000, nil),
      (7, 5_000, .tooManyCancelAfters),
    ]
    for (account, milliseconds, expected) in steps {
      let reason = venue.apply(.cancelAfter(CancelAfter(account: AccountID(account), milliseconds: milliseconds)))
      #expect(reason == expected, "account \(account), \(milliseconds) ms")
    }
    try Self.expectRestored(&venue)
    venue.stamp = Stamp(milliseconds: venue.stamp.milliseconds + 61_000)
    venue.apply(.tick)
    let left = venue.engine.allDeadlines
    #expect(left.isEmpty)
  }

  /// The greatest stamp stands for "never", so a deadline stays below it.
  @Test func aDeadlineAtTheEndOfTime() throws {
    var venue = Venue()
    venue.stamp = Stamp(.max - 10)
    let rejected = venue.arm(1..<2)
    let deadlines = venue.engine.allDeadlines
    #expect(rejected == 0 && deadlines.map(\.stamp) == [Stamp(.max - 1)])
    try Self.expectRestored(&venue)
  }

  @Test func rules5GiveFurtherIDsOnlyToLetMoneyOut() {
    var venue = Venue()
    let transfers =
      [.payment(to: .fees), .deposit, .withdrawal].map { Venue.longTransfer($0, 1) } + [Transfer(reconciling: .zero)]
    for (rules, millions) in [(BookRules.shares, [5, 6, 6, 6]), (.budgets(.standard), [5, 6, 7, 7])] {
      venue.apply(.adoptRules(rules))
      let limits = transfers.map { venue.engine.idsMax(for: $0) }
      #expect(limits == millions.map { $0 * 1_000_000 })
    }
  }

  /// Every field has its longest form, and each payment and deposit opens a balance.
  @Test func theLongestTransfersFitASnapshot() {
    func bytes(_ kind: Transfer.Kind) -> Int {
      var transfer = Venue.longTransfer(kind, 1)
      transfer.amount = Amount(units: .max)
      let entry = Dot(origin: OriginIndex(UInt32(Limits.originsMax - 1)), sequence: 1 << 48)
      var writer = ByteWriter()
      TransferRecord(transfer, entry: entry, stamp: Stamp(.max), rejection: .frozen).write(to: &writer)
      if kind != .withdrawal {
        writer.writeVarint(UInt64.max)
        writer.writeQuantity(.max >> 1)
      }
      return writer.count
    }
    let total =
      Limits.transfersForPaymentsMax * bytes(.payment(to: .fees))
      + (Limits.transfersMax - Limits.transfersForPaymentsMax) * bytes(.deposit)
      + (Limits.transfersForWithdrawalsMax - Limits.transfersMax) * bytes(.withdrawal)
    #expect(total < Limits.snapshotBytesMax)
  }

  /// Seven million transfers and their snapshot take gigabytes, so only `RIALTO_LONG=1` runs them.
  @Test(.enabled(if: ProcessInfo.processInfo.environment["RIALTO_LONG"] != nil, "runs with RIALTO_LONG=1"))
  func transfers() throws {
    var venue = Venue()
    let first = EngineCommand.transfer(Venue.longTransfer(.deposit, 0))
    venue.apply(.adoptRules(.shares))
    venue.apply(first)
    var ends = [.payment(to: .fees), .deposit, .withdrawal].map { venue.exhaust($0) }
    venue.apply(.adoptRules(.budgets(.standard)))
    ends += [.payment(to: .fees), .deposit, .withdrawal].map { venue.exhaust($0) }
    #expect(ends.allSatisfy { $0.0 == .tooManyTransfers })
    #expect(ends.map(\.1) == [5, 6, 6, 6, 6, 7].map { $0 * 1_000_000 })
    let again = venue.apply(first)
    #expect(again == .repeated)
    try Self.expectRestored(&venue)
  }
}
