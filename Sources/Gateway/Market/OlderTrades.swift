/// Reads the trades of an instrument page by page, newest first, without gaps or duplicates.
struct OlderTrades: Sendable {
  private static let pageMax = HistoryWindow.countMax

  /// All trades from this number on have been read.
  private(set) var first: UInt64
  /// The others are not later.
  private var milliseconds: UInt64
  private(set) var isDone: Bool
  /// One order can make more trades in a millisecond than a page holds. Times lead no further then, and this many
  /// numbers are searched instead. 0 while times do.
  private var reach: UInt64 = 0

  init(before number: UInt64 = .max, milliseconds: UInt64 = HistoryWindow.timeMax) {
    (first, self.milliseconds) = (number, milliseconds)
    isDone = number <= 1
  }

  /// The page to ask for.
  var window: HistoryWindow {
    reach > 0
      ? HistoryWindow(first: first - min(first - 1, reach), count: Self.pageMax)
      : HistoryWindow(until: milliseconds, count: Self.pageMax)
  }

  /// - Parameter page: the answer to `window`.
  /// - Returns: those that have not been read, ascending.
  mutating func advance(past page: [StoredFill]) -> ArraySlice<StoredFill> {
    let new = page.prefix { $0.number < first }
    if reach > 0 { return advanceByNumber(new) }
    isDone = page.count < Self.pageMax
    if let oldest = new.first {
      (first, milliseconds) = (oldest.number, oldest.stamp.milliseconds)
    } else if let oldest = page.first, oldest.stamp.milliseconds < milliseconds {
      milliseconds = oldest.stamp.milliseconds
    } else {
      reach = UInt64(Self.pageMax)
    }
    return new
  }

  private mutating func advanceByNumber(_ new: ArraySlice<StoredFill>) -> ArraySlice<StoredFill> {
    guard let oldest = new.first else {
      isDone = reach >= first - 1
      reach *= 2
      return []
    }
    if reach > Self.pageMax, new.count == Self.pageMax {
      // More trades may lie between these and the known ones, but not in the nearer half, which has been searched.
      first -= reach / 2
      reach = UInt64(Self.pageMax)
      return []
    }
    (first, milliseconds) = (oldest.number, oldest.stamp.milliseconds)
    reach = 0
    return new
  }
}
