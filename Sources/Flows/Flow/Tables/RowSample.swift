/// The first rows of a file. Every guess about the file is made once, and checked against these rows.
///
/// A test passes if it holds for most values. One damaged row then cannot change a guess, and gets its own error later.
/// A value of this type must not outlive the buffer of its rows.
struct RowSample {
  typealias Text = UnsafeBufferPointer<UInt8>

  private static let rowsMax = 300
  /// March 1973. A smaller number is more likely a price or a row number than a time.
  private static let likelyNanosecondsMin: Int64 = 100_000_000_000_000_000

  private let rows: FlowRows
  private let statedFormat: TimeFormat?
  private var cells: [[FlowRows.Field]] = []
  private var lines: [Int] = []

  init(_ rows: FlowRows, timeFormat: TimeFormat? = nil) {
    (self.rows, statedFormat) = (rows, timeFormat)
    var rest = rows
    while cells.count < Self.rowsMax, let fields = try? rest.next() {
      guard !rest.isBlankRow else { continue }
      cells.append(fields.map(rows.trimmed))
      lines.append(rest.line)
    }
  }

  /// The number of the first row's line.
  var line: Int { lines.first ?? rows.nextLine }
  var width: Int { cells.map(\.count).max() ?? 0 }

  // MARK: Values

  private func field(_ row: [FlowRows.Field], _ index: Int) -> FlowRows.Field? {
    index < row.count && !rows.lacksValue(row[index]) ? row[index] : nil
  }

  private func text(_ field: FlowRows.Field) -> Text { Text(rebasing: rows.bytes[field]) }

  /// The values of a column, without the missing ones.
  func texts(_ index: Int) -> [Text] { cells.compactMap { field($0, index).map(text) } }

  func keys(_ index: Int) -> [String] { texts(index).map { UsualNames.key($0) } }

  /// The magnitude of a field's number, in the units of a recording.
  private func number(_ field: FlowRows.Field) -> UInt128? {
    let (digits, zeros) = rows.bareNumber(field)
    let hasDecimalComma = rows.separator == FlowRows.semicolon && text(digits).contains(FlowRows.comma)
    let number = try? FlowNumber(text(digits), habit: hasDecimalComma ? .comma : .point)
    return number?.rounded(decimals: Recording.decimals + zeros).map { min($0, .max / 1_024) }
  }

  func numbers(_ index: Int) -> [UInt128] { cells.compactMap { field($0, index).flatMap(number) } }

  /// The rows in which all of these columns have a number.
  func numbers(_ places: [Int]) -> [[UInt128]] {
    cells.map { row in places.compactMap { field(row, $0).flatMap(number) } }.filter { $0.count == places.count }
  }

  func holdsNumbers(_ index: Int) -> Bool { 2 * numbers(index).count >= texts(index).count }

  func holdsSides(_ index: Int) -> Bool { keys(index).contains { OrderWord(key: $0)?.side != nil } }

  /// Whether a column has a number other than 0. Vendors fill columns that do not apply with zeros, or with nothing.
  func isUsed(_ index: Int) -> Bool { numbers(index).contains { $0 > 0 } }

  /// Whether a column is about the product of two others, in most rows.
  func isProduct(_ index: Int, of first: Int, _ second: Int) -> Bool {
    let near = numbers([index, first, second]).count { row in
      let (product, overflow) = (row[1] / 1_000).multipliedReportingOverflow(by: row[2])
      return !overflow && row[0] > 0 && (9 * row[0]...11 * row[0]).contains(product / 10_000)
    }
    return isMost(near, of: index)
  }

  /// Prices move little from one trade to the next, unlike volumes.
  func isSteady(_ index: Int) -> Bool {
    let values = numbers(index)
    let jumps = zip(values, values.dropFirst()).count { 2 * max($0, $1) > 3 * min($0, $1) }
    return jumps < 3 || 4 * jumps < values.count
  }

  /// The decimal mark of the first number in these columns that shows one. It settles earlier ones like `1.234`.
  /// - Parameter hasHeader: a file without one comes from a program, which separates no thousands with a point.
  func decimalMark(_ places: [Int], hasHeader: Bool) -> (mark: FlowNumber.DecimalMark, line: Int)? {
    var point: Int?
    for (row, line) in zip(cells, lines) {
      for digits in places.compactMap({ field(row, $0) }).map({ text(rows.bareNumber($0).field) }) {
        if let mark = try? FlowNumber(digits, habit: .point).mark { return (mark, line) }
        if digits.contains(FlowNumber.DecimalMark.point.rawValue) { point = point ?? line }
      }
    }
    return hasHeader ? nil : point.map { (.point, $0) }
  }

  // MARK: Times

  /// The spelling that the times of a column share.
  func timeFormat(_ index: Int, clock: Int? = nil, countsDays: Bool = false) -> RecordedTime.Format {
    var format = RecordedTime.Format(stated: statedFormat, countsDays: countsDays, isCompact: true)
    format.clockDigits = clock.map(clockDigits) ?? 0
    guard statedFormat == nil else { return format }
    let texts = texts(index)
    func read(_ format: RecordedTime.Format) -> [RecordedTime] { texts.compactMap { RecordedTime($0, format: format) } }
    let areLongNumbers = !texts.isEmpty && texts.allSatisfy { $0.count > 8 && $0.allSatisfy(\.isDigit) }
    format.isCompact = areLongNumbers && texts.allSatisfy { RecordedTime($0, format: format) != nil }
    var (yearFirst, yearLast) = (format, format)
    (yearFirst.shortYear, yearLast.shortYear) = (.first, .last)
    yearLast.order = read(yearLast).compactMap(\.order).first { $0 != .unknown } ?? .unknown
    let (first, last) = (read(yearFirst).map(\.nanoseconds), read(yearLast).map(\.nanoseconds))
    if !Self.isLikelier(last, than: first) { yearLast.shortYear = nil }
    return Self.isLikelier(first, than: last) ? yearFirst : yearLast
  }

  /// Compares two readings of a column's times. In a wrong reading they are invalid, out of order, or scattered.
  private static func isLikelier(_ times: [Int64], than other: [Int64]) -> Bool {
    // The steps against the rows' main direction.
    let reversals = [times, other].map { zip($0, $0.dropFirst()) }.map { min($0.count(where: <), $0.count(where: >)) }
    let isCloser = reversals[0] <= reversals[1] && times.spread < other.spread / 10
    return times.count >= other.count && (2 * reversals[0] < reversals[1] || isCloser)
  }

  /// The readable times of a column, in nanoseconds and in the order of the rows.
  func times(_ index: Int, clock: Int? = nil, as format: RecordedTime.Format? = nil) -> [Int64] {
    let format = format ?? timeFormat(index)
    return cells.compactMap { row in
      let clock = clock.flatMap { field(row, $0) }.map(text)
      return field(row, index).flatMap { RecordedTime(text($0), clock: clock, format: format)?.nanoseconds }
    }
  }

  func holdsTimes(_ index: Int) -> Bool { isMost(times(index).count, of: index) }

  /// Whether a column holds times that cannot be mistaken for other numbers.
  func holdsLikelyTimes(_ index: Int) -> Bool {
    let least = holdsNumbers(index) ? Self.likelyNanosecondsMin : 0
    return isMost(times(index).count { $0 >= least }, of: index)
  }

  /// Whether a column holds dates without a time of day.
  func holdsDates(_ index: Int) -> Bool {
    let times = times(index, as: timeFormat(index, countsDays: true))
    return isMost(times.count, of: index) && times.allSatisfy { $0 % RecordedTime.day == 0 }
  }

  func holdsClocks(_ index: Int) -> Bool {
    let digits = clockDigits(index)
    let count = texts(index).count { $0[...].timeOfDay(digits: digits) != nil }
    // Many other numbers look like a time of day without colons.
    return isMost(count, of: index) && (digits == 0 || count == texts(index).count)
  }

  /// Programs drop the leading zeros of `093000`, so only the longest value shows what the digits mean.
  private func clockDigits(_ index: Int) -> Int {
    let longest = texts(index).filter { $0.allSatisfy(\.isDigit) }.map(\.count).max() ?? 0
    return [0, 2, 4, 6, 9].first { $0 >= longest } ?? 0
  }

  func isMost(_ count: Int, of index: Int) -> Bool { count > 0 && 2 * count >= texts(index).count }
}

extension Sequence<Int64> {
  var spread: Int64 { (self.max() ?? 0) - (self.min() ?? 0) }
}
