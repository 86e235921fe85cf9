import Measuring
import Primitives
import ReferenceBook
import TestSupport
import Testing
import Workloads

@testable import EngineBenchmark
@testable import OrderBook

/// A benchmark that is not run rots: here it runs small, and what it computes is checked.
@Suite("Engine benchmark", .takesTurns)
struct EngineBenchmarkTests {
  /// Counts and hashes that a flow must lead to.
  struct Expected: Sendable {
    var shape: FlowShape
    var fills: Int
    var refused: Int
    var resting: Int
    var fillsHash: String
    var eventsHash: String
    var bookHash: String
  }

  static let expected: [Expected] = [
    Expected(
      shape: .normal, fills: 295, refused: 36, resting: 500, fillsHash: "54b82b1283a4a57d",
      eventsHash: "57794567a8dcf372", bookHash: "e7b13e7e75557fe4"),
    Expected(
      shape: .swing, fills: 2_665, refused: 2_319, resting: 88, fillsHash: "89e5c02ef6ea963d",
      eventsHash: "31bcb9e438884616", bookHash: "752253e9ec40a8ca"),
    Expected(
      shape: .deep, fills: 368, refused: 27, resting: 2_397, fillsHash: "b94e12c347ba10d6",
      eventsHash: "a9826b6dbd245a3e", bookHash: "51720373b0239236"),
    Expected(
      shape: .mixed, fills: 701, refused: 149, resting: 395, fillsHash: "3b1a7c270fcc112c",
      eventsHash: "63e17fc9dbfbd86a", bookHash: "77c55b56281b668f"),
  ]

  @Test("each flow leads to the result that it always led to, and to the reference's", arguments: expected)
  func results(expected: Expected) {
    let report = ThroughputReport(measuring: EngineFlowTests.flow(expected.shape), repetitions: 2)
    #expect(report.isRepeatable)
    #expect(report.outcome.fills == expected.fills)
    #expect(report.outcome.refused == expected.refused)
    #expect(report.outcome.restingOrders == expected.resting)
    #expect(report.outcome.fillsHash.prefix(16) == expected.fillsHash)
    #expect(report.eventsHash.prefix(16) == expected.eventsHash)
    #expect(report.bookHash.prefix(16) == expected.bookHash)
    #expect(report.engineNanoseconds.count == 2 && report.engineNanoseconds.allSatisfy { $0 > 0 })
    if expected.shape == .mixed {
      #expect(report.referenceOutcome == nil && report.referenceNanoseconds.isEmpty && report.agrees)
    } else {
      #expect(report.referenceOutcome == report.outcome && report.agrees)
      #expect(report.outcome.fills > 0 && report.outcome.refused > 0 && report.outcome.openBuyLots > 0)
      #expect(report.referenceNanoseconds.count == 2 && report.ratioHundredths != nil)
    }
  }

  @Test("the measured engine follows rules 8 and indexes orders by account, as that of a new cluster does")
  func rules() {
    let lane = EngineLane()
    let (hasVersion8, hasAccountIndex) = (lane.engine.hasVersion8, lane.engine.accounts.isKept)
    #expect(hasVersion8 && hasAccountIndex)
  }

  @Test(
    "balances, fees and client order ids change no trade, and money is conserved",
    arguments: [FlowShape.normal, .mixed])
  func money(shape: FlowShape) throws {
    let flow = EngineFlowTests.flow(shape)
    let (base, quote) = try (#require(Asset("BTC")), #require(Asset("USD")))
    let fee = try FeeRate(decimal: "0.001")
    let instrument = try Instrument(
      symbol: #require(Symbol("BENCH")), tick: #require(Increment(mantissa: 1, scale: 2)),
      lot: #require(Increment(mantissa: 1, scale: 5)),
      funding: Funding(base: base, quote: quote, makerFee: fee, takerFee: fee))
    var lane = EngineLane(defining: .instrument(instrument))
    var tape = EventTape()
    var reader = OutcomeReader()
    for number: UInt64 in 1...2_000 {
      let deposit = Transfer(
        .deposit, Amount(units: 1 << 80), number % 2 == 0 ? base : quote, account: AccountID((number + 1) / 2),
        id: TransferID(number))
      let stamp = Stamp(FlowLog.definitionStamp.value + number)
      lane.engine.apply(
        .transfer(deposit), at: Dot(origin: OriginIndex(1), sequence: number), stamp: stamp, into: &tape)
    }
    for range in flow.batches {
      for number in range {
        var (command, stamp) = (flow.steps[number].command(number: number), FlowLog.stamp(of: number))
        if shape == .normal, case .order(var order) = command {
          (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID(UInt64(number)), stamp.milliseconds)
          command = .order(order)
        }
        lane.prepare(command, stamp: stamp)
      }
      lane.applyBatch()
      reader.read(lane.tape, hashesEvents: false)
    }
    let (outcome, fees, audit) = (reader.finish(lane.engine), lane.engine.balances(of: .fees), lane.engine.auditFunds())
    #expect(outcome == ThroughputReport(measuring: flow, repetitions: 1).outcome)
    #expect(fees.count == 2 && audit.map(\.isConserved) == [true, true])
  }

  @Test("a reference that says otherwise is noticed")
  func disagreement() {
    var report = ThroughputReport(measuring: EngineFlowTests.flow(.normal), repetitions: 1)
    report.referenceOutcome?.tradedLots += 1
    #expect(!report.agrees)
  }

  @Test("medians pair the engine with the reference that ran right after it")
  func medians() {
    var report = ThroughputReport(
      name: "x", preludeSteps: 0, steps: 1_000, mix: FlowMix(), flowHash: .zero)
    #expect(report.ratioHundredths == nil && report.referenceRate == nil)
    report.engineNanoseconds = [100, 1_000, 50]
    report.referenceNanoseconds = [300, 1_000, 250]
    #expect(report.ratioHundredths == 300)
    #expect(report.engineRate == 10_000_000_000 && report.referenceRate == 3_333_333_333)
    #expect([UInt64]().upperMedian == 0 && [UInt64(4), 1].upperMedian == 4 && [UInt64(9), 1, 5].upperMedian == 5)
  }

  @Test("latencies are of every measured operation, and in order")
  func latency() {
    let flow = EngineFlowTests.flow(.normal)
    let report = LatencyReport(measuring: flow, repetitions: 2)
    #expect(report.operations == flow.measuredSteps && report.repetitions == 2 && !report.clockName.isEmpty)
    for values in [report.engine, report.reference, report.batchEnd] {
      #expect(values.p50 > 0 && values.p50 <= values.p99 && values.p99 <= values.p999 && values.p999 <= values.max)
    }
  }

  @Test("a histogram is exact where most values are, and close beyond")
  func histogram() {
    var histogram = LatencyReport.emptyHistogram
    #expect(histogram.value(permille: 500) == nil)
    for ticks in UInt64(1)...1_000 { histogram.record(ticks) }
    #expect(histogram.value(permille: 500) == 500 && histogram.value(permille: 999) == 999)
    #expect(histogram.value(permille: 1_000) == 1_000 && histogram.longest == 1_000 && histogram.count == 1_000)
    for ticks in [UInt64(65_535), 65_536, 100_000, 123_456_789, 1 << 40, .max] {
      var one = LatencyReport.emptyHistogram
      one.record(ticks)
      one.record(.max)
      let found = one.value(permille: 500) ?? 0
      #expect(found >= ticks && found - ticks <= ticks / 32, "\(ticks): \(found)")
    }
  }
}

@Suite("C++ reference book", .takesTurns)
struct ReferenceBookTests {
  private static func operation(
    _ kind: Int, id: UInt64, side: Int = 0, price: Int64 = 0, quantity: Int64 = 0, immediate: UInt8 = 0
  ) -> reference_operation {
    reference_operation(
      id: id, price: price, quantity: quantity, kind: UInt8(kind), side: UInt8(side), immediate: immediate)
  }

  @Test("best price first, then first come; a replace goes last; an immediate remainder goes")
  func rules() throws {
    let book = try #require(reference_book_create())
    defer { reference_book_destroy(book) }
    let sell = Int(reference_side_sell)
    let operations = [
      Self.operation(0, id: 1, side: sell, price: 11, quantity: 5),
      Self.operation(0, id: 2, side: sell, price: 10, quantity: 3),
      Self.operation(0, id: 3, side: sell, price: 10, quantity: 4),
      Self.operation(2, id: 2, price: 10, quantity: 2),
      Self.operation(0, id: 4, side: sell, price: 12, quantity: 9),
      Self.operation(1, id: 4),
      Self.operation(1, id: 4),
      // 4 of 3, 2 of 2, 1 of 1: then its limit.
      Self.operation(0, id: 5, side: 0, price: 11, quantity: 7),
      Self.operation(0, id: 6, side: 0, price: 10, quantity: 6, immediate: 1),
      Self.operation(0, id: 7, side: 0, price: 9, quantity: 8),
    ]
    operations.withUnsafeBufferPointer { reference_book_apply(book, $0.baseAddress, $0.count) }
    var count = 0
    let fills = Array(UnsafeBufferPointer(start: reference_book_fills(book, &count), count: count))
    #expect(fills.map(\.maker) == [3, 2, 1] && fills.map(\.quantity) == [4, 2, 1])
    #expect(fills.map(\.price) == [10, 10, 11] && fills.allSatisfy { $0.taker == 5 })
    let totals = reference_book_totals(book)
    #expect(totals.resting_orders == 2 && totals.refused == 1 && totals.open_buy == 8 && totals.open_sell == 4)
  }
}
