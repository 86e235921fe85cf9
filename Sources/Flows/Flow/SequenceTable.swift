/// A hash table with linear probing, whose keys are non-zero integers.
///
/// A random flow looks up several orders for each operation, and a `Dictionary` would spend most of that time on
/// hashing.
struct SequenceTable<Value> {
  private var slots: [(key: UInt64, value: Value?)] = Array(repeating: (0, nil), count: 16)
  private(set) var count = 0

  subscript(key: UInt64) -> Value? {
    get { slots[place(of: key)].value }
    set { if let newValue { insert(newValue, at: key) } else { remove(key) } }
  }

  /// The slot at which the search for a key begins. Fibonacci hashing spreads the keys evenly; runs of eight stay
  /// together, because most lookups are for the newest keys.
  private func home(of key: UInt64) -> Int {
    let run = ((key >> 3) &* 0x9e37_79b9_7f4a_7c15) &>> UInt64(64 - slots.count.trailingZeroBitCount)
    return Int(truncatingIfNeeded: run &+ key & 7) & (slots.count - 1)
  }

  /// The slot that has the key, or the free one that would get it.
  private func place(of key: UInt64) -> Int {
    var place = home(of: key)
    while slots[place].key != key, slots[place].key != 0 { place = (place + 1) & (slots.count - 1) }
    return place
  }

  private mutating func insert(_ value: Value, at key: UInt64) {
    precondition(key != 0)
    if 4 * count >= slots.count {
      let old = exchange(&slots, with: Array(repeating: (0, nil), count: 2 * slots.count))
      for slot in old where slot.key != 0 { slots[place(of: slot.key)] = slot }
    }
    let place = place(of: key)
    if slots[place].key == 0 { count += 1 }
    slots[place] = (key, value)
  }

  /// Moves later keys of the run back into the hole, so that no search ends too early.
  private mutating func remove(_ key: UInt64) {
    let mask = slots.count - 1
    var hole = place(of: key)
    guard slots[hole].key != 0 else { return }
    var next = (hole + 1) & mask
    while slots[next].key != 0 {
      if (next - home(of: slots[next].key)) & mask >= (next - hole) & mask {
        slots[hole] = slots[next]
        hole = next
      }
      next = (next + 1) & mask
    }
    slots[hole] = (0, nil)
    count -= 1
  }
}
