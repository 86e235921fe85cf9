import Primitives

/// Converts the rows of a market file to the points of a recording, and counts the rows that it cannot take as they
/// are.
struct RecordingRows {
  /// The rows that something applies to, and the first one's line.
  private struct Tally {
    var count = 0
    var line = 0

    mutating func add(_ line: Int) {
      if count == 0 { self.line = line }
      count += 1
    }

    func warning(_ text: (String) -> String) -> String? {
      count == 0 ? nil : text(count.counted("row")) + (count == 1 ? " (line \(line))" : " (the first in line \(line))")
    }
  }

  private static let volumeMax = RecordingReader.priceMax * 100_000_000

  private(set) var columns: RecordingColumns
  private(set) var points: [Recording.Point] = []
  /// Rows with prices so far.
  private(set) var count = 0
  private let pair: RecordedPair
  private let separator: UInt8
  private let firstLine: Int
  private var numbers: FlowNumbers
  private var times: RecordedTimes
  private var fit = CandleFit()
  private var hasVolume = false
  private var withoutPrices = Tally()
  private var zeroPrices = Tally()
  private var withoutVolume = Tally()
  private var headers = Tally()
  private var widened = Tally()

  /// Finds the columns; then `rows` is at the first row of values.
  init(reading rows: inout FlowRows, pair: RecordedPair, _ reading: FileReading) throws(FlowFileError) {
    columns = try RecordingColumns.find(in: &rows, pair: pair, reading)
    (self.pair, separator, firstLine) = (pair, rows.separator, max(rows.nextLine, 1))
    numbers = FlowNumbers(separator: separator, habit: columns.decimalMark)
    times = RecordedTimes(columns.timeFormat)
    // Doubling from a power of two, ten million points stay clear of a last large copy.
    points.reserveCapacity(1 << 10)
  }

  // MARK: Rows

  /// Reads all complete rows.
  mutating func read(_ rows: inout FlowRows, isLast: Bool) throws(FlowFileError) {
    rows.separator = separator
    let columns = columns
    let slots = UnsafeMutableBufferPointer<Int>.allocate(capacity: columns.names.count)
    let fields = FlowParser.Fields.allocate(capacity: slots.count)
    defer { _ = (slots.deallocate(), fields.deallocate()) }
    _ = slots.initialize(from: slots.indices)
    fields.initialize(repeating: 0..<0)
    while true {
      let before = rows
      do throws(FlowFileError) {
        guard let row = try rows.next(UnsafeBufferPointer(slots), into: fields) else { break }
        for index in row.count..<fields.count { fields[index] = 0..<0 }
      } catch {
        guard error.problem == .openQuote, !isLast else { throw error }
        rows = before
        break
      }
      if isWanted(fields, in: rows, columns) { try read(fields, in: rows, columns) }
    }
  }

  private mutating func isWanted(_ fields: FlowParser.Fields, in rows: FlowRows, _ columns: RecordingColumns) -> Bool {
    let first = rows.bareNumber(fields[columns.prices[0]]).field
    if first.isEmpty || !rows.bytes[first.lowerBound].isDigit {
      // Files that were joined with `cat` repeat their header.
      if rows.bytes[first].elementsEqual(columns.names[columns.prices[0]].utf8) {
        headers.add(rows.line)
        return false
      }
      // A footer has no time.
      if columns.prices.allSatisfy({ rows.lacksValue(fields[$0]) }) || fields[columns.time].isEmpty {
        if !rows.isBlankRow { withoutPrices.add(rows.line) }
        return false
      }
    }
    for index in columns.filters.indices {
      let value = UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(fields[columns.filters[index].place])])
      switch self.columns.filters[index].judge(value, line: rows.line) {
      case .keep: break
      case .leaveOut: return false
      case .restart:
        points.removeAll(keepingCapacity: true)
        (count, fit, hasVolume, withoutVolume, widened) = (0, CandleFit(), false, Tally(), Tally())
        times = RecordedTimes(columns.timeFormat)
      }
    }
    return true
  }

  private mutating func read(
    _ fields: FlowParser.Fields, in rows: FlowRows, _ columns: RecordingColumns
  ) throws(FlowFileError) {
    let time = try times.read(fields, in: rows, columns, earlier: &points)
    var prices = SIMD4<Int64>()
    for (index, place) in columns.prices.enumerated() {
      // A price such as 1.2K has lost digits, so the suffix stays and makes it unreadable.
      let (field, zeros) = rows.bareNumber(fields[place])
      do throws(FlowFileError) {
        let price = try numbers.rounded(
          zeros == 0 ? field : fields[place], in: rows, column: columns.names[place], decimals: Recording.decimals,
          range: 1...RecordingReader.priceMax, expected: RecordingReader.prices)
        prices[index] = Int64(price)
      } catch {
        // Vendors write 0 for a price that they do not have, as for the open of a market's first candle.
        let digits = UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(field)])
        guard (try? FlowNumber(digits, habit: .point))?.digits == 0 else { throw error }
        return zeroPrices.add(rows.line)
      }
    }
    let volume = try volume(fields, in: rows, columns)
    if !columns.isOfTrades, !fit.add(open: prices[0], high: prices[1], low: prices[2], close: prices[3]) {
      guard prices[1] >= prices[2] else {
        let (high, low) = (columns.prices[1], rows.text(rows.trimmed(fields[columns.prices[2]])))
        let doubt = columns.source == nil ? "" : "; if the columns are in another order, add a header"
        throw rows.error(columns.names[high], fields[high], .conflict("is a high below the low, \(low)" + doubt))
      }
      widened.add(rows.line)
    }
    for index in columns.prices.indices {
      points.append(Recording.Point(nanoseconds: time, price: prices[index], volume: index == 0 ? volume : 0))
    }
    count += 1
    if columns.isOfTrades { foldTrades() }
  }

  @inline(__always) private mutating func volume(
    _ fields: FlowParser.Fields, in rows: FlowRows, _ columns: RecordingColumns
  ) throws(FlowFileError) -> UInt128 {
    guard let index = columns.volume, !rows.lacksValue(fields[index]) else {
      if columns.volume != nil { withoutVolume.add(rows.line) }
      hasVolume = true
      return 100_000_000
    }
    var field = fields[index]
    // Bitfinex marks a sale with a negative amount.
    if columns.isOfTrades, rows.bytes[field.lowerBound] == UInt8(ascii: "-") { field = field.dropFirst() }
    let (digits, zeros) = rows.bareNumber(field)
    let volume = try numbers.rounded(
      digits, in: rows, column: columns.names[index], decimals: Recording.decimals + zeros, range: 0...Self.volumeMax,
      expected: "a volume from 0 to 10^18")
    if volume > 0 { hasVolume = true }
    return volume
  }

  /// A second needs only its first, last, highest and lowest trade. A fifth one just adds its volume.
  private mutating func foldTrades() {
    guard points.count >= 5 else { return }
    let five = points.count - 5..<points.count
    let second = points[five.lowerBound].nanoseconds / 1_000_000_000
    var (first, last, high, low) = (five.lowerBound, five.lowerBound, five.lowerBound, five.lowerBound)
    // Of two trades with the same time, the later row is the later trade, unless the file runs backwards.
    let tie: Int64 = columns.isNewestFirst ? 1 : 0
    for index in five {
      let point = points[index]
      guard point.nanoseconds / 1_000_000_000 == second else { return }
      if point.nanoseconds < points[first].nanoseconds + tie { first = index }
      if point.nanoseconds >= points[last].nanoseconds + tie { last = index }
      if point.price > points[high].price { high = index }
      if point.price < points[low].price { low = index }
    }
    guard let spare = five.last(where: { $0 != first && $0 != last && $0 != high && $0 != low }) else { return }
    points[first].volume += points[spare].volume
    points.remove(at: spare)
  }

  // MARK: The end

  /// - Returns: the recording, and what was assumed, changed or left out.
  /// - Throws: if the file as a whole shows that it cannot be read in one way only.
  mutating func finish() throws(FlowFileError) -> (recording: Recording, warnings: [String]) {
    var warnings: [String?] = columns.warnings + [numbers.note]
    for filter in columns.filters {
      warnings.append(try filter.finish(column: columns.names[filter.place], pair: pair))
    }
    try numbers.finish()
    warnings.append(try times.finish(&points))
    try columns.check(fit, line: widened.line)
    guard !points.isEmpty else { throw FlowFileError(line: 1, column: nil, .other("no row has prices")) }
    if columns.isOfTrades, columns.isNewestFirst { points.reverse() }
    let recording = Recording(exchange(&points, with: []), isOfTrades: columns.isOfTrades)
    warnings += [
      try checkOpens(of: recording), withoutPrices.warning { "left out \($0) without prices" },
      zeroPrices.warning { "left out \($0) with a price of 0" },
      headers.warning { "left out \($0) with the header again" },
      withoutVolume.warning { "assumed a volume of 1 for \($0) without one" },
      widened.warning { "widened the high or low of \($0) whose open or close lies outside" },
      hasVolume ? nil : "every volume is 0",
      recording.price(at: 0) < 100 ? "prices are rounded to eight decimals, which leaves them only two digits" : nil,
      try checkUnit(of: recording),
    ]
    try checkRepeats(in: recording)
    return (recording, warnings.compactMap(\.self))
  }

  /// - Returns: a warning about times in 1970.
  private func checkUnit(of recording: Recording) throws(FlowFileError) -> String? {
    if times.lacksUnit(in: recording) {
      let reason = "the times have no date, and do not show their unit; give --time-format ms, or s, us or ns"
      throw FlowFileError(line: firstLine, column: columns.names[columns.time], .other(reason))
    }
    guard columns.timeFormat.stated == nil, recording.span.upperBound < 365 * 86_400_000 else { return nil }
    return "all times lie in 1970; a number counts seconds since then, unless you give --time-format"
  }

  /// A log of updates repeats each candle's time, and its last row is right. But if whole days or hours repeat with
  /// other opens, the rest of the time is in a column that was not recognised, and the last row must not pass for the
  /// whole day.
  private func checkRepeats(in recording: Recording) throws(FlowFileError) {
    let isCoarse =
      recording.candleMilliseconds >= 86_400_000 || recording.candleCount == 1 || columns.timeFormat.clockDigits == 2
    guard isCoarse, 2 * recording.grid.conflictCount > count else { return }
    let reason =
      "most rows have the same time as another row; name the column with the time of day or the symbol, as in "
      + "--columns clock=COLUMN or --columns symbol=COLUMN"
    throw FlowFileError(line: firstLine, column: columns.names[columns.time], .other(reason))
  }

  /// Both the open and the close lie between the low and high, so only the sequence of candles tells them apart.
  /// - Returns: a warning if they seem to be exchanged, and a header names them.
  private func checkOpens(of recording: Recording) throws(FlowFileError) -> String? {
    guard recording.seemsToRunBackwards else { return nil }
    let reason = "the open and close seem to be in another order: each candle closes where the one before it opens; "
    guard columns.source != nil else { return reason + "check the names in the header" }
    let prices = [3, 1, 2, 0].map { columns.prices[$0] }
    let places = [columns.time, columns.clock] + prices.map { Optional($0) } + [columns.volume]
    let pairs = zip(["time", "clock", "open", "high", "low", "close", "volume"], places).compactMap { name, place in
      place.map { "\(name)=\($0 + 1)" }
    }
    throw FlowFileError(
      line: firstLine, column: nil, .other(reason + "add a header that names them, or give --columns")
    )
    .suggesting(pairs.joined(separator: ","))
  }
}
