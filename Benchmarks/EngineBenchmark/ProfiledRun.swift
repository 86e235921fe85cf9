import CBenchmark
import OrderBook
import Primitives

/// Runs an order flow once under a profiler, which counts only within two functions of known names.
public enum ProfiledRun {
  /// Applies a batch and settles it.
  public static let applyFunction = "rialto_bench_engine_apply"
  /// Takes the changed levels after all batches.
  public static let levelsFunction = "rialto_bench_engine_levels"

  /// Valgrind's own arguments, which precede the program and its arguments.
  /// - Parameter outputPath: `CallgrindProfile` reads this file.
  public static func valgrindArguments(outputPath: String) -> [String] {
    [
      "--tool=callgrind", "--quiet", "--callgrind-out-file=\(outputPath)", "--toggle-collect=\(applyFunction)",
      "--toggle-collect=\(levelsFunction)", "--separate-callers=\(CallgrindProfile.callersKept)",
    ]
  }

  /// The flow's prelude runs outside of the two functions, and grows every table; the measured steps run within. The
  /// levels that they changed are taken once, at the end.
  /// - Returns: the book hash at the end.
  public static func run(_ makeFlow: @autoclosure () -> EngineFlow) -> Hash256 {
    rialto_bench_pause_profiler()
    let flow = makeFlow()
    let lane = UnsafeMutablePointer<EngineLane>.allocate(capacity: 1)
    lane.initialize(to: EngineLane())
    defer {
      lane.deinitialize(count: 1)
      lane.deallocate()
    }
    for range in flow.batches {
      if range.lowerBound == flow.preludeSteps { rialto_bench_resume_profiler() }
      lane.pointee.prepare(flow, range)
      if range.lowerBound < flow.preludeSteps {
        lane.pointee.applyBatch()
        lane.pointee.takeLevelsIfDue(after: range, of: flow)
      } else {
        rialto_bench_engine_apply({ $0.assumingMemoryBound(to: EngineLane.self).pointee.applyBatch() }, lane)
      }
    }
    rialto_bench_engine_levels({ $0.assumingMemoryBound(to: EngineLane.self).pointee.takeLevels() }, lane)
    return lane.pointee.engine.bookHash()
  }
}
