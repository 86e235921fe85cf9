import CEngineABI
import EngineABI
import Oracle
import OrderBook
import Primitives
import TestSupport
import Testing

/// The engine's shared library, called as the public benchmark's harness calls it, against the oracle.
@Suite("The engine as a shared library", .takesTurns)
struct EngineABITests {
  /// What an `abi_report` says.
  private struct Report: Equatable {
    var type: UInt8
    var side: UInt8 = 0
    var message: UInt64
    var id: UInt64 = 0
    var price: Int64 = 0
    var quantity: UInt32 = 0
    var maker: UInt64 = 0
    var taker: UInt64 = 0
  }

  /// The oracle, and what a gateway knows besides.
  private struct Expectation {
    private static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
    private static let account = AccountID(1)

    private var oracle = Oracle()
    /// By id, the newest order that was sent with it.
    private var sent: [UInt64: Dot] = [:]
    private var ids: [Dot: UInt64] = [:]

    init() { _ = oracle.apply(.instrument(Instrument(symbol: Symbol("X")!)), at: Self.instrument, stamp: Stamp(1)) }

    /// Does an order rest that was sent with this id?
    func isTaken(_ id: UInt64) -> Bool { sent[id].map { oracle.order($0) != nil } ?? false }

    func levels(_ side: Side) -> [LevelSummary] { oracle.levels(of: Self.instrument, side) }

    /// What must be reported of a message.
    mutating func reports(of message: abi_message) -> [Report] {
      let (number, id, price) = (message.order.sequence_number, message.order.order_id, message.order.price_ticks)
      let (side, quantity) = (message.order.side, message.order.quantity)
      let target = sent[id] ?? .none
      let found = oracle.order(target)
      let command: EngineCommand
      var reports: [Report] = []
      switch message.type {
      case 0:
        command = .order(
          Order(
            instrument: Self.instrument, account: Self.account, side: side == 0 ? .buy : .sell,
            timeInForce: message.order.ioc == 0 ? .goodTillCancel : .immediateOrCancel, priceTicks: price,
            quantityLots: Int64(quantity)))
        reports.append(Report(type: 0, side: side, message: number, id: id, price: price, quantity: quantity))
        sent[id] = Dot(origin: OriginIndex(0), sequence: number)
        ids[Dot(origin: OriginIndex(0), sequence: number)] = id
      case 1:
        command = .cancel(Cancel(account: Self.account, target: .dot(target), targetStamp: Stamp(1)))
        reports.append(
          found.map { Report(type: 2, side: $0.side.rawValue, message: number, id: id, price: $0.priceTicks) }
            ?? Report(type: 4, message: number, id: id))
      default:
        command = .amend(
          Amend(
            account: Self.account, target: .dot(target), targetStamp: Stamp(1), priceTicks: price,
            quantityLots: Int64(quantity), quantityMeaning: .open, forfeitsPriority: true))
        reports.append(
          found == nil
            ? Report(type: 5, message: number, id: id)
            : Report(type: 3, side: side, message: number, id: id, price: price, quantity: quantity))
      }
      let dot = Dot(origin: OriginIndex(0), sequence: number)
      for event in oracle.apply(command, at: dot, stamp: Stamp(number)) {
        switch event {
        case .filled(let fill):
          reports.append(
            Report(
              type: 1, message: number, price: fill.priceTicks, quantity: UInt32(fill.quantityLots),
              maker: ids[fill.maker] ?? 0, taker: id))
        case .cancelled(_, .immediateOrCancel, let open):
          reports.append(
            Report(type: 2, side: side, message: number, id: id, price: price, quantity: UInt32(open)))
        default: break
        }
      }
      return reports
    }
  }

  /// Orders, cancels and modifies near a price that rises. Ids come in no order, are used again as soon as their orders
  /// have left, and now and then lie beyond the table that the library begins with, or in a cell that another one has.
  private static func message(
    _ generator: inout SeededGenerator, _ number: UInt64, _ expectation: Expectation
  ) -> abi_message {
    let middle = 10_000 + Int64(number / 16)
    let price = middle + Int64(generator.pick(-20...20))
    let isBuy = (price < middle) != generator.chance(1, of: 6)
    var message = abi_message()
    message.type = [0, 0, 0, 0, 0, 1, 1, 2][generator.pick(0...7)]
    let id = generator.below(500) + 4_096 * (generator.chance(1, of: 20) ? 1_000 : generator.below(2))
    if message.type == 0 && expectation.isTaken(id) { message.type = 1 }
    // Cancels and modifies have what they say where orders have it.
    message.order = abi_new_order(
      order_id: id, sequence_number: number, price_ticks: price, quantity: UInt32(generator.pick(1...50)),
      side: isBuy ? 0 : 1, ioc: message.type == 0 && generator.chance(1, of: 6) ? 1 : 0, reserved: (0, 0))
    return message
  }

  /// Hands messages over, in a run or one by one.
  private static func send(_ messages: [abi_message], asRun: Bool) {
    if asRun { return engine_on_batch(messages, UInt32(messages.count)) }
    for var message in messages {
      switch message.type {
      case 0: engine_on_new_order(&message.order)
      case 1: engine_on_cancel(&message.cancel)
      default: engine_on_modify(&message.modify)
      }
    }
  }

  /// The library has one engine at a time, so that this is one test.
  @Test("reports and book are the oracle's")
  func agrees() throws {
    let transport = engine_get_transport().assumingMemoryBound(to: abi_transport.self).pointee
    for seed in UInt64(1)...3 {
      // The ring goes round many times.
      let ring = try #require(transport.create(512))
      defer { transport.destroy(ring) }
      engine_init(seed, engine_get_transport(), ring)
      defer { engine_shutdown() }
      var generator = SeededGenerator(seed: seed)
      var expectation = Expectation()
      var number: UInt64 = 1
      var drained = [abi_report](repeating: abi_report(), count: 1_024)
      while number < 10_000 {
        var expected: [Report] = []
        let messages = (0..<generator.pick(1...16)).map { _ in
          number += 1
          let message = Self.message(&generator, number, expectation)
          expected += expectation.reports(of: message)
          return message
        }
        Self.send(messages, asRun: generator.chance(1, of: 2))
        engine_flush()
        transport.flush(ring)
        let count = Int(transport.drain(ring, &drained, UInt32(drained.count)))
        let reports = drained[..<count].map {
          Report(
            type: $0.type, side: $0.side, message: $0.sequence_number, id: $0.order_id, price: $0.price_ticks,
            quantity: $0.quantity, maker: $0.maker_order_id, taker: $0.taker_order_id)
        }
        try #require(reports == expected, "message \(number) of seed \(seed)")
        let (bids, asks) = (expectation.levels(.buy), expectation.levels(.sell))
        try #require(engine_query_best_bid() == bids.first?.priceTicks ?? .min, "message \(number) of seed \(seed)")
        try #require(engine_query_best_ask() == asks.first?.priceTicks ?? .max, "message \(number) of seed \(seed)")
        for (side, levels) in [(UInt8(0), bids), (1, asks)] {
          let isRight = levels.allSatisfy { engine_query_depth_at($0.priceTicks, side) == UInt64($0.quantityLots) }
          try #require(isRight, "message \(number) of seed \(seed)")
        }
      }
    }
  }
}
