/// Finds a record by the hash of its name: open addressing with linear probing.
///
/// A million records fit no cache. A cell holds the hash beside the record, so a new name costs one cache line, which
/// can be asked for ahead; growing and removing read no record at all.
struct NameTable: ~Copyable {
  struct Cell {
    var hash: UInt32 = 0
    var record = noSlot
  }

  /// The table doubles when this many eighths of it are full.
  private static var eighthsMax: Int { 5 }

  private var cells = Slab<Cell>(capacity: 64)
  private(set) var mask = 63
  /// A hash's highest bits choose its cell, so doubling keeps the order of cells and writes memory front to back.
  private var shift: UInt32 = 26
  private(set) var count = 0

  // Unchecked: a masked place cannot lie outside.
  @inline(__always) private(set) subscript(place: Int) -> Cell {
    get { cells.address(covered: place & mask).pointee }
    set { cells.address(covered: place & mask).pointee = newValue }
  }

  @inline(__always) private func home(_ hash: UInt32) -> Int { Int(hash &>> shift) }

  @inline(__always) func prefetch(_ hash: UInt32) { cells.prefetch(home(hash)) }

  /// The place of the record with this hash that is meant, or the free one where it belongs. Good until a change.
  @inline(__always) func place(of hash: UInt32, where isMeant: (UInt32) -> Bool) -> Int {
    var place = home(hash)
    while self[place].record != noSlot, self[place].hash != hash || !isMeant(self[place].record) { place &+= 1 }
    return place
  }

  /// The first record with this hash, or none: for look-ahead, which reads no record.
  @inline(__always) func likelyRecord(_ hash: UInt32) -> UInt32 { self[place(of: hash) { _ in true }].record }

  /// - Parameter place: from `place(of:where:)`. A record that is there leaves the table.
  @inline(__always) mutating func put(_ cell: Cell, at place: Int) {
    if self[place].record == noSlot { count &+= 1 }
    self[place] = cell
    if count &* 8 > mask &* Self.eighthsMax { widen() }
  }

  /// Moves later cells up, so that no search ends early at the hole.
  /// - Precondition: the place holds a record.
  @inline(__always) mutating func remove(at place: Int) {
    var (hole, next) = (place, place &+ 1)
    while self[next].record != noSlot {
      if (next &- home(self[next].hash)) & mask >= next &- hole {
        self[hole] = self[next]
        hole = next
      }
      next &+= 1
    }
    self[hole] = Cell()
    count &-= 1
  }

  @inline(never) private mutating func widen() {
    precondition(shift > 0, "too many names for 32-bit hashes")
    var old = Slab<Cell>(capacity: 2 * cells.capacity)
    swap(&old, &cells)
    (mask, shift) = (2 * mask + 1, shift - 1)
    for index in 0..<old.capacity where old[index].record != noSlot {
      let place = place(of: old[index].hash) { _ in false }
      self[place] = old[index]
    }
  }
}
