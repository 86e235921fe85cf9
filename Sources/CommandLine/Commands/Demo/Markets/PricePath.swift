import Flow
import Foundation
import RialtoClient

/// A market's price over time, made of consecutive recordings.
struct PricePath: Sendable {
  let parts: [Recording]

  /// - Parameter parts: ascending, without overlaps, and at least one.
  init(_ parts: [Recording]) { self.parts = parts }

  var span: Range<Int64> { parts[0].span.lowerBound..<parts[parts.count - 1].span.upperBound }

  /// The last one that has begun by a time; the first one before that.
  func part(at time: Int64) -> Recording { parts.last { $0.span.lowerBound <= time } ?? parts[0] }

  func price(at time: Int64) -> Int64 { part(at: time).price(at: time) }

  /// As of a `Recording`. A span without candles has the price at which the path rests.
  func piece(_ span: Range<Int64>, lot: UInt128 = 1) -> PathPiece {
    let pieces = parts.compactMap { $0.piece(span, lot: lot) }
    return pieces.dropFirst().reduce(pieces.first ?? PathPiece(price(at: span.lowerBound))) { $0.followed(by: $1) }
  }

  /// As of a `Recording`, and never empty.
  func corners(_ span: Range<Int64>) -> [PathWalk.Corner] {
    let corners = parts.flatMap { $0.corners(span) }
    return corners.isEmpty ? [PathWalk.Corner(price(at: span.lowerBound), isJump: true)] : corners
  }

  /// Invents 1,000 days that end at a price, in ticks and lots. The older the candles, the longer they are.
  /// - Parameter valueEachSecond: the usual volume × price.
  init(inventedUntil end: Int64, ticks: Int64, valueEachSecond: Double, seed: UInt64) {
    let (minute, day): (Int64, Int64) = (60_000, 86_400_000)
    let tiers: [(length: Int64, reach: Int64)] = [
      (1_000, 30 * minute), (minute, 5 * day), (15 * minute, 45 * day), (240 * minute, 1_000 * day),
    ]
    var random = SeededGenerator(seed: seed)
    // It walks backwards. The offset is the logarithm of the price over the last one.
    var (time, offset, parts) = (end / 1_000 * 1_000, 0.0, [Recording]())
    for (tier, coarser) in zip(tiers, tiers.dropFirst().map(\.length) + [day]) {
      let seconds = Double(tier.length / 1_000)
      // About 3 % a day, as the live prices move.
      let spread = 1.1e-4 * seconds.squareRoot()
      var points: [Recording.Point] = []
      while time > (end - tier.reach) / coarser * coarser {
        let close = offset
        time -= tier.length
        offset = offset * (1 - seconds / 2e7) + spread * .normal(using: &random)
        let high = max(offset, close) + abs(.normal(using: &random)) * spread / 3
        let low = min(offset, close) - abs(.normal(using: &random)) * spread / 3
        var lots = UInt128(valueEachSecond * seconds / Double(ticks) * Double(10 + random.below(100)) / 60) + 1
        for level in [offset, high, low, close] {
          let price = level == 0 ? ticks : Int64(min(max(Double(ticks) * exp(level), 1), 1e18).rounded())
          points.append(Recording.Point(nanoseconds: time * 1_000_000, price: price, volume: exchange(&lots, with: 0)))
        }
      }
      parts.insert(Recording(points, isOfTrades: false), at: 0)
    }
    self.init(parts)
  }
}
