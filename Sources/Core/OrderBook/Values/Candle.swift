import Primitives

/// A candlestick: the aggregate of the trades in one time interval.
package struct Candle: Hashable, Sendable, ByteRecord {
  /// Number of the interval. Its length is up to the owner.
  package var period: UInt64
  package private(set) var openTicks: Int64 = 0
  package private(set) var highTicks: Int64 = 0
  package private(set) var lowTicks: Int64 = 0
  package private(set) var closeTicks: Int64 = 0
  /// The quantity of the last trade.
  package private(set) var lastLots: Int64 = 0
  package private(set) var lots: UInt128 = 0
  /// Price × quantity, in ticks × lots.
  package private(set) var value: UInt128 = 0
  /// The quantity that takers bought.
  package private(set) var boughtLots: UInt128 = 0
  package private(set) var boughtValue: UInt128 = 0
  /// Numbers of the first and the last trade.
  package var first: UInt64 = 0
  package var last: UInt64 = 0
  package private(set) var count = 0

  package init(_ trade: StoredFill, period: UInt64) {
    self.period = period
    (openTicks, highTicks, lowTicks, closeTicks) =
      (trade.priceTicks, trade.priceTicks, trade.priceTicks, trade.priceTicks)
    lastLots = trade.quantityLots
    lots = UInt128(trade.quantityLots.magnitude)
    value = trade.value
    if trade.takerSide == .buy { (boughtLots, boughtValue) = (lots, value) }
    (first, last, count) = (trade.number, trade.number, 1)
  }

  /// A candle without trades repeats the close before it, or has 0 where there is none.
  package init(period: UInt64, after before: Candle?) {
    self.period = period
    guard let before else { return }
    let close = before.closeTicks
    (openTicks, highTicks, lowTicks, closeTicks) = (close, close, close, close)
    lastLots = before.lastLots
  }

  /// Prices and volume that no trade of this exchange made. Half of the volume counts as bought by takers.
  package init(ticks: (open: Int64, high: Int64, low: Int64, close: Int64), lots: UInt128, value: UInt128) {
    period = 0
    (openTicks, highTicks, lowTicks, closeTicks) = ticks
    (self.lots, self.value, boughtLots, boughtValue) = (lots, value, lots / 2, value / 2)
  }

  /// Puts such prices and volume before the first trade.
  package mutating func begin(with past: Candle) {
    let trades = self
    self = past
    add(trades)
    (period, first) = (trades.period, trades.first)
  }

  /// Adds what happened later in the same interval.
  package mutating func add(_ later: Candle) {
    highTicks = max(highTicks, later.highTicks)
    lowTicks = min(lowTicks, later.lowTicks)
    closeTicks = later.closeTicks
    lastLots = later.lastLots
    lots += later.lots
    value += later.value
    boughtLots += later.boughtLots
    boughtValue += later.boughtValue
    last = later.last
    count += later.count
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    period = try field.varint(\.period, "period", in: 0...UInt64.max >> 16)
    (openTicks, highTicks) = try (field(\.openTicks), field(\.highTicks))
    (lowTicks, closeTicks) = try (field(\.lowTicks), field(\.closeTicks))
    lastLots = try field(\.lastLots)
    (lots, value) = try (field(\.lots), field(\.value))
    (boughtLots, boughtValue) = try (field(\.boughtLots), field(\.boughtValue))
    first = try field.varint(\.first, "first trade", in: 0...UInt64.max >> 2)
    last = try field.varint(\.last, "last trade", in: 0...UInt64.max >> 2)
    count = try field.varint(\.count, "trades", in: 0...Int.max >> 1)
  }
}

/// The candle intervals that a node stores. Each divides the next; longer intervals are aggregated from these.
package enum CandleLength: UInt8, CaseIterable, Sendable, ByteCodable {
  case second = 0, minute, quarterHour, hour, day

  package var seconds: UInt64 {
    switch self {
    case .second: 1
    case .minute: 60
    case .quarterHour: 900
    case .hour: 3_600
    case .day: 86_400
    }
  }
}
