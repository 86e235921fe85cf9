/// A slot that names nothing.
let noSlot = UInt32.max

/// Finds a slot by a 64-bit key. Every final order passes through it several times, and a `Dictionary` would spend most
/// of that time hashing.
///
/// Open addressing with linear probing, at most half full. It is never iterated.
struct SlotIndex: Sendable {
  private struct Cell {
    var key: UInt64 = 0
    var slot = noSlot
  }

  private var cells = ContiguousArray(repeating: Cell(), count: 16)
  private var count = 0

  /// Fibonacci hashing spreads runs of eight keys evenly. The keys of a run stay neighbours, since orders come in the
  /// order of their dots and would otherwise miss the cache one by one.
  @inline(__always) private func home(_ key: UInt64) -> Int {
    let run = ((key &>> 3) &* 0x9E37_79B9_7F4A_7C15) &>> UInt64(64 &- cells.count.trailingZeroBitCount)
    return Int(truncatingIfNeeded: run &+ (key & 7)) & (cells.count &- 1)
  }

  /// The cell of a key, or the free one where it belongs.
  @inline(__always) private func place(of key: UInt64) -> Int {
    var place = home(key)
    while cells[place].slot != noSlot, cells[place].key != key { place = (place &+ 1) & (cells.count &- 1) }
    return place
  }

  @inline(__always) subscript(key: UInt64) -> Int? {
    let slot = cells[place(of: key)].slot
    return slot == noSlot ? nil : Int(slot)
  }

  @inline(__always) mutating func set(_ key: UInt64, to slot: Int) {
    if 2 * (count + 1) > cells.count { grow() }
    let place = place(of: key)
    if cells[place].slot == noSlot { count += 1 }
    cells[place] = Cell(key: key, slot: UInt32(slot))
  }

  /// Moves later cells up, so that no search ends early at the hole.
  mutating func remove(_ key: UInt64) {
    var hole = place(of: key)
    guard cells[hole].slot != noSlot else { return }
    count -= 1
    let mask = cells.count - 1
    var next = (hole + 1) & mask
    while cells[next].slot != noSlot {
      if (next &- home(cells[next].key)) & mask >= (next &- hole) & mask {
        cells[hole] = cells[next]
        hole = next
      }
      next = (next + 1) & mask
    }
    cells[hole] = Cell()
  }

  @inline(never) private mutating func grow() {
    let old = cells
    cells = ContiguousArray(repeating: Cell(), count: 2 * old.count)
    for cell in old where cell.slot != noSlot { cells[place(of: cell.key)] = cell }
  }
}
