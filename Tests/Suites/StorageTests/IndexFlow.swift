import EventLog
import OrderBook
import Primitives
import Testing

@testable import Storage

/// Random orders of a few accounts in two instruments, with their outcomes from a real engine. Client order ids are
/// reused often.
struct IndexFlow: ~Copyable {
  static let instruments = [1, 2].map { Dot(origin: OriginIndex(0), sequence: $0) }

  private var engine = MatchingEngine()
  private var generator: SeededGenerator
  private var sequences: [UInt64] = [0, 0, 0]
  private var milliseconds: UInt64 = 1_700_000_000_000
  private var placed: [(dot: Dot, order: Order)] = []

  init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

  var stamp: Stamp { Stamp(milliseconds: milliseconds) }

  func seed(_ counts: HistoryCounts) -> HistorySeed {
    let bases = sequences.map { LogBase(head: Head(sequence: $0, hash: .zero), stamp: stamp) }
    return HistorySeed(bases: bases, counts: counts, book: engine)
  }

  mutating func run(_ entries: Int) -> AppliedRun {
    var run = AppliedRun()
    if sequences[0] == 0 {
      for name in ["A-B", "C-D"] { apply(.instrument(Instrument(symbol: Symbol(name)!)), at: 0, &run) }
    }
    for _ in 0..<entries { apply(command(), at: min(2, Int(generator.below(6))), &run) }
    return run
  }

  mutating func tick() -> AppliedRun {
    var run = AppliedRun()
    apply(.tick, at: 0, &run)
    return run
  }

  private mutating func apply(_ command: EngineCommand, at origin: Int, _ run: inout AppliedRun) {
    sequences[origin] += 1
    milliseconds += generator.below(20_000) + 1
    let dot = Dot(origin: OriginIndex(UInt32(origin)), sequence: sequences[origin])
    if case .order(let order) = command { placed.append((dot, order)) }
    var tape = EventTape()
    engine.apply(command, at: dot, stamp: stamp, into: &tape)
    run.append(
      dot: dot, entry: Entry(stamp: stamp, payload: .command(command)), events: tape.run(from: 0, to: tape.end))
  }

  private mutating func command() -> EngineCommand {
    if generator.chance(1, of: 4), let (dot, order) = placed.suffix(30).randomElement(using: &generator) {
      return generator.chance(1, of: 2) ? .order(order) : .cancel(Cancel(account: order.account, target: .dot(dot)))
    }
    let name = generator.below(20)
    let ids: [ClientOrderID] = [
      .none, ClientOrderID(name), ClientOrderID(.max - name),
      ClientOrderID(String(repeating: "x", count: 17 + Int(name)))!,
    ]
    var order = Order(
      instrument: Self.instruments[generator.chance(1, of: 5) ? 1 : 0],
      account: AccountID(generator.chance(1, of: 2) ? .max : generator.below(4)),
      side: generator.chance(1, of: 2) ? .buy : .sell, priceTicks: 100 + Int64(generator.below(10)),
      quantityLots: Int64(generator.below(9)), clientOrderID: ids[Int(generator.below(4))])
    if generator.chance(1, of: 12) {
      order.firstDot = Dot(origin: OriginIndex(7), sequence: generator.below(9_000) + 1)
    }
    return .order(order)
  }
}

extension IndexSizes {
  static let tiny = IndexSizes(chunk: 70, block: 16, stepRows: 25)
}

extension StoreReader {
  /// Asks random queries about accounts, and compares the answers with a scan of all rows.
  func checkAccountReads(_ generator: inout SeededGenerator, _ note: Comment, queries: Int = 5) throws {
    let all = try orders("NOT INDEXED ORDER BY dot LIMIT ?1", max: .max)
    let trades = try ownedFills(after: 0, count: .max)
    func number(_ state: OrderState) -> UInt64 { state.name.sequence << 16 | UInt64(state.name.origin.value) }
    for _ in 0..<queries {
      guard let one = all.randomElement(using: &generator), let other = all.randomElement(using: &generator) else {
        return
      }
      let (account, instrument) = (one.order.account, one.order.instrument)
      let (count, fromEnd) = ([1, 3, 20, .max][Int(generator.below(4))], generator.chance(1, of: 2))
      let (byNumber, isNarrow) = (generator.chance(1, of: 2), generator.chance(1, of: 2))
      func page<Row>(_ rows: [Row]) -> [Row] { Array(fromEnd ? rows.suffix(count) : rows.prefix(count)) }
      func rank(_ state: OrderState) -> (UInt64, Int64) {
        (byNumber ? number(state) : state.stamp.value, state.dot.stored)
      }
      let own = all.filter { $0.order.account == account }
      let stamps = isNarrow ? min(one.stamp, other.stamp)...max(one.stamp, other.stamp) : Stamp.zero...Stamp(.max)
      let first = generator.chance(1, of: 2) ? number(other) : 0
      let meant = own.filter { $0.order.instrument == instrument && $0.rejectCause != .repeated }
        .filter { stamps.contains($0.stamp) && number($0) >= first }.sorted { rank($0) < rank($1) }
      let found = try orders(
        of: account, in: instrument, stamps, from: first, byNumber: byNumber, count: count, fromEnd: fromEnd)
      try #require(found.map(\.dot) == page(meant).map(\.dot), note)

      let start = generator.below(counts().fills + 1)
      let numbers = isNarrow ? start...start + 40 : 1...UInt64.max
      let traded = trades.filter { $0.maker.account == account || $0.taker.account == account }
        .filter { $0.fill.instrument == instrument && numbers.contains($0.fill.number) }
      let filled = try fills(of: account, in: instrument, numbers, count: count, fromEnd: fromEnd)
      try #require(filled.map(\.fill.number) == page(traded).map(\.fill.number), note)

      for id in [one.order.clientOrderID, other.order.clientOrderID] where !id.isNone {
        let best = own.filter { $0.order.clientOrderID == id }.min {
          ($0.namesakeRank, $1.stamp, $1.dot.stored) < ($1.namesakeRank, $0.stamp, $0.dot.stored)
        }
        try #require(try order(account: account, clientOrderID: id) == best, note)
      }
    }
  }

  var answersFromChunks: Bool {
    get throws { try indexedOrders(of: AccountID(1), named: ClientOrderID(1)) != nil && !isIndexDamaged() }
  }
}
