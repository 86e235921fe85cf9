import Primitives

extension Duration {
  /// Whole microseconds, rounded down; the largest 64-bit number if there are more.
  package var microseconds: Int64 {
    let (seconds, attoseconds) = components
    let (whole, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000)
    return overflow ? .max : whole + attoseconds / 1_000_000_000_000
  }

  /// Seconds with six decimals: `0.012345`.
  package var secondsText: String {
    let all = Swift.max(0, microseconds)
    let fraction = "\(all % 1_000_000)"
    return "\(all / 1_000_000)." + String(repeating: "0", count: 6 - fraction.count) + fraction
  }

  /// With the unit that suits: `850 µs`, `12.3 ms`, `4.56 s`.
  package var short: String {
    let all = Swift.max(0, microseconds)
    if all < 1_000 { return "\(all) µs" }
    if all < 1_000_000 { return "\(all / 1_000).\(all / 100 % 10) ms" }
    let hundredths = "\(all / 10_000 % 100)"
    return "\((all / 1_000_000).grouped)." + (hundredths.count < 2 ? "0" : "") + hundredths + " s"
  }

  /// `count` in a second, were this the time that `count` took.
  package func perSecond(_ count: Int) -> Int {
    let (high, low) = UInt64(Swift.max(0, count)).multipliedFullWidth(by: 1_000_000)
    let divisor = UInt64(Swift.max(1, microseconds))
    return high < divisor ? Int(clamping: divisor.dividingFullWidth((high, low)).quotient) : .max
  }
}
