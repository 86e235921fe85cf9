extension Array {
  /// Sorts a short list, or one that no order waits for. Elements with equal keys keep their order.
  ///
  /// The compiler makes a new copy of the whole algorithm for each use of `sorted(by:)`. This method is not inlinable,
  /// so it is compiled once, and runs several times slower.
  package func sorted<Key: Comparable>(on key: (Element) -> Key) -> [Element] {
    let keys = map(key)
    return indices.sorted { keys[$0] < keys[$1] }.map { self[$0] }
  }
}
