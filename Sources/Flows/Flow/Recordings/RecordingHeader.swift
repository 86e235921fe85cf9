/// One of the first lines of a market file: a title, a header, or the first row of values.
struct RecordingHeader {
  let number: Int
  let separator: UInt8
  /// The fields as messages show them.
  private(set) var names: [String]
  /// The fields as `RecordingLayouts` compares them.
  private(set) var keys: [String]
  private let isNumber: [Bool]

  /// - Returns: nil at the end of the text, or if this separator cannot split the line.
  init?(reading rows: inout FlowRows) {
    guard let fields = try? rows.next() else { return nil }
    let rows = rows
    (number, separator) = (rows.line, rows.separator)
    let names = fields.map { rows.text(rows.trimmed($0)) }
    let letters = Set(names.filter { $0.utf8.count == 1 })
    self.names = names
    keys = zip(names, fields).map { name, field in
      let key = RecordingLayouts.columnKey(rows.bytes[rows.trimmed(field)].prefix(256))
      // Beside `t`, `l` and `v`, an API's `T`, `L` and `V` mean something else.
      return name != key && letters.contains(name) && letters.contains(key) ? "" : key
    }
    isNumber = fields.map { rows.bytes[rows.bareNumber($0).field].first?.isDigit ?? false }
  }

  /// The number of fields, without empty ones at the end.
  var width: Int { (names.lastIndex { !$0.isEmpty } ?? -1) + 1 }

  var namesPrices: Bool {
    keys.count > 1 && (ColumnRole.candlePrices + [.price, .bid]).contains { !columns(for: $0).isEmpty }
  }

  /// Whether it is the header that pandas gives to columns without names: 0, 1, 2 and so on.
  var isOfNumbers: Bool {
    let numbers = names.drop(while: \.isEmpty)
    return numbers.count > 2 && numbers.enumerated().allSatisfy { "\($0)" == $1 }
  }

  var isOfValues: Bool {
    // A first row that is damaged must not pass for a title.
    let isNumeric = keys.count >= 5 && isNumber[0] || isNumber.count(where: \.self) >= min(max(keys.count, 2), 3)
    // Alpha Vantage's names begin with a number: "1. open".
    return isNumeric && !isOfNumbers && !namesSymbols && columns(for: .high).isEmpty
  }

  private var namesSymbols: Bool { RecordingLayouts.symbolRowNames.contains(keys[0]) }

  /// The columns whose names fit a role, best first.
  func columns(for role: ColumnRole) -> [Int] { RecordingLayouts.columns(for: role, among: keys).flatMap(\.self) }

  /// Adds the other rows of a header that has several, as pandas writes it for yfinance. One row names the symbol of
  /// each column, and another names only the index.
  /// - Throws: if the columns belong to several symbols, and none is the pair.
  func completed(
    above: RecordingHeader?, below rows: inout FlowRows, pair: RecordedPair
  ) throws(FlowFileError) -> RecordingHeader {
    var (header, symbols) = (self, above?.namesSymbols == true ? above : nil)
    for _ in 0..<2 {
      var probe = rows
      guard let line = RecordingHeader(reading: &probe), line.keys.count == keys.count else { break }
      // After `reset_index`, the row of symbols has no name.
      let isUnnamed = line.names[0].isEmpty && line.width > 1 && !line.isNumber.contains(true)
      if line.namesSymbols && line.keys != keys || isUnnamed {
        symbols = line
      } else if line.width == 1, !line.isNumber[0] {
        (header.names[0], header.keys[0]) = (line.names[0], line.keys[0])
      } else {
        break
      }
      rows = probe
    }
    guard let symbols else { return header }
    let named = keys.indices.dropFirst().filter { !symbols.keys[$0].isEmpty }
    guard let other = named.first(where: { symbols.keys[$0] != symbols.keys[named[0]] }) else { return header }
    guard named.contains(where: { pair.keys.contains(symbols.keys[$0]) }) else {
      let reason = pair.absence(among: [symbols.names[named[0]], symbols.names[other]])
      throw FlowFileError(line: symbols.number, column: nil, .other(reason))
    }
    for index in named {
      header.names[index] += " " + symbols.names[index]
      if !pair.keys.contains(symbols.keys[index]) { header.keys[index] = "" }
    }
    return header
  }
}

// MARK: Columns by name

extension RecordingColumns {
  /// - Throws: if a column is missing, or the rows contradict the names.
  init(_ header: RecordingHeader, _ sample: RecordingSample, pair: RecordedPair) throws(FlowFileError) {
    self.init(names: header.names.enumerated().map { $1.isEmpty ? "\($0 + 1)" : $1 })
    func missing(_ roles: [ColumnRole]) -> FlowFileError {
      let list = roles.map(\.rawValue).joined(separator: ", ")
      return FlowFileError(line: header.number, column: nil, .other("a column is missing (\(list)): " + Self.needed))
    }
    let lacking = findPrices(header, sample, pair: pair)
    guard lacking.isEmpty else { throw missing(lacking) }
    guard findTime(header, sample) else { throw missing([.time]) }
    findVolume(header, sample, pair: pair)
    findFilters(header, sample, pair: pair)
    try complete(with: sample, countsDays: !RecordingLayouts.matches(header.keys[time], "*unix*"))
  }

  /// - Returns: the roles that have no column.
  private mutating func findPrices(
    _ header: RecordingHeader, _ sample: RecordingSample, pair: RecordedPair
  ) -> [ColumnRole] {
    var choices = ColumnRole.candlePrices.map { role in
      let best = RecordingLayouts.columns(for: role, among: header.keys).first { !$0.isEmpty } ?? []
      let own = best.filter { !pair.base.isEmpty && RecordingLayouts.matches(header.keys[$0], "*\(pair.base)*") }
      return own.isEmpty ? best : own
    }
    let (trades, bids) = (header.columns(for: .price), header.columns(for: .bid))
    // Some vendors call the close "price" or "last".
    if choices[3].isEmpty { choices[3] = Array(trades.prefix(1)) }
    if choices.allSatisfy({ !$0.isEmpty }) {
      usePrices(choices)
    } else if let index = (trades + bids).first(where: sample.isUsed) ?? (trades + bids).first {
      prices = [index]
      if bids.contains(index) { warnings.append(Self.quotesWarning) }
    } else if choices.firstIndex(where: { !$0.isEmpty }) == 3 {
      usePrices([choices[3]])
      warnings.append("the file has only closing prices; each one plays as a trade")
    }
    return prices.isEmpty ? zip(ColumnRole.candlePrices, choices).filter(\.1.isEmpty).map(\.0) : []
  }

  /// - Parameter choices: for each price, the columns that could hold it.
  private mutating func usePrices(_ choices: [[Int]]) {
    prices = choices.map { $0[0] }
    guard let places = choices.first(where: { $0.count > 1 }) else { return }
    let both = places.prefix(2).map { "'\(names[$0])' (column \($0 + 1))" }.joined(separator: " and ")
    warnings.append("both \(both) could be the same price; the first one is used")
  }

  private mutating func findVolume(_ header: RecordingHeader, _ sample: RecordingSample, pair: RecordedPair) {
    // `s` is a size for one vendor, and a symbol for another.
    let volumes = header.columns(for: .volume).filter {
      $0 != time && !prices.contains($0) && (header.keys[$0].count > 1 || sample.holdsNumbers($0))
    }
    // `BTC_Volume` belongs to `BTC_Close`. Of `Volume USD` and `Volume BTC`, the base asset's counts.
    let close = header.keys[prices[prices.count - 1]]
    var own = ["volume" + pair.base, "vol" + pair.base]
    if close != "close", close.hasPrefix("close") { own.append("volume" + close.dropFirst(5)) }
    if close != "close", close.hasSuffix("close") { own.append(close.dropLast(5) + "volume") }
    volume = (volumes.filter { own.contains(header.keys[$0]) } + volumes).first(where: sample.isUsed) ?? volumes.first
  }

  /// - Returns: whether there is a column of times.
  private mutating func findTime(_ header: RecordingHeader, _ sample: RecordingSample) -> Bool {
    let (named, indices) = (header.columns(for: .time).filter { !prices.contains($0) }, header.columns(for: .index))
    // A column with another name counts only if its values leave no doubt.
    let others = header.keys.indices.prefix(32).filter { index in
      let isIndex = header.names[index].isEmpty || indices.contains(index)
      return !named.contains(index) && !prices.contains(index) && (isIndex || !sample.holdsNumbers(index))
        && sample.holdsLikelyTimes(index)
    }
    let readable = named.filter(sample.holdsLikelyTimes) + others
    if let clock = header.columns(for: .clock).first(where: sample.holdsClocks),
      let date = (readable + named).first(where: { $0 != clock && sample.holdsDates($0) }),
      readable.allSatisfy({ $0 == clock || $0 >= date || sample.holdsDates($0) })
    {
      (time, self.clock) = (date, clock)
      return true
    }
    guard let first = (named.filter(readable.contains) + named.filter(sample.holdsTimes) + others + named).first else {
      return false
    }
    time = first
    // Dates that repeat are only the day of a more exact time.
    let dates = sample.times(first)
    if sample.holdsDates(first), Set(dates).count < dates.count {
      time = readable.first { !sample.holdsDates($0) } ?? first
    }
    if !isOfTrades, ["*close*", "end*", "*end"].contains(where: { RecordingLayouts.matches(header.keys[time], $0) }) {
      warnings.append("'\(names[time])' seems to hold the end of each candle, but is used as its start")
    }
    return true
  }

  private mutating func findFilters(_ header: RecordingHeader, _ sample: RecordingSample, pair: RecordedPair) {
    func add(_ role: ColumnRole, _ place: Int, wanted: [String]) {
      filters.append(RowFilter(role, place: place, wanted: wanted, sample: sample))
    }
    if let place = header.columns(for: .symbol).first(where: { $0 != time }) { add(.symbol, place, wanted: pair.keys) }
    guard isOfTrades else {
      if let place = header.columns(for: .interval).first { add(.interval, place, wanted: []) }
      return
    }
    guard !header.columns(for: .bid).contains(prices[0]) else { return }
    func kind(with words: [String]) -> Int? {
      header.columns(for: .kind).first { sample.keys($0).contains(where: words.contains) }
    }
    if let place = kind(with: RecordingLayouts.tradeWords) {
      add(.kind, place, wanted: RecordingLayouts.tradeWords + RecordingLayouts.sideWords)
    } else if let place = kind(with: RecordingLayouts.bookWords), header.columns(for: .id).isEmpty {
      // Some exchanges call the sides of a trade bid and ask too, but then each row has a trade id.
      add(.kind, place, wanted: RecordingLayouts.tradeWords + RecordingLayouts.sideWords)
    }
  }
}
