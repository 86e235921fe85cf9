extension SharedLimit {
  /// For connections, which have no room for a reserve: the largest holder is evicted instead.
  /// - Returns: that holder and all of its slots; nil if it is within its quota.
  package static func largest<Place>(
    of places: some Sequence<Place>, quota: Int, by holder: (Place) -> Holder
  ) -> (holder: Holder, places: [Place])? {
    let largest = Dictionary(grouping: places, by: holder).max { $0.value.count < $1.value.count }
    return largest.flatMap { $0.value.count > quota ? ($0.key, $0.value) : nil }
  }
}
