/// An index of price levels, which finds a level by price, the best level, and the next level. It has one row per book.
///
/// Each row has a flat window of 2^16 prices around the market. The window holds a page number for every sixteen prices
/// and, for each side, a bitmap with one bit per price and two tiers of summary bits. Prices outside the window are
/// found in sorted lists of pages. The window's position affects only speed; it moves when the market has left it. A
/// row without orders has no window.
///
/// On both sides a higher key is a better price: asks count prices backwards. So both sides share branch-free code.
/// That matters because the CPU cannot predict the side of the next order.
struct PriceLadder: ~Copyable {
  static let span: UInt64 = 1 << 16
  static let cellsInWindow = Int(span) / Int(LevelPages.width)
  /// Words of bits of one side of a window: those of the second tier, then those of prices.
  static let tierWords = 16
  static let words = tierWords + Int(span) / 64
  /// A window's words: bids, then asks.
  static let wordsInWindow = 2 * words
  static let releasedAtOnce = 8_192
  /// The key of a side without levels: worse than any price.
  static let noKey = Int64.min

  struct SideRow {
    /// `key` of the best price, or `noKey`.
    var bestKey = noKey
    /// The highest tier of bits: which words of the second one are not zero.
    var top: UInt64 = 0
    var best = noSlot
    var words: UInt32 = 0
    /// Changes as `bestKey` does, but never from it. So the two differ if either is damaged.
    var bestKeyCopy = noKey

    @inline(__always) var isSound: Bool { bestKey == bestKeyCopy }

    @inline(__always) mutating func setBest(_ level: UInt32, key: Int64) {
      best = level
      bestKey = key
      bestKeyCopy = key
    }
  }

  /// The ladder's state for one book. It takes two cache lines, so a row's address is computed with a shift.
  struct Row {
    var buy = SideRow()
    var sell = SideRow()
    /// The window's lowest price, in ticks: a page's first.
    var base: UInt64 = 0
    /// Prices in the window: `span`, or 0 before it is made.
    var reach: UInt64 = 0
    var cells = 0
    var farPages: UInt32 = 0
    var farHits: UInt32 = 0
    /// A window that an earlier book of this place left behind, from 1; 0 if there is none.
    var spareWindow: UInt32 = 0
    private var filling: (UInt64, UInt64, UInt64) = (0, 0, 0)

    init(spareWindow: UInt32 = 0) { self.spareWindow = spareWindow }
  }

  /// The pages outside the window, in three lists sorted by page number: all pages, pages with bids, and pages with
  /// asks.
  struct FarPages {
    var all = SortedSlots<UInt64>()
    var bids = SortedSlots<UInt64>()
    var asks = SortedSlots<UInt64>()

    subscript(side: Side) -> SortedSlots<UInt64> {
      _read { if side == .buy { yield bids } else { yield asks } }
      _modify { if side == .buy { yield &bids } else { yield &asks } }
    }
  }

  var pages: LevelPages
  var rows = Slab<Row>(capacity: 4)
  var cells = Slab<UInt32>(capacity: 1)
  var bits = Slab<UInt64>(capacity: 1)
  var far: ContiguousArray<FarPages> = []
  var windows = 0

  init(latch: DamageLatch = DamageLatch()) { pages = LevelPages(latch: latch) }

  mutating func append() {
    far.append(FarPages())
    rows.reserve(far.count)
    let left = rows[far.count - 1]
    let spare = left.reach == 0 ? left.spareWindow : UInt32(left.cells / Self.cellsInWindow) + 1
    rows[far.count - 1] = Row(spareWindow: spare)
  }

  /// Drops the newest row. Pages that are still marked stay until their marks are taken, without a row.
  /// - Precondition: it has no orders, also none whose removal may be undone.
  mutating func removeLast() {
    precondition(far.count > 0, "no row to remove")
    let row = rows[far.count - 1]
    if row.reach > 0 {
      for cell in row.cells..<row.cells + Self.cellsInWindow where cells[cell] != noSlot {
        pages.orphan(cells[cell])
        cells[cell] = noSlot
      }
    }
    for entry in far.removeLast().all.items { pages.orphan(entry.slot) }
  }

  @inline(__always) subscript(row: UInt32) -> Row { unsafeAddress { UnsafePointer(rows.address(row)) } }

  // MARK: Sides

  /// All bits for asks, none for bids.
  @inline(__always) static func mask(_ side: Side) -> UInt64 { 0 &- UInt64(side.rawValue) }

  /// A number that is the higher, the better a price is for its side.
  @inline(__always) static func key(_ ticks: Int64, _ side: Side) -> Int64 {
    ticks ^ Int64(bitPattern: mask(side))
  }

  @inline(__always) func address(_ row: UInt32, _ side: Side) -> UnsafeMutablePointer<SideRow> {
    Self.address(rows.address(row), side)
  }

  @inline(__always) static func address(
    _ row: UnsafeMutablePointer<Row>, _ side: Side
  ) -> UnsafeMutablePointer<SideRow> {
    (UnsafeMutableRawPointer(row) + Int(side.rawValue) &* MemoryLayout<SideRow>.stride)
      .assumingMemoryBound(to: SideRow.self)
  }

  /// The side's best level. If its price is damaged, this sets the latch and finds none; so does `bestKey`.
  @inline(__always) func best(_ row: UInt32, _ side: Side) -> UInt32 {
    bestKey(row, side) == Self.noKey ? noSlot : address(row, side).pointee.best
  }

  @inline(__always) func bestKey(_ row: UInt32, _ side: Side) -> Int64 {
    let place = address(row, side)
    if place.pointee.isSound { return place.pointee.bestKey }
    pages.latch.noteBestPrice()
    return Self.noKey
  }

  /// The next worse level, or none. A walk ends even if a damaged price leads back.
  func following(_ level: UInt32, _ row: UInt32, _ side: Side) -> UInt32 {
    following(price: pages.price(of: level), row, side)
  }

  /// The same after a level's price; without one, the best level.
  func following(price ticks: Int64?, _ row: UInt32, _ side: Side) -> UInt32 {
    let next = worse(row, side, than: ticks)
    guard let ticks else { return next }
    return next != noSlot && Self.key(pages.price(of: next), side) < Self.key(ticks, side) ? next : noSlot
  }

  /// Whether the side's best level has orders, and the price that is kept beside it.
  func isBestSound(_ row: UInt32, _ side: Side) -> Bool {
    let kept = address(row, side).pointee
    guard kept.isSound else { return false }
    guard kept.best != noSlot else { return kept.bestKey == Self.noKey }
    return kept.best / LevelPages.width < pages.end && pages.isOccupied(kept.best, side)
      && kept.bestKey == Self.key(pages.price(of: kept.best), side)
  }

  /// Is the side's best price at least as good as `ticks`?
  @inline(__always) func reaches(_ row: UInt32, _ side: Side, _ ticks: Int64) -> Bool {
    bestKey(row, side) >= Self.key(ticks, side)
  }

  // MARK: Find

  /// The level at a price, or none; it may be empty.
  @inline(__always) func find(_ row: UInt32, _ ticks: Int64) -> UInt32 {
    let place = rows.address(row)
    let offset = UInt64(bitPattern: ticks) &- place.pointee.base
    let page =
      offset < place.pointee.reach
      ? cells[Self.cell(place, offset)] : findFar(row, UInt64(bitPattern: ticks) &>> 4)
    return page == noSlot ? noSlot : page &* LevelPages.width | UInt32(truncatingIfNeeded: ticks & 15)
  }

  /// As `find`, in the row's window only.
  @inline(__always) func findNear(_ row: UnsafeMutablePointer<Row>, _ ticks: Int64) -> UInt32 {
    let offset = UInt64(bitPattern: ticks) &- row.pointee.base
    guard offset < row.pointee.reach else { return noSlot }
    let page = cells.address(covered: Self.cell(row, offset)).pointee
    return page == noSlot ? noSlot : page &* LevelPages.width | UInt32(truncatingIfNeeded: ticks & 15)
  }

  @inline(__always) private static func cell(_ row: UnsafeMutablePointer<Row>, _ offset: UInt64) -> Int {
    row.pointee.cells &+ Int(truncatingIfNeeded: offset &>> 4)
  }

  @inline(__always) private func findFar(_ row: UInt32, _ number: UInt64) -> UInt32 {
    rows[row].farPages == 0 ? noSlot : far[Int(row)].all.slot(of: number)
  }

  /// The level at a price, its page made if it is missing.
  /// - Precondition: `ticks > 0`.
  @inline(__always) mutating func open(_ row: UInt32, _ ticks: Int64) -> UInt32 {
    let place = rows.address(row)
    let offset = UInt64(bitPattern: ticks) &- place.pointee.base
    let low = UInt32(truncatingIfNeeded: ticks & 15)
    if offset < place.pointee.reach {
      let page = cells[Self.cell(place, offset)]
      if page != noSlot { return page &* LevelPages.width | low }
    }
    return makePage(row, UInt64(bitPattern: ticks) &>> 4) &* LevelPages.width | low
  }

  @inline(never) private mutating func makePage(_ row: UInt32, _ number: UInt64) -> UInt32 {
    if rows[row].reach == 0 {
      makeWindow(row, around: number)
    } else if number &* 16 &- rows[row].base >= rows[row].reach {
      countFarHit(row)
    }
    let place = rows.address(row)
    let offset = number &* 16 &- place.pointee.base
    if offset < place.pointee.reach {
      let cell = Self.cell(place, offset)
      if cells[cell] == noSlot { cells[cell] = pages.allocate(number: number, row: row) }
      return cells[cell]
    }
    let known = findFar(row, number)
    if known != noSlot { return known }
    let page = pages.allocate(number: number, row: row)
    far[Int(row)].all.insert(page, at: number)
    rows[row].farPages += 1
    return page
  }

  /// A level of the page has lost its marks: if the page has no others, it is given back as soon as no order can come
  /// back to it.
  @inline(__always) mutating func unmarked(_ page: UInt32, _ undoLog: borrowing UndoLog) {
    if pages.isIdle(page) { retire(page, undoLog) }
  }

  @inline(never) private mutating func retire(_ page: UInt32, _ undoLog: borrowing UndoLog) {
    if undoLog.start == undoLog.end { release(page) } else { pages.retire(page, at: undoLog.end) }
  }

  /// Gives back the idle pages that no order can come back to. If they are very many, later calls do the rest.
  @inline(__always) mutating func releaseIdle(through mark: UInt64) {
    for _ in 0..<Self.releasedAtOnce {
      guard let page = pages.takeIdle(through: mark) else { return }
      release(page)
    }
  }

  private mutating func release(_ page: UInt32) {
    // A damaged number would name the cell of another page.
    guard pages.checkPrice(of: page * LevelPages.width) else { return }
    let header = pages[page: page]
    if header.row != LevelPages.noRow {
      let place = rows.address(header.row)
      let offset = header.number &* 16 &- place.pointee.base
      if offset < place.pointee.reach {
        cells[Self.cell(place, offset)] = noSlot
      } else {
        far[Int(header.row)].all.remove(header.number)
        place.pointee.farPages -= 1
      }
    }
    pages.release(page: page)
  }

  // MARK: Bits

  // A position lies in its window, and a window's words in `bits`: the caller has compared the price with the row's
  // reach.

  /// A price's place in the window, as its side counts.
  @inline(__always) static func position(_ offset: UInt64, _ side: Side) -> UInt64 {
    offset ^ (mask(side) & (span - 1))
  }

  /// Sets a price's bit in a side's three tiers, which may be set.
  /// - Parameter first: first of the side's words.
  /// - Returns: whether it was.
  @inline(__always) @discardableResult func set(_ position: UInt64, _ first: Int, _ top: inout UInt64) -> Bool {
    let tier = bits.address(covered: first)
    let word = tier + (Self.tierWords &+ Int(truncatingIfNeeded: position &>> 6))
    let before = word.pointee
    word.pointee = before | 1 &<< (position & 63)
    if before != 0 { return before &>> (position & 63) & 1 != 0 }
    tier[Int(truncatingIfNeeded: position &>> 12)] |= 1 &<< (position &>> 6 & 63)
    top |= 1 &<< (position &>> 12)
    return false
  }

  /// Clears it, and what is above it where nothing is left.
  @inline(__always) func clear(_ position: UInt64, _ first: Int, _ top: inout UInt64) {
    let tier = bits.address(covered: first)
    let word = tier + (Self.tierWords &+ Int(truncatingIfNeeded: position &>> 6))
    let above = tier + Int(truncatingIfNeeded: position &>> 12)
    let left = word.pointee & ~(1 &<< (position & 63))
    word.pointee = left
    if left != 0 { return }
    let leftAbove = above.pointee & ~(1 &<< (position &>> 6 & 63))
    above.pointee = leftAbove
    // Without a branch: hardly more than a guess where orders are few.
    top &= ~((leftAbove == 0 ? 1 : 0) &<< (position &>> 12))
  }

  /// - Precondition: `top`, which is the highest tier, is not zero.
  @inline(__always) func highest(_ first: Int, _ top: UInt64) -> UInt64 {
    let tier = bits.address(covered: first)
    let above = (63 &- top.leadingZeroBitCount) & 15
    let word = above &<< 6 | (63 &- tier[above].leadingZeroBitCount) & 63
    return UInt64(truncatingIfNeeded: word &<< 6 | (63 &- tier[Self.tierWords &+ word].leadingZeroBitCount) & 63)
  }

  /// The highest position below `limit` that is set; nil if there is none.
  func highest(_ first: Int, _ top: UInt64, below limit: UInt64) -> UInt64? {
    if limit >= Self.span { return top == 0 ? nil : highest(first, top) }
    let word = Int(limit >> 6)
    let rest = bits[first + Self.tierWords + word] & (1 << (limit & 63) - 1)
    if rest != 0 { return UInt64(word << 6 | (63 - rest.leadingZeroBitCount)) }
    let words = bits[first + word >> 6] & (1 << UInt64(word & 63) - 1)
    if words != 0 {
      let word = word & ~63 | (63 - words.leadingZeroBitCount)
      return UInt64(word << 6 | (63 - bits[first + Self.tierWords + word].leadingZeroBitCount))
    }
    let left = top & (1 << (limit >> 12) - 1)
    return left == 0 ? nil : highest(first, left)
  }

  @inline(__always) static func bitWord(_ row: UnsafeMutablePointer<Row>, _ side: Side) -> Int {
    Int(address(row, side).pointee.words)
  }

  /// The level at a position of the window at which there is one.
  @inline(__always) func level(_ row: UnsafeMutablePointer<Row>, _ position: UInt64, _ side: Side) -> UInt32 {
    let offset = Self.position(position, side)
    return cells.address(covered: Self.cell(row, offset)).pointee &* LevelPages.width
      | UInt32(truncatingIfNeeded: offset & 15)
  }
}
