import Primitives

/// One maker–taker execution.
public struct Fill: Hashable, Sendable {
  public var instrument: Dot
  public var maker: Dot
  public var taker: Dot
  public var takerSide: Side
  /// The maker's price.
  public var priceTicks: Int64
  public var quantityLots: Int64
  public var makerOpenLots: Int64
  public var takerOpenLots: Int64
  public var fees = FillFees.none

  public init(
    instrument: Dot, maker: Dot, taker: Dot, takerSide: Side, priceTicks: Int64, quantityLots: Int64,
    makerOpenLots: Int64, takerOpenLots: Int64
  ) {
    self.instrument = instrument
    self.maker = maker
    self.taker = taker
    self.takerSide = takerSide
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.makerOpenLots = makerOpenLots
    self.takerOpenLots = takerOpenLots
  }
}

/// A fill from the perspective of one of its two orders.
public struct OrderFill: Hashable, Sendable {
  public var priceTicks: Int64
  public var quantityLots: Int64
  /// The other order.
  public var counterparty: Dot
  public var isMaker: Bool

  public init(priceTicks: Int64, quantityLots: Int64, counterparty: Dot, isMaker: Bool) {
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.counterparty = counterparty
    self.isMaker = isMaker
  }

  public init(_ fill: Fill, of order: Dot) {
    let isMaker = fill.maker == order
    self.init(
      priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, counterparty: isMaker ? fill.taker : fill.maker,
      isMaker: isMaker)
  }
}

/// A final fill, as the history tables store it.
public struct StoredFill: Hashable, Sendable {
  /// Its place in the order of execution, from 1.
  public var number: UInt64
  public var instrument: Dot
  public var maker: Dot
  public var taker: Dot
  public var priceTicks: Int64
  public var quantityLots: Int64
  public var takerSide: Side
  /// The timestamp of the entry that was being applied.
  public var stamp: Stamp
  /// The type's own bytes leave them out.
  public var fees = FillFees.none

  public init(
    number: UInt64, instrument: Dot, maker: Dot, taker: Dot, priceTicks: Int64, quantityLots: Int64, takerSide: Side,
    stamp: Stamp
  ) {
    self.number = number
    self.instrument = instrument
    self.maker = maker
    self.taker = taker
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.takerSide = takerSide
    self.stamp = stamp
  }

  public init(_ fill: Fill, number: UInt64, stamp: Stamp) {
    self.init(
      number: number, instrument: fill.instrument, maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks,
      quantityLots: fill.quantityLots, takerSide: fill.takerSide, stamp: stamp)
    fees = fill.fees
  }
}
