/// Which columns of a file of candles or trades hold what.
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
  private(set) var hasDates = false

  /// Finds the columns and the separator; then `rows` is at the first row of values.
  init(reading rows: inout FlowRows) throws(FlowFileError) {
    var incomplete: FlowFileError?
    var firstLine: Int?
    for _ in 0...Self.linesAboveMax {
      var following = rows
      for separator in Self.separators {
        rows.separator = separator
        var probe = rows
        guard let fields = try? probe.next() else { continue }
        following = probe
        if !probe.isBlankRow { firstLine = firstLine ?? probe.line }
        let words = fields.map(probe.word)
        if let columns = Self(header: words, names: fields.map { probe.text(probe.trimmed($0)) }) {
          (self, rows) = (columns, probe)
          return
        }
        if let columns = Self(values: words) {
          // Such a header says that the columns may be in another order.
          if let incomplete { throw incomplete }
          self = columns
          return
        }
        if incomplete == nil, words.count > 1, words.contains(where: (Self.priceNames + ["price"]).contains) {
          incomplete = FlowFileError(line: probe.line, column: nil, .other("a column is missing: " + Self.needed))
        }
      }
      rows = following
    }
    let reason = firstLine == nil ? "the file has no rows" : "the file has neither candles nor trades; " + Self.needed
    throw incomplete ?? FlowFileError(line: firstLine ?? 1, column: nil, .other(reason))
  }

  private init?(header words: [String], names: [String]) {
    func has(_ word: String, _ part: String) -> Bool { word.indices.contains { word[$0...].hasPrefix(part) } }
    guard let time = words.firstIndex(where: { word in ["time", "date", "unix"].contains { has(word, $0) } }) else {
      return nil
    }
    (self.names, self.time, hasDates) = (names, time, has(words[time], "date"))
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
    guard words.count >= 5, isNumber[0] || isNumber.count(where: \.self) >= 3 else { return nil }
    names = words.indices.map { "\($0 + 1)" }
    volume = words.count > 5 ? 5 : nil
    if let flag = words.prefix(7).dropFirst(5).firstIndex(where: { $0 == "true" || $0 == "false" }) {
      (time, prices, volume) = (flag - 1, [1], 2)
    }
  }
}
