import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Captures
@testable import Inspect

/// Two books differ in one item of their ledgers. The search must identify that item.
@Suite(.takesTurns) struct LedgerSearchTests {
  private static let usd = Asset("USD")!

  /// A fake node that encodes its answers as a real node does. It copies its ledger only for a query for raw hashes.
  private struct Node: ReplicaSource {
    let label = "node"
    let isStored = false
    private let brief: BookCapture
    private let whole: BookCapture
    private let isLarge: Bool
    private let knowsLedgers: Bool

    init(_ engine: inout MatchingEngine, isLarge: Bool = false, knowsLedgers: Bool = true) {
      brief = BookCapture(BookImage(&engine, levels: []), id: 1, stamp: .zero, finalVector: .zero)
      whole = BookCapture(BookImage(&engine, isRaw: true, levels: []), id: 2, stamp: .zero, finalVector: .zero)
      (self.isLarge, self.knowsLedgers) = (isLarge, knowsLedgers)
    }

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      let query = try ComparisonQuery(bytes: query.bytes)
      var capture = whole
      if case .book(_, .rawIfSmall, _) = query, isLarge { capture = brief }
      if case .ledger(let book) = query {
        guard knowsLedgers else { return .unavailable("it has dropped that book") }
        if book == 1 { capture = brief }
      }
      return try Answer(bytes: await BookSearchTests.Held(label: label, capture: capture).ask(query).bytes)
    }
  }

  private static func deposit(_ number: UInt64, units: UInt128 = 1_000) -> EngineCommand {
    .transfer(Transfer(.deposit, Amount(units: units), usd, account: AccountID(number), id: TransferID(number)))
  }

  private static func book(accounts: UInt64 = 3_000, _ last: EngineCommand? = nil) -> MatchingEngine {
    let funding = Funding(base: Asset("BTC")!, quote: usd)
    var commands = [
      EngineCommand.instrument(Instrument(symbol: Symbol("BTC-USD")!, tick: .one, lot: .one, funding: funding))
    ]
    commands += (1...accounts).map { deposit($0) } + [last ?? .tick]
    return book(of: commands)
  }

  private static func book(of commands: [EngineCommand]) -> MatchingEngine {
    var engine = MatchingEngine()
    var tape = EventTape()
    for (number, command) in zip(UInt64(1)..., commands) {
      engine.apply(command, at: Dot(origin: OriginIndex(0), sequence: number), stamp: Stamp(number), into: &tape)
    }
    return engine
  }

  private static func search(_ one: Node, _ other: Node) async throws -> Divergence {
    try await DivergenceSearch.run(one, other, signatures: Ed25519(seed: [UInt8](repeating: 7, count: 32))!)
  }

  private static func differences(
    _ one: EngineCommand?, _ other: EngineCommand?
  ) async throws -> [Divergence.LedgerDifference] {
    var left = book(accounts: 300, one)
    var right = book(accounts: 300, other)
    let found = try await search(Node(&left, isLarge: true), Node(&right, isLarge: true))
    #expect(found.verdict == .divergent && found.cause == .sameLog && found.book?.other == nil)
    return found.book?.ledger ?? []
  }

  @Test(arguments: [1, 2, 3] as [UInt64]) func aFlippedBalanceIsNamedInFewBytes(seed: UInt64) async throws {
    var sound = Self.book()
    var damaged = Self.book()
    _ = damaged.bookHash()
    let flipped = damaged.flipBalanceBit(seed: seed)
    let flip = try #require(flipped)
    let found = try await Self.search(Node(&sound), Node(&damaged))
    let difference = try #require(found.book?.ledger.first)
    #expect(found.verdict == .divergent && found.book?.ledger.count == 1 && difference.others == 0)
    #expect(difference.items.left == .balance(flip.before) && difference.items.right == .balance(flip.after))
    #expect(found.cost.exchanges <= 20 && found.cost.bytes <= 4_096)

    var rebuilt = BookDifference()
    damaged.compare(0..<damaged.comparedSlots, with: sound, isMirrored: false, &rebuilt)
    sound.compare(0..<sound.comparedSlots, with: damaged, isMirrored: true, &rebuilt)
    #expect(rebuilt.balances == [BalanceDifference(here: flip.after, other: flip.before)] && rebuilt.balancesTotal == 1)
  }

  @Test func aTransferComesBeforeItsEffects() async throws {
    let found = try await Self.differences(Self.deposit(900, units: 5), Self.deposit(900, units: 6))
    #expect(found.map(\.part) == [.transfers, .balances, .supplies])
    guard case .transfer(let number, let record)? = found.first?.items.right else { return #expect(Bool(false)) }
    #expect(number == 300 && record?.transfer.amount == Amount(units: 6))
  }

  @Test func aCancelAfterThatOneSideLacksIsNamed() async throws {
    let found = try await Self.differences(nil, .cancelAfter(CancelAfter(account: AccountID(4), milliseconds: 9)))
    guard case .deadline(let deadline)? = found.first?.items.right else { return #expect(Bool(false)) }
    #expect(found.count == 1 && deadline.account == AccountID(4) && found[0].items.left == nil)
  }

  @Test func anInstrumentsTermsAreNamed() async throws {
    let found = try await Self.differences(
      nil, .change(InstrumentChange(instrument: Dot("0-1")!, makerFee: FeeRate(billionths: 1))))
    guard case .listing(let listing)? = found.first?.items.right else { return #expect(Bool(false)) }
    #expect(found.count == 1 && listing.instrument.funding?.makerFee.billionths == 1)
  }

  @Test func anAccountsTermsAreNamed() async throws {
    let changes = [false, true].map { EngineCommand.account(AccountChange(account: AccountID(7), isFrozen: $0)) }
    let found = try await Self.differences(changes[0], changes[1])
    guard case .account(let account, let terms)? = found.first?.items.right else { return #expect(Bool(false)) }
    #expect(found.count == 1 && account == AccountID(7) && terms.isFrozen)
    #expect(try await Self.differences(.adoptRules(.shares), changes[1]).map(\.part) == [.accounts])
  }

  @Test func aLedgerThatIsNotSentLeavesTheVerdictOpen() async throws {
    var funded = Self.book(accounts: 2)
    let (telling, silent) = (Node(&funded), Node(&funded, knowsLedgers: false))
    #expect(try await Self.search(telling, telling).verdict == .equal)
    #expect(try await Self.search(telling, silent).verdict == .undetermined)
  }

  @Test func aBranchHoldsItsKeysAtEveryDepth() throws {
    let key: UInt64 = 0xFEDC_BA98_7654_3210
    var branch = LedgerBranch(.balances)
    while branch.depth < LedgerBranch.depthMax {
      #expect(branch.contains(key) && !branch.child(branch.child(with: key) ^ 1).contains(key))
      branch = branch.child(branch.child(with: key))
    }
    #expect(branch.prefix == key && branch.contains(key) && branch.child(with: key) == 0)
    #expect(throws: CodecError.self) { try ComparisonQuery(bytes: [24, 1, 2, 17, 0]) }
  }
}
