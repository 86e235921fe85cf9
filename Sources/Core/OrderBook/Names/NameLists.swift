import Primitives

/// Identifies one of the lists of `NameLists`. The cases are in the order that the book hash and snapshots use.
enum NameList: UInt8, CaseIterable {
  /// Cancels that came before their orders. All accounts share its room.
  case tombstones
  /// Tombstones that the shared list has dropped early.
  case ownTombstones
  /// Names that the ring of `ClientIDIndex` has dropped early.
  case ownNames
  /// One record for each account that has lost a tombstone.
  case losses

  var holdsTombstones: Bool { self == .tombstones || self == .ownTombstones }
  var int: Int { Int(rawValue) }
}

/// A record in one of the lists of `NameLists`.
struct ListRecord {
  /// None for a tombstone of an order id, and for a loss record.
  var id = ClientOrderID.none
  var list = NameList.tombstones
  var isListed = false
  /// One more than the number of its list's newest record when this one was added. It matters only in protocol version
  /// 5.
  var number: UInt64 = 0
  var account: UInt64 = 0
  var second: UInt64 = 0
  /// A name's fingerprint. For a loss, the second of the newest tombstone that is lost.
  var value: UInt64 = 0
  /// The order id, if it is known.
  var sequence: UInt64 = 0
  var origin: UInt32 = 0
  /// Neighbours among the records of its hash.
  var chain = noSlot
  var chainBack = noSlot
  /// Neighbours in the list, and among the account's records there; kept after lifting until that is settled.
  var previous = noSlot
  var next = noSlot
  var older = noSlot
  var newer = noSlot
  /// Place in the lists' `FormerValues`.
  var formerPlace: UInt32 = 0
  /// `contentMix` when it was laid.
  var mix: UInt64 = 0
  /// The parity of its name when it was added. The mix leaves out unused words, but a lookup compares them.
  var parity: UInt8 = 0

  var dot: Dot { Dot(origin: OriginIndex(origin), sequence: sequence) }
  var awaitsDot: Bool { id.isNone && sequence != 0 }
  var block: ListBlock { ListBlock(list: list, number: number / ListBlock.width) }

  /// Used by the self-check, and part of the book hash in protocol version 4.
  var contentMix: UInt64 {
    var print = Fingerprint()
    print.combine(second)
    print.combine(account)
    print.combine(value)
    print.combine(sequence)
    print.combine(UInt64(origin))
    print.combine(id)
    return print.bits
  }
}

/// Lists of tombstones (cancels that arrived before their orders) and of per-account records, each sorted by age.
///
/// A record is valid for 600 s. The per-account lists keep tombstones and order names that the shared tables evicted
/// early.
///
/// Unlike the ring buffer of `ClientIDIndex`, a list removes records while entries are applied. The undo log records
/// each removal, so a rollback restores exactly the records that existed at that entry.
struct NameLists: ~Copyable {
  struct Ends {
    var oldest = noSlot
    var newest = noSlot
    var count = 0
    /// The sum of `pairMix` over all neighbours. Only the book hash of protocol version 4 includes it.
    var checksum: UInt64 = 0
  }

  /// Only injected faults change them from outside, here and below.
  var records = Pool<ListRecord>(capacity: 16)
  /// Has the first record of each hash, which links to the others.
  private var chains = NameTable()
  /// By account and order id, the tombstones that are not first in their chains. All accounts may await one order id.
  private var followers = NameTable()
  private let mixer = NameMixer()
  var ends = InlineArray<4, Ends>(repeating: Ends())
  private var owners = RecordOwners()
  /// Records in all lists.
  @Checked var count = 0
  /// The number of tombstones that wait for an order id. Any entry may match one.
  @Checked var awaitedDots = 0
  /// The number of names that are entry ids.
  @Checked var dotNames = 0
  /// Changed since the last `bookHash`.
  var isDirty = true
  /// Set in protocol version 5.
  var hasBlocks = false
  var changed = ChangedBlocks()
  private var formerNexts = FormerValues<UInt32>()
  /// Slots that were released while a snapshot still needed them.
  private var withheld = SlabList<UInt32>(capacity: 1)

  @inline(__always) subscript(slot: UInt32) -> ListRecord {
    unsafeAddress { UnsafePointer(records.address(slot)) }
  }

  @inline(__always) subscript(list: NameList) -> Ends { ends[Int(list.rawValue)] }

  /// Slots from here on have never been used.
  var end: UInt32 { records.end }

  // MARK: Finding

  /// Visits a list's records, oldest first, as far as its links lead.
  func forEachSlot(in list: NameList, _ visit: (UInt32) -> Void) {
    var (slot, left) = (self[list].oldest, end)
    while slot != noSlot, slot < end, left > 0 {
      visit(slot)
      (slot, left) = (records[slot].next, left - 1)
    }
  }

  /// An account's part of a list.
  @inline(__always) func share(of account: UInt64, in list: NameList) -> RecordOwners.Row {
    owners[owners.find(account, list: list.rawValue)]
  }

  /// The tombstone that `account` left for an order id, or that any account left if nil; none if there is none.
  @inline(__always) func tombstone(_ dot: Dot, account: UInt64?) -> UInt32 {
    var slot = chains.likelyRecord(chain(mixer.mix(dot)))
    while slot != noSlot {
      if records[slot].dot == dot, records[slot].awaitsDot, account == nil || records[slot].account == account { break }
      slot = records[slot].chain
      if slot != noSlot, let account { return followers[placeOfFollower(dot, account)].record }
    }
    return slot
  }

  private func hashOfFollower(_ dot: Dot, _ account: UInt64) -> UInt32 {
    chain(mixer.mix(account, ClientOrderID(naming: dot)))
  }

  private func placeOfFollower(_ dot: Dot, _ account: UInt64) -> Int {
    followers.place(of: hashOfFollower(dot, account)) { records[$0].dot == dot && records[$0].account == account }
  }

  @inline(__always) func tombstone(_ account: UInt64, _ id: ClientOrderID) -> UInt32 {
    self[.tombstones].count | self[.ownTombstones].count == 0 ? noSlot : find(account, id, isName: false, at: 0)
  }

  /// - Parameter second: leaves out the names that have expired by then.
  @inline(__always) func name(_ account: UInt64, _ id: ClientOrderID, at second: UInt64 = 0) -> UInt32 {
    // A busy account has none, and its row is in the caches while the chains are not.
    self[.ownNames].count == 0 || share(of: account, in: .ownNames).count == 0
      ? noSlot : find(account, id, isName: true, at: second)
  }

  /// Only cancel-alls can share a name. The one with the latest `firstStamp` counts.
  @inline(__always) private func find(_ account: UInt64, _ id: ClientOrderID, isName: Bool, at second: UInt64) -> UInt32
  {
    var (slot, found) = (chains.likelyRecord(chain(mixer.mix(account, id))), noSlot)
    while slot != noSlot {
      if records[slot].id.isSame(as: id), records[slot].account == account, (records[slot].list == .ownNames) == isName,
        records[slot].value >= records[found].value, records[slot].second &+ ClientIDIndex.windowSeconds >= second
      {
        found = slot
      }
      slot = records[slot].chain
    }
    return found
  }

  @inline(__always) private func chain(_ hash: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: hash &>> 32) }

  /// Tombstones of one order id share a chain. Each account has at most one of them.
  @inline(__always) private func chain(of record: ListRecord) -> UInt32 {
    chain(record.awaitsDot ? mixer.mix(record.dot) : mixer.mix(record.account, record.id))
  }

  // MARK: Changing

  /// Appends a record to its list.
  /// - Parameter step: from the number of the list's newest record to its own.
  mutating func lay(_ record: ListRecord, step: UInt64 = 1) -> UInt32 {
    var record = record
    record.number = records[self[record.list].newest].number &+ step
    (record.previous, record.next) = (self[record.list].newest, noSlot)
    (record.older, record.newer) = (share(of: record.account, in: record.list).newest, noSlot)
    (record.mix, record.parity, record.isListed) = (record.contentMix, record.id.parity, false)
    let slot = records.insert(record)
    restore(slot)
    return slot
  }

  /// Rolls back the newest `lay`.
  mutating func unlay(_ slot: UInt32) {
    precondition(records[slot].next == noSlot, "records are rolled back in reverse order")
    lift(slot)
    records.remove(slot)
  }

  /// Takes a record out; it keeps its slot and links until `release` or `restore`.
  mutating func lift(_ slot: UInt32) {
    let record = records[slot]
    let row = owners.find(record.account, list: record.list.rawValue)
    join(record.previous, record.next, in: record.list)
    join(record.older, record.newer, of: row)
    owners.remove(from: row)
    leaveChain(slot)
    records[slot].isListed = false
    if hasBlocks { changed.note(record.block, member: companion(of: slot)) }
    tally(record, -1)
  }

  /// Puts a lifted record back where it was.
  mutating func restore(_ slot: UInt32) {
    let record = records[slot]
    let row = owners.add(record.account, list: record.list.rawValue)
    join(record.previous, slot, in: record.list)
    join(slot, record.next, in: record.list)
    join(record.older, slot, of: row)
    join(slot, record.newer, of: row)
    enterChain(slot)
    records[slot].isListed = true
    if hasBlocks { changed.note(record.block, member: slot) }
    tally(record, 1)
  }

  /// The lifting of this record cannot be undone any more.
  mutating func release(_ slot: UInt32) {
    if formerNexts.isKeeping { withheld.append(slot) } else { records.remove(slot) }
  }

  private mutating func join(_ first: UInt32, _ second: UInt32, in list: NameList) {
    if first != noSlot { formerNexts.keep(records[first].next, of: first, at: &records[first].formerPlace) }
    if first == noSlot { ends[Int(list.rawValue)].oldest = second } else { records[first].next = second }
    if second == noSlot { ends[Int(list.rawValue)].newest = first } else { records[second].previous = first }
  }

  private mutating func join(_ first: UInt32, _ second: UInt32, of row: UInt32) {
    if first == noSlot { owners[row].oldest = second } else { records[first].newer = second }
    if second == noSlot { owners[row].newest = first } else { records[second].older = first }
  }

  /// - Parameter step: 1 for a record that has come between its neighbours, -1 for one that has left.
  private mutating func tally(_ record: ListRecord, _ step: Int) {
    let (before, after) = (records[record.previous].mix, records[record.next].mix)
    let change = Self.pairMix(before, record.mix) &+ Self.pairMix(record.mix, after) &- Self.pairMix(before, after)
    ends[Int(record.list.rawValue)].checksum &+= change &* UInt64(truncatingIfNeeded: step)
    ends[Int(record.list.rawValue)].count += step
    count += step
    if record.awaitsDot { awaitedDots += step }
    if record.id.namesDot { dotNames += step }
    isDirty = true
  }

  private mutating func enterChain(_ slot: UInt32) {
    let hash = chain(of: records[slot])
    let index = chains.place(of: hash) { _ in true }
    let next = chains[index].record
    (records[slot].chain, records[slot].chainBack) = (next, noSlot)
    chains.put(NameTable.Cell(hash: hash, record: slot), at: index)
    guard next != noSlot else { return }
    records[next].chainBack = slot
    if records[next].awaitsDot { followers.add(next, hash: hashOfFollower(records[next].dot, records[next].account)) }
  }

  private mutating func leaveChain(_ slot: UInt32) {
    let (before, next) = (records[slot].chainBack, records[slot].chain)
    if next != noSlot { records[next].chainBack = before }
    let follower = before == noSlot ? next : slot
    if records[follower].awaitsDot {
      followers.remove(at: placeOfFollower(records[follower].dot, records[follower].account))
    }
    guard before == noSlot else { return records[before].chain = next }
    let hash = chain(of: records[slot])
    let place = chains.place(of: hash) { _ in true }
    if next == noSlot { return chains.remove(at: place) }
    chains.put(NameTable.Cell(hash: hash, record: next), at: place)
  }

  // MARK: Snapshots

  /// Keeps the current records and their order readable until `thaw`.
  mutating func freeze() {
    thaw()
    formerNexts.reset(keeping: true)
  }

  mutating func thaw() {
    formerNexts.reset(keeping: false)
    while withheld.count > 0 { records.remove(withheld.removeLast()) }
  }

  @inline(__always) func frozenNext(_ slot: UInt32) -> UInt32 {
    formerNexts.value(of: slot, at: records[slot].formerPlace) ?? records[slot].next
  }

  // MARK: Checking

  /// Each end of a list counts as a neighbour whose mix is 0.
  private static func pairMix(_ first: UInt64, _ second: UInt64) -> UInt64 {
    mixed(first &* 0x9E37_79B9_7F4A_7C15 &+ second)
  }

  /// A list's checksum from the raw fields.
  /// - Complexity: O(its records).
  func recomputedChecksum(of list: NameList) -> UInt64 {
    var (slot, before, sum) = (self[list].oldest, UInt64(0), UInt64(0))
    for _ in 0..<self[list].count {
      let mix = records[slot].contentMix
      (slot, before, sum) = (records[slot].next, mix, sum &+ Self.pairMix(before, mix))
    }
    return sum &+ Self.pairMix(before, 0)
  }

  var areCountsSound: Bool {
    $count.isSound && $awaitedDots.isSound && $dotNames.isSound
      && NameList.allCases.reduce(0) { $0 &+ self[$1].count } == count
  }

  /// Whether a slot is unused, or its record is as it was laid, can be found, and is linked from its successors.
  func isSound(_ slot: UInt32) -> Bool {
    let record = records[slot]
    guard record.isListed else { return true }
    return record.mix == record.contentMix && record.parity == record.id.parity
      && max(record.previous, record.next, record.newer, record.chain, record.chainBack) < end
      && (record.next == noSlot
        ? self[record.list].newest == slot
        : records[record.next].previous == slot && records[record.next].list == record.list)
      && (record.newer == noSlot || records[record.newer].older == slot)
      && (record.chainBack == noSlot ? chains.likelyRecord(chain(of: record)) : records[record.chainBack].chain) == slot
      && share(of: record.account, in: record.list).$count.isSound
  }
}

extension Fingerprint {
  /// Combines a name's kind as the book hash numbers it, and then its words.
  fileprivate mutating func combine(_ id: ClientOrderID) {
    if id.holdsDot {
      combine(UInt64(id.heldKind))
      combine(id.word0)
      return combine(UInt64(id.tail))
    }
    combine(UInt64(id.kind.rawValue))
    combine(id.word0)
    guard id.kind == .text else { return }
    combine(id.word1)
    combine(id.word2)
    combine(id.word3)
    combine(UInt64(id.tail))
    combine(UInt64(id.length))
  }
}
