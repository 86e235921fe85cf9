import OrderBook

/// The units of a file's prices and quantities: either counts of ticks and lots, or decimals. For a funded instrument,
/// it also names the two assets.
public struct FlowUnits: Hashable, Sendable {
  /// One tick, in a file of decimal prices; nil if its prices are ticks.
  public var tick: Increment?
  /// One lot, in a file of decimal quantities; nil if its quantities are lots.
  public var lot: Increment?
  /// Nil unless the file defines a funded instrument. Then it has a tick and a lot.
  public var funding: Funding?

  public init(tick: Increment? = nil, lot: Increment? = nil, funding: Funding? = nil) {
    self.tick = tick
    self.lot = lot
    self.funding = funding
  }

  /// The instrument under a stand-in symbol; nil unless tick and lot are both known.
  var instrument: Instrument? {
    guard let tick, let lot, let symbol = Symbol("FLOW") else { return nil }
    return Instrument(symbol: symbol, tick: tick, lot: lot, funding: funding)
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
