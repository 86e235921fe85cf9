/// The meaning of each column in a file of candles or trades.
struct RecordingColumns {
  static let needed = "a header needs a time, and either price or all of open, high, low and close"
  static let unknownOrder =
    "the order of the columns is not a known one; add a header that names them, or give --columns"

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
  static func find(
    in rows: inout FlowRows, pair: RecordedPair, _ reading: FileReading
  ) throws(FlowFileError) -> RecordingColumns {
    try reading.checkRecordingNames()
    // `incomplete` is about a line that names prices, and is no whole header.
    var (lines, above, incomplete) = (TableLines(rows), [UInt8: TableLine](), nil as FlowFileError?)
    while let line = lines.next() {
      let last = above.updateValue(line, forKey: line.start.separator)
      let previous = last?.keys.count == line.keys.count ? last : nil
      let stated = line.stating(reading.entries)
      let hasStatedNumber = stated.map { zip($0.isStated, $0.isNumber).contains { $0 && $1 } } ?? false
      let isRow = line.isOfValues || hasStatedNumber && !line.isOfNumbers && line.columns(for: .high).isEmpty
      // Such a header says that the columns may be in another order.
      if isRow, let incomplete { throw incomplete }
      guard isRow || stated?.namesPrices == true else { continue }
      var advice: ColumnAdvice?
      do throws(FlowFileError) {
        let header = isRow ? nil : try stated?.completed(above: previous, pair: pair)
        rows = header?.below ?? line.start
        let sample = RowSample(rows, timeFormat: reading.timeFormat)
        advice = ColumnAdvice(sample: sample)
        if let header { return try RecordingColumns(header, sample, pair: pair) }
        return try Self(ofRow: line, below: previous?.isOfNumbers == false ? previous : nil, sample, pair, reading)
      } catch {
        incomplete = incomplete ?? error.suggesting(advice?.recording)
        if isRow { break }
      }
    }
    let reason =
      lines.firstNumber == nil ? "the file has no rows" : "the file has neither candles nor trades; " + needed
    throw incomplete ?? FlowFileError(line: lines.firstNumber ?? 1, column: nil, .other(reason))
  }

  /// - Throws: if the share of impossible candles shows that the prices are in another order.
  func check(_ fit: CandleFit, line: Int) throws(FlowFileError) {
    // Some vendors' closes do lie outside now and then. A header is evidence too, so it takes more to overrule it.
    guard fit.outside >= 3, fit.outside * (source == nil ? 2 : 4) > fit.moving else { return }
    let reason =
      "the columns seem to be in another order: in \(fit.outside) of \(fit.rows) rows checked, the open or close lies "
      + "outside the low and high; check their names"
    throw FlowFileError(line: line, column: nil, .other(source == nil ? reason : Self.unknownOrder))
  }
}

extension RecordingColumns {
  /// For a file that names no columns: takes those of `--columns`, or of a known layout.
  /// - Parameter header: one with unknown names. Below it, only the usual order of prices is likely.
  fileprivate init(
    ofRow first: TableLine, below header: TableLine?, _ sample: RowSample, _ pair: RecordedPair, _ reading: FileReading
  ) throws(FlowFileError) {
    var line = first.unnamed(count: first.keys.count)
    guard let stated = line.stating(reading.entries) else {
      throw FileReading.absence(of: reading.entries, line: first.number)
    }
    let layout = stated.namesPrices ? nil : LayoutTrial(sample, first: first).best
    let order = layout?.roles.filter(ColumnRole.candlePrices.contains) ?? []
    guard stated.namesPrices || layout != nil && (header == nil || ColumnRole.candlePrices.starts(with: order)) else {
      let reason = header == nil ? Self.unknownOrder : "the header is not understood; " + Self.needed
      throw FlowFileError(line: (header ?? first).number, column: nil, .other(reason))
    }
    for (position, role) in zip(line.keys.indices, layout?.roles ?? []) where ColumnRole.stated.contains(role) {
      line.state(role.rawValue, at: position)
    }
    try self.init(line.stating(reading.entries) ?? line, sample, pair: pair, source: layout?.source)
    if let header, layout != nil {
      warnings.append("line \(header.number): the header is not understood; check the columns' order")
    }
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

  init(_ sample: RowSample, _ places: [Int]) {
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
