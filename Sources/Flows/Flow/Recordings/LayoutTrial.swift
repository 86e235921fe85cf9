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
    layout.roles.indices.prefix(width).dropFirst(first).allSatisfy { fits(layout.roles, at: $0) }
  }

  /// Whether the values of a column suit the role that a layout gives it.
  private func fits(_ roles: [ColumnRole], at index: Int) -> Bool {
    func holds(_ words: [String]) -> Bool { sample.isMost(sample.keys(index).count(where: words.contains), of: index) }
    func rows(_ wanted: ColumnRole...) -> [[UInt128]] { sample.numbers(wanted.compactMap(roles.firstIndex)) }
    // Only one vendor writes a flag at its place, so the other columns then need less proof.
    let isMarked = roles.contains(.flag)
    switch roles[index] {
    case .time: return likelyTimes.contains(index) || (likelyTimes.isEmpty || isMarked) && sample.holdsTimes(index)
    case .clock: return sample.holdsClocks(index) && sample.holdsDates(index - 1)
    case .open, .high, .close, .bid, .number: return sample.holdsNumbers(index)
    case .low:
      // A quote's size is no low.
      let rows = rows(.open, .low)
      return sample.holdsNumbers(index) && !(rows.count >= 3 && isNearlyAlways(rows) { $0[0] > 10 * $0[1] })
    case .volume:
      return sample.holdsNumbers(index) && !(roles.contains(.open) && isPrice(rows(.open, .high, .low, .volume)))
    case .price: return sample.holdsNumbers(index) && (isMarked || sample.isSteady(index))
    case .id: return sample.isMost(sample.texts(index).count { $0.allSatisfy(\.isDigit) }, of: index)
    case .symbol: return !sample.holdsNumbers(index) && !sample.holdsTimes(index) && !sample.holdsClocks(index)
    case .side: return holds(UsualNames.sideWords)
    case .flag: return holds(UsualNames.flagWords)
    case .ask:
      // Just above the bid.
      return isNearlyAlways(rows(.bid, .ask)) { $0[0] <= $0[1] && $0[1] <= $0[0] + $0[0] / 50 }
    case .average:
      // Within the candle. Kraken writes 0 for a candle without trades.
      let traded = rows(.low, .high, .average).filter { $0[2] > 0 }
      return isNearlyAlways(traded) { $0[0] <= $0[2] && $0[2] <= $0[1] } || movesWithClose(rows(.close, .average))
    case .index, .interval, .kind, .any: return true
    }
  }

  /// A close that is adjusted for dividends lies below the candle, but rises and falls with it.
  private func movesWithClose(_ rows: [[UInt128]]) -> Bool {
    let moves = zip(rows, rows.dropFirst()).map(+).filter { $0[0] != $0[2] }
    return moves.count >= 10 && isNearlyAlways(moves) { $0[1] <= $0[0] && ($0[0] < $0[2]) == ($0[1] < $0[3]) }
      && isNearlyAlways(moves) { $0[1] != $0[3] }
  }

  /// A column of volumes can pass for the high or the low. Then the candles are huge, and the column that is left for
  /// the volume stays near the open.
  private func isPrice(_ rows: [[UInt128]]) -> Bool {
    rows.count >= 3 && isNearlyAlways(rows) { 10 * (max($0[0], $0[3]) - min($0[0], $0[3])) <= $0[0] }
      && 2 * rows.count { 2 * $0[1] > 3 * $0[2] } > rows.count
  }

  private func isNearlyAlways(_ rows: [[UInt128]], _ test: ([UInt128]) -> Bool) -> Bool {
    !rows.isEmpty && 10 * rows.count(where: test) >= 9 * rows.count
  }
}
