import CMemory

/// A slot that names nothing.
@inline(__always) var noSlot: UInt32 { .max }

/// A list of plain values that can grow and be copied without moving all its values at once.
///
/// A large list grows by remapping its pages. Copying is incremental: while it is in progress, each write to an already
/// copied row also goes to the copy. So the copy equals the list at the moment when the copy completes.
struct Rows<Row>: ~Copyable {
  private struct Memory {
    var base: UnsafeMutablePointer<Row>
    var capacity = 16
    var count = 0

    init() { base = rialto_memory_allocate(16 * MemoryLayout<Row>.stride).bindMemory(to: Row.self, capacity: 16) }

    @inline(never) mutating func grow(to wider: Int) {
      base = rialto_memory_grow(base, capacity * MemoryLayout<Row>.stride, wider * MemoryLayout<Row>.stride)
        .bindMemory(to: Row.self, capacity: wider)
      capacity = wider
    }

    func release() { rialto_memory_release(base, capacity * MemoryLayout<Row>.stride) }
  }

  private var own: Memory
  private var copied = Memory()

  /// - Precondition: a row holds no reference.
  init() { self.init(Memory()) }

  private init(_ memory: Memory) {
    precondition(_isPOD(Row.self), "rows are never destroyed")
    own = memory
  }

  deinit {
    own.release()
    copied.release()
  }

  @inline(__always) var count: Int { own.count }

  subscript(slot: Int) -> Row {
    @inline(__always) unsafeAddress { UnsafePointer(address(slot)) }
    @inline(__always) _modify {
      defer { if _slowPath(slot < copied.count) { Self.copy(1, from: own.base + slot, to: copied.base + slot) } }
      let row = address(slot)
      yield &row.pointee
    }
  }

  /// A write through it does not reach the copy.
  @inline(__always) func address(_ slot: Int) -> UnsafeMutablePointer<Row> {
    precondition(UInt(bitPattern: slot) < UInt(bitPattern: own.count), "no such row")
    return own.base + slot
  }

  /// Asks for a row's cache lines. Any slot will do: memory outside is not read.
  @inline(__always) func prefetch(_ slot: Int) { UnsafePointer(own.base).prefetch(slot) }

  /// - Returns: its slot.
  @inline(__always) @discardableResult mutating func append(_ row: Row) -> Int {
    if own.count == own.capacity { own.grow(to: 2 * own.capacity) }
    (own.base + own.count).initialize(to: row)
    own.count &+= 1
    return own.count &- 1
  }

  // MARK: Copying

  /// Copies more rows.
  /// - Parameter bytes: how much it may copy, rounded up to a row; reduced by the amount that it has copied.
  /// - Returns: whether the copy is complete.
  mutating func continueCopy(bytes: inout Int) -> Bool {
    let stride = MemoryLayout<Row>.stride
    let more = min(own.count - copied.count, bytes > 0 ? (bytes - 1) / stride + 1 : 0)
    if copied.capacity < own.capacity { copied.grow(to: own.capacity) }
    Self.copy(more, from: own.base + copied.count, to: copied.base + copied.count)
    copied.count += more
    bytes -= more * stride
    return copied.count == own.count
  }

  /// Ends the copying, and hands over the rows that were copied.
  mutating func takeCopy() -> Rows { Rows(exchange(&copied, with: Memory())) }

  /// Copies padding too, which an `ErrorCode` covers.
  @inline(never) private static func copy(
    _ count: Int, from rows: UnsafePointer<Row>, to place: UnsafeMutablePointer<Row>
  ) {
    UnsafeMutableRawPointer(place).copyMemory(from: rows, byteCount: count * MemoryLayout<Row>.stride)
  }
}

extension UnsafePointer {
  /// Asks for the cache lines of `self[place]`, which need not exist.
  @inline(__always) func prefetch(_ index: Int) {
    let start = Int(bitPattern: self) &+ index &* MemoryLayout<Pointee>.stride
    for line in 0..<(MemoryLayout<Pointee>.size + 63) / 64 {
      rialto_prefetch(UnsafeRawPointer(bitPattern: start &+ 64 &* line))
    }
  }
}
