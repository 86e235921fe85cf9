import Primitives

/// An order that differs between two books. A side is nil if that book does not have the order.
package struct OrderDifference: Hashable, Sendable {
  package var dot: Dot
  package var here: RestingOrder?
  package var other: RestingOrder?
  package init(dot: Dot, here: RestingOrder?, other: RestingOrder?) {
    self.dot = dot
    self.here = here
    self.other = other
  }
}

/// A balance that differs between two books. A side is zero if that book does not have the balance.
package struct BalanceDifference: Hashable, Sendable, ByteRecord {
  package var here: Balance
  package var other: Balance

  package init(here: Balance, other: Balance) { (self.here, self.other) = (here, other) }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(here: field(\.here), other: field(\.other))
  }
}

/// The differences between two books: the first few, and their total number.
package struct BookDifference: Hashable, Sendable {
  /// Orders that are kept; the rest are counted.
  package static let ordersMax = 32
  package var orders: [OrderDifference] = []
  package var total: UInt64 = 0
  /// Balances that are kept; the rest are counted.
  package static let balancesMax = 4
  package var balances: [BalanceDifference] = []
  package var balancesTotal: UInt64 = 0
  package init() {}

  mutating func add(_ difference: BalanceDifference) {
    balancesTotal += 1
    if balances.count < Self.balancesMax { balances.append(difference) }
  }

  mutating func add(_ difference: OrderDifference) {
    total += 1
    if orders.count < Self.ordersMax { orders.append(difference) }
  }
}

extension MatchingEngine {
  /// Slots that a walk over all orders goes through.
  public var orderSlots: Int { Int(orders.slotsEnd) }
  /// Slots that `compare` needs to see all orders and balances.
  public var comparedSlots: Int { max(orderSlots, Int(ledger.end)) }

  /// Compares the orders and balances of some slots with another book that has applied the same entries; this one may
  /// be damaged.
  /// - Parameter isMirrored: looks only for those that the other one lacks, and calls this one the other.
  /// - Complexity: O(slots).
  public func compare(
    _ slots: Range<Int>, with other: borrowing MatchingEngine, isMirrored: Bool, _ difference: inout BookDifference
  ) {
    compareBalances(slots, with: other, isMirrored: isMirrored, &difference)
    for position in slots.clamped(to: 1..<max(1, orderSlots)) {
      let slot = UInt32(position)
      let dot = orders[slot].dot
      guard dot.sequence > 0, index.soundSlot(of: dot) == slot else { continue }
      let theirs = other.soundOrder(dot)
      if isMirrored {
        if theirs == nil { difference.add(OrderDifference(dot: dot, here: nil, other: soundOrder(dot))) }
      } else {
        let mine = soundOrder(dot)
        if mine != theirs { difference.add(OrderDifference(dot: dot, here: mine, other: theirs)) }
      }
    }
  }

  private func compareBalances(
    _ slots: Range<Int>, with other: borrowing MatchingEngine, isMirrored: Bool, _ difference: inout BookDifference
  ) {
    for index in slots.clamped(to: 1..<Int(ledger.end)) {
      guard let mine = soundBalance(UInt32(index)) else { continue }
      var theirs: Balance?
      if let asset = other.ledger.place(of: mine.asset) {
        theirs = other.soundBalance(other.ledger.find(mine.account.value, asset))
      }
      let empty = Balance(account: mine.account, asset: mine.asset, free: .zero, locked: .zero)
      if isMirrored {
        if theirs == nil { difference.add(BalanceDifference(here: empty, other: mine)) }
      } else if mine != theirs {
        difference.add(BalanceDifference(here: mine, other: theirs ?? empty))
      }
    }
  }

  /// As `order`, of a book that may be damaged: nil if what it consists of cannot be read.
  private func soundOrder(_ dot: Dot) -> RestingOrder? {
    let slot = index.soundSlot(of: dot)
    guard slot != noSlot, slot < orders.slotsEnd else { return nil }
    let order = orders[slot]
    guard order.level >= LevelPages.width,
      order.level / LevelPages.width < self[ofStops: order.isWaiting].pages.end, order.terms < orders.terms.end,
      order.clientRecord < ids.recordsEnd,
      SelfTradePrevention(rawValue: UInt8(order.flags.bits >> 6 & 7)) != nil,
      book(of: slot) < books.count, areLinksOfTermsSound(slot)
    else { return nil }
    return resting(slot)
  }
}
