/// The price levels of one side of a book. The best level is stored last, because most changes happen there.
struct BookSide: Sendable {
  struct Level: Hashable, Sendable {
    var priceTicks: Int64
    /// 0 once the level is gone. It stays until every client has heard of that.
    var quantityLots: UInt128
    /// Number of the update that changed it last.
    var update: UInt64
  }
  /// Beyond this many open levels, the side keeps the better half and reports the others to clients as removed.
  static let openMax = 2 * ClientLimits.levelsPerSideMax

  private let isBid: Bool
  private(set) var levels: [Level] = []
  private(set) var openCount = 0
  /// The node has sent only some of the levels that rank below this, so the side keeps none of them.
  private var rankMin = Int64.min

  init(isBid: Bool) { self.isBid = isBid }

  var goneCount: Int { levels.count - openCount }
  /// The node has more levels than it sent, and few of the sent levels are left.
  var needsMore: Bool { rankMin > .min && openCount < ClientLimits.levelsPerSideMax / 2 }
  var best: Level? { levels.last { $0.quantityLots > 0 } }
  /// All that are there, best first.
  var open: some Sequence<Level> { levels.reversed().lazy.filter { $0.quantityLots > 0 } }

  /// The higher the better.
  private func rank(_ priceTicks: Int64) -> Int64 { isBid ? priceTicks : 0 &- priceTicks }

  /// - Parameter changes: quantities as they are now, each price once.
  /// - Returns: whether any of them is new.
  mutating func change(_ changes: some Sequence<MarketLevel>, update: UInt64) -> Bool {
    var isChanged = false
    var new: [Level] = []
    for change in changes where rank(change.priceTicks) >= rankMin {
      let place = place(of: change.priceTicks)
      if place < levels.count, levels[place].priceTicks == change.priceTicks {
        guard levels[place].quantityLots != change.quantityLots else { continue }
        if levels[place].quantityLots == 0 { openCount += 1 }
        if change.quantityLots == 0 { openCount -= 1 }
        levels[place].quantityLots = change.quantityLots
        levels[place].update = update
        isChanged = true
      } else if change.quantityLots > 0 {
        new.append(Level(priceTicks: change.priceTicks, quantityLots: change.quantityLots, update: update))
      }
    }
    if new.isEmpty { return isChanged }
    insert(new)
    if openCount > Self.openMax { keepBest(Self.openMax / 2, update) }
    return true
  }

  /// - Parameter received: all levels, or the best `ClientLimits.levelsPerSideMax`.
  mutating func replace(with received: [MarketLevel], update: UInt64) -> Bool {
    let prices = Set(received.map(\.priceTicks))
    let gone = levels.filter { $0.quantityLots > 0 && !prices.contains($0.priceTicks) }
      .map { MarketLevel(priceTicks: $0.priceTicks, quantityLots: 0, orders: 0) }
    rankMin = .min
    let isChanged = change(gone + received, update: update)
    if received.count == ClientLimits.levelsPerSideMax, let last = received.last { rankMin = rank(last.priceTicks) }
    return isChanged
  }

  /// Every client has heard of the levels that went up to this update.
  mutating func forgetGone(through update: UInt64) {
    levels.removeAll { $0.quantityLots == 0 && $0.update <= update }
  }

  private func place(of priceTicks: Int64) -> Int {
    var (low, high) = (0, levels.count)
    while low < high {
      let middle = (low + high) / 2
      if rank(levels[middle].priceTicks) < rank(priceTicks) { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// Merges from the best level on. Levels below all new ones do not move.
  private mutating func insert(_ unsorted: [Level]) {
    let new = unsorted.sorted { rank($0.priceTicks) < rank($1.priceTicks) }
    var (old, next) = (levels.count, new.count)
    levels += new
    openCount += new.count
    while next > 0 {
      let isOld = old > 0 && rank(levels[old - 1].priceTicks) > rank(new[next - 1].priceTicks)
      levels[old + next - 1] = isOld ? levels[old - 1] : new[next - 1]
      if isOld { old -= 1 } else { next -= 1 }
    }
  }

  private mutating func keepBest(_ count: Int, _ update: UInt64) {
    var kept = 0
    for index in levels.indices.reversed() where levels[index].quantityLots > 0 {
      kept += 1
      if kept <= count {
        rankMin = rank(levels[index].priceTicks)
      } else {
        levels[index].quantityLots = 0
        levels[index].update = update
      }
    }
    openCount = count
  }
}
