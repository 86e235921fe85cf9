extension Array {
  /// Counts the elements that pass the test, by binary search. They MUST come before all others.
  @inlinable package func leadingCount(where isBefore: (Element) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
