import EventLog
import Foundation
import Membership
import Primitives
import TestSupport
import Testing

@testable import Captures
@testable import Inspect
@testable import OrderBook
@testable import Replica

/// A flipped bit in any field of the state is detected, identified and repaired.
@Suite(.takesTurns) struct StateDamageTests {
  /// The digest covers the names of 0.7.0, which its nodes send to `rialto diff`.
  @Test func fieldsKeepTheirReleasedNames() {
    let names = (0...ItemField.version7Since.rawValue).compactMap { ItemField(rawValue: $0)?.name }
    #expect(names.joined().utf8.reduce(UInt32(0)) { $0 &* 31 &+ UInt32($1) } == 2_667_659_225)
  }

  @Test func everyStoredFieldHasACase() throws {
    let unmatched = try StateCensus.stateFields().symmetricDifference(FieldDamage.all.map(\.field))
    #expect(unmatched.isEmpty, "give each a `FieldDamage`, or say in `StateCensus` why it is no state")
    #expect(StateParts.all.map { "\($0)" }.sorted() == StateParts.saved.map { "\($0)" }.sorted())
  }

  @Test func theSelfCheckFindsItAndDiffNamesIt() async throws {
    var sound = FullState.engine()
    let expected = Source(&sound)
    try #require(Self.findings(&sound).isEmpty)
    for damage in FieldDamage.all {
      var engine = FullState.engine()
      _ = engine.bookHash()
      damage.apply(&engine)
      #expect(!Self.findings(&engine).isEmpty, "the self-check misses \(damage)")
      let found = try await DivergenceSearch.run(expected, Source(&engine), signatures: Self.key)
      #expect(found.book.map { Self.namesItem($0, bothSides: !damage.isKey) } == true, "diff misses \(damage)")
    }
  }

  /// An only member has no peer whose hash would differ.
  @Test(arguments: ["BalanceSlot.free", "BalanceSlot.locked", "TradingTerms.quantityStepLots"])
  func aChangeDoesNotHideIt(field: String) throws {
    var engine = FullState.engine()
    try #require(FieldDamage.all.first { $0.description == field }).apply(&engine)
    engine.remove(engine.orders(of: FullState.Owner.plain.id)[0].dot)
    _ = engine.bookHash()
    #expect(!Self.findings(&engine).isEmpty)
  }

  /// Otherwise a repeated order could trade twice before a checkpoint shows it.
  @Test func theSelfCheckFindsDamagedLookupsOfNames() {
    let trader = FullState.Owner.trader.rawValue
    let damages: [(inout MatchingEngine) -> Void] = [
      { $0.ids.table.remove(at: $0.ids.find(trader, ClientOrderID("new-5")!).cell) }, { $0.ids.$dotNames.raw ^= 1 },
      { $0.ids.owners[$0.ids.owners.find(trader)].$count.raw ^= 1 },
      { $0.lists.records[$0.tombstones.oldest].chainBack ^= 1 },
    ]
    for (index, damage) in damages.enumerated() {
      var engine = FullState.engine()
      damage(&engine)
      #expect(!Self.findings(&engine).isEmpty, "damage \(index)")
    }
  }

  @Test func theRepairRestoresIt() throws {
    let cluster = try VirtualCluster(
      nodes: 3, seed: 1, scrubMicroseconds: 20_000, stepBudget: FullState.budget)
    let (healthy, victim) = (cluster.nodes[0], cluster.nodes[2])
    func apply(_ commands: [EngineCommand]) -> Dot {
      cluster.submit(commands, to: 0)
      #expect(cluster.settle() && healthy.refused.isEmpty)
      return healthy.accepted.last?.dot ?? .none
    }
    cluster.run(milliseconds: 2_000)
    _ = apply(FullState.incidents)
    let state = FullState(milliseconds: cluster.now(healthy).wallMilliseconds, apply: apply)
    for (number, damage) in zip(UInt64(1)..., FieldDamage.all) {
      try #require(cluster.rest())
      if damage.field.hasPrefix("PendingEntry.") {
        _ = apply([damage.description.contains("replacement") ? state.pendingReplacement : state.pendingOrder])
      }
      _ = victim.replica.bookHash()
      damage.apply(&victim.replica.orderedLog.engine)
      for _ in 0..<500 where victim.replica.findings[number]?.state != .repaired { cluster.run(milliseconds: 10) }
      let finding = try #require(victim.replica.findings[number], "\(damage)")
      try #require(
        finding.cause == .bookDamage && finding.state == .repaired && cluster.settle(), "\(damage): \(finding)")
      let books = [healthy, victim].map { $0.replica.withFinalBook { ($0.savedBytes, Self.findings(&$0)) } }
      #expect(books[0] == books[1], "\(damage)")
    }
    #expect(healthy.replica.findings.total == 0)
  }

  /// The order would not have rested anyway, and the bit flips back: only its outcome differs.
  @Test func aCheckpointCoversARejection() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1, scrubMicroseconds: 0)
    cluster.run(milliseconds: 2_000)
    let (instrument, victim) = (cluster.defineInstrument(), cluster.nodes[2])
    try #require(cluster.rest())
    let order = Order(
      instrument: instrument, account: AccountID(1), side: .buy, type: .market, priceTicks: 0, quantityLots: 8)
    withUnsafeMutableBytes(of: &victim.replica.orderedLog.engine.bounds) {
      $0.storeBytes(of: 1, toByteOffset: 8, as: Int64.self)
    }
    cluster.submit([.order(order)], to: 0)
    try #require(cluster.settle())
    victim.replica.orderedLog.engine.bounds = Bounds()
    try #require(victim.replica.bookHash() == cluster.nodes[0].replica.bookHash())
    cluster.run(milliseconds: 5_000)
    let findings = victim.replica.findings.findings.map { "\($0.cause) \($0.state)" }
    #expect(findings == ["contradicted repaired"])
  }

  /// Two stops of different distances swap their extremes.
  @Test func theHashSaysWhichStopHasWhichExtreme() {
    var engine = FullState.engine()
    let before = engine.recomputedBookHash()
    var terms: [UInt32] = []
    engine.forEachOrder(in: .trailingSells, of: 0) { terms.append(engine.orders[$0].terms) }
    let groups = terms.map { engine.orders.terms[$0].group }
    (engine.orders.terms[terms[1]].group, engine.orders.terms[terms[3]].group) = (groups[3], groups[1])
    let after = engine.recomputedBookHash()
    #expect(after != before)
  }

  @Test func injectedFlipsReachEveryPart() {
    var parts: Set<String> = []
    for seed in 0..<UInt64(8) {
      for kind in StateFlip.allCases + [nil] {
        var engine = FullState.engine()
        _ = engine.bookHash()
        let done = kind.map { engine.flip($0, seed: seed) } ?? engine.flipBalanceBit(seed: seed)?.description
        let damaged = StateParts.all.filter { part in
          var scrub = Scrub(cursor: ScrubCursor(), left: .max, damages: [])
          _ = part.check(&engine, &scrub)
          return !scrub.damages.isEmpty
        }
        #expect(done != nil && !damaged.isEmpty, "\(String(describing: kind)), seed \(seed)")
        parts.formUnion(damaged.map { "\($0)" })
      }
    }
    #expect(parts.count == StateParts.all.count)
  }

  /// `RIALTO_REGENERATE=1` writes the file again.
  @Test func snapshotsAndHashesAreTheGoldenOnes() throws {
    var text =
      "# Golden vectors of saved books with every kind of state. Written by StateDamageTests, read by decode.py.\n"
    let books: KeyValuePairs<String, BookRules> = [
      "rules 5": .budgets(FullState.budget), "rules 4": .shares, "rules 5, incidents": .budgets(FullState.budget),
      "rules 6": .version6(FullState.budget), "rules 7": .version7(FullState.budget),
      "rules 8": .version8(FullState.budget),
    ]
    for (name, rules) in books {
      var engine = FullState.engine(rules: rules, withIncidents: name.hasSuffix("incidents"))
      let digits = engine.savedBytes.map { String(format: "%02x", $0) }
      let lines = stride(from: 0, to: digits.count, by: 56).map { digits[$0...].prefix(56).joined() }
      text += "\nsaved \(name)\nbytes\n  \(lines.joined(separator: "\n  "))\nhash \(engine.bookHash())\n"
    }
    let file = Repository.fixture("Golden/books.txt")
    if ProcessInfo.processInfo.environment["RIALTO_REGENERATE"] != nil { try Data(text.utf8).write(to: file) }
    #expect(try String(contentsOf: file, encoding: .utf8) == text)
  }

  // MARK: Helpers

  private static let key = Ed25519(seed: [UInt8](repeating: 7, count: 32))!

  /// One pass in small slices.
  private static func findings(_ engine: inout MatchingEngine) -> [BookDamage] {
    var (cursor, damages) = (ScrubCursor(), [BookDamage]())
    while cursor.passes == 0, damages.isEmpty { engine.scrub(&cursor, unitsMax: 7, &damages) }
    return damages
  }

  private static func namesItem(_ book: Divergence.BookDifference, bothSides: Bool) -> Bool {
    func differs(_ pair: Divergence.Pair<some Equatable>) -> Bool {
      pair.left != pair.right && (!bothSides || pair.left != nil && pair.right != nil)
    }
    return differs(book.levels) || (book.ledger + book.state).contains { differs($0.items) }
  }

  /// A fake running node with this book. It encodes its answers as a real node does.
  private struct Source: ReplicaSource {
    let label = "node"
    let isStored = false
    let capture: BookCapture

    init(_ engine: inout MatchingEngine) {
      capture = BookCapture(BookImage(&engine, isRaw: true), id: 1, stamp: .zero, finalVector: .zero)
    }

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      switch query {
      case .overview:
        .overview(
          Overview(
            name: label, node: NodeID(.zero), cluster: .zero, isRunning: true, view: 1, members: 2, finalStamp: .zero,
            finalEntries: 0, finalVector: .zero, checkpoint: nil, attestedByMajority: 0, logBegins: .zero, fills: 0,
            snapshots: [], tables: .zero, health: ""))
      case .fork: .fork(nil)
      case .book: .book(capture.summary)
      default: try Answer(bytes: capture.answer(query).bytes)
      }
    }
  }
}
