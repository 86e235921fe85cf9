import Foundation
import OrderBook
import Primitives
import Testing

@testable import BookHarness

/// A full ledger refuses more by name, keeps working, and comes back from its snapshot.
@Suite struct LedgerLimitTests {
  private static func definition(_ base: String, _ quote: String) -> EngineCommand {
    let funding = Funding(base: Asset(base)!, quote: Asset(quote)!)
    return .instrument(Instrument(symbol: Symbol("\(base)-\(quote)")!, tick: .one, lot: .one, funding: funding))
  }

  private static func deposit(_ asset: String, id: UInt64) -> EngineCommand {
    .transfer(Transfer(.deposit, Amount(units: 1), Asset(asset)!, account: AccountID(1), id: TransferID(id)))
  }

  private static func expectRestored(_ venue: inout Venue) throws {
    var restored = try StateTests.engine(StateTests.bytes(venue.engine, pieceBytes: 65_536))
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

  /// Six million transfers take seconds and 400 MB, so only `RIALTO_LONG=1` runs them.
  @Test(.enabled(if: ProcessInfo.processInfo.environment["RIALTO_LONG"] != nil, "runs with RIALTO_LONG=1"))
  func transfers() {
    var venue = Venue()
    var rejected = venue.deposit(1..<Limits.transfersForPaymentsMax, Asset("USD"))
    // Payments end first, which leaves ids for withdrawals.
    let payments = [UInt64(1), 2].map {
      Transfer(.payment(to: .fees), Amount(units: 1), Asset("USD")!, account: AccountID(1), id: TransferID($0))
    }
    let paid = payments.map { venue.apply(.transfer($0)) }
    #expect(paid == [nil, .tooManyTransfers])
    rejected += venue.deposit(Limits.transfersForPaymentsMax..<Limits.transfersMax, Asset("USD"))
    let beyond = venue.apply(Self.deposit("USD", id: 1 << 40))
    let again = venue.apply(Self.deposit("USD", id: 1))
    let count = venue.engine.transferCount
    #expect(rejected == 0 && beyond == .tooManyTransfers && again == .repeated && count == Limits.transfersMax)
  }
}
