/// Finds the latest order with an id among the operations that have been read.
///
/// Most files never need it, so it catches up only when it is asked. A `Dictionary` would triple the time for a row.
struct PlacedOrders {
  /// Indices of operations, plus 1; 0 for none.
  private struct Slot {
    var order: UInt32 = 0
    /// The last operation that has set the order's quantity.
    var sized: UInt32 = 0
  }

  static let bytesEach = 3 * MemoryLayout<Slot>.stride

  private var slots: [Slot] = []
  private var indexedCount = 0

  var isUnused: Bool { slots.isEmpty }

  /// - Parameter rowCount: at least the number of operations that the file will have.
  mutating func allocate(rowCount: Int) {
    slots = Array(repeating: Slot(), count: 1 << (Int.bitWidth - (rowCount * 3 / 2 + 8).leadingZeroBitCount))
  }

  /// - Returns: the order, and its quantity after the file's amends; no quantity after a partial cancel.
  mutating func find(
    _ id: UInt64, in operations: ContiguousArray<FlowOperation>
  ) -> (order: FlowOperation, lots: Int64?)? {
    while indexedCount < min(operations.count, Int(UInt32.max)) {
      let (kind, number) = (operations[indexedCount].kind, UInt32(indexedCount + 1))
      if kind.isOrder {
        slots[place(of: operations[indexedCount].id, in: operations)] = Slot(order: number, sized: number)
      } else if kind.isAmend, operations[indexedCount].quantityLots != 0 {
        slots[place(of: operations[indexedCount].id, in: operations)].sized = number
      }
      indexedCount += 1
    }
    let slot = slots[place(of: id, in: operations)]
    guard slot.order > 0 else { return nil }
    let sized = operations[Int(slot.sized) - 1]
    return (operations[Int(slot.order) - 1], sized.kind == .partialCancel ? nil : sized.quantityLots)
  }

  /// Eight consecutive ids share a cache line.
  @inline(__always) private func place(of id: UInt64, in operations: ContiguousArray<FlowOperation>) -> Int {
    let mask = slots.count - 1
    let line = ((id >> 3) &* 0x9e37_79b9_7f4a_7c15) >> UInt64(67 - slots.count.trailingZeroBitCount)
    var place = Int(line << 3 | id & 7) & mask
    while slots[place].order > 0, operations[Int(slots[place].order) - 1].id != id { place = (place + 9) & mask }
    return place
  }
}
