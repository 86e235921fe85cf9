import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Corruption of the ledger is detected: in memory by the scrubber and the audit, and in a snapshot by the snapshot's
/// reader.
@Suite(.takesTurns) struct LedgerDamageTests {
  private static let dollars = Asset("USD")!

  /// Two full blocks of transfers, over 100 accounts, hashed.
  private static func venue(hasQuotas: Bool = false) -> Venue {
    var venue = Venue()
    if hasQuotas { venue.apply(.adoptRules(.shares)) }
    venue.deposit(0..<130, dollars)
    _ = venue.engine.bookHash()
    return venue
  }

  private static func scrub(_ engine: inout MatchingEngine) -> [BookDamage.Kind] {
    var cursor = ScrubCursor()
    var damages: [BookDamage] = []
    while cursor.passes == 0, damages.isEmpty { engine.scrub(&cursor, unitsMax: 50, &damages) }
    return damages.map(\.kind)
  }

  @Test(arguments: [false, true]) func aFlippedBalanceIsFound(hasQuotas: Bool) {
    var venue = Self.venue(hasQuotas: hasQuotas)
    let hash = venue.engine.bookHash()
    let slot = venue.engine.ledger.find(57, 0)
    let sound = venue.engine.ledger[slot]
    let flips: [(bits: [Int], flip: (inout BalanceSlot, Int) -> Void)] = [
      ([0, 1, 63, 64, 127], { $0.free ^= 1 << $1 }), ([0, 64, 127], { $0.locked ^= 1 << $1 }),
      ([0, 20, 63], { $0.account ^= 1 << $1 }), ([0, 31], { $0.asset ^= 1 << $1 }),
    ]
    for (field, (bits, flip)) in flips.enumerated() {
      for bit in bits {
        flip(&venue.engine.ledger[slot], bit)
        let (kept, recomputed) = (venue.engine.bookHash(), venue.engine.recomputedBookHash())
        let (found, audits) = (Self.scrub(&venue.engine), venue.engine.auditFunds())
        #expect(kept == hash && recomputed != hash && found.first == .balances, "bit \(bit) of field \(field)")
        // Money that has changed its owner still adds up.
        #expect(audits[0].isConserved == (field == 2), "bit \(bit) of field \(field)")
        venue.engine.ledger[slot] = sound
      }
    }
    let found = Self.scrub(&venue.engine)
    #expect(found.isEmpty)
  }

  @Test func everyFlippedBitOfATransferIsFound() {
    var venue = Self.venue()
    let hash = venue.engine.bookHash()
    let (block, bytes) = venue.engine.transfers.position(of: 70)
    for bit in 0..<8 * bytes.count {
      venue.engine.transfers.blocks[block].bytes[bytes.lowerBound + bit / 8] ^= 1 << (bit % 8)
      let (found, recomputed) = (Self.scrub(&venue.engine), venue.engine.recomputedBookHash())
      #expect(found == [.transfers] && recomputed != hash, "bit \(bit)")
      _ = venue.engine.auditFunds()
      venue.engine.transfers.blocks[block].bytes[bytes.lowerBound + bit / 8] ^= 1 << (bit % 8)
    }
    let found = Self.scrub(&venue.engine)
    #expect(found.isEmpty && !bytes.isEmpty)
  }

  @Test func theAuditSeesALockWithoutAnOrder() {
    var venue = Self.venue()
    let slot = venue.engine.ledger.find(57, 0)
    venue.engine.ledger.lock(slot, 1)
    let audits = venue.engine.auditFunds()
    #expect(audits[0].wrongAccounts == 1 && !audits[0].isConserved)
  }

  @Test func anAuditInStepsSeesDamageThatIsGoneBeforeItsStep() {
    var venue = Self.venue()
    let scan = FundsScan()
    let slot = venue.engine.ledger.find(57, 0)
    venue.engine.ledger.lock(slot, 1)
    let damaged = venue.engine.auditFunds()
    while !scan.prepare(for: venue.engine, unitsMax: 7) {}
    venue.engine.beginAudit(scan)
    venue.engine.ledger.lock(slot, 0 &- 1)
    let steps = [10, 1_000, 10].map { venue.engine.continueAudit(scan, unitsMax: $0) }
    #expect(steps == [.inFlight, .complete(damaged), .lost])
  }

  // MARK: Snapshots

  /// The parts of a snapshot of version 3, written by hand from `docs/internals/formats.md`.
  private struct Saved {
    /// Version; stamp 4, origin 0; clock; ids at most; one origin with four entries; no names, no tombstones.
    var head: [UInt8] = [3, 4, 0, 0, 0xC0, 0x84, 0x3D, 1, 4, 0, 0, 0]
    /// Nobody holds B; account 7 holds 100 units of Q.
    var assets: [UInt8] = [2, 1, 66, 0, 1, 81, 1, 7, 100, 0]
    /// Id `d`, from the outside to account 7, 100 units of Q, entry 0-2 at stamp 2, not rejected.
    var transfers: [UInt8] = [1, 1, 100, 0, 1, 7, 100, 0, 1, 81, 0, 2, 2, 0]
    /// Account 7, a millisecond after stamp 4, entry 0-4.
    var deadlines: [UInt8] = [1, 7, 0x84, 0x80, 4, 0, 4]
    /// Entry 0-1 defined X with a tick and a lot of 10^-9.
    var book: [UInt8] = [1, 0, 1, 1, 88, 1, 9, 1, 9]
    /// Trading; funded: B for Q, fees of 1 and 2 billionths, a minimum of 3 units.
    var rules: [UInt8] = [0, 1, 1, 66, 1, 81, 1, 2, 3, 0]
    /// No trade yet; at price 10, order 0-3 of account 7 bids for 6 lots.
    var orders: [UInt8] = [0, 1, 10, 0, 3, 7, 0, 6, 0, 0, 0, 0, 0]

    var bytes: [UInt8] { [head, assets, transfers, deadlines, book, rules, orders].flatMap { $0 } }
  }

  @Test func aSnapshotHasTheDocumentedBytes() throws {
    var venue = Venue()
    venue.stamp = .zero
    let (account, step) = (AccountID(7), try #require(Increment(mantissa: 1, scale: 9)))
    let funding = try Funding(
      base: #require(Asset("B")), quote: #require(Asset("Q")), makerFee: FeeRate(decimal: "0.000000001"),
      takerFee: FeeRate(decimal: "0.000000002"), minNotional: Amount(units: 3))
    venue.apply(.instrument(Instrument(symbol: try #require(Symbol("X")), tick: step, lot: step, funding: funding)))
    let (instrument, id) = (venue.newest, try #require(TransferID("d")))
    venue.apply(.transfer(Transfer(.deposit, Amount(units: 100), funding.quote, account: account, id: id)))
    venue.apply(.order(Order(instrument: instrument, account: account, side: .buy, priceTicks: 10, quantityLots: 6)))
    venue.apply(.cancelAfter(CancelAfter(account: account, milliseconds: 1)))
    let bytes = StateTests.bytes(venue.engine)
    #expect(bytes == Saved().bytes)
    var restored = try StateTests.engine(Saved().bytes)
    let (balances, hash) = (restored.allBalances, restored.bookHash())
    #expect(
      balances == [Balance(account: account, asset: funding.quote, free: Amount(units: 40), locked: Amount(units: 60))])
    #expect(hash.description == "c1bc16182f7a4d35c7431597c0e16842fe620289f8e8ec3a5ce9f51531cd74a2")
  }

  @Test func aSnapshotThatContradictsItselfIsRefused() {
    let damages: [(field: String, (inout Saved) -> Void)] = [
      ("supply", { $0.assets[8] = 101 }), ("supply", { $0.transfers = [0] }),
      ("supply", { $0.transfers.replaceSubrange(13..., with: [1, 21]) }), ("balance", { $0.assets[8] = 0 }),
      ("balance", { $0.assets.replaceSubrange(6..., with: [2, 7, 50, 0, 0, 50, 0]) }),
      ("balance", { $0.assets.replaceSubrange(9..., with: [UInt8](repeating: 0xFF, count: 9) + [1]) }),
      // The order's account does not own what the order locks.
      ("balance", { $0.assets[7] = 8 }), ("balance", { $0.orders[7] = 11 }), ("asset", { $0.assets[2] = 81 }),
      ("asset of a transfer", { $0.transfers[9] = 90 }), ("transfer", { $0.transfers[11] = 5 }),
      ("transfer", { $0.transfers[12] = 5 }),
      ("transfer", { $0.transfers = [2] + $0.transfers[1...] + $0.transfers[1...] }),
      ("cancel-after", { $0.deadlines = [1, 7, 3, 0, 4] }),
      ("cancel-after", { $0.deadlines = [2, 7, 8, 0, 4, 7, 9, 0, 4] }),
      ("cancel-after", { $0.deadlines = [2, 7, 9, 0, 4, 8, 8, 0, 4] }), ("funding", { $0.rules[3] = 81 }),
      ("funding", { $0.rules[3] = 90 }), ("order of a delisted instrument", { $0.rules[0] = 2 }),
      // Version 2 has room for this state.
      ("book version", { ($0.assets, $0.transfers, $0.deadlines, $0.rules) = ([0], [0], [0], [0, 0]) }),
    ]
    for (number, (field, damage)) in damages.enumerated() {
      var saved = Saved()
      damage(&saved)
      let error = #expect(throws: CodecError.self, "damage \(number)") { _ = try StateTests.engine(saved.bytes) }
      guard case .invalid(let found) = error, found.description == field else {
        Issue.record("damage \(number) is refused as \(String(describing: error)), not for its \(field)")
        continue
      }
    }
  }
}
