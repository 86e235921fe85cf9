import Flow
import Gateway
import RialtoClient

/// The price history of a demo market from before the demo started, which the gateway serves as candles and tickers.
struct DemoPast: MarketPast {
  let span: Range<UInt64>
  private let path: PricePath
  private let playback: Playback
  /// In the units of the path.
  private let tick: Int64
  private let lot: UInt128

  /// - Returns: nil if the path begins only after the opening.
  init?(of market: DemoMarket, _ playback: Playback, until opening: Int64, seed: UInt64 = .random(in: 0 ... .max)) {
    let (tick, lot) = (market.instrument.tick, market.instrument.lot)
    if let path = market.path {
      (self.path, self.playback, self.tick, self.lot) = (path, playback, tick.recorded, UInt128(lot.recorded))
    } else {
      let value = market.takerChance * 5_000 / (tick.size * lot.size)
      path = PricePath(
        inventedUntil: opening, ticks: tick.count(near: market.price), valueEachSecond: value, seed: seed)
      (self.playback, self.tick, self.lot) = (Playback(), 1, 1)
    }
    let first = max(self.playback.shown(path.span.lowerBound), 0)
    guard first < opening else { return nil }
    span = UInt64(first)..<UInt64(opening)
  }

  func candle(_ part: Range<UInt64>) -> Candle {
    let piece = path.piece(playback.recorded(Int64(part.lowerBound)..<Int64(part.upperBound)), lot: lot)
    return Candle(
      ticks: (piece.open / tick, piece.high / tick, piece.low / tick, piece.close / tick),
      lots: (piece.volume + lot / 2) / lot, value: piece.value / lot / UInt128(tick))
  }
}
