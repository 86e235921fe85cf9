import Primitives

/// The cached hash of a run of client order id records that all belong to the same second. The run is either one block,
/// or one bucket (all blocks of that second).
struct ClientIDBlock {
  var second: UInt64
  /// The run covers the records `start..<end`, numbered in the order in which they were added.
  var start: UInt64
  var end: UInt64
  var hash: Hash256
}

extension BookHasher {
  /// Hashes the block of client order id records that begins with record number `start`. `isClosed` is true if no later
  /// record can join that block.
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

  /// The hash of all client order ids in the deduplication window. It reuses cached hashes, and rehashes only the
  /// records at the two ends of the window.
  ///
  /// - Complexity: O(records since the last call + seconds in the window + blocks of its first and last second).
  mutating func idsHash(_ ids: borrowing ClientIDIndex, second: UInt64) -> Hash256 {
    updateIDBlockCache(ids)
    let start = ids.windowStart(at: second)
    var cached = exchange(&idBuckets, with: [])[...]
    var ordinal = start
    while ordinal < ids.total {
      cached = cached.drop { $0.start < ordinal }
      let bucket = cached.first?.start == ordinal ? cached.removeFirst() : idBucket(ids, from: ordinal)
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

  /// Hashes one bucket of client order ids: the records from `start` to the last record of the same second.
  private mutating func idBucket(_ ids: borrowing ClientIDIndex, from start: UInt64) -> ClientIDBlock {
    let second = ids[ids.record(at: start)].second
    var hashes: [Hash256] = []
    var (ordinal, next) = (start, firstBlock(after: start))
    while ordinal < ids.total {
      // Block boundaries depend on content. So once a new block ends where a cached block ends, all later cached blocks
      // can be reused.
      let isCached = next < idBlocks.count && idBlocks[next].start == ordinal
      let block = isCached ? idBlocks[next] : idBlock(ids, from: ordinal).block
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

  /// Updates the cache of block hashes. Evicts the blocks whose records may have changed or have expired, and adds the
  /// blocks that have been completed since the last call.
  mutating func updateIDBlockCache(_ ids: borrowing ClientIDIndex) {
    while let last = idBlocks.last, last.end >= ids.unchangedBelow { idBlocks.removeLast() }
    while let last = idBuckets.last, last.end >= ids.unchangedBelow { idBuckets.removeLast() }
    // Removing blocks from the front shifts the whole array, so wait until more than a sixteenth of them have expired.
    let expired = firstBlock(after: ids.first)
    if expired > idBlocks.count / 16 { idBlocks.removeFirst(expired) }
    var ordinal = max(idBlocks.last?.end ?? 0, ids.first)
    while ordinal < ids.total {
      let (block, isClosed) = idBlock(ids, from: ordinal)
      if !isClosed { return }
      idBlocks.append(block)
      ordinal = block.end
    }
  }

  /// The index of the first cached block that ends after the record `ordinal`, or `idBlocks.count` if there is none.
  /// Memory corruption can leave the blocks unsorted, so callers must not assume that this block contains `ordinal`.
  func firstBlock(after ordinal: UInt64) -> Int { idBlocks.indices.firstInOrder { idBlocks[$0].end > ordinal } }
}
