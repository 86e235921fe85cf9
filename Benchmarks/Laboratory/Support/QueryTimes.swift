import CommandSupport
import Experiments
import Measuring
import Primitives

/// The latencies and failures of one query that is sent repeatedly.
struct QueryTimes: Sendable {
  let name: String
  /// The times of the right answers, in their order.
  private(set) var microseconds: [UInt64] = []
  private(set) var failed = 0
  private var firstError: String?

  init(_ name: String) { self.name = name }

  var failure: String? {
    firstError.map { "\(name) failed \(failed) of \((failed + microseconds.count).counted("time")); first: \($0)" }
  }

  /// - Parameter ask: returns its microseconds.
  /// - Throws: only `CancellationError`.
  mutating func record(_ ask: () async throws -> UInt64) async throws {
    let start = Timing.microseconds()
    do {
      microseconds.append(try await ask())
    } catch {
      try Task.checkCancellation()
      (failed, firstError) = (failed + 1, firstError ?? "\(error)")
      Output.note("\(name) failed after \(((Timing.microseconds() - start) / 1_000).grouped) ms: \(error)")
    }
  }

  static func describe<Row>(_ fields: inout Fields<Row>, _ times: @escaping (Row) -> Self) {
    fields.add("question", "query", .text) { times($0).name }
    fields.add("answered", "answered") { times($0).microseconds.count }
    fields.add("failed", "failed") { times($0).failed }
    fields.add("first_us", "first", .usAsMs) { times($0).microseconds.first }
    fields.add("median_us", "median", .usAsMs) { times($0).microseconds.percentile(permille: 500) }
    fields.add("max_us", "slowest", .usAsMs) { times($0).microseconds.max() }
  }
}
