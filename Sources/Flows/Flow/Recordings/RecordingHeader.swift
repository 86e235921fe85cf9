/// Reads a line as the header of a market file.
extension TableLine {
  var namesPrices: Bool { keys.count > 1 && ColumnRole.prices.contains { !columns(for: $0).isEmpty } }

  var isOfValues: Bool {
    // A first row that is damaged must not pass for a title.
    let isNumeric = keys.count >= 5 && isNumber[0] || isNumber.count(where: \.self) >= min(max(keys.count, 2), 3)
    // Alpha Vantage's names begin with a number: "1. open".
    return isNumeric && !isOfNumbers && !namesSymbols && columns(for: .high).isEmpty
  }

  private var namesSymbols: Bool { UsualNames.symbolRowNames.contains(keys[0]) }

  func states(_ role: ColumnRole) -> Bool { columns(for: role).contains { isStated[$0] } }

  /// The columns whose names fit a role, best first.
  func columns(for role: ColumnRole) -> [Int] { Array(columns(named: UsualNames.names(of: role)).joined()) }

  /// Adds the other rows of a header that has several, as pandas writes it for yfinance. One row names the symbol of
  /// each column, and another names only the index.
  /// - Throws: if the columns belong to several symbols, and none is the pair.
  func completed(above: TableLine?, pair: RecordedPair) throws(FlowFileError) -> TableLine {
    var (header, symbols) = (self, above?.namesSymbols == true ? above : nil)
    for _ in 0..<2 {
      guard let line = try? TableLine(header.below), line.keys.count == keys.count else { break }
      // After `reset_index`, the row of symbols has no name.
      let isUnnamed = line.names[0].isEmpty && line.width > 1 && !line.isNumber.contains(true)
      if line.namesSymbols && line.keys != keys || isUnnamed {
        symbols = line
      } else if line.width == 1, !line.isNumber[0] {
        (header.names[0], header.keys[0]) = (line.names[0], isStated[0] ? keys[0] : line.keys[0])
      } else {
        break
      }
      header.below = line.below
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
      if !pair.keys.contains(symbols.keys[index]), !isStated[index] { header.keys[index] = "" }
    }
    return header
  }
}

// MARK: Columns by name

extension RecordingColumns {
  /// - Throws: if a column is missing, or the rows contradict the names.
  init(_ header: TableLine, _ sample: RowSample, pair: RecordedPair, source: String? = nil) throws(FlowFileError) {
    self.init(names: header.names.enumerated().map { $1.isEmpty ? "\($0 + 1)" : $1 }, source: source)
    let lacking = findPrices(header, sample, pair: pair)
    guard lacking.isEmpty, findTime(header, sample) else {
      let list = (lacking.isEmpty ? [.time] : lacking).map(\.rawValue).joined(separator: ", ")
      throw FlowFileError(line: header.number, column: nil, .other("a column is missing (\(list)): " + Self.needed))
    }
    findVolume(header, sample, pair: pair)
    filters = findFilters(header, sample, pair: pair)
    // The rows show what names and positions do not say.
    let countsDays = source == nil && !header.keys[time].contains("unix")
    timeFormat = sample.timeFormat(time, clock: clock, countsDays: countsDays)
    let times = sample.times(time, clock: clock, as: timeFormat)
    isNewestFirst = times.first != times.last && zip(times, times.dropFirst()).allSatisfy { $0 >= $1 }
    decimalMark = sample.decimalMark(prices + (volume.map { [$0] } ?? []), hasHeader: source == nil)
    if !isOfTrades {
      try check(CandleFit(sample, prices), line: sample.line)
    } else if filters.isEmpty, !sample.isSteady(prices[0]) {
      warnings.append("the price jumps back and forth; if the file has several symbols, name their column 'symbol'")
    }
  }

  /// - Returns: the roles that have no column.
  private mutating func findPrices(_ header: TableLine, _ sample: RowSample, pair: RecordedPair) -> [ColumnRole] {
    var choices = ColumnRole.candlePrices.map { role in
      let best = header.columns(named: UsualNames.names(of: role)).first { !$0.isEmpty } ?? []
      let own = best.filter { !pair.base.isEmpty && header.keys[$0].contains(pair.base) }
      return own.isEmpty ? best : own
    }
    let (trades, bids) = (header.columns(for: .price), header.columns(for: .bid))
    // Some vendors call the close "price" or "last".
    if choices[3].isEmpty { choices[3] = Array(trades.prefix(1)) }
    let stated =
      ColumnRole.candlePrices.contains(where: header.states) ? [] : (trades + bids).filter { header.isStated[$0] }
    let lacking = zip(ColumnRole.candlePrices, choices).filter(\.1.isEmpty).map(\.0)
    let single = stated.first ?? (trades + bids).first(where: sample.isUsed) ?? (trades + bids).first
    if !stated.isEmpty || !lacking.isEmpty, let single {
      prices = [single]
      if bids.contains(single) { warnings.append("the rows are quotes, not trades; the market follows the bid") }
      return []
    }
    guard lacking.isEmpty || lacking == [.open, .high, .low] else { return lacking }
    prices = choices.compactMap(\.first)
    if let places = choices.first(where: { $0.count > 1 }) {
      let both = places.prefix(2).map { "'\(names[$0])' (column \($0 + 1))" }.joined(separator: " and ")
      warnings.append("both \(both) could be the same price; the first one is used")
    }
    if isOfTrades { warnings.append("the file has only closing prices; each one plays as a trade") }
    return []
  }

  private mutating func findVolume(_ header: TableLine, _ sample: RowSample, pair: RecordedPair) {
    // `s` is a size for one vendor, and a symbol for another.
    let volumes = header.columns(for: .volume).filter {
      $0 != time && !prices.contains($0) && (header.keys[$0].count > 1 || sample.holdsNumbers($0))
    }
    // `BTC_Volume` belongs to `BTC_Close`. Of `Volume USD` and `Volume BTC`, the base asset's counts.
    let close = header.keys[prices[prices.count - 1]]
    var own = ["volume" + pair.base, "vol" + pair.base]
    if close != "close", close.hasPrefix("close") { own.append("volume" + close.dropFirst(5)) }
    if close != "close", close.hasSuffix("close") { own.append(close.dropLast(5) + "volume") }
    // Vendors disagree on `vol` and `amount`. The volume is the column whose value in money another column has.
    let turnovers = header.columns(named: UsualNames.turnoverNames)[0].prefix(8)
    let proven = volumes.prefix(8).filter { volume in
      turnovers.contains { $0 != volume && sample.isProduct($0, of: volume, prices[prices.count - 1]) }
    }
    volume =
      (volumes.filter { own.contains(header.keys[$0]) } + proven + volumes).first(where: sample.isUsed) ?? volumes.first
    if proven.isEmpty, volume.map({ header.keys[$0] }) == "amount",
      let other = volumes.first(where: { header.keys[$0] == "vol" })
    {
      warnings.append("'amount' may be money; if '\(names[other])' is the volume, give --columns volume=\(other + 1)")
    }
  }

  /// - Returns: whether there is a column of times.
  private mutating func findTime(_ header: TableLine, _ sample: RowSample) -> Bool {
    let (named, indices) = (header.columns(for: .time).filter { !prices.contains($0) }, header.columns(for: .index))
    let isStated = header.states(.time)
    // A column with another name counts only if its values leave no doubt.
    let others = header.keys.indices.prefix(32).filter { index in
      let isIndex = header.names[index].isEmpty || indices.contains(index)
      return !isStated && !header.isStated[index] && !named.contains(index) && !prices.contains(index)
        && (isIndex || !sample.holdsNumbers(index)) && sample.holdsLikelyTimes(index)
    }
    let likely = named.filter(sample.holdsLikelyTimes)
    let readable = likely + others
    let clocks = UsualNames.columns(named: UsualNames.names(of: .clock), among: header.keys).joined()
    if let clock = clocks.first(where: { sample.holdsClocks($0) && !(isStated && Set(named) == [$0]) }),
      let date = (readable + named).first(where: { $0 != clock && sample.holdsDates($0) }),
      readable.allSatisfy({ $0 == clock || $0 >= date || sample.holdsDates($0) })
    {
      (time, self.clock) = (date, clock)
      return true
    }
    guard let first = (likely + named.filter(sample.holdsTimes) + others + named).first else { return false }
    time = first
    // Dates that repeat are only the day of a more exact time.
    let dates = sample.times(first)
    if sample.holdsDates(first), Set(dates).count < dates.count {
      time = readable.first { !sample.holdsDates($0) } ?? first
    }
    if !isOfTrades, ["*close*", "end*", "*end"].contains(where: { UsualNames.matches(header.keys[time], $0) }) {
      warnings.append("'\(names[time])' seems to hold the end of each candle, but is used as its start")
    }
    return true
  }

  private func findFilters(_ header: TableLine, _ sample: RowSample, pair: RecordedPair) -> [RowFilter] {
    func kind(with words: [String]) -> Int? {
      guard isOfTrades, !header.columns(for: .bid).contains(prices[0]) else { return nil }
      return header.columns(for: .kind).first { sample.keys($0).contains(where: words.contains) }
    }
    // Some exchanges call the sides of a trade bid and ask too, but then each row has a trade id.
    let bookWords = header.columns(for: .id).isEmpty ? UsualNames.bookWords : []
    let filters: [(role: ColumnRole, place: Int?, wanted: [String])] = [
      (.symbol, header.columns(for: .symbol).first { $0 != time }, pair.keys),
      (.interval, isOfTrades ? nil : header.columns(for: .interval).first, []),
      (.kind, kind(with: UsualNames.tradeWords) ?? kind(with: bookWords), UsualNames.tradeWords + UsualNames.sideWords),
    ]
    return filters.compactMap { role, place, wanted in place.map { RowFilter(role, at: $0, wanted, sample) } }
  }
}
