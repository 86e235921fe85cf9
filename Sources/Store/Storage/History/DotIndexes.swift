import Primitives

/// An open-addressing hash table from entry ids to array indexes.
///
/// Every event looks up an order in this table. A `Dictionary` would spend most of that time on a hash function that
/// resists hash flooding. That protection is not needed, because clients cannot choose entry ids.
struct DotIndexes {
  /// A free slot has the place -1. At least half of them are free.
  private var slots: ContiguousArray<(sequence: UInt64, origin: UInt32, place: Int32)>
  private var count = 0

  init(expecting count: Int) {
    var capacity = 16
    while capacity < 2 * count { capacity *= 2 }
    slots = ContiguousArray(repeating: (0, 0, -1), count: capacity)
  }

  subscript(dot: Dot) -> Int? {
    let place = slots[slot(dot.sequence, dot.origin.value)].place
    return place < 0 ? nil : Int(place)
  }

  mutating func set(_ index: Int, for dot: Dot) {
    if 2 * count >= slots.count { grow() }
    let slot = slot(dot.sequence, dot.origin.value)
    if slots[slot].place < 0 { count += 1 }
    slots[slot] = (dot.sequence, dot.origin.value, Int32(index))
  }

  /// The entry id's slot, or the free slot where it belongs.
  private func slot(_ sequence: UInt64, _ origin: UInt32) -> Int {
    // Eight consecutive entry ids get adjacent slots, which avoids most cache misses.
    let hash = (sequence &>> 3 &+ UInt64(origin) &<< 40) &* 0x9E37_79B9_7F4A_7C15
    var slot = Int(truncatingIfNeeded: (hash &>> UInt64(slots.count.leadingZeroBitCount + 1)) ^ (sequence & 7))
    while slots[slot].place >= 0, slots[slot].sequence != sequence || slots[slot].origin != origin {
      slot = (slot + 1) & (slots.count - 1)
    }
    return slot
  }

  private mutating func grow() {
    let old = slots
    slots = ContiguousArray(repeating: (0, 0, -1), count: 2 * old.count)
    for used in old where used.place >= 0 { slots[slot(used.sequence, used.origin)] = used }
  }
}
