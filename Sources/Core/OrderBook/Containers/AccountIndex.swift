import Primitives

/// Finds all orders of an account: for a cancel-all, a query, or a fill-or-kill order that must not meet its own.
///
/// Few markets ask often, and every order would pay for the index. So it is built at the first request, from all slots.
/// New orders are added until as many have come as there were slots; the next request then builds a new index. That is
/// O(1) for each order, however often it is asked.
///
/// Orders that leave stay in the index until it is read: what is not open any more is dropped then.
///
/// The scrubber does not check it. If a damaged index loses an order, this node keeps the order while others cancel it.
/// The next checkpoint detects that, and a rebuild repairs it.
struct AccountIndex: ~Copyable {
  struct Link {
    var slot: UInt32 = noSlot
    var next: UInt32 = 0
  }
  /// Orders that may come in any case before the index is let go.
  private static let spare = 1 << 16

  /// By the account's hash, the newest link of its chain, or 0.
  private(set) var heads = Slab<UInt32>(capacity: 1)
  private var mask = 0
  /// The first one is none.
  private(set) var links = SlabList<Link>(capacity: 1)
  private var linksMax = 0
  /// By slot, the reading that met it last: a slot that was used again has two links.
  private var met = Slab<UInt32>(capacity: 1)
  private var reading: UInt32 = 0
  private(set) var isKept = false

  /// Lets everything go: the next who asks gets an index made from the orders themselves.
  mutating func drop() { isKept = false }

  /// An order of the account has come into a slot, or come back.
  @inline(never) mutating func add(_ slot: UInt32, _ account: UInt64) {
    guard links.count < linksMax else { return drop() }
    let head = heads.address(home(account))
    links.append(Link(slot: slot, next: head.pointee))
    head.pointee = UInt32(links.count - 1)
  }

  /// The slots of the account's open orders, each once, in no order that may be relied on.
  /// - Parameter found: emptied first.
  /// - Complexity: O(its orders, and those that left since the last reading); O(slots) if there is no index.
  mutating func read(
    _ account: UInt64, _ orders: borrowing OrderStore, _ index: borrowing DotIndex, into found: inout SlabList<UInt32>
  ) {
    if !isKept || reading == .max { build(orders) }
    reading += 1
    met.reserve(Int(orders.slotsEnd))
    found.removeAll()
    var before: UInt32 = 0
    let home = home(account)
    var link = heads[home]
    while link != 0 {
      let (slot, next) = (links[Int(link)].slot, links[Int(link)].next)
      // A slot that another account's order has now is found in that one's chain.
      let isOpen =
        met[slot] != reading && self.home(orders[slot].account) == home && index.slot(of: orders[slot].dot) == slot
      if isOpen {
        met[slot] = reading
        if orders[slot].account == account { found.append(slot) }
        before = link
      } else if before == 0 {
        heads[home] = next
      } else {
        links[Int(before)].next = next
      }
      link = next
    }
  }

  func home(_ account: UInt64) -> Int { Int(truncatingIfNeeded: mixed(account)) & mask }

  /// - Complexity: O(slots).
  @inline(never) private mutating func build(_ orders: borrowing OrderStore) {
    let slots = Int(orders.slotsEnd)
    var buckets = 1024
    while buckets < slots { buckets *= 2 }
    heads.reserve(buckets)
    mask = buckets - 1
    for place in 0..<buckets { heads[place] = 0 }
    for place in 0..<met.capacity { met[place] = 0 }
    reading = 0
    links.removeAll()
    linksMax = 2 * slots + Self.spare
    links.reserve(linksMax)
    links.append(Link())
    // Slots that are not in use name the order that they had last, which is not open there any more.
    for slot in 1..<orders.slotsEnd { add(slot, orders[slot].account) }
    isKept = true
  }
}
