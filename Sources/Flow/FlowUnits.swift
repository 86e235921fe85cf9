import OrderBook

/// The units of a file's prices and quantities: counts of ticks and lots, or decimals.
public struct FlowUnits: Hashable, Sendable {
  /// One tick, in a file of decimal prices; nil if its prices are ticks.
  public var tick: Increment?
  /// One lot, in a file of decimal quantities; nil if its quantities are lots.
  public var lot: Increment?

  public init(tick: Increment? = nil, lot: Increment? = nil) {
    self.tick = tick
    self.lot = lot
  }

  /// The increment that a column's numbers are decimals of; nil if they are integers.
  func increment(of column: FlowColumn) -> Increment? {
    switch column {
    case .price, .stop: tick
    case .quantity, .display: lot
    case .op, .id, .side, .account, .timeInForce, .expire, .selfTradePrevention, .postOnly: nil
    }
  }
}
