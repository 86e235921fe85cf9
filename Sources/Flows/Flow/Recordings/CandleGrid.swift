/// Finds the length of a file's candles from their times, and moves odd rows into step with the others.
///
/// Real files have odd rows: an hour that opens late after an outage, or a day of 23 hours when summer time begins.
/// Times are milliseconds since 1970.
package struct CandleGrid: Sendable {
  /// The rows that something happened to, and the recorded time of the first one.
  package struct Rows: Sendable {
    package private(set) var count = 0
    package private(set) var first: Int64 = 0

    fileprivate mutating func add(_ time: Int64) {
      if count == 0 { first = time }
      count += 1
    }
  }

  private static let minute: Int64 = 60_000
  private static let hour = 60 * minute
  private static let day = 24 * hour
  /// The maximum number of rows that are examined.
  private static let samplesMax = 10_000

  private(set) var length = minute
  /// Rows that were left out because a later row has the same time.
  package private(set) var repeated = Rows()
  /// How many of those have another open than the later row. They are neither its copies nor its earlier states.
  private(set) var conflictCount = 0
  /// Rows that open at another time than in the file.
  package private(set) var moved = Rows()
  /// Rows that were left out because they begin within another candle.
  package private(set) var overlapping = Rows()

  /// For trades, which are summed up by the second.
  init() { length = 1_000 }

  /// - Parameter points: four for each candle, in ascending time. Afterwards, no two candles overlap.
  init(aligning points: inout [Recording.Point]) {
    conflictCount = (0..<points.count / 4).dropFirst().count {
      points.opening(of: $0 - 1) == points.opening(of: $0) && points[4 * $0 - 4].price != points[4 * $0].price
    }
    points.keepCandles { time, _, next in
      if time == next { repeated.add(time) }
      return time == next ? nil : time
    }
    let count = points.count / 4
    guard count > 1 else { return }
    // A large prime spreads the samples without falling into step with the days or weeks of a file.
    let samples = (0..<min(count - 1, Self.samplesMax)).map { $0 * 2_654_435_761 % (count - 1) }
    let gaps = samples.map { Self.rounded(points.opening(of: $0 + 1) - points.opening(of: $0)) }.sorted()
    let median = gaps[gaps.count / 2]
    if gaps[gaps.count / 4] >= 28 * Self.day {
      // Months differ in length, so they have no grid. Each candle lasts as long as the shortest month.
      let months = samples.map { points.opening(of: $0 + 1) - points.opening(of: $0) }
      length = months.filter { $0 >= min(median, gaps[gaps.count / 4]) / 8 * 7 }.min() ?? median
      leaveOutOverlaps(&points)
      return
    }
    length = Self.length(dividing: gaps)
    let phase = Self.commonest(([count - 1] + samples).map { points.opening(of: $0) % length }.sorted())
    let overlaps = (1..<count).contains { points.opening(of: $0) - points.opening(of: $0 - 1) < length }
    // If each trading session begins at a time of its own, the file has no single grid, and needs none.
    let hasGrid = samples.count + 1 - phase.count <= Self.oddMax(of: samples.count)
    if overlaps || hasGrid || length % Self.day == 0 { align(&points, phase: phase.value) }
  }

  // MARK: The length

  /// How many rows may disagree with "nearly all". One late row makes two odd gaps.
  private static func oddMax(of count: Int) -> Int { max(count / 10, min(2, (count - 1) / 2)) }

  /// A gap without the hour of summer time, the holiday that begins a week, or the second that a clock is off.
  private static func rounded(_ gap: Int64) -> Int64 {
    for (unit, slack) in [(7 * day, day + hour), (day, hour), (minute, 1_000)] {
      let whole = (gap + unit / 2) / unit * unit
      if whole > 0, abs(gap - whole) <= slack, unit <= day || whole == unit { return whole }
    }
    return gap
  }

  /// The longest length that divides nearly all gaps.
  /// - Parameter gaps: ascending, and at least one.
  private static func length(dividing gaps: [Int64]) -> Int64 {
    // A few rows cannot show that one of them is odd.
    if gaps.count < 10, gaps.allSatisfy({ $0 % gaps[0] == 0 }) { return gaps[0] }
    let usual = commonest(gaps)
    var length = usual.value
    // The night between two sessions need not be a multiple of the candles that follow one another by day.
    var odd = gaps.filter { 2 * usual.count < gaps.count || length >= day || $0 < max(6 * hour, 2 * length) }
    while true {
      odd.removeAll { $0 % length == 0 }
      guard odd.count > oddMax(of: gaps.count) else { return length }
      length = odd.map { greatestCommonDivisor($0, length) }.max() ?? 1
    }
  }

  private static func greatestCommonDivisor(_ first: Int64, _ second: Int64) -> Int64 {
    second == 0 ? first : greatestCommonDivisor(second, first % second)
  }

  /// The most frequent of some ascending values; the smallest one if several are equally frequent.
  private static func commonest(_ values: [Int64]) -> (value: Int64, count: Int) {
    var (best, run) = ((value: values[0], count: 0), 0)
    for index in values.indices {
      run = index > 0 && values[index] == values[index - 1] ? run + 1 : 1
      if run > best.count { best = (values[index], run) }
    }
    return best
  }

  // MARK: Odd rows

  /// - Parameter phase: the remainder that an opening on the grid leaves when it is divided by the length.
  private mutating func align(_ points: inout [Recording.Point], phase: Int64) {
    let length = length
    func slot(_ time: Int64) -> Int64 { max(time - phase, 0) / length * length + phase }
    points.keepCandles { time, previous, next in
      if slot(time) == time, time > previous { return time }
      // A row is late for its candle, unless the next candle is about to open and has no row of its own.
      let near = slot(time + length / 4)
      let opening = next >= near + length * 3 / 4 || slot(time) <= previous ? near : slot(time)
      guard opening > previous, opening != next else {
        overlapping.add(time)
        return nil
      }
      moved.add(time)
      return opening
    }
  }

  private mutating func leaveOutOverlaps(_ points: inout [Recording.Point]) {
    let length = length
    points.keepCandles { time, previous, _ in
      guard previous >= 0, time < previous + length else { return time }
      overlapping.add(time)
      return nil
    }
  }
}

extension [Recording.Point] {
  fileprivate func opening(of candle: Int) -> Int64 { self[4 * candle].nanoseconds / 1_000_000 }

  /// Moves or removes candles, in place.
  /// - Parameter decide: gets the openings of a candle, of the last one kept (or -1) and of the next one (or the
  ///   maximum). It returns the candle's new opening, or nil to remove the candle.
  fileprivate mutating func keepCandles(_ decide: (_ time: Int64, _ previous: Int64, _ next: Int64) -> Int64?) {
    var (kept, previous) = (0, Int64(-1))
    for candle in 0..<count / 4 {
      let time = opening(of: candle)
      guard let new = decide(time, previous, 4 * candle + 4 < count ? opening(of: candle + 1) : .max) else { continue }
      if kept != candle || new != time {
        for index in 0..<4 {
          self[4 * kept + index] = self[4 * candle + index]
          self[4 * kept + index].nanoseconds = new * 1_000_000
        }
      }
      (kept, previous) = (kept + 1, new)
    }
    removeLast(count - 4 * kept)
  }
}
