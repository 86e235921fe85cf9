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
  package typealias Kept = SelfRepairing<18, OwnedFill>

  package static var empty: RecentFills { RecentFills() }

  var kept: Deque<Kept> = []
  /// All trades after this one are here. Zero if no trade is missing.
  package internal(set) var forgotten = TradeMark()

  package var fills: LazyMapCollection<Deque<Kept>, OwnedFill> { kept.lazy.map { $0.value } }

  mutating func add(_ trade: OwnedFill, keeping count: Int = .max) {
    kept.append(Kept(trade))
    if kept.count > count { forgetOldest() }
  }

  @inline(__always) mutating func forgetOldest() { forgotten = TradeMark(kept.removeFirst().value.fill) }
}
