/// The levels of sixteen adjacent prices in one row of a `PriceLadder`.
struct LevelPage {
  /// Price in ticks, divided by 16.
  var number: UInt64 = 0
  var row: UInt32 = 0
  /// Levels with marks, and one more while the page is in use.
  var marked: UInt16 = 0
  /// The parity of `number`, which never changes.
  var parity: UInt16 = 0

  var isUsed: Bool { marked != 0 }
  @inline(__always) var isSound: Bool { parity == parityShort(number) }
}

/// A page whose last `LevelMark` has been cleared, and the end of the undo log at that time.
struct IdlePage {
  var page: UInt32
  var since: UInt64
}

/// Stores the price levels of all rows of a `PriceLadder`, in pages of sixteen. A level's index is `page * 16 + price %
/// 16`.
struct LevelPages: ~Copyable {
  static let width: UInt32 = 16
  /// The row of a page whose instrument's definition was rolled back.
  static let noRow = UInt32.max
  /// Sixteen for each header.
  private var levels = Slab<Level>(capacity: 64 * 16)
  /// The marks of each level. By themselves, because they are read of every level that orders come to.
  private var marks = Slab<UInt8>(capacity: 64 * 16)
  private var headers = Slab<LevelPage>(capacity: 64)
  private(set) var free = SlabList<UInt32>(capacity: 64)
  private(set) var used: UInt32 = 1
  /// Pages that lost their last mark, from `idleStart` on; and by page, when it last did, 0 if it is not on the list.
  private(set) var idle = SlabList<IdlePage>(capacity: 64)
  private(set) var idleStart = 0
  private var idleSince = Slab<UInt64>(capacity: 64)
  /// By level, how much of its total icebergs hide; empty until the first iceberg.
  private(set) var hidden = Slab<UInt128>(capacity: 1)
  /// By level, the first of the blocks whose hashes are kept, or none; empty until the first hash.
  private var blocks = Slab<UInt32>(capacity: 1)
  /// Levels that are dirty, once each; there is always room for all.
  private var dirty = SlabList<UInt32>(capacity: 64 * 16)
  private(set) var changed = SlabList<UInt32>(capacity: 64 * 16)
  /// The marks that a level gets when it changes.
  private var changeMarks = LevelMark.dirty
  let latch: DamageLatch

  init(latch: DamageLatch) { self.latch = latch }

  var tracksChanges: Bool {
    get { changeMarks & LevelMark.changed != 0 }
    set { changeMarks = LevelMark.dirty | (newValue ? LevelMark.changed : 0) }
  }

  @inline(__always) subscript(level: UInt32) -> Level {
    unsafeAddress { UnsafePointer(levels.address(level)) }
    unsafeMutableAddress { levels.address(level) }
  }

  @inline(__always) subscript(page page: UInt32) -> LevelPage {
    unsafeAddress { UnsafePointer(headers.address(page)) }
    unsafeMutableAddress { headers.address(page) }
  }

  @inline(__always) func address(_ level: UInt32) -> UnsafeMutablePointer<Level> { levels.address(level) }
  @inline(__always) func header(of level: UInt32) -> UnsafeMutablePointer<LevelPage> {
    headers.address(level / Self.width)
  }

  /// As above, of a level whose address was asked for: there is a header for all of them.
  @inline(__always) func header(covered level: UInt32) -> UnsafeMutablePointer<LevelPage> {
    headers.address(covered: level / Self.width)
  }

  @inline(__always) func prefetch(_ level: UInt32) { levels.prefetch(Int(level)) }
  @inline(__always) func prefetchMarks(of level: UInt32) { marks.prefetch(Int(level)) }

  /// Pages from here on have never been used.
  var end: UInt32 { used }

  /// Sets the latch if the price is damaged.
  @inline(__always) func price(of level: UInt32) -> Int64 {
    let header = header(of: level)
    let ticks = Int64(bitPattern: header.pointee.number &* 16 &+ UInt64(level % Self.width))
    return header.pointee.isSound ? ticks : latch.notePrice(ticks)
  }

  /// - Returns: false if the price is damaged. The latch is then set.
  @inline(__always) func checkPrice(of level: UInt32) -> Bool {
    if header(of: level).pointee.isSound { return true }
    latch.notePrice(0)
    return false
  }

  /// Whether the level's sum, count and hidden lots have their checksum.
  func areTotalsSound(_ level: UInt32) -> Bool { levels[level].isSound(hiddenLots: hiddenLots(level)) }

  @inline(__always) func row(of level: UInt32) -> UInt32 { header(of: level).pointee.row }

  @inline(__always) func marks(of level: UInt32) -> UInt32 { UInt32(marks[level]) }

  @inline(__always) func isOccupied(_ level: UInt32, _ side: Side) -> Bool {
    marks(of: level) & LevelMark.of(LevelMark.occupied, side) != 0
  }

  /// Has the level orders, whose address was asked for?
  @inline(__always) func isOccupied(covered level: UInt32) -> Bool {
    UInt32(marks.address(covered: level).pointee) & LevelMark.ofBoth(LevelMark.occupied) != 0
  }

  /// One side's occupied levels of a page as bits: the higher the bit, the better the price.
  func occupied(_ page: UInt32, _ side: Side) -> UInt32 {
    var word: UInt32 = 0
    for low in 0..<Self.width where isOccupied(page * Self.width | low, side) {
      word |= 1 << (low ^ UInt32(side.rawValue) * 15)
    }
    return word
  }

  /// The best level of those in `occupied`.
  /// - Precondition: there is one.
  static func bestLevel(_ page: UInt32, _ word: UInt32, _ side: Side) -> UInt32 {
    page * width | (UInt32(31 - word.leadingZeroBitCount) ^ UInt32(side.rawValue) * 15)
  }

  /// Marks a level as changed, for the hash and, if asked for, for `takeChangedLevels`.
  @inline(__always) mutating func mark(_ level: UInt32, _ side: Side) {
    precondition(Int(level) < levels.capacity, "no such level")
    mark(covered: level, side, adding: 0, removing: 0)
  }

  /// As above, of a level whose address was asked for, with a mark that is to be added or taken off besides.
  @inline(__always) mutating func mark(covered number: UInt32, _ side: Side, adding: UInt32, removing: UInt32) {
    let place = marks.address(covered: number)
    let before = UInt32(place.pointee)
    place.pointee = UInt8(
      truncatingIfNeeded: (before | LevelMark.of(changeMarks | adding, side)) & ~LevelMark.of(removing, side))
    // Marks are taken fifty times a second at most, and most levels that change have changed since.
    if (before | before &>> 1) & changeMarks != changeMarks { list(number, before) }
  }

  /// A level is dirty, or changed, that was not on either side.
  /// - Parameter before: the marks that it had.
  @inline(never) private mutating func list(_ number: UInt32, _ before: UInt32) {
    if before & LevelMark.ofBoth(LevelMark.dirty) == 0 {
      dirty.put(number, counting: 1)
      if before == 0 { header(of: number).pointee.marked &+= 1 }
    }
    if tracksChanges && before & LevelMark.ofBoth(LevelMark.changed) == 0 { changed.put(number, counting: 1) }
  }

  @inline(never) mutating func allocate(number: UInt64, row: UInt32) -> UInt32 {
    let page: UInt32
    if free.count > 0 {
      page = free.removeLast()
    } else {
      page = used
      precondition(page < UInt32.max / Self.width, "too many price levels for 32-bit numbers")
      used += 1
      headers.reserve(Int(used))
      levels.reserve(headers.capacity * Int(Self.width))
      marks.reserve(levels.capacity)
      // A level is in each list once at most; one place more takes what is not counted.
      dirty.reserve(levels.capacity + 1)
      changed.reserve(levels.capacity + 1)
      prefetchLevels(of: used)
    }
    headers[page] = LevelPage(number: number, row: row, marked: 1, parity: parityShort(number))
    return page
  }

  /// Asks for the memory of the page that will be made next: where a market moves to, nobody has been before.
  private func prefetchLevels(of page: UInt32) {
    for level in stride(from: page * Self.width, to: (page + 1) * Self.width, by: 2) { levels.prefetch(Int(level)) }
  }

  /// None of the page's levels is marked, so none has orders.
  @inline(__always) func isIdle(_ page: UInt32) -> Bool { headers.address(page).pointee.marked == 1 }

  /// The page is idle since now. An order that left it may still come back.
  /// - Parameter end: of the undo log.
  mutating func retire(_ page: UInt32, at end: UInt64) {
    idleSince.reserve(headers.capacity)
    // On the list once at most: else it would grow with every hash while nothing is settled.
    let isListed = idleSince[page] != 0
    idleSince[page] = end
    if !isListed { idle.append(IdlePage(page: page, since: end)) }
  }

  /// Takes the next page off the list of idle ones that no order can come back to.
  /// - Parameter mark: what came before it in the undo log is settled.
  mutating func takeIdle(through mark: UInt64) -> UInt32? {
    while idleStart < idle.count, idle[idleStart].since <= mark {
      let next = idle[idleStart]
      idleStart += 1
      if idleStart == idle.count {
        idle.removeAll()
        idleStart = 0
      }
      let since = idleSince[next.page]
      if isIdle(next.page) && since > mark {
        // It has been in use since.
        idle.append(IdlePage(page: next.page, since: since))
        continue
      }
      idleSince[next.page] = 0
      if isIdle(next.page) { return next.page }
    }
    if idleStart > 1024 && idleStart > idle.count / 2 {
      for index in idleStart..<idle.count { idle[index - idleStart] = idle[index] }
      idle.removeAll(after: idle.count - idleStart)
      idleStart = 0
    }
    return nil
  }

  /// Takes marks off a level that has one of them.
  /// - Returns: those that it had.
  @inline(__always) func unmark(_ number: UInt32, _ marks: UInt32) -> UInt32 {
    let before = self.marks(of: number)
    self.marks.address(covered: number).pointee = UInt8(truncatingIfNeeded: before & ~marks)
    if before & ~marks == 0 { header(of: number).pointee.marked &-= 1 }
    return before
  }

  /// Cuts a page off from its row; it goes when its marks are taken.
  mutating func orphan(_ page: UInt32) {
    precondition(occupied(page, .buy) | occupied(page, .sell) == 0, "the page is in use")
    headers[page].row = Self.noRow
    if isIdle(page) { release(page: page) }
  }

  /// - Precondition: the page is idle and no ladder names it.
  mutating func release(page: UInt32) {
    precondition(isIdle(page), "the page is in use")
    // A miscount would lose orders.
    precondition(marks(ofPage: page) == 0, "the page still has marked levels")
    headers[page] = LevelPage()
    free.append(page)
  }

  /// The marks of all its levels together; those with orders have one.
  private func marks(ofPage page: UInt32) -> UInt32 {
    (0..<Self.width).reduce(0) { $0 | marks(of: page * Self.width | $1) }
  }

  /// Does the page count its marked levels, and itself if it is in use?
  func isCounted(_ page: UInt32) -> Bool {
    let marked = (0..<Self.width).count { marks(of: page * Self.width | $0) != 0 }
    return Int(headers[page].marked) == marked + (headers[page].isUsed ? 1 : 0)
  }

  var newestDirty: UInt32? { dirty.count > 0 ? dirty[dirty.count - 1] : nil }

  /// `newestDirty` has been hashed.
  mutating func dropDirty() {
    let level = dirty.removeLast()
    _ = unmark(level, LevelMark.ofBoth(LevelMark.dirty))
  }

  /// Takes the newest level off the list of changed ones: its number and its marks.
  mutating func takeChanged() -> (level: UInt32, marks: UInt32)? {
    guard changed.count > 0 else { return nil }
    let level = changed.removeLast()
    return (level, unmark(level, LevelMark.ofBoth(LevelMark.changed)))
  }

  // MARK: Optional parts of a level

  @inline(__always) func hiddenLots(_ level: UInt32) -> UInt128 {
    Int(level) < hidden.capacity ? hidden[level] : 0
  }

  @inline(never) mutating func hide(_ level: UInt32, _ lots: Int64) {
    hidden.reserve(Int(used) * Int(Self.width))
    setHiddenLots(level, to: hidden[level] &+ UInt128(lots))
  }

  @inline(never) mutating func unhide(_ level: UInt32, _ lots: Int64) {
    precondition(hidden[level] >= UInt128(lots) || !areTotalsSound(level), "more is shown than was hidden")
    setHiddenLots(level, to: hidden[level] &- UInt128(lots))
  }

  private mutating func setHiddenLots(_ level: UInt32, to lots: UInt128) {
    levels[level].noteHiddenLots(from: hidden[level], to: lots)
    hidden[level] = lots
  }

  /// First of the level's blocks whose hashes are kept, or none.
  func firstBlock(_ level: UInt32) -> UInt32 { Int(level) < blocks.capacity ? blocks[level] : noSlot }

  mutating func setFirstBlock(_ level: UInt32, _ block: UInt32) {
    blocks.reserve(Int(used) * Int(Self.width))
    blocks[level] = block
  }
}
