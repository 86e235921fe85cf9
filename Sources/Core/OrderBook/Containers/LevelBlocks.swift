import Primitives

/// The cached hash of consecutive orders in a price level, which is reused from one book hash to the next.
///
/// A level's queue is split into blocks at content-defined boundaries (`HashTag`). After hashing, each visited block
/// has a `LevelBlock`, to which its orders refer. Changing an order marks its block as dirty. Orders added since then
/// have no block, and are at the end of the queue. So rehashing a long queue skips the orders of clean blocks.
struct LevelBlock {
  var hash = Hash256.zero
  /// Its first order, or none when all have left.
  var first: UInt32 = noSlot
  /// Its last order, while nothing has changed.
  var last: UInt32 = noSlot
  var next: UInt32 = noSlot
  /// The orders are no longer those that were hashed.
  var isDirty: UInt32 = 0
  /// It ended by its content, not with the queue: nothing that comes later joins it.
  var isClosed: UInt32 = 0
}

extension Pool<LevelBlock> {
  mutating func release(_ block: UInt32) {
    self[block] = LevelBlock()
    remove(block)
  }

  @inline(__always) func touch(_ block: UInt32) { address(block).pointee.isDirty = 1 }

  @inline(__always) func leave(_ slot: UInt32, _ orders: borrowing OrderStore) {
    let order = orders.address(slot)
    let block = address(order.pointee.block)
    block.pointee.isDirty = 1
    if block.pointee.first == slot {
      let next = order.pointee.next
      let stays = next != noSlot && orders.address(next).pointee.block == order.pointee.block
      block.pointee.first = stays ? next : noSlot
    }
  }

  /// An order has come back to the place that its links name: it joins the block of the next one. That may not be the
  /// block in which it belongs, but a marked block is cut again. Orders at the queue's end have no block.
  func join(_ slot: UInt32, _ orders: borrowing OrderStore) {
    let order = orders.address(slot)
    let next = order.pointee.next
    order.pointee.block = next == noSlot ? noSlot : orders[next].block
    if order.pointee.block == noSlot { return }
    let block = address(order.pointee.block)
    block.pointee.isDirty = 1
    if block.pointee.first == next { block.pointee.first = slot }
  }
}
