import CSQLite
import Primitives
import Resources

/// The sizes of the index's chunks and blocks, counted in postings.
struct IndexSizes {
  /// It differs among nodes, so that they do not all sort and write a chunk at the same moment.
  var chunk = ControlGroup.own.fit(.random(in: 196_608...262_144), unitBytes: 48, parts: 32)
  var block = 1_024
  /// The rows that one step of a build reads.
  var stepRows = 32_768

  /// A shorter block at the end of the open chunk is rewritten with the next postings.
  var shortBlock: Int { max(2, block / 8) }
}

/// The stored postings of one posting list, divided into chunks.
///
/// New postings are appended to the open chunk in their order of arrival. When that chunk is full, it is sorted by key
/// and rewritten. So no posting is inserted into the middle of a large B-tree, and no posting exists only in memory.
/// - Precondition: the caller has begun a transaction.
/// - Throws: `StoreError.damagedIndex`, besides SQLite's errors.
struct PostingChunks {
  let list: PostingList
  /// Only writing needs them.
  var sizes = IndexSizes(chunk: .max)
  let database: SQLiteConnection
  /// How many postings the list must have, if that is known.
  var expectedCount: Int?

  /// A row of `index_chunks`: a closed chunk, or one block of the open chunk.
  private struct Row {
    let id: Int64
    let postings: Int
    var blocks: [PostingBlock] = []
  }

  // MARK: Reading

  /// The blocks of all chunks that pass a test.
  func blocks(where isWanted: (PostingBlock) -> Bool) throws(StoreError) -> [PostingBlock] {
    var count = 0
    let found = try rows("") { block in
      count += block.count
      return isWanted(block)
    }
    guard count == expectedCount ?? count else { throw .damagedIndex }
    return found.flatMap(\.blocks)
  }

  func read(
    _ block: PostingBlock, keys: ClosedRange<UInt64> = 0 ... .max, into postings: inout [Posting]
  ) throws(StoreError) {
    let isRead = try database.first("SELECT postings FROM index_blocks WHERE id = ?", [block.id]) { row in
      IndexChecksum.removed(from: row.raw(0)).map { block.unpack($0, keys: keys, into: &postings) }
    }
    guard isRead == true else { throw .damagedIndex }
  }

  private func rows(
    _ rest: String, _ values: [any SQLiteValue] = [], keeping isWanted: (PostingBlock) -> Bool = { _ in true }
  ) throws(StoreError) -> [Row] {
    try database.rows("SELECT id, postings, directory FROM index_chunks WHERE list = ? \(rest)", [list] + values) {
      guard let directory = IndexChecksum.removed(from: $0.raw(2)) else { throw StoreError.damagedIndex }
      var row = Row(id: $0.int(0), postings: Int(UInt32(clamping: $0.int(1))))
      for index in 0..<directory.count / PostingBlock.byteCount {
        let block = PostingBlock(in: directory, at: index * PostingBlock.byteCount)
        if isWanted(block) { row.blocks.append(block) }
      }
      return row
    }
  }

  // MARK: Writing

  /// - Parameter due: if this call closes a chunk, pruning skips that chunk until it has passed this timestamp.
  func append(_ postings: [Posting], due: Stamp = .zero) throws(StoreError) {
    if postings.isEmpty { return }
    let last = try rows("AND due IS NULL ORDER BY id DESC LIMIT 1").first
    var (rest, held) = (postings[...], last?.postings ?? 0)
    if let last, let block = last.blocks.first, block.count < sizes.shortBlock {
      rest = try (take([last]) + postings)[...]
      held -= block.count
    }
    // Orders and their ids come in step, and one run should not close a chunk of each.
    let full = list == .orders ? sizes.chunk - sizes.chunk * 5 / 23 : sizes.chunk
    while held + rest.count >= full {
      let room = max(0, full - held)
      try close(adding: rest.prefix(room), due: due)
      (rest, held) = (rest.dropFirst(room), 0)
    }
    while !rest.isEmpty {
      let block = try insertBlock(rest.prefix(sizes.block))
      (rest, held) = (rest.dropFirst(block.count), held + block.count)
      try insertRow([block], postings: held, due: nil)
    }
  }

  private func close(adding more: ArraySlice<Posting>, due: Stamp) throws(StoreError) {
    var postings = try take(rows("AND due IS NULL ORDER BY id"), reserving: more.count)
    postings += more
    var blocks: [PostingBlock] = []
    try postings.forEachSortedPart(of: sizes.block) { (part) throws(StoreError) in
      blocks.append(try insertBlock(part[...]))
    }
    try insertRow(blocks, postings: postings.count, due: blocks.reduce(due) { max($0, Stamp($1.high.stamp)) })
  }

  /// Deletes rows with their blocks, and returns their postings.
  private func take(_ rows: [Row], reserving spare: Int = 0) throws(StoreError) -> [Posting] {
    let blocks = rows.flatMap(\.blocks)
    var postings: [Posting] = []
    postings.reserveCapacity(blocks.reduce(spare) { $0 + $1.count })
    for block in blocks { try read(block, into: &postings) }
    try delete(rows)
    return postings
  }

  func removeAll() throws(StoreError) { try delete(rows("")) }

  private func delete(_ rows: [Row]) throws(StoreError) {
    for row in rows {
      for block in row.blocks { try database.run("DELETE FROM index_blocks WHERE id = ?", [block.id]) }
      try database.run("DELETE FROM index_chunks WHERE id = ?", [row.id])
    }
  }

  private func insertBlock(_ postings: ArraySlice<Posting>) throws(StoreError) -> PostingBlock {
    var block = PostingBlock(describing: postings)
    try database.statement("INSERT INTO index_blocks (postings) VALUES (?)")
      .run([], blob: IndexChecksum.appended(to: block.pack(postings)))
    block.id = sqlite3_last_insert_rowid(database.handle)
    return block
  }

  private func insertRow(_ blocks: [PostingBlock], postings: Int, due: Stamp?) throws(StoreError) {
    var directory = ByteWriter(reserving: blocks.count * PostingBlock.byteCount)
    for block in blocks { block.write(to: &directory) }
    try database.statement("INSERT INTO index_chunks (list, due, postings, directory) VALUES (?, ?, ?, ?)")
      .run([list, due, postings], blob: IndexChecksum.appended(to: directory.bytes))
  }

  // MARK: Pruning

  /// Drops some blocks of a chunk that is older than a timestamp. Postings whose rows remain move to the open chunk.
  /// - Parameter now: a chunk of moved postings is not due before this, or every step would move them again.
  /// - Returns: whether another step may find more.
  func prune(before stamp: Stamp, now: Stamp, postingsMax: Int) throws(StoreError) -> Bool {
    guard var chunk = try rows("AND due < ? ORDER BY due LIMIT 1", [stamp]).first else {
      // On a quiet node the open chunk would outlive its rows by years.
      let oldest = try rows("AND due IS NULL ORDER BY id LIMIT 1").first?.blocks.first
      if let oldest, oldest.high.stamp < stamp.value { try close(adding: [], due: now) }
      return false
    }
    let later = Array(chunk.blocks.dropFirst(max(1, postingsMax / sizes.block)))
    chunk.blocks.removeLast(later.count)
    let postings = try take([chunk])
    if !later.isEmpty { try insertRow(later, postings: chunk.postings - postings.count, due: .zero) }
    var kept: [Posting] = []
    for posting in postings where try hasRow(posting.row(in: list)) { kept.append(posting) }
    try append(kept, due: now)
    return true
  }

  func hasRow(_ key: Int64) throws(StoreError) -> Bool {
    // The postings of transfers never outlive their rows.
    if list == .transfers { return true }
    let sql = list == .fills ? "SELECT 1 FROM fills WHERE number = ?" : "SELECT 1 FROM orders WHERE dot = ?"
    return try database.integer(sql, [key]) != nil
  }
}

extension StoreError {
  /// No caller of a store sees it: a reader scans the rows instead, and a writer builds the index again.
  static let damagedIndex = StoreError.damagedHistory(table: "index_blocks", column: "postings")
}
