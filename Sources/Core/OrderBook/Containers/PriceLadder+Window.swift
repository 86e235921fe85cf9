/// Where a row's window lies.
extension PriceLadder {
  /// Far look-ups after which moving the window is considered.
  private static let patience: UInt32 = 1024

  mutating func makeWindow(_ row: UInt32, around number: UInt64) {
    let window: Int
    if rows[row].spareWindow > 0 {
      window = Int(rows[row].spareWindow) - 1
      rows[row].spareWindow = 0
    } else {
      window = windows
      windows += 1
      cells.reserve(windows * Self.cellsInWindow)
      bits.reserve(windows * Self.wordsInWindow)
    }
    rows[row].base = Self.base(around: number)
    rows[row].reach = Self.span
    rows[row].cells = window * Self.cellsInWindow
    rows[row].buy.words = UInt32(window * Self.wordsInWindow)
    rows[row].sell.words = rows[row].buy.words + UInt32(Self.words)
  }

  private static func base(around number: UInt64) -> UInt64 { (number - min(number, UInt64(cellsInWindow) / 2)) * 16 }

  mutating func countFarHit(_ row: UInt32) {
    rows[row].farHits += 1
    if rows[row].farHits > Self.patience &+ 2 &* rows[row].farPages { considerMoving(row) }
  }

  /// Moves the window to the market if that has come near its edge or left it.
  private mutating func considerMoving(_ row: UInt32) {
    rows[row].farHits = 0
    let place = rows[row]
    let best = place.buy.best != noSlot ? place.buy.best : place.sell.best
    if best == noSlot { return }
    let ticks = UInt64(bitPattern: pages.price(of: best))
    let centre = place.base + Self.span / 2
    guard max(ticks, centre) - min(ticks, centre) > Self.span / 4 else { return }
    move(row, to: Self.base(around: ticks >> 4))
  }

  /// - Complexity: O(log far pages) for each page of the old window and of the new one.
  private mutating func move(_ row: UInt32, to base: UInt64) {
    let place = rows.address(row)
    let first = place.pointee.cells
    for cell in first..<first + Self.cellsInWindow where cells[cell] != noSlot {
      let page = cells[cell]
      let number = UInt64(pages.price(of: page * LevelPages.width)) / 16
      far[Int(row)].all.insert(page, at: number)
      for side in Side.allCases where pages.occupied(page, side) != 0 { far[Int(row)][side].insert(page, at: number) }
      place.pointee.farPages += 1
      cells[cell] = noSlot
    }
    let words = Int(place.pointee.buy.words)
    for word in words..<words + 2 * Self.words { bits[word] = 0 }
    place.pointee.base = base
    place.pointee.buy.top = 0
    place.pointee.sell.top = 0
    while let entry = far[Int(row)].all.first(from: base / 16), case let offset = entry.key * 16 - base,
      offset < Self.span
    {
      far[Int(row)].all.remove(entry.key)
      for side in Side.allCases { far[Int(row)][side].remove(entry.key) }
      place.pointee.farPages -= 1
      cells[first + Int(offset) / 16] = entry.slot
      setBits(of: entry.slot, place, offset)
    }
  }

  private func setBits(of page: UInt32, _ row: UnsafeMutablePointer<Row>, _ offset: UInt64) {
    for side in Side.allCases {
      let top = Self.address(row, side)
      for low in 0..<LevelPages.width where pages.isOccupied(page * LevelPages.width | low, side) {
        set(Self.position(offset + UInt64(low), side), Self.bitWord(row, side), &top.pointee.top)
      }
    }
  }
}
