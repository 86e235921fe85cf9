import Primitives

/// The first transfer with each transfer id, in entry order: a sliding window over all transfers of the cluster.
///
/// Records are numbered from 0. Those below `first` are forgotten: their ids are free. The records are stored in
/// encoded form, which takes a third of the memory of decoded values, and in blocks, which a snapshot can share.
struct TransferLog: ~Copyable {
  // The index entry of one record. It is not private, because Swift 6.3 then fails to compile other modules that
  // destroy an engine.
  struct Place {
    /// Offset after the record's bytes.
    var end: UInt32
    /// A hash of its id and the id's owner.
    var key: UInt32
    /// The previous records that concern its own account, and its payee, as `Link.distance`.
    var earlier: (own: UInt32, payee: UInt32)
  }

  struct Block {
    var bytes: [UInt8] = []
    var places: ContiguousArray<Place> = []
    /// The hash chain up to the end of this block; valid below `hashedBlocks`.
    var link = Hash256.zero
  }

  /// One of an account's records.
  struct Link {
    var number: Int
    var isPayee: Bool

    /// Fits 32 bits however many transfers there have been, because both records are remembered. 0 means no link.
    func distance(from later: Int) -> UInt32 { UInt32(truncatingIfNeeded: (later - number) << 1) | (isPayee ? 1 : 0) }
  }

  static var blockRecords: Int { HashTag.blockMax }
  /// `table` has a record's number modulo this, plus one.
  private static var cellPeriod: Int { 1 << 31 }

  /// Forgotten records stay here until that cannot be rolled back any more.
  var blocks: ArraySlice<Block> = []
  private(set) var firstBlock = 0
  /// The hash chain before `firstBlock`.
  var base = Hash256.zero
  @Checked var first = 0
  private(set) var end = 0
  /// Finds the remembered records by id.
  private var table = NameTable()
  /// The newest remembered record that concerns each account.
  private var newest = AccountMap<Link>()
  private(set) var hashedBlocks = 0
  /// The result of `hash`, until one of the records below `end` is rolled back.
  private var last: (end: Int, hash: Hash256)?

  init() {}

  /// An empty log, to which a snapshot's reader appends the records from `savedStart` on.
  init(first: Int, base: Hash256) {
    (self.first, self.base) = (first, base)
    firstBlock = Self.savedStart(first: first) / Self.blockRecords
    (end, hashedBlocks) = (firstBlock * Self.blockRecords, firstBlock)
  }

  var remembered: Range<Int> { min(first, end)..<end }

  /// The first record of a snapshot. The hash needs whole blocks, and the newest forgotten record is always among them.
  static func savedStart(first: Int) -> Int { max(first - 1, 0) / blockRecords * blockRecords }

  /// The bytes of the records from `savedStart` on.
  /// - Complexity: O(blocks); no record is copied.
  var savedBlocks: [[UInt8]] {
    blocks.dropFirst(max(0, Self.savedStart(first: first) / Self.blockRecords - firstBlock)).map(\.bytes)
  }

  /// Nil if it has been released, or its memory is damaged.
  subscript(number: Int) -> TransferRecord? {
    withBytes(of: number) { bytes in
      var reader = ByteReader(bytes)
      return try? TransferRecord(from: &reader)
    }
  }

  func withBytes<Value>(of number: Int, _ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    guard (firstBlock * Self.blockRecords..<end).contains(number) else { return body(.init(start: nil, count: 0)) }
    let (index, range) = position(of: number)
    return blocks[index].bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[range])) }
  }

  /// The index in `blocks`, and the bytes there. Damaged offsets stay inside the block.
  func position(of number: Int) -> (index: Int, bytes: Range<Int>) {
    let index = index(ofBlock: number / Self.blockRecords)
    let end = min(Int(place(of: number).end), blocks[index].bytes.count)
    return (index, (number % Self.blockRecords == 0 ? 0 : min(Int(place(of: number - 1).end), end))..<end)
  }

  private func index(ofBlock block: Int) -> Int { blocks.startIndex + block - firstBlock }

  private func place(of number: Int) -> Place {
    blocks[index(ofBlock: number / Self.blockRecords)].places[number % Self.blockRecords]
  }

  // MARK: Searching

  func find(_ id: TransferID, owner: AccountID?) -> TransferRecord? {
    var found: TransferRecord?
    _ = table.place(of: Self.key(id, owner)) { cell in
      let record = self[first + (Int(cell) - 1 - first) & (Self.cellPeriod - 1)]
      if let transfer = record?.transfer, transfer.id == id, transfer.idOwner == owner { found = record }
      return found != nil
    }
    return found
  }

  /// The numbers of an account's remembered records below `bound`, newest first.
  /// - Complexity: O(count) if the record just below `bound` is one of them; else also O(its records from `bound` on).
  func numbers(of account: AccountID, below bound: Int, count: Int) -> [Int] {
    guard bound > first else { return [] }
    var link = newest[account]
    if let last = self[bound - 1], last.concerns(account) {
      link = Link(number: bound - 1, isPayee: last.transfer.account != account)
    }
    var found: [Int] = []
    while found.count < count, let current = link, remembered.contains(current.number) {
      if current.number < bound { found.append(current.number) }
      link = earlier(than: current)
    }
    return found
  }

  private func earlier(than link: Link) -> Link? {
    let distance = link.isPayee ? place(of: link.number).earlier.payee : place(of: link.number).earlier.own
    let number = link.number - Int(distance >> 1)
    return (min(first, link.number)..<link.number).contains(number)
      ? Link(number: number, isPayee: distance & 1 != 0) : nil
  }

  /// A record's place in the table; nil if memory is damaged.
  private func cell(of number: Int) -> Int? {
    let cell = table.place(of: place(of: number).key) { $0 == Self.cellValue(number) }
    return table[cell].record == noSlot ? nil : cell
  }

  private static func cellValue(_ number: Int) -> UInt32 { UInt32(number & (cellPeriod - 1) + 1) }

  /// Keyed for each process, since clients choose the ids and could make them collide. Only time depends on it.
  private static func key(_ id: TransferID, _ owner: AccountID?) -> UInt32 {
    var hasher = Hasher()
    hasher.combine(id)
    hasher.combine(owner)
    return UInt32(truncatingIfNeeded: hasher.finalize())
  }

  // MARK: The newest record

  /// - Precondition: its id is not remembered.
  mutating func append(_ record: TransferRecord) {
    var writer = ByteWriter(reserving: 128)
    record.write(to: &writer)
    let number = end
    var place = Place(end: 0, key: Self.key(record.transfer.id, record.transfer.idOwner), earlier: (0, 0))
    if number >= first {
      func replace(_ link: inout Link?, isPayee: Bool) -> UInt32 {
        exchange(&link, with: Link(number: number, isPayee: isPayee))?.distance(from: number) ?? 0
      }
      place.earlier.own = replace(&newest[record.transfer.account], isPayee: false)
      if let payee = record.payee { place.earlier.payee = replace(&newest[payee], isPayee: true) }
      table.add(Self.cellValue(number), hash: place.key)
    }
    if number % Self.blockRecords == 0 { blocks.append(Block()) }
    blocks[blocks.endIndex - 1].append(writer.bytes, at: place)
    end += 1
  }

  mutating func removeLast() -> TransferRecord? {
    let (number, record) = (end - 1, self[end - 1])
    if let cell = cell(of: number) { table.remove(at: cell) }
    for (account, link) in record?.links(at: number) ?? [] {
      let earlier = earlier(than: link)
      newest[account] = earlier
    }
    let (index, bytes) = position(of: number)
    blocks[index].bytes.removeSubrange(bytes.lowerBound...)
    blocks[index].places.removeLast()
    if blocks[index].places.isEmpty { blocks.removeLast() }
    end = number
    hashedBlocks = min(hashedBlocks, end / Self.blockRecords)
    if end < last?.end ?? 0 { last = nil }
    return record
  }

  // MARK: The oldest record

  /// - Parameter record: the oldest remembered one.
  mutating func forget(_ record: TransferRecord) {
    if let cell = cell(of: first) { table.remove(at: cell) }
    for (account, _) in record.links(at: first) where newest[account]?.number == first { newest[account] = nil }
    first += 1
  }

  /// Reverts the last `forget`.
  mutating func remember() -> TransferRecord? {
    first -= 1
    table.add(Self.cellValue(first), hash: place(of: first).key)
    let record = self[first]
    for (account, link) in record?.links(at: first) ?? [] where newest[account] == nil { newest[account] = link }
    return record
  }

  /// Frees the blocks that no snapshot needs any more.
  /// - Parameter settled: `first` will never be less again.
  mutating func release(below settled: Int, _ sha: SHA256) {
    let kept = Self.savedStart(first: min(settled, end)) / Self.blockRecords
    if hashedBlocks < kept { _ = hash(sha) }
    while firstBlock < kept {
      // A slice would keep the element's memory.
      base = exchange(&blocks[blocks.startIndex], with: Block()).link
      blocks.removeFirst()
      firstBlock += 1
    }
  }

  // MARK: Hashing

  /// A chain over all records, forgotten ones too.
  /// - Complexity: O(records since the last call).
  mutating func hash(_ sha: SHA256) -> Hash256 {
    while hashedBlocks < end / Self.blockRecords {
      let link = link(hashedBlocks, after: chain(before: hashedBlocks, sha), sha)
      blocks[index(ofBlock: hashedBlocks)].link = link
      hashedBlocks += 1
    }
    let hash = link(hashedBlocks, after: chain(before: hashedBlocks, sha), sha)
    last = (end, hash)
    return hash
  }

  /// As `hash`, with nothing cached but `base`.
  func recomputedHash(_ sha: SHA256) -> Hash256 {
    (firstBlock...end / Self.blockRecords).reduce(base) { link($1, after: $0, sha) }
  }

  /// The hash chain over the earlier blocks.
  /// - Precondition: the block has not been released.
  func chain(before block: Int, _ sha: SHA256) -> Hash256 {
    let known = min(block, hashedBlocks)
    let start = known == firstBlock ? base : blocks[index(ofBlock: known - 1)].link
    return (known..<block).reduce(start) { link($1, after: $0, sha) }
  }

  /// Whether a hashed block still gives its hash, and its remembered records can be found.
  /// - Parameter block: `hashedBlocks` for the last one, which is not full.
  func isSound(block: Int, _ sha: SHA256) -> Bool {
    guard block >= firstBlock, let kept = block < hashedBlocks ? (end, blocks[index(ofBlock: block)].link) : last
    else { return true }
    return link(block, after: chain(before: block, sha), below: kept.0, sha) == kept.1
      && numbers(of: block).clamped(to: remembered).allSatisfy { number in
        guard let transfer = self[number]?.transfer else { return false }
        return place(of: number).key == Self.key(transfer.id, transfer.idOwner) && cell(of: number) != nil
      }
  }

  private func numbers(of block: Int) -> Range<Int> {
    block * Self.blockRecords..<min(end, (block + 1) * Self.blockRecords)
  }

  private func link(_ block: Int, after previous: Hash256, below bound: Int = .max, _ sha: SHA256) -> Hash256 {
    guard let number = numbers(of: block).clamped(to: 0..<bound).last else {
      return Self.link(UnsafeRawBufferPointer(start: nil, count: 0), after: previous, sha)
    }
    let (index, bytes) = position(of: number)
    return blocks[index].bytes.withUnsafeBytes {
      Self.link(UnsafeRawBufferPointer(rebasing: $0[..<bytes.upperBound]), after: previous, sha)
    }
  }

  static func link(_ records: UnsafeRawBufferPointer, after previous: Hash256, _ sha: SHA256) -> Hash256 {
    sha.begin()
    sha.update([HashTag.transfers])
    sha.update(previous)
    if !records.isEmpty { sha.update(records) }
    return sha.finish()
  }
}

extension TransferLog.Block {
  mutating func append(_ record: [UInt8], at place: TransferLog.Place) {
    var place = place
    bytes += record
    place.end = UInt32(bytes.count)
    places.reserveCapacity(TransferLog.blockRecords)
    places.append(place)
    // A copy has no spare capacity.
    if places.count == TransferLog.blockRecords { bytes = bytes.withUnsafeBytes { [UInt8]($0) } }
  }
}

extension TransferRecord {
  /// The accounts that it concerns.
  fileprivate func links(at number: Int) -> [(AccountID, TransferLog.Link)] {
    let own = (transfer.account, TransferLog.Link(number: number, isPayee: false))
    return payee.map { [own, ($0, TransferLog.Link(number: number, isPayee: true))] } ?? [own]
  }
}
