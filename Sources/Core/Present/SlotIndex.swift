import CMemory

/// A slot that names nothing.
@inline(__always) var noSlot: UInt32 { .max }

/// Finds a slot by a 64-bit key. Every final order passes through it several times, and a `Dictionary` would spend most
/// of that time hashing.
///
/// Open addressing with linear probing, at most a quarter full while it is small, and half full later. It is never
/// iterated.
struct SlotIndex: Sendable {
  private struct Cell {
    var key: UInt64 = 0
    var slot = noSlot
  }

  /// Up to so many cells, short searches are worth more than the memory.
  private static var sparseCellsMax: Int { 1 << 15 }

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

  @inline(__always) func prefetch(_ key: UInt64) { cells.prefetch(home(key)) }

  /// The slot of a key that is in its own cell, else 0: for look-ahead, without a branch.
  @inline(__always) func likelySlot(_ key: UInt64) -> Int {
    let cell = cells[home(key)]
    return Int(cell.slot) & (cell.key == key ? -1 : 0)
  }

  @inline(__always) mutating func set(_ key: UInt64, to slot: Int) {
    if (cells.count < Self.sparseCellsMax ? 4 : 2) * (count + 1) > cells.count { grow() }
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

extension ContiguousArray {
  /// Asks for an element's cache lines. Any index will do: what lies outside is not read.
  @inline(__always) func prefetch(_ index: Int) {
    let start = withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) } &+ index &* MemoryLayout<Element>.stride
    for line in 0..<(MemoryLayout<Element>.size + 63) / 64 {
      rialto_prefetch(UnsafeRawPointer(bitPattern: start &+ 64 &* line))
    }
  }
}
