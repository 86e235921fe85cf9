import OrderBook

/// Chooses the prices at which the demo trades, so that orders meet a part of a price path as if every price traded.
///
/// The walk stops at every trigger that the path passes. Between triggers it visits only the extremes, in their order.
/// Its prices are a subsequence of the path, so it triggers nothing that the path would not.
package struct PathWalk: Sendable {
  /// A point at which the path turns, or to which it jumps.
  package struct Corner: Equatable, Sendable {
    package var price: Int64
    /// Whether the path skips the prices between the previous corner and this one.
    package let isJump: Bool

    package init(_ price: Int64, isJump: Bool) { (self.price, self.isJump) = (price, isJump) }
  }

  /// A price that changes what an open order does.
  package enum Trigger: Sendable {
    case atOrAbove(Int64)
    case atOrBelow(Int64)
    case trailing(Side, Protection, extreme: Int64)
  }

  private var corners: ArraySlice<Corner>
  /// The last price that was visited; nil before the first.
  private var price: Int64?

  package init(_ corners: [Corner]) { self.corners = corners[...] }

  package var isFinished: Bool { corners.isEmpty }

  /// Returns the next price to trade at, or nil after the last corner.
  /// - Parameter triggers: those of the orders that are open now.
  /// - Complexity: O(triggers + corners × trailing stops).
  package mutating func next(_ triggers: [Trigger]) -> Int64? {
    guard var previous = price ?? corners.first?.price, !isFinished else { return nil }
    // A trigger that is behind the price counts only at the start. Its order may be stuck, and the walk must end.
    let limits = Limits(triggers, around: price)
    // Among equal extremes the last one counts, so a path that alternates between two prices takes few visits.
    var (high, low) = (Visit(corners.startIndex - 1, price ?? .min), Visit(corners.startIndex - 1, price ?? .max))
    for index in corners.indices {
      let corner = corners[index]
      let trigger = limits.reached(from: previous, to: corner.price, high: high.price, low: low.price)
      let isAtCorner = corner.isJump || price == nil && index == corners.startIndex
      let visit = Visit(index, isAtCorner ? corner.price : trigger ?? corner.price)
      if visit.price >= high.price { high = visit }
      if visit.price <= low.price { low = visit }
      previous = corner.price
      if trigger != nil { break }
    }
    let (earlier, later) = high.index < low.index ? (high, low) : (low, high)
    let first = earlier.index < corners.startIndex ? later : earlier
    corners = corners[(first.price == corners[first.index].price ? first.index + 1 : first.index)...]
    price = first.price
    return price
  }

  /// A price on the way to the corner with this index.
  private struct Visit {
    let index: Int
    let price: Int64

    init(_ index: Int, _ price: Int64) { (self.index, self.price) = (index, price) }
  }

  /// The nearest triggers on both sides of a price.
  private struct Limits {
    private var above = Int64.max
    private var below = Int64.min
    private var trailing: [(side: Side, protection: Protection, extreme: Int64)] = []

    init(_ triggers: [Trigger], around price: Int64?) {
      for trigger in triggers {
        switch trigger {
        case .atOrAbove(let level): if level > price ?? .min { above = min(above, level) }
        case .atOrBelow(let level): if level < price ?? .max { below = max(below, level) }
        case .trailing(let side, let protection, let extreme): trailing.append((side, protection, extreme))
        }
      }
    }

    /// The first trigger that a straight move reaches.
    /// - Parameters:
    ///   - high: the highest price before the move.
    ///   - low: the lowest.
    func reached(from start: Int64, to end: Int64, high: Int64, low: Int64) -> Int64? {
      var (above, below) = (above, below)
      for (side, protection, extreme) in trailing {
        let level = protection.trailingTicks(side, extremeTicks: side == .sell ? max(extreme, high) : min(extreme, low))
        if side == .sell, level < start { below = max(below, level) }
        if side == .buy, level > start { above = min(above, level) }
      }
      return end >= above ? above : end <= below ? below : nil
    }
  }
}
