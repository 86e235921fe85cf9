import Primitives

/// The time at which an account's cancel-after runs out.
public struct Deadline: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  public var stamp: Stamp
  /// The cancel-after that set it.
  public var entry: Dot

  public init(account: AccountID, stamp: Stamp, entry: Dot) {
    (self.account, self.stamp, self.entry) = (account, stamp, entry)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(account: field(\.account), stamp: field(\.stamp), entry: field(\.entry))
  }

  fileprivate var key: UInt128 { UInt128(stamp.value) << 64 | UInt128(account.value) }

  func isBefore(_ other: Deadline) -> Bool { key < other.key }
}

/// The deadlines of all accounts, earliest first. One that is taken out keeps its slot until that is settled.
struct Deadlines: ~Copyable {
  private var slots = Pool<Deadline>(capacity: 1)
  private var queue = SortedSlots<UInt128>()
  /// Looked up, never iterated.
  private var byAccount: [AccountID: UInt32] = [:]
  /// The earliest stamp; nothing is that late if there is none.
  private(set) var next = UInt64.max

  var count: Int { byAccount.count }
  var all: [Deadline] { queue.items.map { slots[$0.slot] } }
  var last: Deadline? { queue.last.map { slots[$0.slot] } }
  var first: UInt32 { queue.first?.slot ?? noSlot }

  subscript(slot: UInt32) -> Deadline { slots[slot] }

  func slot(of account: AccountID) -> UInt32? { byAccount[account] }

  mutating func allocate(_ deadline: Deadline) -> UInt32 { slots.insert(deadline) }
  mutating func release(_ slot: UInt32) { slots.remove(slot) }

  /// - Precondition: its account has none in the queue.
  /// - Complexity: O(log n); `leave` too.
  mutating func enter(_ slot: UInt32) {
    queue.insert(slot, at: slots[slot].key)
    byAccount[slots[slot].account] = slot
    next = slots[first].stamp.value
  }

  mutating func leave(_ slot: UInt32) {
    queue.remove(slots[slot].key)
    byAccount[slots[slot].account] = nil
    next = count == 0 ? .max : slots[first].stamp.value
  }
}
