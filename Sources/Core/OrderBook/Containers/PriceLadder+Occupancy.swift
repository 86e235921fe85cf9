/// Which levels have orders, and in what order their prices are.
extension PriceLadder {
  mutating func occupy(_ level: UInt32, _ side: Side) {
    pages.mark(covered: level, side, adding: LevelMark.occupied, removing: 0)
    let header = pages.header(of: level)
    occupied(level, header.pointee.row, pages.price(of: level), side)
  }

  /// As above, of a level that is marked so.
  /// - Returns: whether its bit was set before, which it should not be.
  @inline(__always) @discardableResult mutating func occupied(
    _ level: UInt32, _ row: UInt32, _ ticks: Int64, _ side: Side
  ) -> Bool {
    let row = rows.address(row)
    if UInt64(bitPattern: ticks) &- row.pointee.base < row.pointee.reach {
      return occupiedNear(level, row, ticks, side)
    }
    farOccupied(level, side)
    raiseBest(level, Self.address(row, side), Self.key(ticks, side))
    return false
  }

  /// As above, of a level in its row's window.
  @inline(__always) func occupiedNear(
    _ level: UInt32, _ row: UnsafeMutablePointer<Row>, _ ticks: Int64, _ side: Side
  ) -> Bool {
    let place = Self.address(row, side)
    let offset = UInt64(bitPattern: ticks) &- row.pointee.base
    let wasSet = set(Self.position(offset, side), Int(place.pointee.words), &place.pointee.top)
    raiseBest(level, place, Self.key(ticks, side))
    return wasSet
  }

  @inline(__always) private func raiseBest(_ level: UInt32, _ place: UnsafeMutablePointer<SideRow>, _ key: Int64) {
    // Without a branch, like the other choices that a market makes at random.
    let bestBefore = place.pointee.bestKey
    place.pointee.best ^= key > bestBefore ? level ^ place.pointee.best : 0
    place.pointee.bestKey = max(key, bestBefore)
    place.pointee.bestKeyCopy = max(key, place.pointee.bestKeyCopy)
  }

  /// The level has lost its last order, and its mark.
  /// - Returns: whether `finishVacating` is to follow.
  @inline(__always) func vacated(_ level: UInt32, _ side: Side) -> Bool {
    let header = pages.header(covered: level)
    let row = rows.address(header.pointee.row)
    let place = Self.address(row, side)
    let offset = header.pointee.number &* 16 &+ UInt64(level % LevelPages.width) &- row.pointee.base
    if offset >= row.pointee.reach { return true }
    clear(Self.position(offset, side), Int(place.pointee.words), &place.pointee.top)
    if place.pointee.best != level { return false }
    if row.pointee.farPages != 0 || place.pointee.top == 0 { return true }
    let position = highest(Int(place.pointee.words), place.pointee.top)
    let ticks = row.pointee.base &+ Self.position(position, side)
    place.pointee.setBest(self.level(row, position, side), key: Self.key(Int64(bitPattern: ticks), side))
    return false
  }

  /// The vacated level lies outside its row's window, or the next best may, or there is none.
  @inline(never) mutating func finishVacating(_ level: UInt32, _ side: Side) {
    let row = pages.row(of: level)
    if UInt64(bitPattern: pages.price(of: level)) &- rows[row].base >= rows[row].reach { farVacated(level, side) }
    let place = address(row, side)
    if place.pointee.best != level { return }
    let best = worse(row, side, than: nil)
    place.pointee.setBest(best, key: best == noSlot ? Self.noKey : Self.key(pages.price(of: best), side))
  }

  // MARK: Outside the window

  @inline(never) private mutating func farOccupied(_ level: UInt32, _ side: Side) {
    guard pages.checkPrice(of: level) else { return }
    let page = level / LevelPages.width
    let header = pages[page: page]
    far[Int(header.row)][side].insert(page, at: header.number)
  }

  private mutating func farVacated(_ level: UInt32, _ side: Side) {
    let page = level / LevelPages.width
    if pages.occupied(page, side) != 0 { return }
    let header = pages[page: page]
    far[Int(header.row)][side].remove(header.number)
  }

  // MARK: Order of prices

  /// The best level whose price is worse than `ticks`, or the best of all; none if there is none.
  /// - Complexity: O(1) in the window; outside it O(log far pages).
  @inline(__always) func worse(_ row: UInt32, _ side: Side, than ticks: Int64?) -> UInt32 {
    let place = rows.address(row)
    if place.pointee.reach == 0 { return noSlot }
    var limit = Self.span
    if let ticks {
      let offset = UInt64(bitPattern: ticks) &- place.pointee.base
      if offset < Self.span {
        limit = Self.position(offset, side)
      } else {
        // Beyond the window on its better side: all of it is worse.
        limit = (Int64(bitPattern: offset) >= 0) == (side == .buy) ? Self.span : 0
      }
    }
    let position = highest(Self.bitWord(place, side), Self.address(place, side).pointee.top, below: limit)
    let near = position.map { level(place, $0, side) } ?? noSlot
    if place.pointee.farPages == 0 { return near }
    let distant = worseFar(row, side, than: ticks)
    if near == noSlot || distant == noSlot { return near | distant }
    return Self.key(pages.price(of: near), side) > Self.key(pages.price(of: distant), side) ? near : distant
  }

  /// As `worse`, of the levels outside the window.
  @inline(__always) private func worseFar(_ row: UInt32, _ side: Side, than ticks: Int64?) -> UInt32 {
    let candidates = far[Int(row)][side]
    var found = side == .buy ? candidates.last : candidates.first
    if let ticks {
      let number = UInt64(bitPattern: ticks) &>> 4
      found = side == .buy ? candidates.last(below: number + 1) : candidates.first(from: number)
      if let own = found, own.key == number {
        // Selects the levels below the price on its own page.
        let below: UInt32 = 1 << (UInt32(truncatingIfNeeded: ticks & 15) ^ UInt32(side.rawValue) * 15) - 1
        let rest = pages.occupied(own.slot, side) & below
        if rest != 0 { return LevelPages.bestLevel(own.slot, rest, side) }
        found = side == .buy ? candidates.last(below: number) : candidates.first(from: number + 1)
      }
    }
    guard let page = found?.slot else { return noSlot }
    return LevelPages.bestLevel(page, pages.occupied(page, side), side)
  }
}
