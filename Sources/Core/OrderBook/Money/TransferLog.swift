import Primitives

/// An append-only record of the first transfer with each transfer id, in entry order. Records are kept for ever.
///
/// The records are stored in encoded form. That takes a third of the memory of decoded values, and the bytes can be
/// hashed and written to snapshots without conversion.
struct TransferLog: ~Copyable {
  // The index entry of one record. It is not private, because Swift 6.3 then fails to compile other modules that
  // destroy an engine.
  struct Place {
    /// Offset after the record's bytes.
    var end: UInt32
    /// A hash of its id and the id's owner.
    var key: UInt32
    /// The previous records that concern its own account, and its payee.
    var earlier: (own: Link, payee: Link)
  }

  /// A link to one of an account's records: (record number + 1) × 2, plus 1 if the account is the payee. 0 means none.
  typealias Link = UInt32

  private var bytes = Slab<UInt8>(capacity: 1)
  private var places = SlabList<Place>(capacity: 1)
  /// Has each record's number plus one.
  private var table = NameTable()
  /// The newest record that concerns each account.
  private var newest = AccountMap<Link>()
  /// The chain's hash after each full block of records, as far as it was computed.
  private var links = SlabList<Hash256>(capacity: 1)
  /// The result of `hash`, until one of the records below `count` is rolled back.
  private var last: (count: Int, hash: Hash256)?

  var count: Int { places.count }
  var hashedBlocks: Int { links.count }

  /// Nil if its memory is damaged.
  subscript(number: Int) -> TransferRecord? {
    var reader = ByteReader(raw(number..<number + 1))
    return try? TransferRecord(from: &reader)
  }

  /// The bytes of some records. Good until the log changes.
  func raw(_ numbers: Range<Int>) -> UnsafeRawBufferPointer {
    func offset(_ number: Int) -> Int { number == 0 ? 0 : min(Int(places[number - 1].end), bytes.capacity) }
    let start = offset(numbers.lowerBound)
    return UnsafeRawBufferPointer(
      start: bytes.address(covered: start), count: max(0, offset(numbers.upperBound) - start))
  }

  func find(_ id: TransferID, owner: AccountID?) -> TransferRecord? {
    let place = table.place(of: Self.key(id, owner)) { record in
      self[Int(record) - 1].map { $0.transfer.id == id && $0.transfer.idOwner == owner } ?? false
    }
    return table[place].record == noSlot ? nil : self[Int(table[place].record) - 1]
  }

  /// The numbers of an account's records below `end`, newest first.
  /// - Complexity: O(count) if the record just below `end` is one of them; else also O(its records from `end` on).
  func numbers(of account: AccountID, below end: Int, count: Int) -> [Int] {
    var link = newest[account] ?? 0
    if end > 0, end <= self.count, let last = self[end - 1], last.concerns(account) {
      link = Link(end) << 1 | (last.transfer.account == account ? 0 : 1)
    }
    var (found, bound): ([Int], Int) = ([], self.count)
    // Numbers fall along sound links.
    while found.count < count, case let number = Int(link >> 1) - 1, (0..<bound).contains(number) {
      if number < end { found.append(number) }
      (link, bound) = (link & 1 == 0 ? places[number].earlier.own : places[number].earlier.payee, number)
    }
    return found
  }

  /// - Precondition: its id is not in the log.
  mutating func append(_ record: TransferRecord) {
    var writer = ByteWriter(reserving: 128)
    record.write(to: &writer)
    let start = raw(0..<count).count
    bytes.reserve(start + writer.count)
    bytes.address(start).update(from: writer.bytes, count: writer.count)
    let (transfer, link) = (record.transfer, Link(count + 1) << 1)
    let own = exchange(&newest[transfer.account], with: link) ?? 0
    let payee = record.payee.flatMap { exchange(&newest[$0], with: link | 1) } ?? 0
    places.append(
      Place(end: UInt32(start + writer.count), key: Self.key(transfer.id, transfer.idOwner), earlier: (own, payee)))
    table.add(UInt32(count), hash: places[count - 1].key)
  }

  mutating func removeLast() -> TransferRecord? {
    let record = self[count - 1]
    if let cell = cell(of: count - 1) { table.remove(at: cell) }
    let earlier = places.removeLast().earlier
    if let account = record?.transfer.account { newest[account] = earlier.own }
    if let payee = record?.payee { newest[payee] = earlier.payee }
    links.removeAll(after: min(links.count, count / HashTag.blockMax))
    if count < last?.count ?? 0 { last = nil }
    return record
  }

  /// A record's place in the table; nil if memory is damaged.
  private func cell(of number: Int) -> Int? {
    let place = table.place(of: places[number].key) { Int($0) == number + 1 }
    return table[place].record == noSlot ? nil : place
  }

  /// Keyed for each process, since clients choose the ids and could make them collide. Only time depends on it.
  private static func key(_ id: TransferID, _ owner: AccountID?) -> UInt32 {
    var hasher = Hasher()
    hasher.combine(id)
    hasher.combine(owner)
    return UInt32(truncatingIfNeeded: hasher.finalize())
  }

  // MARK: Hashing

  /// - Complexity: O(records since the last call).
  mutating func hash(_ sha: SHA256) -> Hash256 {
    while links.count < count / HashTag.blockMax { links.append(link(links.count, after: before(links.count), sha)) }
    let hash = link(links.count, after: before(links.count), sha)
    last = (count, hash)
    return hash
  }

  /// As `hash`, with nothing cached.
  func recomputedHash(_ sha: SHA256) -> Hash256 {
    (0...count / HashTag.blockMax).reduce(.zero) { link($1, after: $0, sha) }
  }

  /// Whether a hashed block still gives its hash, and its records can be found.
  /// - Parameter block: `hashedBlocks` for the last one, which is not full.
  func isSound(block: Int, _ sha: SHA256) -> Bool {
    guard let kept = block < links.count ? (count, links[block]) : last else { return true }
    return link(block, after: before(block), below: kept.0, sha) == kept.1
      && numbers(of: block).allSatisfy { number in
        guard let transfer = self[number]?.transfer else { return false }
        return places[number].key == Self.key(transfer.id, transfer.idOwner) && cell(of: number) != nil
      }
  }

  private func numbers(of block: Int) -> Range<Int> {
    block * HashTag.blockMax..<min(count, (block + 1) * HashTag.blockMax)
  }

  private func before(_ block: Int) -> Hash256 { block == 0 ? .zero : links[block - 1] }

  private func link(_ block: Int, after previous: Hash256, below end: Int = .max, _ sha: SHA256) -> Hash256 {
    sha.begin()
    sha.update([HashTag.transfers])
    sha.update(previous)
    sha.update(raw(numbers(of: block).clamped(to: 0..<end)))
    return sha.finish()
  }
}
