/// A hash table that finds a record by the hash of its name, using open addressing with linear probing.
///
/// A million records do not fit in the CPU cache. So each cell stores the hash next to the record's index: inserting a
/// name touches one cache line, which can be prefetched, and resizing and removal read no records.
///
/// The table doubles incrementally: each `put` copies a few cells to a larger table, which takes over once it has all
/// cells.
struct NameTable: ~Copyable {
  struct Cell {
    var hash: UInt32 = 0
    var record = noSlot
  }

  /// A hash table of fixed size. The highest bits of a hash select its cell, so doubling writes memory sequentially.
  struct Cells: ~Copyable {
    let slab: Slab<Cell>
    let mask: Int
    let shift: UInt32

    init(bits: UInt32) {
      slab = Slab(capacity: 1 << Int(bits))
      mask = 1 << Int(bits) - 1
      shift = 32 - bits
    }

    // Unchecked: a masked place cannot lie outside.
    @inline(__always) subscript(place: Int) -> Cell {
      get { slab.address(covered: place & mask).pointee }
      set { slab.address(covered: place & mask).pointee = newValue }
    }

    @inline(__always) func home(_ hash: UInt32) -> Int { Int(hash &>> shift) }

    /// How far the cell at a place lies behind its home.
    @inline(__always) func distance(_ place: Int) -> Int { (place &- home(self[place].hash)) & mask }

    @inline(__always) func place(of hash: UInt32, where isMeant: (UInt32) -> Bool) -> Int {
      var place = home(hash)
      while self[place].record != noSlot, self[place].hash != hash || !isMeant(self[place].record) { place &+= 1 }
      return place
    }

    /// Moves later cells up, so that no search ends early at the hole.
    @inline(__always) mutating func remove(at place: Int) {
      var (hole, next) = (place, place &+ 1)
      while self[next].record != noSlot {
        if distance(next) >= next &- hole {
          self[hole] = self[next]
          hole = next
        }
        next &+= 1
      }
      self[hole] = Cell()
    }
  }

  private static var homesPerStep: Int { 64 }

  private var cells = Cells(bits: 6)
  private(set) var count = 0
  /// The table starts to double above this count.
  private var countMax: Int
  /// `wider` has the cells whose homes lie below this. It is 0 unless the table is doubling.
  private var copiedHomes = 0
  private var wider = Cells(bits: 1)

  /// - Parameter eighthsMax: how full it may be before it doubles; 6 at most.
  init(eighthsMax: Int = 5) { countMax = 8 * eighthsMax }

  var mask: Int { cells.mask }

  @inline(__always) subscript(place: Int) -> Cell { cells[place] }

  @inline(__always) func prefetch(_ hash: UInt32) { cells.slab.prefetch(cells.home(hash)) }

  /// The place of the record with this hash that is meant, or the free one where it belongs. Good until a change.
  @inline(__always) func place(of hash: UInt32, where isMeant: (UInt32) -> Bool) -> Int {
    cells.place(of: hash, where: isMeant)
  }

  /// The first record with this hash, or none. It reads no record.
  @inline(__always) func likelyRecord(_ hash: UInt32) -> UInt32 { self[place(of: hash) { _ in true }].record }

  /// - Parameter place: from `place(of:where:)`. A record that is there leaves the table.
  @inline(__always) mutating func put(_ cell: Cell, at index: Int) {
    let former = cells[index].record
    if former == noSlot { count &+= 1 }
    cells[index] = cell
    if count > countMax || copiedHomes != 0 { widen(after: cell, replacing: former) }
  }

  /// Adds a record beside any others of its hash.
  mutating func add(_ record: UInt32, hash: UInt32) {
    put(Cell(hash: hash, record: record), at: place(of: hash) { _ in false })
  }

  /// - Precondition: the place holds a record.
  @inline(__always) mutating func remove(at index: Int) {
    if copiedHomes != 0 { removeCopy(of: cells[index]) }
    cells.remove(at: index)
    count &-= 1
  }

  // MARK: Doubling

  @inline(never) private mutating func widen(after cell: Cell, replacing former: UInt32) {
    if copiedHomes == 0 {
      precondition(cells.shift > 0, "too many names for 32-bit hashes")
      wider = Cells(bits: 33 - cells.shift)
    }
    if cells.home(cell.hash) < copiedHomes { putCopy(of: cell, replacing: former) }
    let homes = copiedHomes..<copiedHomes + Self.homesPerStep
    var index = homes.lowerBound
    while index < homes.upperBound || cells[index].record != noSlot {
      if cells[index].record != noSlot, homes.contains(index - cells.distance(index)) {
        putCopy(of: cells[index], replacing: noSlot)
      }
      index += 1
    }
    copiedHomes = homes.upperBound
    guard copiedHomes > mask else { return }
    cells = exchange(&wider, with: Cells(bits: 1))
    (copiedHomes, countMax) = (0, 2 * countMax)
  }

  private mutating func putCopy(of cell: Cell, replacing former: UInt32) {
    let index = wider.place(of: cell.hash) { $0 == former }
    wider[index] = cell
  }

  @inline(never) private mutating func removeCopy(of cell: Cell) {
    guard cells.home(cell.hash) < copiedHomes else { return }
    let place = wider.place(of: cell.hash) { $0 == cell.record }
    wider.remove(at: place)
  }
}
