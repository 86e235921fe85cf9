/// A block of a `NameLists` list: the records whose numbers differ only in their lowest bits. It is one leaf of the
/// book hash.
struct ListBlock: Equatable {
  static var width: UInt64 { 32 }

  var list: NameList
  var number: UInt64

  fileprivate var key: UInt64 { UInt64(list.rawValue) &<< 60 | number }
}

/// The blocks that have changed since they were last hashed. Each is stored with one of its records, or with none if it
/// is empty.
struct ChangedBlocks: ~Copyable {
  private var blocks = SlabList<(block: ListBlock, member: UInt32)>(capacity: 1)
  private var places = SlotIndex()

  var isEmpty: Bool { blocks.count == 0 }

  func contains(_ block: ListBlock) -> Bool { places.slot(of: block.key) != nil }

  mutating func note(_ block: ListBlock, member: UInt32) {
    if let index = places.slot(of: block.key) { return blocks[index].member = member }
    places.set(block.key, to: blocks.count)
    blocks.append((block, member))
  }

  mutating func removeLast() -> (block: ListBlock, member: UInt32) {
    let last = blocks.removeLast()
    places.remove(last.block.key)
    return last
  }
}

extension NameLists {
  /// Numbers the records of each list from 1, and notes changed blocks from now on; or stops that.
  /// - Complexity: O(records).
  mutating func setBlocks(_ isOn: Bool) {
    changed = ChangedBlocks()
    hasBlocks = isOn
    for list in NameList.allCases where isOn {
      var slot = self[list].oldest
      while slot != noSlot {
        records[slot].number = records[records[slot].previous].number + 1
        if beginsBlock(slot) { changed.note(records[slot].block, member: slot) }
        slot = records[slot].next
      }
    }
  }

  func beginsBlock(_ slot: UInt32) -> Bool {
    records[slot].previous == noSlot || records[records[slot].previous].block != records[slot].block
  }

  func first(inBlockOf member: UInt32) -> UInt32 {
    var slot = member
    for _ in 1..<ListBlock.width where !beginsBlock(slot) { slot = records[slot].previous }
    return slot
  }

  /// A neighbour in the record's block, or none.
  func companion(of slot: UInt32) -> UInt32 {
    guard beginsBlock(slot) else { return records[slot].previous }
    return records[records[slot].next].block == records[slot].block ? records[slot].next : noSlot
  }
}
