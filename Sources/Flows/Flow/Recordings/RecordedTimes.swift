/// Parses the times of one file. Some times are ambiguous, and only the file's other times show how to read them.
struct RecordedTimes {
  private var format: RecordedTime.Format
  /// About the first date that can be read in two ways, and the place of its first point.
  private var doubt: (error: FlowFileError, point: Int)?
  /// About the first time with an exponent, and whether any such time has more digits than a spreadsheet shows.
  private var shortened: (error: FlowFileError, isExact: Bool)?
  /// The first time: in billionths if it is a plain number, and as it was read.
  private var first: (written: UInt128?, nanoseconds: Int64)?

  init(_ format: RecordedTime.Format) { self.format = format }

  /// Whether the times seem to count from midnight. Such a count is too small to show its unit, and is read as seconds
  /// since 1970 or as a spreadsheet's days. A day of it then lasts years.
  func lacksUnit(in recording: Recording) -> Bool {
    guard format.stated == nil, let first, let written = first.written else { return false }
    let (candle, years) = (recording.candleMilliseconds, recording.span.upperBound / (365 * 86_400_000))
    guard written == UInt128(first.nanoseconds) else {
      return written < 100_000 * 1_000_000_000 && (years >= 70 || candle % (60 * 86_400_000) == 0)
    }
    return recording.span.lowerBound < 100_000_000_000 && (recording.isOfTrades ? years > 0 : candle % 1_000_000 == 0)
  }

  /// - Parameter earlier: the points so far, which are corrected once the order of day and month is known.
  mutating func read(
    _ fields: FlowParser.Fields, in rows: FlowRows, _ columns: RecordingColumns, earlier: inout [Recording.Point]
  ) throws(FlowFileError) -> Int64 {
    let field = fields[columns.time]
    func error(_ problem: FlowFileError.Problem) -> FlowFileError {
      rows.error(columns.names[columns.time], field, problem)
    }
    func advice() -> String { TimeFormat.advice(for: rows.text(rows.trimmed(field))) }
    let text = UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(field)])
    let clock = columns.clock.map { UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(fields[$0])]) }
    guard let time = RecordedTime(text, clock: clock, format: format) else {
      if let index = columns.clock, RecordedTime(text, format: format) != nil {
        throw rows.error(columns.names[index], fields[index], .invalid(expected: "a time of day such as 14:00:05"))
      }
      let expected = format.stated == nil ? RecordedTime.forms : "a time in the form of --time-format"
      throw error(.invalid(expected: expected + "; " + advice()))
    }
    if first == nil { first = ((try? FlowNumber(text, habit: .point))?.rounded(decimals: 9), time.nanoseconds) }
    if let digits = time.shortDigits {
      let reason = "has lost digits, as in a spreadsheet; take the original file, or format the column as whole numbers"
      shortened = shortened ?? (error(.conflict(reason)), false)
      if digits >= 1_000_000 { shortened?.isExact = true }
    }
    if time.order == .unknown, doubt == nil {
      let reason = "may have the day or the month first, and no other row tells; " + advice()
      doubt = (error(.conflict(reason)), earlier.count)
    } else if let shown = time.order, shown != .unknown, shown != format.order {
      guard format.order == .unknown else {
        throw error(.conflict("has day and month in another order than the rows above"))
      }
      if shown == .dayFirst, let doubt { swapDayAndMonth(&earlier, from: doubt.point) }
      format.order = shown
    }
    return time.nanoseconds
  }

  /// - Parameter points: all points of the file, which are corrected if the day comes first.
  /// - Returns: a warning, if the order of day and month is a guess.
  func finish(_ points: inout [Recording.Point]) throws(FlowFileError) -> String? {
    if let shortened, !shortened.isExact { throw shortened.error }
    guard format.order == .unknown, let doubt else { return nil }
    guard let (isDayFirst, reason) = Self.likelyOrder(of: points[doubt.point...]) else { throw doubt.error }
    if isDayFirst { swapDayAndMonth(&points, from: doubt.point) }
    return "line \(doubt.error.line): '\(doubt.error.value)' is read with the \(isDayFirst ? "day" : "month") first, "
      + "because the rows then \(reason)"
  }

  /// - Parameter points: read with the month first.
  private static func likelyOrder(of points: ArraySlice<Recording.Point>) -> (isDayFirst: Bool, reason: String)? {
    let written = points.lazy.map(\.nanoseconds)
    let swapped = written.map(RecordedTime.swappingDayAndMonth)
    let spans = [written.spread, swapped.spread]
    let hasClocks = written.contains { ($0 - (written.first ?? 0)) % RecordedTime.day != 0 }
    if hasClocks, spans[0] < spans[1] / 10 || spans[1] < spans[0] / 10 {
      return (spans[1] < spans[0], "lie days apart, and not months")
    }
    // The other reading has only the first days of January, of several years.
    let isMonthly = [written.allSatisfy(RecordedTime.isFirstOfMonth), swapped.allSatisfy(RecordedTime.isFirstOfMonth)]
    guard isMonthly[0] != isMonthly[1], min(spans[0], spans[1]) > 340 * RecordedTime.day else { return nil }
    return (isMonthly[1], "lie a month apart")
  }

  private func swapDayAndMonth(_ points: inout [Recording.Point], from first: Int) {
    for index in first..<points.count {
      points[index].nanoseconds = RecordedTime.swappingDayAndMonth(points[index].nanoseconds)
    }
  }
}
