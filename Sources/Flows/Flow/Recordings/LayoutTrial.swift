/// Recognises the columns of a file without a header, by trying each known layout on the first rows.
struct LayoutTrial {
  typealias Layout = UsualNames.Layout

  private let sample: RowSample
  private let width: Int
  private let likelyTimes: [Int]

  init(_ sample: RowSample, first: TableLine) {
    (self.sample, width) = (sample, first.width)
    likelyTimes = (0..<min(width, 16)).filter(sample.holdsLikelyTimes)
  }

  var best: Layout? {
    let layouts = UsualNames.layouts.filter { $0.widths.contains(width) }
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
    case .side: return holds(UsualNames.sideWords)
    case .flag: return holds(UsualNames.flagWords)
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
