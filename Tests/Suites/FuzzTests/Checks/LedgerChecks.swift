import OrderBook
import Primitives

/// Fuzz checks for a funded engine. Under any commands, nothing overflows, money is conserved, and the state can be
/// saved and rolled back.
enum LedgerChecks {
  /// Entry 0-1 defines a funded instrument; accounts 0 and 7 get a quarter of the most that there can be.
  private static let opening: [EngineCommand] = {
    let (base, quote) = (Asset("BTC")!, Asset("USD")!)
    let funding = Funding(base: base, quote: quote, takerFee: FeeRate(billionths: 2_000_000)!)
    let step = Increment(mantissa: 1, scale: 2)!
    var commands = [EngineCommand.instrument(Instrument(symbol: Symbol("X")!, tick: step, lot: step, funding: funding))]
    for (account, asset) in [(0, base), (0, quote), (7, base), (7, quote)] as [(UInt64, Asset)] {
      let (amount, id) = (Amount(units: Amount.max.units / 4), TransferID(UInt64(commands.count)))
      commands.append(.transfer(Transfer(.deposit, amount, asset, account: AccountID(account), id: id)))
    }
    return commands
  }()

  /// The engine after the opening and these commands, a quarter of a second apart.
  static func engine(after commands: [EngineCommand]) -> MatchingEngine {
    var engine = MatchingEngine()
    var tape = EventTape()
    for (index, command) in (opening + commands).enumerated() {
      tape.removeAll()
      engine.apply(
        command, at: Dot(origin: OriginIndex(0), sequence: UInt64(index) + 1),
        stamp: Stamp(milliseconds: 1_700_000_000_000 + 250 * UInt64(index)), into: &tape)
    }
    return engine
  }

  static func bytes(of engine: borrowing MatchingEngine) -> [UInt8] {
    var out = PieceWriter(pieceBytes: 4_096)
    engine.write(to: &out)
    return out.finish().flatMap { $0 }
  }

  @Sendable static func commands(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let commands = BatchChecks.decode(commands: input) else { return false }
    var engine = engine(after: commands)
    engine.checkInvariants()
    let (audits, kept, recomputed) = (engine.auditFunds(), engine.bookHash(), engine.recomputedBookHash())
    try expect(audits.allSatisfy { $0.isConserved && $0.supply <= .max }, "money is not conserved: \(audits)")
    try expect(kept == recomputed, "the kept hash is another")
    let isRestored = try SnapshotChecks.part([0] + bytes(of: engine))
    try expect(isRestored, "its own snapshot is refused")
    engine.rollback(to: 0)
    let (undone, empty) = (engine.bookHash(), MatchingEngine().recomputedBookHash())
    try expect(undone == empty, "a rollback leaves something behind")
    return true
  }
}
