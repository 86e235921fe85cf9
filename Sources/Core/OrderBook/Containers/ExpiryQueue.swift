import Primitives

/// The good-till-date orders, sorted by (expiry, order id): a binary heap that tracks each order's position.
///
/// An order's position in the heap depends on the heap's history, but the order in which orders are removed does not.
struct ExpiryQueue: ~Copyable {
  struct Item {
    var expiry: UInt64 = 0
    var sequence: UInt64 = 0
    var origin: UInt32 = 0
    var slot: UInt32 = 0
    /// The slot's terms, which hold its place.
    var terms: UInt32 = 0

    var dot: Dot { Dot(origin: OriginIndex(origin), sequence: sequence) }

    @inline(__always) func isBefore(_ other: Item) -> Bool {
      if expiry != other.expiry { return expiry < other.expiry }
      return origin == other.origin ? sequence < other.sequence : origin < other.origin
    }
  }

  private(set) var items = SlabList<Item>(capacity: 16)
  /// The earliest expiry; nothing is that late if there is none.
  var next = UInt64.max
  var count: Int { items.count }

  var isNextSound: Bool { next == (count == 0 ? .max : items[0].expiry) }

  /// - Parameter place: counted from 1.
  func item(at index: UInt32) -> Item? { index > 0 && index <= count ? items[Int(index) - 1] : nil }

  func holds(_ slot: UInt32, at index: UInt32, expiry: UInt64) -> Bool {
    item(at: index).map { $0.slot == slot && $0.expiry == expiry } ?? false
  }

  /// The order that expires first.
  /// - Precondition: there is one.
  var first: UInt32 { items[0].slot }

  /// - Complexity: O(log n).
  mutating func insert(_ slot: UInt32, _ orders: inout OrderStore) {
    let order = orders[slot]
    items.append(
      Item(
        expiry: orders.terms[order.terms].expiry, sequence: order.sequence, origin: order.dot.origin.value,
        slot: slot, terms: order.terms))
    rise(items.count - 1, &orders)
    next = items[0].expiry
  }

  /// - Precondition: the order is in the queue.
  /// - Complexity: O(log n).
  mutating func remove(_ slot: UInt32, _ orders: inout OrderStore) {
    let terms = orders[slot].terms
    let index = Int(orders.terms[terms].expiryIndex) - 1
    precondition(index >= 0 && items[index].slot == slot, "the order is not in the queue of expiries")
    orders.terms[terms].expiryIndex = 0
    let last = items.removeLast()
    if index < items.count {
      items[index] = last
      rise(index, &orders)
      sink(Int(orders.terms[last.terms].expiryIndex) - 1, &orders)
    }
    next = items.count == 0 ? .max : items[0].expiry
  }

  private mutating func rise(_ start: Int, _ orders: inout OrderStore) {
    var index = start
    while index > 0, items[index].isBefore(items[(index - 1) / 2]) {
      items.swapAt(index, (index - 1) / 2)
      orders.terms[items[index].terms].expiryIndex = UInt32(index) + 1
      index = (index - 1) / 2
    }
    orders.terms[items[index].terms].expiryIndex = UInt32(index) + 1
  }

  private mutating func sink(_ start: Int, _ orders: inout OrderStore) {
    let item = items[start]
    var index = start
    while case var child = 2 * index + 1, child < items.count {
      if child + 1 < items.count, items[child + 1].isBefore(items[child]) { child += 1 }
      guard items[child].isBefore(item) else { break }
      items[index] = items[child]
      orders.terms[items[index].terms].expiryIndex = UInt32(index) + 1
      index = child
    }
    items[index] = item
    orders.terms[item.terms].expiryIndex = UInt32(index) + 1
  }

  // MARK: Due orders

  /// The orders that expire later than `start` and not later than `end`, by slot, in no particular order.
  /// - Complexity: O(k) for k orders that expire by `end`; nothing is allocated if there is none.
  func slots(after start: UInt64, through end: UInt64) -> [UInt32] {
    var slots: [UInt32] = []
    walk(through: end) { if $0.expiry <= end && $0.expiry > start { slots.append($0.slot) } }
    return slots
  }

  /// Whether more than `count` orders expire by `end`.
  /// - Complexity: O(count).
  func hasMore(than count: Int, through end: UInt64) -> Bool {
    var found = 0
    walk(through: end, while: { found <= count }) { if $0.expiry <= end { found += 1 } }
    return found > count
  }

  /// The earliest expiry later than `stamp`; nothing is that late if there is none.
  /// - Complexity: O(k) for k orders that expire by `stamp`.
  func next(after stamp: UInt64) -> UInt64 {
    var earliest = UInt64.max
    walk(through: stamp) { if $0.expiry > stamp { earliest = min(earliest, $0.expiry) } }
    return earliest
  }

  /// Meets every order that expires by `end`, and those right below them in the heap. Below one that does not, nothing
  /// does.
  private func walk(through end: UInt64, while continues: () -> Bool = { true }, _ meet: (Item) -> Void) {
    var index = 0
    while continues() {
      if index < items.count {
        meet(items[index])
        if items[index].expiry <= end {
          index = 2 * index + 1
          continue
        }
      }
      // Past all that is below: the sibling to the right, of this one or of the nearest above that has one.
      while index != 0 && index % 2 == 0 { index = (index - 1) / 2 }
      if index == 0 { return }
      index += 1
    }
  }
}
