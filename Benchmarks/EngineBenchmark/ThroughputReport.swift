import Measuring
import OrderBook
import Primitives
import ReferenceBook

/// The time that the engine and the reference book take for one order flow, measured alternately.
public struct ThroughputReport: Sendable {
  public let name: String
  public let preludeSteps: Int
  public let steps: Int
  public let mix: FlowMix
  public let flowHash: Hash256
  /// CPU time of the measured steps, one a repetition.
  public internal(set) var engineNanoseconds: [UInt64] = []
  /// The part of that time spent taking the changed levels, by wall time.
  public internal(set) var levelsNanoseconds: [UInt64] = []
  /// The reference's time, measured right after each repetition; empty if the reference does not support the flow.
  public internal(set) var referenceNanoseconds: [UInt64] = []
  public internal(set) var outcome = FlowOutcome()
  /// Nil if the reference does not understand the flow.
  public internal(set) var referenceOutcome: FlowOutcome?
  /// SHA-256 over every event of the engine, in order.
  public internal(set) var eventsHash = Hash256.zero
  public internal(set) var bookHash = Hash256.zero
  /// Every repetition gave this outcome and this book hash.
  public internal(set) var isRepeatable = true

  /// Does the reference agree, as far as it understands the flow?
  public var agrees: Bool { referenceOutcome.map { $0 == outcome } ?? true }

  /// Operations a second, by the median repetition.
  public var engineRate: UInt64 { Self.rate(steps, engineNanoseconds.upperMedian) }
  public var referenceRate: UInt64? {
    referenceNanoseconds.isEmpty ? nil : Self.rate(steps, referenceNanoseconds.upperMedian)
  }

  /// How many times faster the engine is, in hundredths: the median of the pairs.
  public var ratioHundredths: UInt64? {
    if referenceNanoseconds.isEmpty { return nil }
    return zip(engineNanoseconds, referenceNanoseconds).map { $1 * 100 / max(1, $0) }.upperMedian
  }

  private static func rate(_ steps: Int, _ nanoseconds: UInt64) -> UInt64 {
    UInt64(steps) * 1_000_000_000 / max(1, nanoseconds)
  }
}

extension ThroughputReport {
  /// Measures one flow: engine, reference, engine, reference…, each from an empty book.
  /// - Precondition: `repetitions > 0`.
  public init(measuring flow: EngineFlow, repetitions: Int) {
    precondition(repetitions > 0, "there must be something to measure")
    self.init(
      name: flow.name, preludeSteps: flow.preludeSteps, steps: flow.measuredSteps, mix: flow.mix, flowHash: flow.hash())
    let clock = TickClock()
    // Once unmeasured: it warms both up, and its events are hashed.
    let first = runEngine(flow, hashesEvents: true)
    outcome = first.outcome
    bookHash = first.bookHash
    eventsHash = first.eventsHash
    if flow.isPlain { referenceOutcome = runReference(flow).outcome }
    for _ in 0..<repetitions {
      let run = runEngine(flow, hashesEvents: false)
      engineNanoseconds.append(run.nanoseconds)
      levelsNanoseconds.append(clock.nanoseconds(run.levelsTicks))
      if run.outcome != outcome || run.bookHash != bookHash { isRepeatable = false }
      if flow.isPlain {
        let run = runReference(flow)
        referenceNanoseconds.append(run.nanoseconds)
        if run.outcome != referenceOutcome { isRepeatable = false }
      }
    }
  }

  private struct EngineRun {
    var nanoseconds: UInt64 = 0
    var levelsTicks: UInt64 = 0
    var outcome = FlowOutcome()
    var bookHash = Hash256.zero
    var eventsHash = Hash256.zero
  }

  private func runEngine(_ flow: EngineFlow, hashesEvents: Bool) -> EngineRun {
    var lane = EngineLane()
    var reader = OutcomeReader()
    var run = EngineRun()
    for range in flow.batches {
      lane.prepare(flow, range)
      let start = CPUTime.now()
      lane.applyBatch()
      let applied = TickClock.now()
      lane.takeLevelsIfDue(after: range, of: flow)
      let taken = TickClock.now()
      if range.lowerBound >= flow.preludeSteps {
        run.nanoseconds += CPUTime.now() - start
        run.levelsTicks += taken - applied
      }
      reader.read(lane.tape, hashesEvents: hashesEvents)
    }
    run.outcome = reader.finish(lane.engine)
    run.eventsHash = reader.eventsHash()
    run.bookHash = lane.engine.bookHash()
    return run
  }

  private func runReference(_ flow: EngineFlow) -> (nanoseconds: UInt64, outcome: FlowOutcome) {
    guard let book = reference_book_create() else { preconditionFailure("out of memory") }
    defer { reference_book_destroy(book) }
    var reader = OutcomeReader()
    var operations: ContiguousArray<reference_operation> = []
    operations.reserveCapacity(FlowLog.batchSteps)
    var nanoseconds: UInt64 = 0
    for range in flow.batches {
      operations.removeAll(keepingCapacity: true)
      for number in range { operations.append(flow.steps[number].referenceOperation(number: number)) }
      let start = CPUTime.now()
      reference_book_clear_fills(book)
      operations.withUnsafeBufferPointer { reference_book_apply(book, $0.baseAddress, $0.count) }
      if range.lowerBound >= flow.preludeSteps { nanoseconds += CPUTime.now() - start }
      reader.readFills(book)
    }
    return (nanoseconds, reader.finish(reference: book))
  }
}

extension EngineFlow {
  /// The steps in batches, none of which holds both prelude and measured steps.
  var batches: [Range<Int>] {
    func cut(_ range: Range<Int>) -> [Range<Int>] {
      stride(from: range.lowerBound, to: range.upperBound, by: FlowLog.batchSteps).map {
        $0..<min($0 + FlowLog.batchSteps, range.upperBound)
      }
    }
    return cut(0..<preludeSteps) + cut(preludeSteps..<steps.count)
  }
}
