import DequeModule
import OrderBook
import Primitives

/// Identifies a trade by its number and timestamp. The zero value precedes all trades.
package struct TradeMark: Equatable, Sendable {
  package var number: UInt64 = 0
  package var stamp = Stamp.zero

  package init(number: UInt64 = 0, stamp: Stamp = .zero) { (self.number, self.stamp) = (number, stamp) }
  @inline(__always) init(_ fill: StoredFill) { (number, stamp) = (fill.number, fill.stamp) }
}

/// The newest trades of an instrument or of an account, oldest first, without a gap.
package struct RecentFills: Sendable {
  package internal(set) var fills: Deque<OwnedFill> = []
  /// All trades after this one are here. Zero if no trade is missing.
  package internal(set) var forgotten = TradeMark()

  mutating func add(_ trade: OwnedFill, keeping count: Int) {
    fills.append(trade)
    if fills.count > count { forgetOldest() }
  }

  @inline(__always) mutating func forgetOldest() { forgotten = TradeMark(fills.removeFirst().fill) }
}
