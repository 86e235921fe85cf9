/// A free list that allocates the lowest unused slot first.
///
/// New orders therefore fill memory sequentially, and stay close together when there are few. If slots were reused in
/// the order of their release, each would be on a different page.
struct FreeSlots: ~Copyable {
  /// A bit for each slot, and a bit for each of those words that is not zero.
  private var words = Rows<UInt64>()
  private var groups = Rows<UInt64>()
  /// All groups before this one are zero.
  private var first = 0

  @inline(__always) mutating func insert(_ slot: Int) {
    let (word, group) = (slot &>> 6, slot &>> 12)
    while words.count <= word { words.append(0) }
    while groups.count <= group { groups.append(0) }
    words[word] |= 1 &<< UInt64(slot & 63)
    groups[group] |= 1 &<< UInt64(word & 63)
    first = min(first, group)
  }

  @inline(__always) mutating func takeLowest() -> Int? {
    while first < groups.count, groups[first] == 0 { first &+= 1 }
    guard first < groups.count else { return nil }
    let group = groups[first]
    let word = first &<< 6 &+ group.trailingZeroBitCount
    let bits = words[word]
    words[word] = bits & (bits &- 1)
    if words[word] == 0 { groups[first] = group & (group &- 1) }
    return word &<< 6 &+ bits.trailingZeroBitCount
  }
}
