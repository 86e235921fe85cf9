/// Reads a file of candles or trades incrementally, because the file may be larger than memory.
package struct RecordingReader {
  static let lineBytesMax = 1 << 20
  /// Pieces are collected up to this size, so that the first one holds the header.
  static let pieceBytesMin = 1 << 16
  package static let prices = "a price from 0.00000001 to 10 billion"
  private static let priceMax: UInt128 = 1_000_000_000_000_000_000
  private static let volumeMax = priceMax * 100_000_000

  /// Rows with prices so far.
  package private(set) var rowCount = 0
  private var points: [Recording.Point] = []
  private var unconverted: [UInt8] = []
  /// The text from the first row that is not complete yet, and the number of its first line.
  private var unread: (text: [UInt8], line: Int) = ([], 1)
  private var text: RecordingText?
  private var columns: RecordingColumns?
  private var separator = FlowRows.comma
  private var numbers = FlowNumbers(separator: FlowRows.comma)
  private var times = RecordedTimes()

  // Doubling from a power of two, ten million points stay clear of a last large copy.
  package init() { points.reserveCapacity(1 << 10) }

  package var pointCount: Int { points.count }
  /// Says what was assumed, if anything.
  package var note: String? { numbers.note }

  /// A price in the units of a recording; nil unless it is one of `prices`, without thousands separators.
  package static func price(_ text: String) -> Int64? {
    var text = text
    guard !text.contains(","), let number = text.withUTF8({ try? FlowNumber($0, habit: .point) }), !number.isNegative,
      let units = number.rounded(decimals: Recording.decimals), (1...priceMax).contains(units)
    else { return nil }
    return Int64(units)
  }

  package mutating func append(_ bytes: ArraySlice<UInt8>) throws(FlowFileError) {
    unconverted += bytes
    if unconverted.count >= Self.pieceBytesMin { try readPiece(isLast: false) }
  }

  /// After the last piece.
  package mutating func finish() throws(FlowFileError) -> Recording {
    try readPiece(isLast: true)
    try numbers.finish()
    try times.finish()
    guard let columns, !points.isEmpty else { throw FlowFileError(line: 1, column: nil, .other("no row has prices")) }
    return Recording(exchange(&points, with: []), isOfTrades: columns.prices.count == 1)
  }

  private mutating func readPiece(isLast: Bool) throws(FlowFileError) {
    var piece = exchange(&unconverted, with: [])
    if !isLast, piece.count % 2 == 1 { unconverted = [piece.removeLast()] }
    if text == nil { text = try RecordingText(piece) }
    var all = exchange(&unread.text, with: [])
    all += try text?.convert(piece, isLast: isLast) ?? []
    // A carriage return at the very end may be followed by a line feed.
    let end =
      isLast ? all.count : all.dropLast(all.last == 13 ? 1 : 0).lastIndex { $0 == 10 || $0 == 13 }.map { $0 + 1 }
    if let end {
      let position = try all.withUnsafeBufferPointer { buffer in
        Result { () throws(FlowFileError) in try readRows(UnsafeBufferPointer(rebasing: buffer[..<end]), isLast) }
      }.get()
      all.removeFirst(position)
    }
    guard all.count <= Self.lineBytesMax else {
      let reason = "the row has more than \(Self.lineBytesMax >> 20) MiB; is a quote not closed?"
      throw FlowFileError(line: unread.line, column: nil, .other(reason))
    }
    unread.text = all
  }

  /// - Returns: how many bytes belong to complete rows.
  private mutating func readRows(_ bytes: UnsafeBufferPointer<UInt8>, _ isLast: Bool) throws(FlowFileError) -> Int {
    var rows = FlowRows(bytes, firstLine: unread.line)
    rows.separator = separator
    let columns = if let columns { columns } else { try RecordingColumns(reading: &rows) }
    if self.columns == nil {
      (self.columns, separator, numbers) = (columns, rows.separator, FlowNumbers(separator: rows.separator))
    }
    let slots = UnsafeMutableBufferPointer<Int>.allocate(capacity: columns.names.count)
    let fields = FlowParser.Fields.allocate(capacity: slots.count)
    defer { _ = (slots.deallocate(), fields.deallocate()) }
    _ = slots.initialize(from: slots.indices)
    fields.initialize(repeating: 0..<0)
    while true {
      let before = rows
      do throws(FlowFileError) {
        guard let row = try rows.next(UnsafeBufferPointer(slots), into: fields) else { break }
        for place in row.count..<fields.count { fields[place] = 0..<0 }
      } catch {
        guard error.problem == .openQuote, !isLast else { throw error }
        rows = before
        break
      }
      try read(fields, in: rows, columns)
    }
    unread.line = rows.nextLine
    return rows.position
  }

  private mutating func read(
    _ fields: FlowParser.Fields, in rows: FlowRows, _ columns: RecordingColumns
  ) throws(FlowFileError) {
    func isMissing(_ place: Int) -> Bool {
      let field = fields[place]
      if let first = rows.bytes[field].first, first &- UInt8(ascii: "0") < 10 { return false }
      return rows.isMissing(field) || rows.word(field) == "_"
    }
    if columns.prices.allSatisfy(isMissing) { return }
    let time = try times.read(fields[columns.time], in: rows, columns, earlier: &points)
    var prices = SIMD4<Int64>()
    for (index, place) in columns.prices.enumerated() {
      let price = try numbers.rounded(
        fields[place], in: rows, column: columns.names[place], decimals: Recording.decimals, range: 1...Self.priceMax,
        expected: Self.prices)
      prices[index] = Int64(price)
    }
    var volume: UInt128 = 100_000_000
    if let place = columns.volume, !isMissing(place) {
      volume = try numbers.rounded(
        fields[place], in: rows, column: columns.names[place], decimals: Recording.decimals, range: 0...Self.volumeMax,
        expected: "a volume from 0 to 10^18")
    }
    guard prices[1] >= prices[2] else {
      let (high, low) = (columns.prices[1], rows.text(rows.trimmed(fields[columns.prices[2]])))
      throw rows.error(columns.names[high], fields[high], .conflict("is a high below the low, \(low)"))
    }
    for index in columns.prices.indices {
      points.append(Recording.Point(nanoseconds: time, price: prices[index], volume: index == 0 ? volume : 0))
    }
    rowCount += 1
    if columns.prices.count == 1 { foldTrades() }
  }

  /// A second needs only its first, last, highest and lowest trade. A fifth one just adds its volume.
  private mutating func foldTrades() {
    guard points.count >= 5 else { return }
    let five = points.count - 5..<points.count
    let second = points[five.lowerBound].nanoseconds / 1_000_000_000
    var (first, last, high, low) = (five.lowerBound, five.lowerBound, five.lowerBound, five.lowerBound)
    for index in five {
      let point = points[index]
      guard point.nanoseconds / 1_000_000_000 == second else { return }
      if point.nanoseconds < points[first].nanoseconds { first = index }
      if point.nanoseconds >= points[last].nanoseconds { last = index }
      if point.price > points[high].price { high = index }
      if point.price < points[low].price { low = index }
    }
    guard let spare = five.last(where: { $0 != first && $0 != last && $0 != high && $0 != low }) else { return }
    points[first].volume += points[spare].volume
    points.remove(at: spare)
  }
}

/// Parses the times of one file. Some times are ambiguous, and only the file's other times show how to read them.
private struct RecordedTimes {
  private var order = RecordedTime.DateOrder.unknown
  /// About the first date that can be read in two ways, and the place of its first point.
  private var doubt: (error: FlowFileError, point: Int)?
  /// About the first time with an exponent, and whether any such time has more digits than a spreadsheet shows.
  private var shortened: (error: FlowFileError, isExact: Bool)?

  /// - Parameter earlier: the points so far, which are corrected once the order of day and month is known.
  mutating func read(
    _ field: FlowRows.Field, in rows: FlowRows, _ columns: RecordingColumns, earlier: inout [Recording.Point]
  ) throws(FlowFileError) -> Int64 {
    func error(_ problem: FlowFileError.Problem) -> FlowFileError {
      rows.error(columns.names[columns.time], field, problem)
    }
    let text = UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(field)])
    guard let time = RecordedTime(text, countsDays: columns.countsDays) else {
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
      return order == .dayFirst ? RecordedTime.swappingDayAndMonth(time.nanoseconds) : time.nanoseconds
    }
    guard order == shown || order == .unknown else {
      throw error(.conflict("has day and month in another order than the rows above"))
    }
    if order == .unknown, shown == .dayFirst, let doubt {
      for index in doubt.point..<earlier.count {
        earlier[index].nanoseconds = RecordedTime.swappingDayAndMonth(earlier[index].nanoseconds)
      }
    }
    order = shown
    return time.nanoseconds
  }

  func finish() throws(FlowFileError) {
    if order == .unknown, let doubt { throw doubt.error }
    if let shortened, !shortened.isExact { throw shortened.error }
  }
}
