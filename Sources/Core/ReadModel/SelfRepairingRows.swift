import Primitives

/// Rows that read as they were written even after a bit has flipped.
///
/// An entry changes an order several times. So a write only opens its row, and `seal` computes each code once.
struct SelfRepairingRows<Row>: ~Copyable {
  struct Coded {
    var row: Row
    /// Nil while the row is open.
    var code: ErrorCode?
  }

  private(set) var coded = Rows<Coded>()
  private var opened: [Int] = []

  @inline(__always) var count: Int { coded.count }

  subscript(slot: Int) -> Row {
    @inline(__always) unsafeAddress { UnsafePointer(repaired(slot)) }
    @inline(__always) _modify {
      open(slot)
      yield &coded[slot].row
    }
  }

  @inline(__always) private func repaired(_ slot: Int) -> UnsafeMutablePointer<Row> {
    let row = address(slot)
    coded[slot].code?.repair(row)
    return row
  }

  /// A struct begins with its first field.
  @inline(__always) private func address(_ slot: Int) -> UnsafeMutablePointer<Row> {
    UnsafeMutableRawPointer(coded.address(slot)).assumingMemoryBound(to: Row.self)
  }

  /// Checks a row once, for any number of reads and writes before the next `seal`.
  @inline(__always) mutating func open(_ slot: Int) {
    _ = repaired(slot)
    reuse(slot)
  }

  /// Opens a row without a check, because the caller overwrites it.
  @inline(__always) mutating func reuse(_ slot: Int) {
    if coded[slot].code.take() != nil { opened.append(slot) }
  }

  /// - Returns: its slot.
  @inline(__always) @discardableResult mutating func append(_ row: Row) -> Int {
    opened.append(count)
    return coded.append(Coded(row: row))
  }

  /// Guards the rows that were written since the last call.
  mutating func seal() {
    for slot in opened {
      let code = ErrorCode(of: address(slot))
      coded[slot].code = code
    }
    opened.removeAll(keepingCapacity: opened.capacity <= 4_096)
  }

  @inline(__always) func prefetch(_ slot: Int) { coded.prefetch(slot) }

  /// As in `Rows`.
  mutating func continueCopy(bytes: inout Int) -> Bool { coded.continueCopy(bytes: &bytes) }

  mutating func takeCopy() -> SelfRepairingRows {
    var copy = SelfRepairingRows()
    copy.coded = coded.takeCopy()
    return copy
  }
}
