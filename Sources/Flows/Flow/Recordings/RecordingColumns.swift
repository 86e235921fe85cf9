/// The meaning of each column in a file of candles or trades.
struct RecordingColumns {
  /// Lines that may stand above the first row: a title, details of an export.
  private static let linesAboveMax = 20
  /// The comma is last, because a file with other separators may have decimal commas.
  private static let separators = [FlowRows.semicolon, FlowRows.tab, UInt8(ascii: "|"), FlowRows.comma]
  static let needed = "a header needs a time, and either price or all of open, high, low and close"
  static let headerAdvice = "add a header that names them, such as time,open,high,low,close,volume or time,price,volume"

  /// By position, for messages. A column without a name has its number.
  var names: [String]
  /// For a file without a header, the layout that it was recognised as.
  var source: String?
  var time = 0
  var clock: Int?
  var timeFormat = RecordedTime.Format()
  var decimalMark: (mark: FlowNumber.DecimalMark, line: Int)?
  /// Open, high, low and close; or the one price of a trade.
  var prices: [Int] = []
  var volume: Int?
  var filters: [RowFilter] = []
  /// Whether the rows run backwards in time. That decides the order of trades with equal times.
  var isNewestFirst = false
  /// What is unclear about the columns.
  var warnings: [String] = []

  var isOfTrades: Bool { prices.count == 1 }

  /// Names the column taken for each role.
  var summary: String {
    func name(_ index: Int) -> String { names[index] == "\(index + 1)" ? "column \(index + 1)" : "'\(names[index])'" }
    var parts = ["time: " + name(time) + (clock.map { " and " + name($0) } ?? "")]
    parts += zip(isOfTrades ? [.price] : ColumnRole.candlePrices, prices).map { "\($0): \(name($1))" }
    parts.append("volume: " + (volume.map(name) ?? "none (1 for each row)"))
    parts += filters.map { "\($0.role): \(name($0.place))" + ($0.keptText.map { " (\($0))" } ?? "") }
    return (source.map { "no header, read as \($0); " } ?? "") + parts.joined(separator: ", ")
  }

  /// Finds the columns and the separator; then `rows` is at the first row of values.
  /// - Parameter pair: the market that the file is for.
  static func find(in rows: inout FlowRows, pair: RecordedPair) throws(FlowFileError) -> RecordingColumns {
    // A line that names prices, and is no whole header.
    var incomplete: FlowFileError?
    // The last line of text, as each separator splits it.
    var above: [RecordingHeader] = []
    var firstLine: Int?
    for _ in 0...linesAboveMax {
      var (following, splits) = (rows, [RecordingHeader]())
      for separator in separators {
        rows.separator = separator
        var probe = rows
        guard let line = RecordingHeader(reading: &probe) else { continue }
        following = probe
        guard !probe.isBlankRow else { continue }
        firstLine = firstLine ?? line.number
        let previous = above.first { $0.separator == separator && $0.keys.count == line.keys.count }
        if line.isOfValues {
          // Such a header says that the columns may be in another order.
          if let incomplete { throw incomplete }
          guard let previous, !previous.isOfNumbers else {
            return try RecordingColumns(guessingFrom: RecordingSample(rows), first: line, pair: pair)
          }
          return try RecordingColumns(belowUnknown: previous, RecordingSample(rows), first: line, pair: pair)
        }
        splits.append(line)
        guard line.namesPrices else { continue }
        do throws(FlowFileError) {
          let header = try line.completed(above: previous, below: &probe, pair: pair)
          let columns = try RecordingColumns(header, RecordingSample(probe), pair: pair)
          rows = probe
          return columns
        } catch {
          incomplete = incomplete ?? error
        }
      }
      (rows, above) = (following, splits.isEmpty ? above : splits)
    }
    let reason = firstLine == nil ? "the file has no rows" : "the file has neither candles nor trades; " + needed
    throw incomplete ?? FlowFileError(line: firstLine ?? 1, column: nil, .other(reason))
  }

  /// Takes from the rows what names and positions do not say, once each role has its column.
  /// - Throws: if the rows contradict the order of the prices.
  mutating func complete(with sample: RecordingSample, countsDays: Bool) throws(FlowFileError) {
    timeFormat = sample.timeFormat(time, clock: clock, countsDays: countsDays)
    let times = sample.times(time, clock: clock, countsDays: countsDays)
    isNewestFirst = times.first != times.last && zip(times, times.dropFirst()).allSatisfy { $0 >= $1 }
    decimalMark = sample.decimalMark(prices + (volume.map { [$0] } ?? []), hasHeader: source == nil)
    if !isOfTrades {
      try check(CandleFit(sample, prices), line: sample.line)
    } else if filters.isEmpty, !sample.isSteady(prices[0]) {
      warnings.append("the price jumps back and forth; if the file has several symbols, name their column 'symbol'")
    }
  }

  /// - Throws: if the share of impossible candles shows that the prices are in another order.
  func check(_ fit: CandleFit, line: Int) throws(FlowFileError) {
    // Some vendors' closes do lie outside now and then. A header is evidence too, so it takes more to overrule it.
    guard fit.outside >= 3, fit.outside * (source == nil ? 2 : 4) > fit.moving else { return }
    let reason =
      "the columns seem to be in another order: in \(fit.outside) of \(fit.rows) rows checked, the open or close lies "
      + "outside the low and high; " + (source == nil ? "check the names in the header" : Self.headerAdvice)
    throw FlowFileError(line: line, column: nil, .other(reason))
  }
}

/// Counts how well rows fit an order of open, high, low and close.
struct CandleFit {
  private(set) var rows = 0
  /// Rows whose prices are not all equal. Only these say anything about the order.
  private(set) var moving = 0
  /// Rows whose open or close lies outside the low and high.
  private(set) var outside = 0

  init() {}

  init(_ sample: RecordingSample, _ places: [Int]) {
    for row in sample.numbers(places) { add(open: row[0], high: row[1], low: row[2], close: row[3]) }
  }

  /// - Returns: whether the candle is possible.
  @discardableResult @inline(__always)
  mutating func add<Price: Comparable>(open: Price, high: Price, low: Price, close: Price) -> Bool {
    let isPossible = low <= min(open, close) && max(open, close) <= high
    rows += 1
    if !isPossible || low < high { moving += 1 }
    if !isPossible { outside += 1 }
    return isPossible
  }
}
