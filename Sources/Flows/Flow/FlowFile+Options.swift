import OrderBook

extension FlowFile {
  /// Stands in an option for a meaning that only the user knows.
  package static let placeholder = "MEANING"
  package static var meanings: [String] { OrderWord.names }
  private static let attemptsMax = 32

  /// The options that read a refused file. Each refusal proposes one addition, so the file is read again with that.
  /// - Parameter read: reads the file with these options.
  /// - Returns: nil if no option helps. `guesses` are the later refusals whose proposal has an alternative.
  package static func options(
    after error: FlowFileError, reading: FileReading, units: FlowUnits,
    read: (FileReading, FlowUnits) throws(FlowFileError) -> Void
  ) -> (text: String, guesses: [FlowFileError])? {
    var (refusal, next, sizes) = (error, reading, units)
    var tried: [FlowFileError.Remedy] = []
    var guesses: [FlowFileError] = []
    while let remedy = refusal.remedy, !tried.contains(remedy), tried.count < attemptsMax {
      if refusal.alternative != nil, !tried.isEmpty { guesses.append(refusal) }
      tried.append(remedy)
      switch remedy {
      case .columns(let text): next.add(text)
      case .decimals(let isPrice, let count):
        // A tick or lot that the user or the file has chosen stays.
        let isProposed = isPrice ? sizes.tick != units.tick : sizes.lot != units.lot
        guard refusal.problem == .decimal || isProposed, let size = Increment(mantissa: 1, scale: count) else {
          continue
        }
        if isPrice { sizes.tick = size } else { sizes.lot = size }
      }
      if next.columns?.contains(placeholder + "=") == true { break }
      do throws(FlowFileError) {
        try read(next, sizes)
        break
      } catch {
        refusal = error
      }
    }
    // Names that do not fit all rows are no advice.
    if error.problem == .noHeader, refusal.remedy == nil { return nil }
    let options = [
      next.columns == reading.columns ? nil : next.columns.map { FileReading.option("--columns", $0) },
      sizes.tick == units.tick ? nil : sizes.tick.map { "--tick " + $0.decimal(Int64(1)) },
      sizes.lot == units.lot ? nil : sizes.lot.map { "--lot " + $0.decimal(Int64(1)) },
    ]
    .compactMap(\.self)
    return options.isEmpty ? nil : (options.joined(separator: " "), guesses)
  }
}
