/// Parses the times of one file. Some times are ambiguous, and only the file's other times show how to read them.
struct RecordedTimes {
  private var format: RecordedTime.Format
  /// About the first date that can be read in two ways, and the place of its first point.
  private var doubt: (error: FlowFileError, point: Int)?
  /// About the first time with an exponent, and whether any such time has more digits than a spreadsheet shows.
  private var shortened: (error: FlowFileError, isExact: Bool)?

  init(_ format: RecordedTime.Format) { self.format = format }

  /// - Parameter earlier: the points so far, which are corrected once the order of day and month is known.
  mutating func read(
    _ fields: FlowParser.Fields, in rows: FlowRows, _ columns: RecordingColumns, earlier: inout [Recording.Point]
  ) throws(FlowFileError) -> Int64 {
    let field = fields[columns.time]
    func error(_ problem: FlowFileError.Problem) -> FlowFileError {
      rows.error(columns.names[columns.time], field, problem)
    }
    let text = UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(field)])
    let clock = columns.clock.map { UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(fields[$0])]) }
    guard let time = RecordedTime(text, clock: clock, format: format) else {
      if let place = columns.clock, RecordedTime(text, format: format) != nil {
        throw rows.error(columns.names[place], fields[place], .invalid(expected: "a time of day such as 14:00:05"))
      }
      throw error(.invalid(expected: RecordedTime.forms))
    }
    if let digits = time.shortDigits {
      let advice = "has lost digits, as in a spreadsheet; take the original file, or format the column as whole numbers"
      shortened = shortened ?? (error(.conflict(advice)), false)
      if digits >= 1_000_000 { shortened?.isExact = true }
    }
    guard let shown = time.order else { return time.nanoseconds }
    if shown == .unknown {
      let advice = "may have the day or the month first, and no other row tells; write dates like 2025-01-02"
      if doubt == nil { doubt = (error(.conflict(advice)), earlier.count) }
      return time.nanoseconds
    }
    guard format.order == shown || format.order == .unknown else {
      throw error(.conflict("has day and month in another order than the rows above"))
    }
    if format.order == .unknown, shown == .dayFirst, let doubt {
      for index in doubt.point..<earlier.count {
        earlier[index].nanoseconds = RecordedTime.swappingDayAndMonth(earlier[index].nanoseconds)
      }
    }
    format.order = shown
    return time.nanoseconds
  }

  func finish() throws(FlowFileError) {
    if format.order == .unknown, let doubt { throw doubt.error }
    if let shortened, !shortened.isExact { throw shortened.error }
  }
}
