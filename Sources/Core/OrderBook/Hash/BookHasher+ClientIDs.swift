import Primitives

/// The hash of a block of client order id records, which are all of one second. No further record can join it.
struct ClientIDBlock {
  var second: UInt64
  /// Ordinals of its first record, and after its last one.
  var start: UInt64
  var end: UInt64
  var hash: Hash256
}

extension BookHasher {
  /// The block that starts with a record, and whether no further record can join it.
  mutating func idBlock(_ ids: borrowing ClientIDIndex, from start: UInt64) -> (block: ClientIDBlock, isClosed: Bool) {
    let second = ids[ids.record(at: start)].second
    var ordinal = start
    block.put(HashTag.idBlock)
    block.put(UInt32(0))
    var count: UInt32 = 0
    var isClosed = false
    while ordinal < ids.total {
      let record = ids.record(passing: ordinal)
      if ids[record].second != second {
        isClosed = true
        break
      }
      block.put(ids[record].dot)
      block.put(ids[record].account)
      block.put(ids[record].fingerprint)
      block.put(ids[record].id)
      count += 1
      ordinal += 1
      if Int(count) == HashTag.blockMax || HashTag.endsBlock(ids[record].dot) {
        isClosed = true
        break
      }
    }
    block.set(count, at: 1)
    return (ClientIDBlock(second: second, start: start, end: ordinal, hash: block.hash(with: sha)), isClosed)
  }

  /// The client order ids from the blocks that are kept; only those at the window's two ends are assembled again.
  ///
  /// - Complexity: O(records since the last call + seconds in the window + blocks of its first and last second).
  mutating func idsHash(_ ids: borrowing ClientIDIndex, second: UInt64) -> Hash256 {
    keepBlocks(ids)
    let start = ids.windowStart(at: second)
    var kept = exchange(&idBuckets, with: [])[...]
    var ordinal = start
    while ordinal < ids.total {
      kept = kept.drop { $0.start < ordinal }
      let bucket = kept.first?.start == ordinal ? kept.removeFirst() : idBucket(ids, from: ordinal)
      idBuckets.append(bucket)
      ordinal = bucket.end
    }
    input.put(HashTag.ids)
    input.put(ids.total - start)
    input.put(UInt32(idBuckets.count))
    for bucket in idBuckets { input.put(bucket.hash) }
    if let since = ids.limit.setSecond {
      input.put(ids.limit.recordsMax)
      input.put(since)
    }
    return input.hash(with: sha)
  }

  /// The records from `start` to the end of their second.
  private mutating func idBucket(_ ids: borrowing ClientIDIndex, from start: UInt64) -> ClientIDBlock {
    let second = ids[ids.record(at: start)].second
    var hashes: [Hash256] = []
    var (ordinal, next) = (start, firstBlock(after: start))
    while ordinal < ids.total {
      // The blocks are cut by content: after the first common end they are the kept ones.
      let isKept = next < idBlocks.count && idBlocks[next].start == ordinal
      let block = isKept ? idBlocks[next] : idBlock(ids, from: ordinal).block
      if ordinal > start, block.second != second { break }
      hashes.append(block.hash)
      ordinal = block.end
      while next < idBlocks.count, idBlocks[next].start < ordinal { next += 1 }
    }
    input.put(HashTag.idBucket)
    input.put(second)
    input.put(ordinal - start)
    input.put(UInt32(hashes.count))
    for hash in hashes { input.put(hash) }
    return ClientIDBlock(second: second, start: start, end: ordinal, hash: input.hash(with: sha))
  }

  /// Drops the blocks that may have other records now, and those that have left the index; keeps new ones.
  mutating func keepBlocks(_ ids: borrowing ClientIDIndex) {
    while let last = idBlocks.last, last.end >= ids.unchangedBelow { idBlocks.removeLast() }
    while let last = idBuckets.last, last.end >= ids.unchangedBelow { idBuckets.removeLast() }
    // Dropping moves all other blocks, so wait until it is worth that.
    let gone = firstBlock(after: ids.first)
    if gone > idBlocks.count / 16 { idBlocks.removeFirst(gone) }
    var ordinal = max(idBlocks.last?.end ?? 0, ids.first)
    while ordinal < ids.total {
      let (block, isClosed) = idBlock(ids, from: ordinal)
      if !isClosed { return }
      idBlocks.append(block)
      ordinal = block.end
    }
  }

  /// The first kept block that ends after a record; how many there are if none does. Its end may be damaged.
  func firstBlock(after ordinal: UInt64) -> Int { idBlocks.indices.firstInOrder { idBlocks[$0].end > ordinal } }
}
