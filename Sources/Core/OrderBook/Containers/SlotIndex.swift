import CMemory
import Primitives

/// A hash table that finds a slot by a 64-bit key that no customer can choose, such as an entry id.
///
/// A `Dictionary` would spend most of its time hashing, and would move all keys at once when it grows. This index uses
/// linear probing, and resizes incrementally: each insertion moves a few cells. It is never iterated.
///
/// A cell repairs a flipped bit when a search reads it. A lost key would otherwise look like one that was never there.
@usableFromInline package struct SlotIndex: ~Copyable {
  @usableFromInline struct Cell {
    @usableFromInline var key: UInt64 = 0
    /// The slot plus one, so that untouched memory consists of free cells.
    @usableFromInline var number: UInt32 = 0
    @usableFromInline var code: UInt32 = 0

    /// Zero for a free cell.
    @inlinable @inline(__always) var rightCode: UInt32 {
      let product = (key ^ UInt64(number) &* 0xD6E8_FEB8_6659_FD93).multipliedFullWidth(by: 0xA076_1D64_78BD_642F)
      let folded = product.high ^ product.low
      return UInt32(truncatingIfNeeded: folded ^ folded &>> 32)
    }

    /// Finds the one bit whose flip explains the code. Other damage ends the process.
    @usableFromInline @inline(never) mutating func repair() {
      let originals = (0..<128).map { (bit: Int) in
        var cell = self
        withUnsafeMutableBytes(of: &cell) { $0[bit / 8] ^= 1 << (bit % 8) }
        return cell
      }.filter { $0.code == $0.rightCode }
      precondition(originals.count == 1, "memory has failed beyond repair")
      self = originals[0]
    }
  }

  /// The cells of one hash table. The enclosing `SlotIndex` owns their memory.
  @usableFromInline struct Cells {
    @usableFromInline let base: UnsafeMutablePointer<Cell>
    @usableFromInline let mask: Int
    @usableFromInline let shift: UInt64

    /// - Parameter count: a power of two.
    init(count: Int) {
      base = rialto_memory_allocate(count * MemoryLayout<Cell>.stride).bindMemory(to: Cell.self, capacity: count)
      (mask, shift) = (count - 1, UInt64(64 - count.trailingZeroBitCount))
    }

    func release() { rialto_memory_release(base, (mask + 1) * MemoryLayout<Cell>.stride) }

    /// Fibonacci hashing spreads runs of eight keys evenly. The keys of a run stay adjacent, because orders arrive in
    /// the order of their ids and would otherwise each miss the cache.
    @inlinable @inline(__always) func home(_ key: UInt64) -> Int {
      Int(truncatingIfNeeded: (((key &>> 3) &* 0x9E37_79B9_7F4A_7C15) &>> shift) &+ (key & 7)) & mask
    }

    @inlinable @inline(__always) func isUsed(_ place: Int) -> Bool {
      if _slowPath(base[place].code != base[place].rightCode) { base[place].repair() }
      return base[place].number != 0
    }

    /// The cell of a key, or the free one where it belongs.
    @inlinable @inline(__always) func cell(of key: UInt64) -> UnsafeMutablePointer<Cell> {
      var place = home(key)
      while isUsed(place), base[place].key != key { place = (place &+ 1) & mask }
      return base + place
    }

    /// Moves later cells up, so that no search ends early at the hole.
    @inline(__always) func remove(at place: Int) {
      var (hole, next) = (place, (place &+ 1) & mask)
      while isUsed(next) {
        if (next &- home(base[next].key)) & mask >= (next &- hole) & mask {
          base[hole] = base[next]
          hole = next
        }
        next = (next &+ 1) & mask
      }
      base[hole] = Cell()
    }
  }

  /// A smaller table grows when it is a quarter full, and any other when it is half full.
  private static var sparseCellsMax: Int { 1 << 15 }
  /// So a table gets at most an eighth fuller while it grows.
  private static var homesPerStep: Int { 8 }

  @usableFromInline var cells: Cells
  /// Has the keys whose home in `cells` is below `moved`. It fills front to back, so page faults come one by one too.
  @usableFromInline var wider: Cells
  @usableFromInline var moved = 0
  @usableFromInline var used = 0

  package init() {
    let first = Cells(count: 16)
    cells = first
    wider = first
  }

  deinit {
    cells.release()
    if moved > 0 { wider.release() }
  }

  @inlinable package var count: Int { used }

  @inlinable @inline(__always) func table(of key: UInt64) -> Cells {
    _slowPath(cells.home(key) < moved) ? wider : cells
  }

  @inlinable @inline(__always) package func slot(of key: UInt64) -> Int? {
    let number = table(of: key).cell(of: key).pointee.number
    return number == 0 ? nil : Int(number) &- 1
  }

  /// Clients may send any id, but the id of every real entry fits a key.
  @inlinable @inline(__always) package func slot(of dot: Dot) -> Int? {
    dot.sequence >> 48 == 0 && dot.origin.value >> 16 == 0 ? slot(of: dot.slotKey) : nil
  }

  @inlinable @inline(__always) package func prefetch(_ key: UInt64) {
    let table = table(of: key)
    rialto_prefetch(table.base + table.home(key))
  }

  /// The slot of a key that is in its home cell, else any number: for look-ahead, without a branch.
  @inlinable @inline(__always) package func likelySlot(_ key: UInt64) -> Int {
    let table = table(of: key)
    let cell = table.base[table.home(key)]
    return (Int(cell.number) &- 1) & (cell.key == key ? -1 : 0)
  }

  package mutating func set(_ key: UInt64, to slot: Int) {
    if moved > 0 || (cells.mask &+ 1 < Self.sparseCellsMax ? 4 : 2) &* used > cells.mask { grow() }
    let cell = table(of: key).cell(of: key)
    if cell.pointee.number == 0 { used &+= 1 }
    cell.pointee = Cell(key: key, number: UInt32(slot + 1))
    cell.pointee.code = cell.pointee.rightCode
  }

  package mutating func remove(_ key: UInt64) {
    let table = table(of: key)
    let cell = table.cell(of: key)
    guard cell.pointee.number != 0 else { return }
    used &-= 1
    table.remove(at: cell - table.base)
  }

  /// One step of doubling.
  @inline(never) private mutating func grow() {
    if moved == 0 { wider = Cells(count: 2 * (cells.mask + 1)) }
    let (from, to) = (cells, wider)
    for home in moved..<moved + Self.homesPerStep {
      var index = home
      while from.isUsed(index) {
        let cell = from.base[index]
        if from.home(cell.key) == home {
          to.cell(of: cell.key).pointee = cell
          from.remove(at: index)
        } else {
          index = (index + 1) & from.mask
        }
      }
    }
    moved += Self.homesPerStep
    guard moved > from.mask else { return }
    from.release()
    (cells, moved) = (to, 0)
  }
}

extension Dot {
  /// The key of an entry in a `SlotIndex`.
  @inlinable @inline(__always) package var slotKey: UInt64 { UInt64(origin.value) &<< 48 | sequence }
}
