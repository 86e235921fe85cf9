import Primitives

/// Searches the index by account for the first or last rows that match a set of keys.
///
/// It reads the most promising blocks first, and stops when no remaining block can change the result.
struct PostingSearch {
  var keys: ClosedRange<UInt64>
  var stamps: ClosedRange<UInt64> = 0 ... .max
  var numbers: ClosedRange<UInt64> = 0 ... .max
  /// See `TransferPostings.tag`.
  var tags: ClosedRange<UInt64> = 0 ... .max
  /// Rows are sorted by timestamp or by number, and then by their primary key.
  var isByNumber = false
  var isFromEnd = false
  /// The only ones of `keys` that are meant, ascending; nil for all.
  private var chosen: [UInt64]?

  /// Searches all groups of a key.
  init(key: UInt64) { keys = key...key | (1 << Posting.groupBits - 1) }

  /// Searches several keys that have no groups, in one pass.
  init(among some: [UInt64]) { (keys, chosen) = ((some.min() ?? 0)...(some.max() ?? 0), some.sorted()) }

  private struct Hit: Comparable {
    let rank: UInt64
    let tie: UInt64
    let posting: Posting

    static func < (left: Hit, right: Hit) -> Bool { (left.rank, left.tie) < (right.rank, right.tie) }
  }

  /// - Parameter read: returns the row with this primary key; nil if it does not match the posting or the query.
  /// - Returns: the rows in ascending order.
  func rows<Row>(
    in chunks: PostingChunks, count: Int, _ read: (Int64, Posting) throws -> Row?
  ) throws -> [Row] {
    let blocks = try chunks.blocks { overlaps(low: $0.low, high: $0.high) }
    let order = blocks.indices.map { (rank: rank(isFromEnd ? blocks[$0].high : blocks[$0].low), place: $0) }
      .sorted { $0.rank < $1.rank }
    var (rows, taken) = ([Row](), Set<Int64>())
    // A cursor's own row is often among the hits, and must not cause a second pass.
    var (wanted, checked) = (min(count, Int(Int32.max)) + 1, 0)
    while rows.count < count {
      let hits = try best(wanted, of: order.lazy.map { ($0.rank, blocks[$0.place]) }, in: chunks)
      for hit in hits.dropFirst(checked) where rows.count < count {
        let key = hit.posting.row(in: chunks.list)
        guard !taken.contains(key), try chunks.hasRow(key), let row = try read(key, hit.posting) else { continue }
        taken.insert(key)
        rows.append(row)
      }
      guard hits.count == wanted else { break }
      // Some postings may have outlived their rows.
      (wanted, checked) = (8 * wanted, wanted)
    }
    return isFromEnd ? rows.reversed() : rows
  }

  /// The number and the timestamps of the matching postings in one block.
  struct Span {
    var count = 0
    var oldest = UInt64.max
    var newest: UInt64 = 0
  }

  /// It does not read a block whose postings all match.
  func spans(in chunks: PostingChunks) throws(StoreError) -> [Span] {
    var (spans, postings) = ([Span](), [Posting]())
    func matches(_ posting: Posting) -> Bool { overlaps(low: posting, high: posting) }
    for block in try chunks.blocks(where: { overlaps(low: $0.low, high: $0.high) }) {
      if block.low.key == block.high.key, matches(block.low), matches(block.high) {
        spans.append(Span(count: block.count, oldest: block.low.stamp, newest: block.high.stamp))
        continue
      }
      postings.removeAll(keepingCapacity: true)
      try chunks.read(block, keys: keys, into: &postings)
      var span = Span()
      for posting in postings where matches(posting) {
        span = Span(
          count: span.count + 1, oldest: min(span.oldest, posting.stamp), newest: max(span.newest, posting.stamp))
      }
      if span.count > 0 { spans.append(span) }
    }
    return spans
  }

  /// Narrows the search, so that it leaves out whole spans of the newest postings.
  /// - Returns: how many postings it leaves out.
  mutating func skipNewest(atMost count: Int, of spans: [Span]) -> Int {
    var (skipped, passed, oldest) = (0, 0, UInt64.max)
    for span in spans.sorted(by: { $0.newest > $1.newest }) where passed <= count {
      if span.newest < oldest { (skipped, stamps) = (passed, stamps.lowerBound...span.newest) }
      (passed, oldest) = (passed + span.count, min(oldest, span.oldest))
    }
    return skipped
  }

  /// - Parameter blocks: sorted by the best rank that each may hold.
  /// - Returns: best first. A search for more begins with the same hits.
  private func best(
    _ count: Int, of blocks: some Sequence<(UInt64, PostingBlock)>, in chunks: PostingChunks
  ) throws(StoreError) -> [Hit] {
    var (hits, postings) = ([Hit](), [Posting]())
    var worst: Hit?
    for (bound, block) in blocks {
      if let worst, bound > worst.rank { break }
      postings.removeAll(keepingCapacity: true)
      try chunks.read(block, keys: keys, into: &postings)
      for posting in postings where overlaps(low: posting, high: posting) {
        let row = UInt64(bitPattern: posting.row(in: chunks.list))
        let hit = Hit(rank: rank(posting), tie: isFromEnd ? ~row : row, posting: posting)
        if worst.map({ hit < $0 }) ?? true { hits.append(hit) }
      }
      guard hits.count >= (worst == nil ? count : count + count / 2 + 1) else { continue }
      hits.sort()
      hits.removeLast(hits.count - count)
      worst = hits.last
    }
    return Array(hits.sorted().prefix(count))
  }

  /// Lower is better.
  private func rank(_ posting: Posting) -> UInt64 {
    let value = isByNumber ? posting.number : posting.stamp
    return isFromEnd ? ~value : value
  }

  private func overlaps(low: Posting, high: Posting) -> Bool {
    low.key <= keys.upperBound && high.key >= keys.lowerBound && low.stamp <= stamps.upperBound
      && high.stamp >= stamps.lowerBound && low.number <= numbers.upperBound && high.number >= numbers.lowerBound
      && low.renaming <= tags.upperBound && high.renaming >= tags.lowerBound
      && hasChosenKey(from: low.key, through: high.key)
  }

  private func hasChosenKey(from low: UInt64, through high: UInt64) -> Bool {
    guard let chosen else { return true }
    let first = chosen.indices.firstInOrder { chosen[$0] >= low }
    return first < chosen.count && chosen[first] <= high
  }
}
