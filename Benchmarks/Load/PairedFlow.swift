import OrderBook
import Primitives

/// An endless, seeded order flow that keeps the book's size steady. Half of the orders rest near the mid price, and
/// half are immediate orders that trade with them. The orders are as simple as possible: no client order ids, one
/// account and one mid price.
public struct PairedFlow: Sendable {
  public static let account = AccountID(1)
  /// The middle of the book, and how far from it orders rest.
  static let middleTicks: Int64 = 6_000_000
  static let spreadTicks: UInt64 = 64
  static let lotsMax: UInt64 = 100

  private var generator: SeededGenerator
  private var number = 0

  public init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

  /// - Parameter instrument: dot of its definition.
  public mutating func nextOrder(instrument: Dot) -> Order {
    let isBuy = generator.below(2) == 0
    let takes = number % 2 == 1
    number += 1
    let distance = Int64(takes ? Self.spreadTicks : 1 + generator.below(Self.spreadTicks))
    let ticks = Self.middleTicks + (isBuy == takes ? distance : -distance)
    return Order(
      instrument: instrument, account: Self.account, side: isBuy ? .buy : .sell, type: .limit,
      timeInForce: takes ? .immediateOrCancel : .goodTillCancel, priceTicks: ticks,
      quantityLots: Int64(1 + generator.below(Self.lotsMax)))
  }
}
