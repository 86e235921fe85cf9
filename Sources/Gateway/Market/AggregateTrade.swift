/// Consecutive trades of one taker at one price, in one entry. A triggered stop may continue in a later entry.
struct AggregateTrade: Hashable, Sendable {
  private let taker: Dot
  let takerSide: Side
  let priceTicks: Int64
  private let stamp: Stamp
  let first: UInt64
  private(set) var last: UInt64
  private(set) var quantityLots: Int64

  init(_ trade: StoredFill) {
    taker = trade.taker
    takerSide = trade.takerSide
    priceTicks = trade.priceTicks
    stamp = trade.stamp
    (first, last) = (trade.number, trade.number)
    quantityLots = trade.quantityLots
  }

  var milliseconds: UInt64 { stamp.milliseconds }

  /// - Returns: false if `next` is another row.
  fileprivate mutating func join(_ next: AggregateTrade) -> Bool {
    guard next.taker == taker, next.stamp == stamp, next.priceTicks == priceTicks, next.first == last + 1 else {
      return false
    }
    last = next.last
    quantityLots += next.quantityLots
    return true
  }
}

extension [AggregateTrade] {
  init(_ trades: some Sequence<StoredFill>) {
    self = []
    for trade in trades { add(AggregateTrade(trade)) }
  }

  /// The next row of the same instrument, or more of the last one.
  mutating func add(_ next: AggregateTrade) {
    if isEmpty || !self[count - 1].join(next) { append(next) }
  }
}
