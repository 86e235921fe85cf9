import Experiments
import Load
import Measuring
import Workloads

struct BackupBenchReport: BenchReport, Sendable {
  /// The throughput and latency of the orders within some periods of the run.
  struct Flow: Sendable {
    let name: String
    let microseconds: UInt64
    let finalPerSecond: UInt64
    let medianMicroseconds: UInt64
    let p99Microseconds: UInt64

    init(_ name: String, _ times: AnswerTimes, _ periods: [Range<UInt64>]) {
      self.name = name
      microseconds = periods.reduce(0) { $0 + UInt64($1.count) }
      let answers = periods.reduce(0) { $0 + times.gaps(in: $1).count - 1 }
      finalPerSecond = UInt64(answers) * 1_000_000 / max(1, microseconds)
      let latencies = periods.flatMap(times.latencies)
      (medianMicroseconds, p99Microseconds) = (latencies.median, latencies.percentile(permille: 990) ?? 0)
    }
  }

  struct Size: Sendable {
    let entries: UInt64
    let directoryBytes: UInt64
    let backupBytes: UInt64
    let backup: TimedCommand
    let verify: TimedCommand
    let restore: TimedCommand
  }

  let rate: Int
  let without: Flow
  let during: Flow
  var sizes: [Size] = []
  var historyBehind: UInt64?
  var failures: [String] = []

  var workload: Workload { .limitOrders("\(rate) per second", behind: historyBehind, perSecond: rate) }

  private static var commands: [(name: String, run: KeyPath<Size, TimedCommand>)] {
    [("backup", \.backup), ("verify", \.verify), ("restore", \.restore)]
  }

  var goals: [Goal.Verdict] {
    func percent(_ value: UInt64, of base: UInt64) -> UInt64 { value * 100 / max(1, base) }
    let rate = percent(during.finalPerSecond, of: without.finalPerSecond)
    let latency = percent(during.medianMicroseconds, of: without.medianMicroseconds)
    var goals = Goal.backupRate.judge(100 - min(100, rate))
    goals += Goal.backupLatency.judge(max(100, latency) - 100)
    guard let first = sizes.first, let last = sizes.last else { return goals }
    for (name, run) in Self.commands {
      let (small, large) = (first[keyPath: run], last[keyPath: run])
      let time = percent(large.microseconds, of: small.microseconds)
      let memory = percent(large.peakBytes, of: small.peakBytes)
      goals += Goal.backupTime.judge(time, name)
      goals += Goal.backupMemory.judge(memory, name)
    }
    return goals
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.list("flows", "Throughput and latency until final", of: { [$0.without, $0.during] }) { fields in
      fields.add("period", "period", .text) { $0.name }
      fields.add("duration_us", "length", .usAsMs) { $0.microseconds }
      fields.add("final_per_second", "orders per second") { $0.finalPerSecond }
      fields.add("median_us", "median", .us) { $0.medianMicroseconds }
      fields.add("p99_us", "p99", .us) { $0.p99Microseconds }
    }
    fields.list("sizes", "Backup, verification and restore, by length of history", of: \.sizes) { fields in
      fields.table.isTransposed = true
      fields.add("entries", "entries") { $0.entries }
      fields.add("directory_bytes", "the node's directory", .bytesAsMiB) { $0.directoryBytes }
      fields.add("backup_bytes", "its backup", .bytesAsMiB) { $0.backupBytes }
      for (name, run) in commands {
        fields.add("\(name)_us", "\(name), time", .usAsMs) { $0[keyPath: run].microseconds }
        fields.add("\(name)_peak_bytes", "\(name), memory", .bytesAsMiB) { $0[keyPath: run].peakBytes }
      }
    }
    fields.addVerdict()
  }
}
