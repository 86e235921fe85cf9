import Measuring
import Primitives
import ReferenceBook
import Workloads

/// Times of single operations, in nanoseconds by the wall clock; the clock's own cost is part of each.
public struct LatencyReport: Sendable {
  /// Medians over the repetitions; `max` is the largest of all.
  public struct Percentiles: Hashable, Sendable {
    public let p50, p99, p999, max: UInt64

    fileprivate init(_ repetitions: [LatencyHistogram], _ clock: TickClock) {
      func times(_ permille: Int) -> [UInt64] {
        repetitions.map { clock.nanoseconds($0.value(permille: permille) ?? 0) }
      }
      (p50, p99, p999) = (times(500).upperMedian, times(990).upperMedian, times(999).upperMedian)
      max = times(1_000).max() ?? 0
    }
  }

  /// Exact up to 2,048 ticks, and to within 0.1 % above that.
  static var emptyHistogram: LatencyHistogram { LatencyHistogram(precisionBits: 10) }

  public let name: String
  public let operations: Int
  public let repetitions: Int
  public let clockName = TickClock.name
  public let clockNanoseconds: UInt64
  public let engine: Percentiles
  public let reference: Percentiles
  /// The end of a batch, which no operation's time holds: letting the journal go and, now and then, taking the changed
  /// levels.
  public let batchEnd: Percentiles
  public let batchSteps = FlowLog.batchSteps

  /// Times every measured operation of a flow by itself, engine and reference in turn.
  /// - Precondition: the reference understands the flow; `repetitions > 0`.
  public init(measuring flow: EngineFlow, repetitions: Int) {
    precondition(flow.isPlain && repetitions > 0, "there must be something to measure")
    let clock = TickClock()
    let runs = (0..<repetitions).map { _ in (engine: Self.runEngine(flow), reference: Self.runReference(flow)) }
    name = flow.name
    operations = flow.measuredSteps
    self.repetitions = repetitions
    clockNanoseconds = clock.nanoseconds(clock.costTicks)
    engine = Percentiles(runs.map(\.engine.operations), clock)
    reference = Percentiles(runs.map(\.reference), clock)
    batchEnd = Percentiles(runs.map(\.engine.batchEnds), clock)
  }

  private static func runEngine(_ flow: EngineFlow) -> (operations: LatencyHistogram, batchEnds: LatencyHistogram) {
    var lane = EngineLane()
    var operations = emptyHistogram
    var ends = emptyHistogram
    for range in flow.batches {
      lane.prepare(flow, range)
      if range.lowerBound < flow.preludeSteps {
        lane.applyBatch()
        lane.takeLevelsIfDue(after: range, of: flow)
        continue
      }
      lane.tape.removeAll()
      var last = TickClock.now()
      for index in 0..<range.count {
        lane.apply(index)
        let now = TickClock.now()
        operations.record(now &- last)
        last = TickClock.now()
      }
      lane.settle()
      lane.takeLevelsIfDue(after: range, of: flow)
      ends.record(TickClock.now() &- last)
    }
    return (operations, ends)
  }

  private static func runReference(_ flow: EngineFlow) -> LatencyHistogram {
    guard let book = reference_book_create() else { preconditionFailure("out of memory") }
    defer { reference_book_destroy(book) }
    var histogram = emptyHistogram
    for range in flow.batches {
      reference_book_clear_fills(book)
      for number in range {
        var operation = flow.steps[number].referenceOperation(number: number)
        let start = TickClock.now()
        reference_book_apply(book, &operation, 1)
        let end = TickClock.now()
        if number >= flow.preludeSteps { histogram.record(end &- start) }
      }
    }
    return histogram
  }
}
