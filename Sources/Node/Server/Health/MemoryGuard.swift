import Resources
import RialtoClient

/// Decides when a node refuses new orders, payments and deposits, so that the kernel does not kill it for its memory.
///
/// A book reuses the memory of closed orders, but never returns it to the system. So a node that is low on memory
/// accepts orders again once its book has shrunk, until the book is back at its previous size.
struct MemoryGuard {
  /// While memory is short, a client that has this much to read is dropped.
  static let clientQueueBytesMax = 1 << 20
  /// A node cannot refuse a cancel-all or an expiry, and ending a whole book at once takes 640 bytes for each order.
  /// As much is for a gateway, which copies an account's open orders before it can cancel one. Members without a
  /// gateway reserve that too, or they would accept more orders than the others can hold.
  ///
  /// The last third is an order's share of a copy of the book or of the read model, which may exist at the same time.
  private static let reservedBytesPerOrder = 1_920
  /// One part in this many of the limit lies above the critical pressure, so a copy may use it without a reservation.
  private static let spareParts = 10

  /// The most orders that have rested at once.
  private var peak = 0
  /// Nil while the node takes new orders.
  private(set) var refusal: RequestRefusal?

  /// The memory for the work that a node cannot refuse.
  /// - Parameter copyBytes: of a second book and read model, without their orders. A start, a snapshot, a repair and
  ///   history tables that lag each need one.
  static func reservedBytes(restingOrders: Int, copyBytes: Int, limitBytes: Int) -> Int {
    restingOrders * reservedBytesPerOrder + max(0, copyBytes - limitBytes / spareParts)
  }

  mutating func update(_ use: MemoryUse?, restingOrders resting: Int) {
    peak = max(peak, resting)
    guard let use, use.isShort else { return refusal = nil }
    let isFull = use.pressure == .critical || resting >= (refusal == nil ? peak : peak - peak / 10)
    guard isFull != (refusal != nil) else { return }
    let text =
      "\(NodeStatus.memoryWords) of \(use.limitBytes >> 20) MiB and takes no new orders, payments or deposits; "
      + NodeStatus.memoryAdvice
    refusal = isFull ? RequestRefusal(.busy, text) : nil
  }
}
