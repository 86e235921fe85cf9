/// The time at which each key next needs attention, so that a periodic timer can skip all other keys.
struct Deadlines<Key: Hashable, Time: Comparable> {
  private var times: [Key: Time] = [:]
  /// No deadline is earlier.
  private var earliest: Time?

  /// A key that has an earlier deadline keeps it.
  mutating func add(_ key: Key, at time: Time) {
    times[key] = min(times[key] ?? time, time)
    earliest = min(earliest ?? time, time)
  }

  mutating func remove(_ key: Key) { times[key] = nil }

  /// Removes the keys whose deadline is at or before `now`.
  /// - Complexity: O(1) before the earliest deadline. Otherwise it compares all times, but reads only the due keys.
  mutating func popDue(at now: Time) -> [Key] {
    guard earliest.map({ $0 <= now }) == true else { return [] }
    let keys = times.indices.compactMap { times.values[$0] <= now ? times.keys[$0] : nil }
    for key in keys { remove(key) }
    earliest = times.values.min()
    return keys
  }
}
