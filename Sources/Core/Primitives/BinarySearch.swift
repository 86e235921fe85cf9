extension Range where Bound: FixedWidthInteger {
  /// The first number for which something is true that stays true from there on; the end if there is none.
  /// - Complexity: O(log count).
  @inlinable package func firstInOrder(where isTrue: (Bound) -> Bool) -> Bound {
    var (low, high) = (lowerBound, upperBound)
    while low < high {
      let middle = low + (high - low) / 2
      if isTrue(middle) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}

extension Array {
  /// Counts the elements that pass the test. They MUST come before all others.
  @inlinable package func leadingCount(where isBefore: (Element) -> Bool) -> Int {
    indices.firstInOrder { !isBefore(self[$0]) }
  }
}
