import RialtoClient

/// The latencies of commits to disk.
struct CommitTimes {
  private(set) var lastMicroseconds: UInt64 = 0
  private(set) var all = DurationCounts()
  private var recent: [UInt64] = []
  private var next = 0
  private static let recentMax = 1_024

  mutating func add(microseconds: UInt64) {
    lastMicroseconds = microseconds
    all.add(microseconds: microseconds)
    if recent.count < Self.recentMax { recent.append(microseconds) } else { recent[next] = microseconds }
    next = (next + 1) % Self.recentMax
  }

  /// The quantile of recent commits at `share` per mille.
  func microseconds(perMille share: Int) -> UInt64 {
    guard !recent.isEmpty else { return 0 }
    let sorted = recent.sorted()
    return sorted[min(sorted.count - 1, sorted.count * share / 1000)]
  }
}
