/// Selects the slots with the lowest keys, so that returning one page of a long list does not need a full sort.
package struct LowestSlots {
  private let count: Int
  private var kept: [(key: UInt64, slot: Int)] = []
  private var keyMax = UInt64.max

  package init(count: Int) { self.count = count }

  /// False if enough lower keys are known.
  package func wants(_ key: UInt64) -> Bool { key <= keyMax }

  package mutating func add(_ slot: Int, key: UInt64) {
    kept.append((key, slot))
    if kept.count / 2 >= count { trim() }
  }

  /// Ascending by key.
  package consuming func slots() -> [Int] {
    trim()
    return kept.map(\.slot)
  }

  private mutating func trim() {
    kept.sort { $0.key < $1.key }
    guard kept.count > count else { return }
    keyMax = kept[count].key
    kept.removeLast(kept.count - count)
  }
}
