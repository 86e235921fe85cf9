/// The latencies that a node has measured since it started.
public struct NodeLatencies: Codable, Equatable, Sendable {
  /// For each command from the node's clients: the time from its arrival until it was on this node's disk.
  public var accepted = DurationCounts()
  /// For the same commands: the time from their arrival until they were final.
  public var final = DurationCounts()
  /// For each disk commit: the time for its write and fsync.
  public var sync = DurationCounts()

  public init() {}
}

/// A histogram of durations.
public struct DurationCounts: Codable, Equatable, Sendable {
  /// The upper bounds of the buckets, ascending. They are sent with the counts, so a later version may choose other
  /// bounds.
  public private(set) var boundsMicroseconds: [UInt64]
  /// One count for each bound, and a last count for longer durations.
  public private(set) var counts: [UInt64]
  public private(set) var sumMicroseconds: UInt64 = 0

  public init() {
    boundsMicroseconds = [
      100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000,
      5_000_000, 10_000_000,
    ]
    counts = Array(repeating: 0, count: boundsMicroseconds.count + 1)
  }

  package mutating func add(microseconds: UInt64, times: Int = 1) {
    counts[boundsMicroseconds.firstIndex { microseconds <= $0 } ?? boundsMicroseconds.count] += UInt64(times)
    sumMicroseconds &+= microseconds &* UInt64(times)
  }
}
