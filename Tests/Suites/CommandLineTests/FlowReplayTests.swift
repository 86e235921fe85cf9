import Flow
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import CommandSupport
@testable import Workloads

/// Replaying flow operations that have no direct equivalent in the book, such as partial cancels.
@Suite("Replay: partial cancels and ids that are used again", .takesTurns)
struct FlowReplayTests {
  private struct Result {
    var trades = ""
    var book = ""
    var counts = ReplayCounts()
    var notes: [String] = []
  }

  private func run(_ operations: ContiguousArray<FlowOperation>, reusesIDs: Bool = false) throws -> Result {
    var trades: [UInt8] = []
    var replay = Replay(reusesIDs: reusesIDs)
    try replay.run(operations, trades: { trades += $0 })
    return Result(
      trades: String(decoding: trades.drop { $0 != 10 }.dropFirst(), as: UTF8.self),
      book: String(decoding: replay.bookCSV().drop { $0 != 10 }.dropFirst(), as: UTF8.self), counts: replay.counts,
      notes: replay.rejections.notes(reusesIDs: reusesIDs))
  }

  private func replay(_ rows: String, reusesIDs: Bool = false) throws -> Result {
    try run(try FlowFile.parse(Array(("op,id,side,price,qty\n" + rows).utf8)), reusesIDs: reusesIDs)
  }

  @Test("a partial cancel takes from what is open and keeps the place, whatever happened to the order before")
  func partialCancel() throws {
    let result = try replay(
      """
      L,1,B,100,10
      L,2,B,100,10
      M,3,S,,4
      P,1,,,3
      M,4,S,,4
      R,2,,101,20
      M,5,S,,5
      P,2,,,6
      M,6,S,,10
      L,7,S,200,5
      P,7,,,5
      P,7,,,1
      P,8,,,1
      L,9,S,200,5
      P,9,,,0
      """)
    // Of 10, 4 traded and 3 were cancelled: 3 are left, before order 2. Of its 20, 5 traded and 6 were cancelled.
    #expect(result.trades == "1,3,100,4\n1,4,100,3\n2,4,100,1\n2,5,101,5\n2,6,101,9\n")
    #expect(result.book == "S,200,1,5\n")
    #expect(result.counts.cancelled[.requested] == 1)
    #expect(result.counts.rejected[.notOpen] == 1 && result.counts.rejected[.unknownOrder] == 1)
    #expect(result.counts.rejected[.invalidQuantity] == 1)
    #expect(result.notes == ["16: quantity 0 is out of range: a quantity is 1 to 4611686018427387904 lots"])
  }

  private static let reused = """
    L,1,B,100,10
    L,1,B,100,10
    C,1,,,
    L,1,B,101,5
    M,2,S,,2
    L,1,B,99,5
    C,1,,,
    L,1,S,102,1
    M,2,B,,1
    """

  @Test("an id stands for one order, unless it may be used again once that one has ended")
  func reusedIDs() throws {
    let strict = try replay(Self.reused)
    #expect(strict.trades.isEmpty && strict.counts.accepted == 2)
    #expect(
      strict.notes == [
        "5: id 1 is taken by another order: an id stands for one order, for 10 minutes; --reuse-ids lets it be used "
          + "again once its order has ended",
        "3: the same order was placed before, with id 1: an id stands for one order, for 10 minutes; --reuse-ids lets "
          + "it be used again once its order has ended",
      ])
    let lenient = try replay(Self.reused, reusesIDs: true)
    #expect(lenient.trades == "1,2,101,2\n1,2,102,1\n")
    #expect(lenient.counts.rejected.total == 2 && lenient.book.isEmpty)
    #expect(lenient.notes.first == "7: id 1 is taken by an order that is still open")
  }

  @Test("what a cluster is sent gives the same book without any of it")
  func resolved() throws {
    let rows = "op,id,side,price,qty\n" + Self.reused + "\nL,3,B,90,10\nM,4,S,,3\nP,3,,,2\nP,5,,,2\n"
    let operations = try FlowFile.parse(Array(rows.utf8))
    let resolved = try Replay.resolved(operations, reusesIDs: true, account: AccountID(1))
    #expect(resolved.count == operations.count && resolved.map(\.line) == operations.map(\.line))
    let direct = try run(operations, reusesIDs: true)
    let sent = try run(resolved)
    #expect(sent.book == direct.book && sent.book == "B,90,1,5\n")
    #expect(sent.counts.tradedLots == direct.counts.tradedLots && sent.counts.rejected == direct.counts.rejected)
  }

  @Test("on a cluster that has orders, each order gets an id that nobody has, and its cancels go with it")
  func idsOfOneRun() throws {
    let rows = "op,id,side,price,qty\nC,2\nL,1,B,50,5\nC,1\nL,1,B,51,5\nC,1\n"
    let operations = try FlowFile.parse(Array(rows.utf8))
    var known: Set<UInt64> = []
    for run: UInt64 in 1...3 {
      let ids = try Replay.resolved(operations, reusesIDs: true, account: AccountID(1), run: run).map(\.id)
      // Order 2 is not in the file: it is the cluster's.
      #expect(ids[0] == 2 && ids[1] == ids[2] && ids[3] == ids[4])
      #expect(known.insert(ids[1]).inserted && known.insert(ids[3]).inserted)
    }
    #expect(known.allSatisfy { $0 >= SpareIDs.first && $0 <= UInt64(FlowFile.integerMax) })
  }

  @Test("a cancel of an order that was rejected finds no other one")
  func cancelOfARejectedOrder() throws {
    let rows = "op,id,side,price,qty\nL,1,B,0,5\nC,1\n"
    let operations = try FlowFile.parse(Array(rows.utf8))
    let ids = try Replay.resolved(operations, reusesIDs: true, account: AccountID(1), run: 1).map(\.id)
    #expect(ids[0] == ids[1] && ids[0] != 1)
  }

  // MARK: LOBSTER

  /// A market that records its events in LOBSTER's format.
  private struct Exchange: ~Copyable {
    var engine = MatchingEngine()
    var tape = EventTape()
    var messages: [String] = []
    var open: [UInt64] = []
    var sequence: UInt64 = 1
    let instrument = Dot(origin: OriginIndex(0), sequence: 1)

    mutating func define() throws {
      let symbol = try #require(Symbol("TEST"))
      engine.apply(.instrument(Instrument(symbol: symbol)), at: instrument, stamp: Stamp(1 << 40), into: &tape)
    }

    mutating func apply(_ command: EngineCommand) {
      sequence += 1
      let start = tape.end
      let dot = Dot(origin: OriginIndex(0), sequence: sequence)
      engine.apply(command, at: dot, stamp: Stamp(1 << 40 + sequence), into: &tape)
      for event in tape.run(from: start, to: tape.end) {
        switch event {
        case .rested(let order, let lots): note(1, order, lots)
        case .filled(let fill): note(4, fill.maker, fill.quantityLots, fill.priceTicks)
        case .cancelled(let order, .requested, let lots): note(3, order, lots)
        case .amended(let order, _, _, _, let reduced): note(2, order, reduced)
        default: break
        }
      }
    }

    private var terms: [UInt64: (side: Int, price: Int64)] = [:]

    mutating func place(_ side: Side, _ price: Int64, _ lots: Int64) {
      terms[sequence + 1] = (side == .buy ? 1 : -1, price)
      apply(
        .order(
          Order(
            instrument: instrument, account: AccountID(1), side: side, type: .limit, timeInForce: .goodTillCancel,
            priceTicks: price, quantityLots: lots)))
      open.append(sequence)
    }

    private mutating func note(_ type: Int, _ order: Dot, _ lots: Int64, _ price: Int64? = nil) {
      guard let own = terms[order.sequence] else { return }
      messages.append("34200.\(messages.count),\(type),\(order.sequence),\(lots),\(price ?? own.price),\(own.side)")
    }
  }

  @Test(
    "the executions of a LOBSTER file come out of the book as they happened, also where it begins later",
    arguments: 1...8)
  func lobster(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    var exchange = Exchange()
    try exchange.define()
    for _ in 0..<3_000 {
      let id = exchange.open.isEmpty ? 0 : exchange.open[generator.pick(0...exchange.open.count - 1)]
      let target = OrderReference.dot(Dot(origin: OriginIndex(0), sequence: id))
      switch generator.below(10) {
      case 0...2 where id != 0: exchange.apply(.cancel(Cancel(account: AccountID(1), target: target)))
      case 3 where id != 0:
        if let order = exchange.engine.order(Dot(origin: OriginIndex(0), sequence: id)), order.openLots > 1 {
          exchange.apply(
            .amend(
              Amend(
                account: AccountID(1), target: target, priceTicks: nil, quantityLots: order.openLots - 1,
                quantityMeaning: .open)))
        }
      default:
        let side: Side = generator.chance(1, of: 2) ? .buy : .sell
        let distance = Int64(generator.below(12))
        exchange.place(side, 1_000 + (side == .buy ? 3 - distance : distance - 3), Int64(1 + generator.below(40)))
      }
    }
    let messages = exchange.messages.dropFirst(exchange.messages.count / 3)
    let executions = messages.map { $0.split(separator: ",") }.filter { $0[1] == "4" }.map {
      "\($0[2]),\($0[4]),\($0[3])"
    }
    let content = try FlowFile.read(Array(messages.joined(separator: "\n").utf8))
    let trades = try run(content.operations).trades.split(separator: "\n").map { $0.split(separator: ",") }
    #expect(trades.map { "\($0[0]),\($0[2]),\($0[3])" } == executions)
    #expect(executions.count > 300 && content.notes.count == 2)
  }
}
