extension Array where Element: BinaryInteger {
  /// The lower median; 0 if the array is empty.
  package var median: Element { percentile(permille: 500) ?? 0 }

  /// The middle value, or the upper one of two; 0 if the array is empty.
  package var upperMedian: Element { isEmpty ? 0 : sorted()[count / 2] }

  /// The value that `permille` of all do not exceed; nil if the array is empty.
  package func percentile(permille: Int) -> Element? {
    isEmpty ? nil : sorted()[Swift.max(0, (count * permille + 999) / 1_000 - 1)]
  }
}

extension RandomAccessCollection where Index == Int {
  /// The index of the first element that passes a test which all later ones pass, too.
  @inlinable public func partitionPoint(_ isBeyond: (Element) -> Bool) -> Int {
    var (low, high) = (startIndex, endIndex)
    while low < high {
      let middle = (low + high) / 2
      if isBeyond(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
