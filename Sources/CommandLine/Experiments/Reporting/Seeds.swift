import ArgumentParser

/// The value of a benchmark's `--seed`: one seed, or a list of seeds and ranges, such as `1..10,42`.
package struct Seeds: Sendable, ExpressibleByArgument, ExpressibleByIntegerLiteral, CustomStringConvertible {
  static let countMax = 1_000

  /// At least one. No seed occurs twice, because a repeated run would narrow the intervals without a reason.
  package let values: [UInt64]
  package let description: String

  package var first: UInt64 { values[0] }

  package init(integerLiteral value: UInt64) {
    values = [value]
    description = "\(value)"
  }

  package init?(argument: String) {
    var values: [UInt64] = []
    for item in argument.split(separator: ",", omittingEmptySubsequences: false) {
      let ends = item.split(separator: ".", omittingEmptySubsequences: false)
      guard ends.count == 1 || ends.count == 3 && ends[1].isEmpty,
        let low = UInt64(ends[0]), let high = UInt64(ends[ends.count - 1]), low <= high,
        high - low < UInt64(Self.countMax - values.count)
      else { return nil }
      values.append(contentsOf: low...high)
    }
    guard Set(values).count == values.count else { return nil }
    self.values = values
    description = argument
  }
}

extension ArgumentHelp {
  package static let seeds = ArgumentHelp(
    "Seed of all random choices, or up to 1,000 different seeds: a list (1,5,9) or a range (1..10). Several seeds "
      + "give means with 95 % intervals, and error bars.")
}
