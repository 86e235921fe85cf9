/// A market's recorded candles, and a price path that is interpolated through them.
///
/// Within a candle, the path moves linearly from the open to the low, then to the high, and then to the close. Each
/// move takes a quarter of the candle's time, and the price is constant in the last quarter. A falling candle visits
/// its high first. The price is also constant between candles. Times are milliseconds since 1970.
package struct Recording: Sendable {
  /// Prices and volumes of files count in units of 10^-8.
  package static let decimals = 8
  /// A candle takes four points, and a second of trades one to four.
  package static let pointsMax = 40_000_000
  package static let pointBytes = MemoryLayout<Point>.stride
  /// Long spans are summarised in blocks of this many points.
  private static let blockPoints = 1_024

  /// A point of the price path: a trade, or one of a candle's four prices. The type is compact, because ten million
  /// trades may need ten million points.
  package struct Point: Sendable {
    var nanoseconds: Int64
    let price: Int64
    /// 17 digits, and a power of ten in the lowest six bits.
    private var packedVolume: UInt64 = 0

    package init(nanoseconds: Int64, price: Int64, volume: UInt128) {
      (self.nanoseconds, self.price) = (nanoseconds, price)
      self.volume = volume
    }

    var volume: UInt128 {
      get { (0..<packedVolume & 63).reduce(UInt128(packedVolume >> 6)) { volume, _ in volume * 10 } }
      set {
        var (digits, exponent) = (newValue, UInt64(0))
        while digits >> 58 > 0 { (digits, exponent) = (digits / 10, exponent + 1) }
        packedVolume = UInt64(digits) << 6 | exponent
      }
    }
  }

  package let isOfTrades: Bool
  package let grid: CandleGrid
  package var candleMilliseconds: Int64 { grid.length }
  package private(set) var candleCount = 0
  /// The largest power of ten, up to a hundredth, that divides every price.
  package private(set) var tick: Int64 = 1_000_000
  /// Ascending. The points of one candle are adjacent.
  private var points: [Point]
  private var blocks: [(points: Range<Int>, last: Int64, sum: PathPiece)] = []

  /// - Parameter points: trades; or open, high, low and close of each candle. Among duplicate candles, the last counts.
  /// - Precondition: there is at least one point.
  package init(_ points: consuming [Point], isOfTrades: Bool) {
    points.sort { $0.nanoseconds < $1.nanoseconds }
    grid = isOfTrades ? CandleGrid() : CandleGrid(aligning: &points)
    self.points = consume points
    self.isOfTrades = isOfTrades
    var index = 0
    while index < self.points.count {
      let (candle, next) = candle(at: index)
      let piece = piece(of: candle, 0..<candleMilliseconds, lot: 1)
      if blocks.count > index / Self.blockPoints, let block = blocks.popLast() {
        blocks.append((block.points.lowerBound..<next, candle.time, block.sum.followed(by: piece)))
      }
      while blocks.count <= index / Self.blockPoints { blocks.append((index..<next, candle.time, piece)) }
      (index, candleCount) = (next, candleCount + 1)
    }
    for point in self.points { while point.price % tick != 0 { tick /= 10 } }
  }

  /// - Precondition: all are of trades, or none is.
  package init(joining parts: [Recording]) {
    var points: [Point] = []
    points.reserveCapacity(parts.reduce(0) { $0 + $1.pointCount })
    for part in parts { points += part.points }
    self.init(points, isOfTrades: parts[0].isOfTrades)
  }

  /// Whether each candle closes near the open of the one before, instead of opening near its close.
  var seemsToRunBackwards: Bool {
    let pairs = min(candleCount - 1, 100_000)
    guard !isOfTrades, pairs >= 8 else { return false }
    var (forwards, backwards) = (Int128(0), Int128(0))
    for index in stride(from: 0, to: 4 * pairs, by: 4) {
      forwards += Int128(abs(points[index + 4].price - points[index + 3].price))
      backwards += Int128(abs(points[index + 7].price - points[index].price))
    }
    // The fewer the candles, the clearer the difference must be to rule out chance.
    return backwards * Int128(2 + 100 / pairs) < forwards
  }

  // MARK: The path

  package var pointCount: Int { points.count }
  /// From the first candle's opening to the last one's end.
  package var span: Range<Int64> { time(at: 0)..<time(at: points.count - 1) + candleMilliseconds }

  /// The opening of the last candle that has begun by a time; the first one's before that.
  package func opening(by time: Int64) -> Int64 { self.time(at: max(firstIndex(from: time + 1) - 1, 0)) }

  package func price(at time: Int64) -> Int64 {
    let candle = candle(at: firstIndex(from: opening(by: time))).candle
    return price(of: candle, after: max(time - candle.time, 0))
  }

  /// The path during the candles of a span; nil if it has none.
  /// - Parameter lot: a candle's volume is spread evenly over its time, in multiples of this.
  /// - Complexity: O(log points + points of the span / 1,024).
  package func piece(_ span: Range<Int64>, lot: UInt128) -> PathPiece? {
    var sum: PathPiece?
    var index = span.isEmpty ? points.count : firstIndex(from: span.lowerBound - candleMilliseconds + 1)
    while index < points.count, time(at: index) < span.upperBound {
      let (block, time) = (blocks[index / Self.blockPoints], time(at: index))
      var (piece, next) = (block.sum, block.points.upperBound)
      if block.points.lowerBound != index || time < span.lowerBound || block.last + candleMilliseconds > span.upperBound
      {
        let one = candle(at: index)
        let part = (span.lowerBound - time..<span.upperBound - time).clamped(to: 0..<candleMilliseconds)
        (piece, next) = (self.piece(of: one.candle, part, lot: lot), one.next)
      }
      (sum, index) = (sum?.followed(by: piece) ?? piece, next)
    }
    return sum
  }

  /// The corners of the path during the candles of a span. A candle that opens away from the last close is a jump.
  package func corners(_ span: Range<Int64>) -> [PathWalk.Corner] {
    var corners: [PathWalk.Corner] = []
    var index = span.isEmpty ? points.count : firstIndex(from: span.lowerBound - candleMilliseconds + 1)
    while index < points.count, time(at: index) < span.upperBound {
      let (candle, next) = candle(at: index)
      let part = (span.lowerBound - candle.time..<span.upperBound - candle.time).clamped(to: 0..<candleMilliseconds)
      let turns = (1...2).filter { (4 * part.lowerBound..<4 * part.upperBound).contains($0 * candleMilliseconds) }
      corners.append(PathWalk.Corner(price(of: candle, after: part.lowerBound), isJump: true))
      corners += turns.map { PathWalk.Corner(candle.prices[Int($0)], isJump: false) }
      corners.append(PathWalk.Corner(price(of: candle, after: part.upperBound), isJump: false))
      index = next
    }
    return corners
  }

  // MARK: One candle

  /// A candle whose four prices are in the order in which the path visits them.
  private typealias Candle = (time: Int64, prices: SIMD4<Int64>, volume: UInt128)

  private func time(at index: Int) -> Int64 {
    isOfTrades ? points[index].nanoseconds / 1_000_000_000 * 1_000 : points[index].nanoseconds / 1_000_000
  }

  /// The first point of the first candle that opens at a time or later.
  private func firstIndex(from time: Int64) -> Int {
    var (low, high) = (0, points.count)
    while low < high {
      let middle = (low + high) / 2
      if self.time(at: middle) < time { low = middle + 1 } else { high = middle }
    }
    return low
  }

  private func candle(at first: Int) -> (candle: Candle, next: Int) {
    let (time, open) = (time(at: first), points[first].price)
    var (high, low, volume, next) = (open, open, UInt128(0), first)
    while next < points.count, self.time(at: next) == time {
      (high, low) = (max(high, points[next].price), min(low, points[next].price))
      (volume, next) = (volume + points[next].volume, next + 1)
    }
    let close = points[next - 1].price
    return ((time, close < open ? SIMD4(open, high, low, close) : SIMD4(open, low, high, close), volume), next)
  }

  private func price(of candle: Candle, after milliseconds: Int64) -> Int64 {
    let (quarter, rest) = (4 * milliseconds).quotientAndRemainder(dividingBy: candleMilliseconds)
    guard quarter < 3 else { return candle.prices[3] }
    let (from, to) = (candle.prices[Int(quarter)], candle.prices[Int(quarter) + 1])
    return rest == 0
      ? from : from + Int64(Int128((to - from) / tick) * Int128(rest) / Int128(candleMilliseconds)) * tick
  }

  /// - Parameter part: milliseconds since the candle's opening.
  private func piece(of candle: Candle, _ part: Range<Int64>, lot: UInt128) -> PathPiece {
    func volume(until milliseconds: Int64) -> UInt128 {
      if milliseconds % candleMilliseconds == 0 { return milliseconds == 0 ? 0 : candle.volume }
      let product = (candle.volume / lot).multipliedFullWidth(by: UInt128(milliseconds))
      return UInt128(candleMilliseconds).dividingFullWidth(product).quotient * lot
    }
    var piece = PathPiece(price(of: candle, after: part.lowerBound))
    for quarter in 1...2 where (4 * part.lowerBound..<4 * part.upperBound).contains(Int64(quarter) * candleMilliseconds)
    {
      piece = piece.followed(by: PathPiece(candle.prices[quarter]))
    }
    piece = piece.followed(by: PathPiece(price(of: candle, after: part.upperBound)))
    piece.trade(volume(until: part.upperBound) - volume(until: part.lowerBound))
    return piece
  }
}
