import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Captures
@testable import Inspect

/// Two books have the same history, but one has a flipped bit. The search must identify the affected order, or the
/// level's sum.
@Suite(.takesTurns) struct BookSearchTests {
  private static let key = Ed25519(seed: [UInt8](repeating: 7, count: 32))!
  private static let instrument = Dot(origin: OriginIndex(0), sequence: 1)

  /// A fake running node that has this book, and has no answers about its log or its history tables.
  struct Held: ReplicaSource {
    var label: String
    var isStored = false
    var capture: BookCapture?

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      switch query {
      case .overview:
        .overview(
          Overview(
            name: label, node: NodeID(.zero), cluster: .zero, isRunning: true, view: 1, members: 2, finalStamp: .zero,
            finalEntries: 0, finalVector: .zero, checkpoint: nil, attestedByMajority: 0, logBegins: .zero, fills: 0,
            snapshots: [], tables: OrderKey(stamp: .zero, origin: OriginIndex(0)), health: ""))
      case .fork: .fork(nil)
      case .book: capture.map { .book($0.summary) } ?? .unavailable("no book is held")
      default: capture?.answer(query) ?? .unavailable("not told")
      }
    }
  }

  /// A fake node that repairs its book after the first query for it.
  private actor Mended: ReplicaSource {
    nonisolated let label = "n2"
    nonisolated let isStored = false
    private let damaged: Held
    private let sound: Held
    private var books = 0

    init(_ damaged: Held, _ sound: Held) {
      self.damaged = damaged
      self.sound = sound
    }

    func ask(_ query: ComparisonQuery) async throws -> Answer {
      if case .book = query { books += 1 }
      return try await (books > 1 ? sound : damaged).ask(query)
    }
  }

  /// Orders on some levels of either side; every second level has two.
  private static func book() -> MatchingEngine {
    var engine = MatchingEngine()
    var tape = EventTape()
    engine.apply(.instrument(Instrument(symbol: Symbol("BTC-USD")!)), at: instrument, stamp: Stamp(1), into: &tape)
    for number in 2...40 as ClosedRange<UInt64> {
      let isBuy = number % 2 == 0
      let order = Order(
        instrument: instrument, account: AccountID(1), side: isBuy ? .buy : .sell,
        priceTicks: isBuy ? 100 - Int64(number / 3) : 101 + Int64(number / 3), quantityLots: 5 + Int64(number))
      engine.apply(.order(order), at: Dot(origin: OriginIndex(0), sequence: number), stamp: Stamp(number), into: &tape)
    }
    return engine
  }

  private static func held(_ label: String, _ engine: inout MatchingEngine) -> Held {
    Held(
      label: label,
      capture: BookCapture(BookImage(&engine, isRaw: true), id: 1, stamp: Stamp(40), finalVector: .zero))
  }

  private static func search(_ one: Held, _ other: any ReplicaSource) async throws -> Divergence {
    try await DivergenceSearch.run(one, other, signatures: key)
  }

  @Test func everyFlippedBitIsNamed() async throws {
    var fields: Set<BookFlip.Field> = []
    for seed in 1...40 as ClosedRange<UInt64> {
      var sound = Self.book()
      var damaged = Self.book()
      let flipped = damaged.flipBit(seed: seed)
      let flip = try #require(flipped)
      fields.insert(flip.field)
      let found = try await Self.search(Self.held("n1", &sound), Self.held("n2", &damaged))
      #expect(found.verdict == .divergent && found.cause == .sameLog, "\(flip)")
      #expect(found.book?.level?.priceTicks == flip.priceTicks, "\(flip)")
      guard flip.field == .sum else {
        #expect(found.order == flip.order, "\(flip)")
        continue
      }
      let levels = try #require(found.book?.levels)
      #expect(levels.left?.sumLots == UInt128(flip.before) && levels.right?.sumLots == UInt128(flip.after))
      #expect(found.culprit == .right && found.order == nil)
      #expect(found.remarks.contains { $0.contains("the sum or count that n2 keeps for them is wrong") })
    }
    #expect(fields == Set(BookFlip.Field.allCases))
  }

  @Test func equalBooksAreEqual() async throws {
    var one = Self.book()
    var other = Self.book()
    let found = try await Self.search(Self.held("n1", &one), Self.held("n2", &other))
    #expect(found.verdict == .equal && found.cause == nil && found.remarks.isEmpty)
  }

  /// The node is done with it before its orders are asked for: there is none left to name.
  @Test func aBookThatWasPutRightMeanwhileIsEqual() async throws {
    var sound = Self.book()
    var damaged = Self.book()
    _ = damaged.flipBit(seed: 1)
    let mended = Mended(Self.held("n2", &damaged), Self.held("n2", &sound))
    let found = try await Self.search(Self.held("n1", &sound), mended)
    #expect(found.verdict == .equal && found.cause == nil && found.book == nil)
    #expect(found.remarks.contains { $0.contains("are equal now") })
  }

  /// That nothing else differs does not make them equal.
  @Test func booksThatCannotBeComparedAreNotEqual() async throws {
    var one = Self.book()
    let found = try await Self.search(Self.held("n1", &one), Held(label: "n2"))
    #expect(found.verdict == .undetermined && found.cause == nil)
    #expect(found.remarks.contains { $0.contains("books cannot be compared") })
  }
}
