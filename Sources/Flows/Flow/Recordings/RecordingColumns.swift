/// The meaning of each column in a file of candles or trades.
struct RecordingColumns {
  /// Lines that may stand above the first row: a title, details of an export.
  private static let linesAboveMax = 20
  /// The comma is last, because a file with other separators may have decimal commas.
  private static let separators = [FlowRows.semicolon, FlowRows.tab, UInt8(ascii: "|"), FlowRows.comma]
  private static let priceNames = ["open", "high", "low", "close"]
  private static let needed = "a header needs a time, and either price or all of open, high, low and close"

  /// By position, for messages.
  private(set) var names: [String]
  private(set) var time = 0
  /// Open, high, low and close; or the one price of a trade.
  private(set) var prices = [1, 2, 3, 4]
  private(set) var volume: Int?
  /// Whether a small number in the column of times is a spreadsheet's count of days.
  private(set) var countsDays = false

  /// Finds the columns and the separator; then `rows` is at the first row of values.
  init(reading rows: inout FlowRows) throws(FlowFileError) {
    // A line that names prices, and is no whole header.
    var incomplete: (error: FlowFileError, names: [String], words: [String])?
    var firstLine: Int?
    for _ in 0...Self.linesAboveMax {
      var following = rows
      for separator in Self.separators {
        rows.separator = separator
        var probe = rows
        guard let fields = try? probe.next() else { continue }
        following = probe
        if !probe.isBlankRow { firstLine = firstLine ?? probe.line }
        var (words, names) = (fields.map(probe.word), fields.map { probe.text(probe.trimmed($0)) })
        // pandas names the column of times alone, on a line below the other names.
        if let above = incomplete, above.words.count == words.count, words.dropFirst().allSatisfy(\.isEmpty) {
          (words, names) = ([words[0]] + above.words.dropFirst(), [names[0]] + above.names.dropFirst())
        }
        if let columns = Self(header: words, names: names) {
          (self, rows) = (columns, probe)
          return
        }
        if let columns = Self(values: words) {
          // Such a header says that the columns may be in another order.
          if let incomplete { throw incomplete.error }
          self = columns
          return
        }
        if incomplete == nil, words.count > 1, words.contains(where: (Self.priceNames + ["price"]).contains) {
          let problem = FlowFileError.Problem.other("a column is missing: " + Self.needed)
          incomplete = (FlowFileError(line: probe.line, column: nil, problem), names, words)
        }
      }
      rows = following
    }
    let reason = firstLine == nil ? "the file has no rows" : "the file has neither candles nor trades; " + Self.needed
    throw incomplete?.error ?? FlowFileError(line: firstLine ?? 1, column: nil, .other(reason))
  }

  private init?(header words: [String], names: [String]) {
    func has(_ word: String, _ part: String) -> Bool { word.indices.contains { word[$0...].hasPrefix(part) } }
    guard let time = words.firstIndex(where: { word in ["time", "date", "unix"].contains { has(word, $0) } }) else {
      return nil
    }
    (self.names, self.time, countsDays) = (names, time, !has(words[time], "unix"))
    prices = Self.priceNames.compactMap(words.firstIndex)
    if prices.count < 4 {
      guard let price = words.firstIndex(of: "price") else { return nil }
      // Some vendors call the close "price".
      prices = prices.count == 3 && !words.contains("close") ? prices + [price] : [price]
    }
    volume = words.firstIndex { word in ["volume", "qty", "quantity", "amount"].contains(where: word.hasPrefix) }
  }

  /// A file without a header: Binance's trades or aggregate trades, or candles.
  private init?(values words: [String]) {
    let isNumber = words.map { $0.utf8.first.map { $0 &- UInt8(ascii: "0") < 10 } ?? false }
    // A first row that is damaged must not pass for a title.
    guard words.count >= 5 && isNumber[0] || isNumber.count(where: \.self) >= min(max(words.count, 2), 3) else {
      return nil
    }
    names = (1...max(words.count, 5)).map { "\($0)" }
    volume = words.count > 5 ? 5 : nil
    if let flag = words.prefix(7).dropFirst(5).firstIndex(where: { $0 == "true" || $0 == "false" }) {
      (time, prices, volume) = (flag - 1, [1], 2)
    }
  }
}
