/// A segment of a recording's price path, summarised like a candle.
package struct PathPiece: Equatable, Sendable {
  /// Far above any real sum. Larger ones are cut, so that no file can cause an overflow.
  private static let valueMax: UInt128 = 1 << 120

  package private(set) var open, high, low, close: Int64
  package private(set) var volume: UInt128 = 0
  /// Volume × price.
  package private(set) var value: UInt128 = 0

  /// A moment at one price.
  package init(_ price: Int64) { (open, high, low, close) = (price, price, price, price) }

  /// Sets the volume, which trades at the mean of the four prices.
  mutating func trade(_ volume: UInt128) {
    let (product, isTooLarge) = volume.multipliedReportingOverflow(by: UInt128(open + high + low + close))
    (self.volume, value) = (volume, min(isTooLarge ? .max : product / 4, Self.valueMax))
  }

  package func followed(by later: PathPiece) -> PathPiece {
    var sum = self
    (sum.high, sum.low, sum.close) = (max(high, later.high), min(low, later.low), later.close)
    (sum.volume, sum.value) = (volume + later.volume, min(value + later.value, Self.valueMax))
    return sum
  }
}
