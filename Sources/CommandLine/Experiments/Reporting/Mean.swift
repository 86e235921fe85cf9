/// The mean of independent samples, with its 95 % confidence interval.
struct Mean {
  /// The 97.5th percentile of Student's t distribution, for 1 to 30 degrees of freedom.
  private static let quantiles: [Double] = [
    12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228, 2.201, 2.179, 2.160, 2.145, 2.131, 2.120,
    2.110, 2.101, 2.093, 2.086, 2.080, 2.074, 2.069, 2.064, 2.060, 2.056, 2.052, 2.048, 2.045, 2.042,
  ]

  let value: Double
  /// Half the width of the interval; nil for a single sample.
  let margin: Double?
  let count: Int

  /// - Returns: nil without samples.
  init?(_ samples: [Double]) {
    guard !samples.isEmpty else { return nil }
    let size = Double(samples.count)
    let mean = samples.reduce(0, +) / size
    let squares = samples.map { ($0 - mean) * ($0 - mean) }.reduce(0, +)
    let freedom = samples.count - 1
    value = mean
    count = samples.count
    margin = freedom == 0 ? nil : Self.quantile(freedom) * (squares / Double(freedom) / size).squareRoot()
  }

  /// Beyond the table, the approximation is off by less than 0.001.
  private static func quantile(_ freedom: Int) -> Double {
    freedom <= quantiles.count ? quantiles[freedom - 1] : 1.96 + 2.45 / Double(freedom)
  }
}
