/// Orders join and leave the queues of levels, whose marks say so. Undo log and indices are the engine's.
extension PriceLadder {
  /// The order, which has no neighbours yet, joins at the tail of its level.
  /// - Parameters:
  ///   - row: its level's.
  ///   - ticks: its level's price.
  @inline(__always) mutating func append(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ side: Side, _ orders: borrowing OrderStore,
    row: UInt32, ticks: Int64
  ) {
    let number = order.pointee.level
    let level = pages.address(number)
    if join(slot, order, side, orders, level) { return }
    if occupied(number, row, ticks, side) { return appendToUnmarked(slot, order, orders, level) }
    level.pointee.start(slot, order.pointee.openLots)
  }

  /// As `append`, where the level lies in its row's window.
  /// - Parameter level: where its level is.
  @inline(__always) mutating func appendNear(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ side: Side, _ orders: borrowing OrderStore,
    _ row: UnsafeMutablePointer<Row>, _ level: UnsafeMutablePointer<Level>, ticks: Int64
  ) {
    if join(slot, order, side, orders, level) { return }
    if occupiedNear(order.pointee.level, row, ticks, side) { return appendToUnmarked(slot, order, orders, level) }
    level.pointee.start(slot, order.pointee.openLots)
  }

  /// Marks the order's level, and puts the order behind others if there are any.
  /// - Returns: whether there are.
  @inline(__always) private mutating func join(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ side: Side, _ orders: borrowing OrderStore,
    _ level: UnsafeMutablePointer<Level>
  ) -> Bool {
    let number = order.pointee.level
    let isOccupied = pages.isOccupied(covered: number)
    pages.mark(covered: number, side, adding: LevelMark.occupied, removing: 0)
    // A level that is marked occupied but has no orders is damaged, so start it afresh.
    if !isOccupied || level.pointee.tail == noSlot { return false }
    follow(slot, order, orders, level)
    return true
  }

  @inline(__always) private func follow(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ orders: borrowing OrderStore,
    _ level: UnsafeMutablePointer<Level>
  ) {
    let tail = level.pointee.append(slot, order.pointee.openLots)
    order.pointee.previous = tail
    orders.address(tail).pointee.next = slot
  }

  /// The level had no mark, yet its bit was set: memory has lost the mark. Keep the orders that wait there.
  ///
  /// Rare, but inlined: for a call, every order would first copy `orders` to the stack.
  @inline(__always) private func appendToUnmarked(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ orders: borrowing OrderStore,
    _ level: UnsafeMutablePointer<Level>
  ) {
    if level.pointee.tail == noSlot { return level.pointee.start(slot, order.pointee.openLots) }
    follow(slot, order, orders, level)
  }

  /// The order leaves; its links still name the neighbours that it had.
  @inline(__always) mutating func unlink(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ side: Side, _ orders: borrowing OrderStore
  ) {
    if leave(slot, order, side, orders) { finishVacating(order.pointee.level, side) }
  }

  /// As `unlink`, up to what is rare.
  /// - Returns: whether `finishVacating` is to follow.
  @inline(__always) mutating func leave(
    _ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>, _ side: Side, _ orders: borrowing OrderStore
  ) -> Bool {
    let number = order.pointee.level
    let level = pages.address(number)
    let previous = order.pointee.previous
    let next = order.pointee.next
    if previous | next == noSlot {
      level.pointee.clear()
      pages.mark(covered: number, side, adding: 0, removing: LevelMark.occupied)
      return vacated(number, side)
    }
    // A write to a missing neighbour goes to slot 0, which holds no order and is never read. That is cheaper than
    // checking whether the neighbour exists.
    orders.address(previous).pointee.next = next
    orders.address(next).pointee.previous = previous
    level.pointee.remove(slot, order.pointee.openLots, previous: previous, next: next)
    pages.mark(covered: number, side, adding: LevelMark.occupied, removing: 0)
    return false
  }

  /// The order stands again between the neighbours that its links name.
  mutating func relink(_ slot: UInt32, _ side: Side, _ orders: borrowing OrderStore) {
    let order = orders.address(slot)
    let level = order.pointee.level
    let previous = order.pointee.previous
    let next = order.pointee.next
    let queue = pages.address(level)
    if previous != noSlot { orders.address(previous).pointee.next = slot } else { queue.pointee.head = slot }
    if next != noSlot { orders.address(next).pointee.previous = slot } else { queue.pointee.tail = slot }
    queue.pointee.add(order.pointee.openLots, orders: 1)
    if previous | next == noSlot { occupy(level, side) } else { pages.mark(level, side) }
  }

  /// The order at the head of its level's queue goes to the tail.
  mutating func moveToTail(_ slot: UInt32, _ orders: borrowing OrderStore) {
    let order = orders.address(slot)
    let queue = pages.address(order.pointee.level)
    let next = order.pointee.next
    if next == noSlot { return }
    let tail = queue.pointee.tail
    queue.pointee.head = next
    queue.pointee.tail = slot
    orders.address(next).pointee.previous = noSlot
    orders.address(tail).pointee.next = slot
    order.pointee.previous = tail
    order.pointee.next = noSlot
  }

  /// The order at the tail of its level's queue goes to the head.
  mutating func moveToHead(_ slot: UInt32, _ orders: borrowing OrderStore) {
    let order = orders.address(slot)
    let queue = pages.address(order.pointee.level)
    let previous = order.pointee.previous
    if previous == noSlot { return }
    let head = queue.pointee.head
    queue.pointee.tail = previous
    queue.pointee.head = slot
    orders.address(previous).pointee.next = noSlot
    orders.address(head).pointee.previous = slot
    order.pointee.next = head
    order.pointee.previous = noSlot
  }
}
