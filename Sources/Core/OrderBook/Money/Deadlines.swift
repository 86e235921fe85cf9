import Primitives

/// The time at which an account's cancel-after expires.
package struct Deadline: Hashable, Sendable, ByteRecord {
  package var account: AccountID
  package var stamp: Stamp
  /// The cancel-after that set it.
  package var entry: Dot

  package init(account: AccountID, stamp: Stamp, entry: Dot) {
    (self.account, self.stamp, self.entry) = (account, stamp, entry)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(account: field(\.account), stamp: field(\.stamp), entry: field(\.entry))
  }

  fileprivate var key: UInt128 { UInt128(stamp.value) << 64 | UInt128(account.value) }

  func isBefore(_ other: Deadline) -> Bool { key < other.key }
}

extension Deadline: Checksummed {}

/// The cancel-after deadlines of all accounts, earliest first.
///
/// A removed deadline keeps its slot until the removal can no longer be rolled back.
struct Deadlines: ~Copyable {
  /// Only injected faults change them from outside.
  var slots = Pool<Checked<Deadline>>(capacity: 1)
  private var queue = SortedSlots<UInt128>()
  /// Looked up, never iterated.
  private var byAccount: [AccountID: UInt32] = [:]
  /// The earliest deadline; if there is none, a value that no timestamp reaches.
  var next = UInt64.max

  var count: Int { byAccount.count }
  var all: [Deadline] { queue.items.map { self[$0.slot] } }
  var last: Deadline? { queue.last.map { self[$0.slot] } }
  var first: UInt32 { queue.first?.slot ?? noSlot }

  subscript(slot: UInt32) -> Deadline { slots[slot].raw }

  func slot(of account: AccountID) -> UInt32? { byAccount[account] }

  mutating func allocate(_ deadline: Deadline) -> UInt32 { slots.insert(Checked(wrappedValue: deadline)) }
  mutating func release(_ slot: UInt32) { slots.remove(slot) }

  /// - Precondition: its account has none in the queue.
  /// - Complexity: O(log n); `leave` too.
  mutating func enter(_ slot: UInt32) {
    queue.insert(slot, at: self[slot].key)
    byAccount[self[slot].account] = slot
    next = self[first].stamp.value
  }

  mutating func leave(_ slot: UInt32) {
    queue.remove(self[slot].key)
    byAccount[self[slot].account] = nil
    next = count == 0 ? .max : self[first].stamp.value
  }

  // MARK: Checking

  var runs: Range<Int> { queue.runs.indices }
  var isNextSound: Bool { next == queue.first.map { UInt64($0.key >> 64) } ?? .max }

  /// The first account in a run of the queue whose deadline has changed, or cannot be found.
  func damagedAccount(inRun run: Int) -> AccountID? {
    for item in queue.runs[run] {
      let account = AccountID(UInt64(truncatingIfNeeded: item.key))
      guard byAccount[account] == item.slot, slots[item.slot].isSound, self[item.slot].key == item.key else {
        return account
      }
    }
    return nil
  }
}
