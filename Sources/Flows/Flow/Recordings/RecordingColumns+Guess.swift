/// Recognises the columns of a file without a header, by trying each known layout on the first rows.
extension RecordingColumns {
  static let quotesWarning = "the rows are quotes, not trades; the market follows the bid"

  /// - Parameter first: the first row.
  /// - Throws: if no known layout fits the rows.
  init(guessingFrom sample: RecordingSample, first: RecordingHeader, pair: RecordedPair) throws(FlowFileError) {
    let trial = LayoutTrial(sample, first: first)
    guard let layout = trial.best else {
      let reason = "the order of the columns is not a known one; " + Self.headerAdvice
      throw FlowFileError(line: first.number, column: nil, .other(reason))
    }
    func place(_ role: ColumnRole) -> Int? { layout.roles.prefix(first.keys.count).firstIndex(of: role) }
    self.init(names: first.keys.indices.map { "\($0 + 1)" }, source: layout.source)
    (time, clock, volume) = (place(.time) ?? 0, place(.clock), place(.volume))
    prices = (ColumnRole.candlePrices + [.price, .bid]).compactMap(place)
    if place(.bid) != nil { warnings.append(Self.quotesWarning) }
    if let place = place(.symbol) { filters = [RowFilter(.symbol, place: place, wanted: pair.keys, sample: sample)] }
    try complete(with: sample, countsDays: false)
  }

  /// For a header whose names are unknown. Its vendor is unknown too, so only the usual order of prices is likely.
  /// - Throws: if the rows do not fit that order.
  init(
    belowUnknown header: RecordingHeader, _ sample: RecordingSample, first: RecordingHeader, pair: RecordedPair
  ) throws(FlowFileError) {
    guard let guess = try? RecordingColumns(guessingFrom: sample, first: first, pair: pair),
      guess.prices == guess.prices.sorted()
    else {
      throw FlowFileError(line: header.number, column: nil, .other("the header is not understood; " + Self.needed))
    }
    self = guess
    warnings.append("line \(header.number): the header is not understood; check the columns' order")
  }
}

private struct LayoutTrial {
  typealias Layout = RecordingLayouts.Layout

  private let sample: RecordingSample
  private let width: Int
  private let likelyTimes: [Int]

  init(_ sample: RecordingSample, first: RecordingHeader) {
    (self.sample, width) = (sample, first.width)
    likelyTimes = (0..<min(width, 16)).filter(sample.holdsLikelyTimes)
  }

  var best: Layout? {
    let layouts = RecordingLayouts.layouts.filter { $0.widths.contains(width) }
    var best: (layout: Layout, outside: Int)?
    for layout in layouts where fits(layout) {
      let prices = ColumnRole.candlePrices.compactMap(layout.roles.firstIndex)
      let outside = prices.isEmpty ? 0 : CandleFit(sample, prices).outside
      // One odd row is no evidence against an earlier, more common layout.
      if outside + 1 < best?.outside ?? .max { best = (layout, outside) }
      if outside == 0 { break }
    }
    // If only the times are unreadable, the first row's error says more than a refusal of the layout.
    guard best == nil, likelyTimes.isEmpty, !sample.holdsTimes(0) else { return best?.layout }
    return layouts.first { $0.roles[0] == .time && fits($0, from: 1) }
  }

  private func fits(_ layout: Layout, from first: Int = 0) -> Bool {
    layout.roles.indices.prefix(width).dropFirst(first).allSatisfy { fits(layout, at: $0) }
  }

  /// Whether the values of a column suit the role that a layout gives it.
  private func fits(_ layout: Layout, at index: Int) -> Bool {
    func holds(_ words: [String]) -> Bool { sample.isMost(sample.keys(index).count(where: words.contains), of: index) }
    switch layout.roles[index] {
    case .time:
      return likelyTimes.contains(index) || (likelyTimes.isEmpty || isMarked(layout)) && sample.holdsTimes(index)
    case .clock: return sample.holdsClocks(index) && sample.holdsDates(index - 1)
    case .open, .high, .close, .bid, .number: return sample.holdsNumbers(index)
    case .low:
      // A quote's size is no low.
      let rows = sample.numbers([.open, .low].compactMap(layout.roles.firstIndex))
      return sample.holdsNumbers(index) && !(rows.count >= 3 && isNearlyAlways(rows) { $0[0] > 10 * $0[1] })
    case .volume: return sample.holdsNumbers(index) && !isPrice(index, in: layout)
    case .price: return sample.holdsNumbers(index) && (isMarked(layout) || sample.isSteady(index))
    case .id: return sample.isMost(sample.texts(index).count { $0.allSatisfy(\.isDigit) }, of: index)
    case .symbol: return !sample.holdsNumbers(index) && !sample.holdsTimes(index) && !sample.holdsClocks(index)
    case .side: return holds(RecordingLayouts.sideWords)
    case .flag: return holds(RecordingLayouts.flagWords)
    case .ask:
      // Just above the bid.
      return isNearlyAlways(sample.numbers([index - 1, index])) { $0[0] <= $0[1] && $0[1] <= $0[0] + $0[0] / 50 }
    case .average:
      // Within the candle. Kraken writes 0 for a candle without trades.
      let rows = sample.numbers([.low, .high, .average].compactMap(layout.roles.firstIndex)).filter { $0[2] > 0 }
      return isNearlyAlways(rows) { $0[0] <= $0[2] && $0[2] <= $0[1] } || movesWithClose(index, in: layout)
    case .index, .interval, .kind, .any: return true
    }
  }

  /// Whether a layout has a column that only its vendor writes at that place, so that the others need less proof.
  private func isMarked(_ layout: Layout) -> Bool { layout.roles.contains(.flag) }

  /// A close that is adjusted for dividends lies below the candle, but rises and falls with it.
  private func movesWithClose(_ index: Int, in layout: Layout) -> Bool {
    let rows = sample.numbers([.close].compactMap(layout.roles.firstIndex) + [index])
    let moves = zip(rows, rows.dropFirst()).map(+).filter { $0[0] != $0[2] }
    return moves.count >= 10 && isNearlyAlways(moves) { $0[1] <= $0[0] && ($0[0] < $0[2]) == ($0[1] < $0[3]) }
      && isNearlyAlways(moves) { $0[1] != $0[3] }
  }

  /// A column of volumes can pass for the high or the low. Then the candles are huge, and the column that is left for
  /// the volume stays near the open.
  private func isPrice(_ volume: Int, in layout: Layout) -> Bool {
    let prices = [.open, .high, .low].compactMap(layout.roles.firstIndex)
    guard prices.count == 3, case let rows = sample.numbers(prices + [volume]), rows.count >= 3 else { return false }
    return isNearlyAlways(rows) { 10 * (max($0[0], $0[3]) - min($0[0], $0[3])) <= $0[0] }
      && 2 * rows.count { 2 * $0[1] > 3 * $0[2] } > rows.count
  }

  private func isNearlyAlways(_ rows: [[UInt128]], _ test: ([UInt128]) -> Bool) -> Bool {
    !rows.isEmpty && 10 * rows.count(where: test) >= 9 * rows.count
  }
}
