import RialtoClient

/// The trades of one instrument, and a node's answer to a query for a window of those trades.
struct MarketHistory {
  var trades: [StoredFill] = []
  static let instrument = Dot(origin: OriginIndex(1), sequence: 1)

  init() {}

  /// - Parameters:
  ///   - gap: trades of other instruments between two, at most.
  ///   - pause: milliseconds between two entries, at most.
  init(_ random: inout SeededGenerator, count: Int, from start: UInt64 = 1_000_000, gap: Int = 3, pause: Int = 2_000) {
    var number: UInt64 = 0
    var milliseconds = start
    var taker: UInt64 = 0
    while trades.count < count {
      milliseconds += UInt64(random.pick(0...pause))
      number += UInt64(random.pick(0...gap))
      taker += 1
      let side: Side = random.chance(1, of: 2) ? .buy : .sell
      var price = Int64(random.pick(1_000...1_100))
      // Now and then an order takes more than a page holds.
      let fills = random.chance(1, of: 500) ? random.pick(1_500...3_000) : random.pick(1...4)
      for _ in 0..<fills {
        number += 1
        if random.chance(1, of: 3) { price += side == .buy ? 1 : -1 }
        trades.append(
          StoredFill(
            number: number, instrument: Self.instrument, maker: Dot(origin: OriginIndex(1), sequence: number + 10),
            taker: Dot(origin: OriginIndex(2), sequence: taker), priceTicks: price,
            quantityLots: Int64(random.pick(1...50)), takerSide: side, stamp: Stamp(milliseconds: milliseconds)))
      }
    }
  }

  func answer(_ window: HistoryWindow) -> [StoredFill] {
    let known = trades.filter { $0.stamp.milliseconds <= window.until }
    if window.first > 0 { return Array(known.filter { $0.number >= window.first }.prefix(window.count)) }
    if window.since > 0 { return Array(known.filter { $0.stamp.milliseconds >= window.since }.prefix(window.count)) }
    return known.suffix(window.count)
  }
}
