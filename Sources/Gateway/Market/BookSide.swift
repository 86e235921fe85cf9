/// The price levels of one side of a book. The best level is stored last, because most changes happen there.
struct BookSide: Sendable {
  struct Level: Hashable, Sendable {
    var priceTicks: Int64
    /// 0 once the level is gone. It stays until every client has heard of that.
    var quantityLots: UInt128
    /// Number of the update that changed it last.
    var update: UInt64
  }
  typealias Kept = SelfRepairing<5, Level>

  /// Beyond this many open levels, the side keeps the better half and reports the others to clients as removed.
  static let openMax = 2 * ClientLimits.levelsPerSideMax

  private let isBid: Bool
  var kept: [Kept] = []
  private(set) var openCount = 0
  /// The node has sent only some of the levels that rank below this, so the side keeps none of them.
  private var rankMin = Int64.min

  init(isBid: Bool) { self.isBid = isBid }

  var levels: LazyMapCollection<[Kept], Level> { kept.lazy.map { $0.value } }
  var goneCount: Int { kept.count - openCount }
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
      let level = Level(priceTicks: change.priceTicks, quantityLots: change.quantityLots, update: update)
      if place < kept.count, case let old = kept[place].value, old.priceTicks == change.priceTicks {
        guard old.quantityLots != change.quantityLots else { continue }
        if old.quantityLots == 0 { openCount += 1 }
        if change.quantityLots == 0 { openCount -= 1 }
        kept[place].value = level
        isChanged = true
      } else if change.quantityLots > 0 {
        new.append(level)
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
    let gone: [MarketLevel] = open.filter { !prices.contains($0.priceTicks) }.map {
      MarketLevel(priceTicks: $0.priceTicks, quantityLots: 0, orders: 0)
    }
    rankMin = .min
    let isChanged = change(gone + received, update: update)
    if received.count == ClientLimits.levelsPerSideMax, let last = received.last { rankMin = rank(last.priceTicks) }
    return isChanged
  }

  /// Every client has heard of the levels that went up to this update.
  mutating func forgetGone(through update: UInt64) {
    kept.removeAll { $0.value.quantityLots == 0 && $0.value.update <= update }
  }

  private func place(of priceTicks: Int64) -> Int {
    kept.leadingCount { rank($0.value.priceTicks) < rank(priceTicks) }
  }

  /// Merges from the best level on. Levels below all new ones do not move.
  private mutating func insert(_ unsorted: [Level]) {
    let new = unsorted.sorted { rank($0.priceTicks) < rank($1.priceTicks) }
    var (old, next) = (kept.count, new.count)
    kept += new.map(Kept.init)
    openCount += new.count
    while next > 0 {
      let isOld = old > 0 && rank(kept[old - 1].value.priceTicks) > rank(new[next - 1].priceTicks)
      kept[old + next - 1] = isOld ? kept[old - 1] : Kept(new[next - 1])
      if isOld { old -= 1 } else { next -= 1 }
    }
  }

  private mutating func keepBest(_ count: Int, _ update: UInt64) {
    var seen = 0
    for index in kept.indices.reversed() where kept[index].value.quantityLots > 0 {
      seen += 1
      let price = kept[index].value.priceTicks
      if seen <= count {
        rankMin = rank(price)
      } else {
        kept[index].value = Level(priceTicks: price, quantityLots: 0, update: update)
      }
    }
    openCount = count
  }
}
