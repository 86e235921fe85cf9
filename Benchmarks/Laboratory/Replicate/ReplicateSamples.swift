import Measuring
import RialtoClient
import Workloads

/// The nodes' figures during a load, sampled once a second.
struct ReplicateSamples: Sendable {
  /// Each value is the highest of all nodes.
  struct Sample: Hashable, Sendable {
    /// From the start of the measurement.
    var milliseconds: UInt64
    var finalEntries: UInt64
    var historyBehindEntries: UInt64
    var restingOrders: UInt64
    var residentBytes: UInt64
  }

  static let minuteMilliseconds: UInt64 = 60_000

  /// In the order of their times.
  var all: [Sample] = []

  var historyBehindEntriesMax: UInt64 { all.map(\.historyBehindEntries).max() ?? 0 }

  /// How long the load takes to make as many entries as the history tables lacked at worst; nil if it made none.
  var historyBehindMillisecondsMax: UInt64? {
    guard let first = all.first, let last = all.last, last.finalEntries > first.finalEntries else { return nil }
    return historyBehindEntriesMax * (last.milliseconds - first.milliseconds) / (last.finalEntries - first.finalEntries)
  }

  /// The highest value of each minute. Less than half a minute at the end belongs to the minute before.
  func byMinute(_ value: (Sample) -> UInt64) -> [UInt64] {
    guard let end = all.last?.milliseconds else { return [] }
    let count = max(1, Int((end + Self.minuteMilliseconds / 2) / Self.minuteMilliseconds))
    return all.reduce(into: Array(repeating: 0, count: count)) { highest, sample in
      let minute = min(count - 1, Int(sample.milliseconds / Self.minuteMilliseconds))
      highest[minute] = max(highest[minute], value(sample))
    }
  }
}

extension ReplicateSamples.Sample {
  init(_ nodes: [NodeProgress], _ processes: [ProcessFigures], since start: ContinuousClock.Instant) {
    self.init(
      milliseconds: UInt64(start.duration(to: .now).microseconds / 1_000),
      finalEntries: nodes.map(\.finalEntries).max() ?? 0,
      historyBehindEntries: nodes.map(\.behindEntries).max() ?? 0, restingOrders: nodes.map(\.restingOrders).max() ?? 0,
      residentBytes: processes.map(\.residentBytes).max() ?? 0)
  }

  func progress(of seconds: Int) -> String {
    "\(milliseconds / 1_000) of \(seconds) s; tables \(historyBehindEntries.counted("entry")) behind; "
      + "\(residentBytes >> 20) MiB"
  }
}
