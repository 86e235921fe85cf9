import Primitives

/// One name of an accepted order, with the data needed to answer a duplicate. The name is a client order id, or an
/// order id (`namesDot`).
///
/// A cancel-all also leaves a record (`ClientOrderID(cancelAllIn:)`), which holds its timestamp instead of a
/// fingerprint.
struct ClientIDRecord {
  /// None once the record is deleted.
  var id = ClientOrderID.none
  /// Cleared when the record has left the window for good.
  var isInWindow = true
  /// `contentParity` when it was made.
  var parity: UInt8 = 0
  var sequence: UInt64 = 0
  var origin: UInt32 = 0
  /// Order slots that name this record, removed ones included until their removal is settled.
  var references: UInt32 = 0
  var account: UInt64 = 0
  /// Mix of every field of the order but its client's time.
  var fingerprint: UInt64 = 0
  /// The second of the entry's timestamp.
  var second: UInt64 = 0
  /// Place among all records ever made, from 0.
  var ordinal: UInt64 = 0
  /// The record of the order's first name, which its slot names; none if this is it, or if that is gone.
  var head: UInt32 = noSlot
  /// A first name links to the newest other name, and each other name to the next older one.
  var nextName: UInt32 = noSlot

  var dot: Dot { Dot(origin: OriginIndex(origin), sequence: sequence) }

  var isSound: Bool { parity == contentParity }

  @inline(__always) var contentParity: UInt8 {
    id.parity ^ parityByte(sequence ^ UInt64(origin) ^ account ^ fingerprint ^ second ^ ordinal)
  }
}

/// The deduplication index of orders. It holds their names (client order ids and earlier order ids) by (account, name),
/// and in order of acceptance.
///
/// Most orders have at most one name here; further names are chained to the first. A name is valid if and only if its
/// open order still holds it, or its record is in the window. A record is in the window if it is at most 600 seconds
/// older than the book's clock and `limit` has room for it. Expiry is computed at lookup: a record that has left the
/// window is deleted only once that can no longer be rolled back.
struct ClientIDIndex: ~Copyable {
  static var windowSeconds: UInt64 { 600 }
  /// A walk along the ring asks for the record that comes this much later.
  private static var lookahead: UInt64 { 16 }
  /// One `trim` deletes at most this many records more than have come since the last, so that no turn takes long.
  private static var trimmedExtraMax: UInt64 { 16_384 }

  /// The position of a name in the table, or the position where it would be inserted. Valid until the index changes.
  struct Place {
    let hash: UInt32
    let cell: Int
    /// The newest record of the name, remembered or not; or none.
    let record: UInt32
  }

  /// Only injected faults change them from outside.
  var records = Pool<ClientIDRecord>(capacity: 64)
  /// Has the newest record of each name.
  var table = NameTable()
  /// Slots of the records `first..<total`, by ordinal: a ring.
  private var ring = Slab<UInt32>(capacity: 64)
  /// Ordinal of the oldest record in the ring, and the number of records ever made.
  private(set) var first: UInt64 = 0
  private(set) var total: UInt64 = 0
  /// The number of records whose names are entry ids.
  @Checked var dotNames = 0
  /// Records with an ordinal below this are as they were when they were last hashed.
  var unchangedBelow: UInt64 = 0
  /// A snapshot still needs the records from this ordinal on.
  var pinnedFrom = UInt64.max
  @Checked var limit: ClientIDLimit
  private let mixer = NameMixer()
  /// How many of the records `counted..<total` each account has: of those that `limit` has room for.
  var owners = RecordOwners()
  private(set) var counted: UInt64 = 0
  /// Beside `ring`, the row in `owners` of each counted record.
  private var ownerRing = Slab<UInt32>(capacity: 64)

  init(recordsMax: Int = Limits.clientOrderIDsMax) {
    precondition(Self.windowSeconds * 1_000 == Limits.clientOrderIDWindowMilliseconds, "there is one window")
    limit = ClientIDLimit(recordsMax: UInt64(recordsMax))
  }

  @inline(__always) subscript(record: UInt32) -> ClientIDRecord {
    unsafeAddress { UnsafePointer(records.address(record)) }
  }

  /// Records from here on have never been used.
  var recordsEnd: UInt32 { records.end }

  /// Records in memory.
  var count: Int { records.count }

  /// - Precondition: `first <= ordinal && ordinal < total`.
  @inline(__always) func record(at ordinal: UInt64) -> UInt32 {
    precondition(ordinal >= first && ordinal < total, "no such record")
    return ring[ringIndex(ordinal)]
  }

  /// As `record(at:)`, for a walk along the ring. Neighbours there are none in memory, so it asks for a later one.
  @inline(__always) func record(passing ordinal: UInt64) -> UInt32 {
    records.prefetch(ring[ringIndex(ordinal &+ Self.lookahead)])
    return record(at: ordinal)
  }

  @inline(__always) private func ringIndex(_ ordinal: UInt64) -> Int {
    Int(truncatingIfNeeded: ordinal) & (ring.capacity &- 1)
  }

  /// Is the record in the window when the clock shows `second`?
  @inline(__always) func isInWindow(_ record: UInt32, at second: UInt64) -> Bool {
    records[record].second &+ Self.windowSeconds >= second && records[record].ordinal >= limit.oldest(of: total)
  }

  /// Ordinal of the first record in the window when the clock shows `second`.
  /// - Complexity: O(log records).
  func windowStart(at second: UInt64) -> UInt64 {
    let oldest = min(total, max(first, limit.oldest(of: total)))
    return (oldest..<total).firstInOrder { records[record(at: $0)].second + Self.windowSeconds >= second }
  }

  @inline(__always) func hash(_ account: UInt64, _ id: ClientOrderID) -> UInt32 {
    UInt32(truncatingIfNeeded: mixer.mix(account, id) &>> 32)
  }

  @inline(__always) func prefetch(_ record: UInt32) { records.prefetch(record) }

  /// - Complexity: O(1) expected.
  @inline(__always) func find(_ account: UInt64, _ id: ClientOrderID) -> Place {
    let hash = self.hash(account, id)
    let cell = table.place(of: hash) { records[$0].id.isSame(as: id) && records[$0].account == account }
    return Place(hash: hash, cell: cell, record: table[cell].record)
  }

  /// Whether a lookup reaches a record of the ring, or a newer one of its name, and its account's count is sound.
  func isFound(_ record: UInt32) -> Bool {
    let value = records.address(record)
    guard value.pointee.isInWindow, !value.pointee.id.isNone else { return true }
    let (account, id) = (value.pointee.account, value.pointee.id)
    let cell = table.place(of: hash(account, id)) {
      $0 < records.end && records[$0].id.isSame(as: id) && records[$0].account == account
    }
    return table[cell].record != noSlot
      && (value.pointee.ordinal < counted || owners[owners.find(account)].$count.isSound)
  }

  /// Takes a name. It hides the older record of the same name, which stays hidden unless this one is rolled back.
  /// - Parameters:
  ///   - place: of the name.
  ///   - head: the record of the order's first name, or none if this is it.
  @inline(__always) mutating func add(
    _ name: ClientOrderID, at place: Place, _ dot: Dot, account: UInt64, fingerprint: UInt64, second: UInt64,
    head: UInt32
  ) -> UInt32 {
    let record = enter(name, dot, account, fingerprint, second, ordinal: total)
    table.put(NameTable.Cell(hash: place.hash, record: record), at: place.cell)
    if head != noSlot { hang(record, on: head, after: head) }
    if total &- first == UInt64(truncatingIfNeeded: ring.capacity) { widenRing() }
    ring[ringIndex(total)] = record
    ownerRing[ringIndex(total)] = owners.add(account)
    total &+= 1
    return record
  }

  /// The account's records in the ring. Unless the window is full, that may include some that are too old.
  func count(of account: UInt64) -> Int { Int(owners[owners.find(account)].count) }

  /// Whether a counted record has lost its room.
  @inline(__always) var hasDropped: Bool { total &- counted > limit.recordsMax }

  /// Stops counting the oldest counted record.
  /// - Returns: how many newer ones its account has.
  @inline(__always) @discardableResult mutating func passDropped() -> Int {
    counted &+= 1
    return owners.remove(from: ownerRing[ringIndex(counted &- 1)])
  }

  /// Counts the records again to which a rollback has returned their room.
  mutating func recount() {
    while counted > max(first, limit.oldest(of: total)) {
      counted -= 1
      ownerRing[ringIndex(counted)] = owners.add(records[record(at: counted)].account)
    }
  }

  /// Adds the client order id of a resting order whose record has left the window.
  /// - Precondition: `ordinal < first`.
  /// - Returns: `noSlot` if the id is already present.
  mutating func addForgotten(
    _ name: ClientOrderID, _ dot: Dot, account: UInt64, fingerprint: UInt64, second: UInt64, ordinal: UInt64
  ) -> UInt32 {
    precondition(ordinal < first, "the record is in the window")
    let index = find(account, name)
    if index.record != noSlot, records[index.record].ordinal == ordinal { return noSlot }
    let record = enter(name, dot, account, fingerprint, second, ordinal: ordinal)
    records[record].isInWindow = false
    // A newer record of the same name may be here already, and still hides it.
    if index.record == noSlot || records[index.record].ordinal < ordinal {
      table.put(NameTable.Cell(hash: index.hash, record: record), at: index.cell)
    }
    return record
  }

  /// A record is one more name of the order of `head`, the next older one after `newer`, or the newest after the head.
  mutating func hang(_ record: UInt32, on head: UInt32, after newer: UInt32) {
    records[record].head = head
    records[record].nextName = records[newer].nextName
    records[newer].nextName = record
  }

  /// Starts with that many records made, of which none is remembered.
  /// - Precondition: nothing was added.
  mutating func begin(at ordinal: UInt64) {
    precondition(total == 0, "names were taken")
    first = ordinal
    counted = ordinal
    total = ordinal
    limit.floor = ordinal
  }

  @inline(__always) private mutating func enter(
    _ name: ClientOrderID, _ dot: Dot, _ account: UInt64, _ fingerprint: UInt64, _ second: UInt64, ordinal: UInt64
  ) -> UInt32 {
    if name.namesDot { dotNames += 1 }
    let record = records.allocate()
    var value = ClientIDRecord(
      id: name, sequence: dot.sequence, origin: dot.origin.value, account: account, fingerprint: fingerprint,
      second: second, ordinal: ordinal)
    value.parity = value.contentParity
    records[record] = value
    // For the next names.
    records.prefetch(records.upcoming)
    return record
  }

  /// - Parameter hidden: the record that it has hidden, or none. If that was deleted since, its slot is still free:
  ///   whatever took it is newer, and was rolled back before.
  mutating func removeNewest(revealing hidden: UInt32) {
    precondition(total > first, "no client order id to roll back")
    let newest = record(at: total - 1)
    precondition(records[newest].references == 0, "the record is in use")
    let head = records[newest].head
    if head != noSlot { records[head].nextName = records[newest].nextName }
    if counted < total { owners.remove(from: ownerRing[ringIndex(total - 1)]) }
    total -= 1
    counted = min(counted, total)
    recount()
    unchangedBelow = min(unchangedBelow, total)
    delete(newest)
    guard hidden != noSlot, !records[hidden].id.isNone else { return }
    let place = find(records[hidden].account, records[hidden].id)
    table.put(NameTable.Cell(hash: place.hash, record: hidden), at: place.cell)
  }

  @inline(__always) mutating func retain(_ record: UInt32) { records[record].references += 1 }

  /// An order slot that named this record is gone for good.
  @inline(__always) mutating func forget(_ record: UInt32) {
    precondition(records[record].references > 0, "the record is not in use")
    records[record].references -= 1
    if records[record].references == 0 && !records[record].isInWindow { deleteFirst(record) }
  }

  /// - Complexity: O(names).
  func names(of head: UInt32) -> Int {
    var count = 1
    var record = records[head].nextName
    while record != noSlot {
      count += 1
      record = records[record].nextName
    }
    return count
  }

  /// A first name goes, and with it those others that only the order kept.
  @inline(never) private mutating func deleteFirst(_ head: UInt32) {
    var record = records[head].nextName
    while record != noSlot {
      let older = records[record].nextName
      records[record].head = noSlot
      records[record].nextName = noSlot
      if !records[record].isInWindow { delete(record) }
      record = older
    }
    delete(head)
  }

  private mutating func delete(_ record: UInt32) {
    let value = records.address(record)
    if value.pointee.id.namesDot { dotNames -= 1 }
    let index = table.place(of: hash(value.pointee.account, value.pointee.id)) { $0 == record }
    if table[index].record != noSlot { table.remove(at: index) }
    value.pointee.id = .none
    value.pointee.parity = value.pointee.contentParity
    records.remove(record)
  }

  /// Deletes what left the window before anything that may still be undone.
  /// - Parameters:
  ///   - second: the clock's, settled; likewise `limit`.
  ///   - settled: number of records that cannot be rolled back.
  ///   - newly: how many of them are new since the last call.
  mutating func trim(second: UInt64, limit: ClientIDLimit, settled: UInt64, newly: UInt64) {
    let (end, kept) = (min(settled, pinnedFrom, first + newly + Self.trimmedExtraMax), limit.oldest(of: settled))
    while first < end {
      let oldest = record(passing: first)
      if first >= kept && records[oldest].second + Self.windowSeconds >= second { return }
      let soon = ring[ringIndex(first &+ Self.lookahead / 2)]
      table.prefetch(hash(records[soon].account, records[soon].id))
      if first == counted { passDropped() }
      first += 1
      // The first name of a name that is not the first is older: it has gone, or its order keeps both.
      if records[oldest].references == 0 && records[oldest].head == noSlot {
        deleteFirst(oldest)
      } else {
        records[oldest].isInWindow = false
      }
    }
  }

  /// A record's new place is its old one in either half, so both halves get all records.
  @inline(never) private mutating func widenRing() {
    let half = ring.capacity
    ring.reserve(2 * half)
    ring.address(half).update(from: ring.address(0), count: half)
    ownerRing.reserve(2 * half)
    ownerRing.address(half).update(from: ownerRing.address(0), count: half)
  }
}

extension ClientOrderID {
  @inline(__always) var parity: UInt8 {
    parityByte(word0 ^ word1 ^ word2 ^ word3 ^ UInt64(tail)) ^ length ^ kind.rawValue
  }

  /// As `==`, without a branch for each word.
  @inline(__always) func isSame(as other: ClientOrderID) -> Bool {
    let words = (word0 ^ other.word0) | (word1 ^ other.word1) | (word2 ^ other.word2) | (word3 ^ other.word3)
    return words | UInt64(tail ^ other.tail) | UInt64(length ^ other.length) == 0 && kind == other.kind
  }
}

extension Order {
  /// Mix of every field but the client's time: two orders with one id and one fingerprint are the same order, sent
  /// twice. Part of format 1, because an order that rests commits to it. An account can only deceive itself with it.
  var fingerprint: UInt64 {
    var print = Fingerprint(instrument, account.value, OrderFlags(self), priceTicks, quantityLots)
    if stopPriceTicks | displayLots != 0 || expiry != .zero {
      print.combine(UInt64(bitPattern: stopPriceTicks))
      print.combine(UInt64(bitPattern: displayLots))
      print.combine(expiry.value)
    }
    if quoteValue != 0 { print.combine(UInt64(bitPattern: quoteValue)) }
    if !protection.isNone { print.combine(UInt64(protection.word)) }
    return print.bits
  }
}

/// Incrementally computes an order's fingerprint.
struct Fingerprint {
  private(set) var bits: UInt64 = 0

  init() {}

  /// Combines the fields that every order has.
  @inline(__always) init(_ instrument: Dot, _ account: UInt64, _ flags: OrderFlags, _ ticks: Int64, _ lots: Int64) {
    combine(instrument.sequence)
    combine(UInt64(instrument.origin.value))
    combine(account)
    combine(UInt64(flags.bits & OrderFlags.ofEveryOrder))
    combine(UInt64(bitPattern: ticks))
    combine(UInt64(bitPattern: lots))
  }

  @inline(__always) mutating func combine(_ value: UInt64) { bits = mixed(bits &* 0x9E37_79B9_7F4A_7C15 &+ value &+ 1) }
}
