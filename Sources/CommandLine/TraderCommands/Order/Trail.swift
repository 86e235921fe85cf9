import ArgumentParser
import Inspect
import RialtoClient

/// The distance of a trailing stop, as a command line gives it: `1.5%`.
struct Trail: Hashable {
  let basisPoints: Int

  /// The percent sign is required, because a bare number could also be a price or basis points.
  @Sendable static func parse(_ text: String) throws -> Trail {
    let range = Protection.trailingBasisPointsRange
    guard text.hasSuffix("%"), let number = DecimalText(String(text.dropLast())), number.isPlain else {
      throw ValidationError("give a percentage of the price, with its sign, such as 1.5%")
    }
    guard let points = number.units(decimals: 2).flatMap({ Int(exactly: $0) }), range.contains(points) else {
      let ends = [range.lowerBound, range.upperBound].compactMap { Protection(trailingBasisPoints: $0).trailText }
      throw ValidationError("give \(ends.joined(separator: " to ")), in steps of 0.01%")
    }
    return Trail(basisPoints: points)
  }
}
