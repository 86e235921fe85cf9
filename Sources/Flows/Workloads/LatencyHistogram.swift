/// A histogram of durations that uses constant memory. The caller chooses the unit, such as microseconds or clock
/// ticks.
///
/// The buckets are log-linear: each power of two has the same number of buckets.
package struct LatencyHistogram: Codable, Sendable {
  private let precisionBits: Int
  private var counts: [Int]
  package private(set) var count = 0
  package private(set) var longest: UInt64 = 0

  /// - Parameter precisionBits: each power of two has 2 to this power buckets. The default is exact to within 3 %.
  package init(precisionBits: Int = 5) {
    self.precisionBits = precisionBits
    counts = Array(repeating: 0, count: (65 - precisionBits) << precisionBits)
  }

  package mutating func record(_ duration: UInt64, count more: Int = 1) {
    guard more > 0 else { return }
    let shift = Swift.max(0, 63 - duration.leadingZeroBitCount - precisionBits)
    counts[shift &<< precisionBits + Int(duration &>> shift)] += more
    count += more
    longest = Swift.max(longest, duration)
  }

  mutating func merge(_ other: LatencyHistogram) {
    precondition(other.precisionBits == precisionBits, "both must have the same buckets")
    for bucket in counts.indices { counts[bucket] += other.counts[bucket] }
    count += other.count
    longest = Swift.max(longest, other.longest)
  }

  /// The duration that `permille` of all durations do not exceed; nil if there are none.
  package func value(permille: Int) -> UInt64? {
    var left = (count * permille + 999) / 1_000
    for (bucket, bucketCount) in counts.enumerated() where bucketCount > 0 {
      left -= bucketCount
      guard left <= 0 else { continue }
      let shift = Swift.max(0, bucket >> precisionBits - 1)
      // The bound of the last bucket wraps around to the largest value.
      return min(longest, UInt64(bucket - shift << precisionBits + 1) << shift &- 1)
    }
    return nil
  }

  /// The same for a histogram of microseconds; zero if it is empty.
  package func percentile(permille: Int) -> Duration { .microseconds(Int64(clamping: value(permille: permille) ?? 0)) }

  package var max: Duration { percentile(permille: 1_000) }
}
