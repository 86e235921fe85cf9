import Primitives

/// The nodes of the book hash before protocol version 5. Stored logs replay to these hashes.
extension MatchingEngine {
  /// Protocol version 4 hashes only checksums of the balances.
  var hashesChecksums: Bool { hasQuotas && !hasBudgets }

  /// Used before protocol version 4.
  mutating func tombstonesHash() -> Hash256 {
    if lists.isDirty { hasher.cachedTombstonesHash = hasher.hash(tombstonesOf: lists) }
    lists.isDirty = false
    return hasher.cachedTombstonesHash
  }
}

extension BookHasher {
  /// Hashes the balances as protocol version 4 does.
  mutating func hash(_ assets: ContiguousArray<AssetSlot>, checksum: UInt64) -> Hash256 {
    input.put(HashTag.balanceSum)
    input.put(UInt32(assets.count))
    for asset in assets {
      input.put(asset.name)
      input.put(asset.supply)
    }
    input.put(checksum)
    return input.hash(with: sha)
  }

  /// Hashes the lists as protocol version 4 does.
  /// - Parameter isRaw: recomputes the checksums.
  mutating func hash(checksumsOf lists: borrowing NameLists, _ lostBeforeSecond: UInt64, isRaw: Bool) -> Hash256 {
    input.put(HashTag.lists)
    for list in NameList.allCases {
      input.put(Int64(lists[list].count))
      input.put(isRaw ? lists.recomputedChecksum(of: list) : lists[list].checksum)
    }
    input.put(lostBeforeSecond)
    return input.hash(with: sha)
  }

  /// Used before protocol version 4.
  /// - Complexity: O(tombstones).
  mutating func hash(tombstonesOf lists: borrowing NameLists) -> Hash256 {
    let tombstones = lists[.tombstones]
    input.put(HashTag.tombstones)
    input.put(UInt64(tombstones.count))
    input.put(UInt32((tombstones.count + HashTag.blockMax - 1) / HashTag.blockMax))
    var left = tombstones.count
    var stone = tombstones.oldest
    while left > 0 {
      let inBlock = min(left, HashTag.blockMax)
      block.put(HashTag.tombstoneBlock)
      block.put(UInt32(inBlock))
      for _ in 0..<inBlock {
        block.put(lists[stone].second)
        block.put(lists[stone].account)
        block.put(lists[stone].dot)
        block.put(lists[stone].id)
        stone = lists[stone].next
      }
      input.put(block.hash(with: sha))
      left -= inBlock
    }
    return input.hash(with: sha)
  }
}
