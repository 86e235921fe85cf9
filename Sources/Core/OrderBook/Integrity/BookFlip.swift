import Primitives

/// A bit that was deliberately flipped in a book's memory, to show that the scrubber finds it.
public struct BookFlip: Hashable, Sendable, CustomStringConvertible {
  public enum Field: UInt8, Hashable, Sendable, CaseIterable {
    case open = 0
    /// An order's filled quantity.
    case filled = 1
    case sum = 2
  }

  public var field: Field
  /// The order; of a sum, the first one of the level.
  public var order: Dot
  public var instrument: Dot
  public var side: Side
  /// For a stop, the trigger price.
  public var priceTicks: Int64
  public var bit: UInt8
  public var before: Int64
  public var after: Int64

  public var description: String {
    let name =
      switch field {
      case .open: "open quantity of order \(order)"
      case .filled: "filled quantity of order \(order)"
      case .sum: "sum of the level of order \(order)"
      }
    return "bit \(bit) of the \(name), \(side) at \(priceTicks) ticks: \(before) is now \(after) lots"
  }
}

/// A bit that was deliberately flipped in the free amount of a balance. See `BookFlip`.
package struct BalanceFlip: Hashable, Sendable, CustomStringConvertible {
  package var bit: UInt8
  package var before: Balance
  package var after: Balance

  package var description: String {
    "bit \(bit) of the free \(before.asset) of account \(before.account): \(before.free) is now \(after.free)"
  }
}

extension MatchingEngine {
  /// Sets one bit of a balance that is not empty, and marks nothing. The balance grows by 0.001 or more.
  /// - Parameter seed: decides which.
  /// - Returns: what was done; nil if nobody has money.
  /// - Complexity: O(balances) at worst.
  public mutating func flipBalanceBit(seed: UInt64) -> BalanceFlip? {
    var generator = SeededGenerator(seed: seed)
    let count = Int(ledger.end) - 1
    guard count > 0 else { return nil }
    let start = generator.pick(0...count - 1)
    for step in 0..<count {
      let slot = UInt32((start + step) % count + 1)
      guard let before = soundBalance(slot) else { continue }
      var bit = UInt8(generator.pick(50...63))
      while before.free.units >> UInt128(bit) & 1 != 0 { bit += 1 }
      ledger[slot].free |= 1 << UInt128(bit)
      return BalanceFlip(bit: bit, before: before, after: ledger.balance(slot))
    }
    return nil
  }

  /// Flips one bit of one resting order's open or filled quantity, or of its level's sum, and marks nothing: as memory
  /// does that fails. For demonstrations and the simulator.
  ///
  /// Quantities stay positive, and a sum stays larger than its parts.
  /// - Parameter seed: decides which.
  /// - Returns: what was done; nil if no order rests.
  /// - Complexity: O(slots) at worst.
  public mutating func flipBit(seed: UInt64) -> BookFlip? {
    var generator = SeededGenerator(seed: seed)
    let end = Int(orders.slotsEnd)
    guard restingOrders > 0, end > 1 else { return nil }
    let start = generator.pick(1...end - 1)
    for step in 0..<end {
      let slot = UInt32((start + step - 1) % (end - 1) + 1)
      let order = orders[slot]
      guard !order.isWaiting, order.sequence > 0, index.soundSlot(of: order.dot) == slot else { continue }
      return flip(slot, &generator)
    }
    return nil
  }

  private mutating func flip(_ slot: UInt32, _ generator: inout SeededGenerator) -> BookFlip {
    let order = orders[slot]
    var field = BookFlip.Field.allCases[generator.pick(0...2)]
    // An iceberg's visible and hidden quantities are checked at every trade.
    if field == .open, order.terms != noSlot { field = .filled }
    let head = ladder.pages[order.level].head
    let before: Int64
    switch field {
    case .open: before = order.openLots
    case .filled: before = order.filledLots
    case .sum: before = Int64(truncatingIfNeeded: ladder.pages[order.level].total)
    }
    // In a value that is compared with its parts, flip only a bit that is not set.
    var bit = UInt8(generator.pick(0...20))
    let mayFall = field != .sum && order.terms == noSlot
    while before & 1 << Int64(bit) != 0 && (!mayFall || before ^ 1 << Int64(bit) <= 0) { bit += 1 }
    let after = before ^ 1 << Int64(bit)
    switch field {
    case .open: orders[slot].openLots = after
    case .filled: orders[slot].filledLots = after
    case .sum: ladder.pages[order.level].total &+= UInt128(truncatingIfNeeded: after &- before)
    }
    let book = ladder.pages.row(of: order.level)
    return BookFlip(
      field: field, order: field == .sum && head != noSlot ? orders[head].dot : order.dot, instrument: books[book].dot,
      side: order.side, priceTicks: ladder.pages.price(of: order.level), bit: bit, before: before, after: after)
  }
}
