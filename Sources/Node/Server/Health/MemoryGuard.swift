import Logging
import OrderBook
import Resources
import RialtoClient

/// Decides when a node refuses new orders, so that the kernel does not kill it for its memory.
///
/// A book reuses the memory of orders that have ended, but never returns it. So a node that is short of memory takes
/// orders again once its book has shrunk, up to the size that the book had before.
struct MemoryGuard {
  /// While memory is short, a client that has this much to read is dropped.
  static let clientQueueBytesMax = 1 << 20
  /// A node cannot refuse a cancel-all or an expiry. Ending a whole book at once takes this much for each order.
  static let reservedBytesPerOrder = 640

  /// The most orders that have rested at once.
  private var peak = 0
  /// Nil while the node takes new orders.
  private(set) var refusal: RequestRefusal?

  mutating func update(_ use: MemoryUse?, restingOrders resting: Int) {
    peak = max(peak, resting)
    guard let use, use.isShort else { return refusal = nil }
    let isFull = use.pressure == .critical || resting >= (refusal == nil ? peak : peak - peak / 10)
    guard isFull != (refusal != nil) else { return }
    let text =
      "\(NodeStatus.memoryWords) of \(use.limitBytes >> 20) MiB and takes no new orders; cancel orders, or "
      + "raise the limit"
    refusal = isFull ? RequestRefusal(.busy, text) : nil
  }
}

extension NodeServer {
  func checkMemory() {
    let wasRefusing = memory.refusal != nil
    let use = configuration.memoryUse()
    let resting = use == nil ? 0 : replica.status.restingOrders
    configuration.reserveMemory(resting * MemoryGuard.reservedBytesPerOrder)
    memory.update(use, restingOrders: resting)
    if let refusal = memory.refusal, !wasRefusing { logger.error("\(refusal.text)") }
    if memory.refusal == nil, wasRefusing { logger.warning("this node takes new orders again") }
    guard use?.isShort == true else { return }
    for session in sessions.all {
      // One account's updates must not end the connection of all.
      let shared = session.link.lanes.count > 1 ? Follower.queuedBytesMax : 0
      guard session.connection.queuedBytes > MemoryGuard.clientQueueBytesMax + shared else { continue }
      session.drop("too slow for a node that is near its memory limit")
    }
  }

  /// Refuses the new orders among some commands of a request.
  /// - Returns: the indices of the other commands, in runs.
  func refuseOrders(
    in runs: [Range<Int>], of submit: SubmitRequest, _ session: ClientSession, with refusal: RequestRefusal
  ) -> [Range<Int>] {
    var kept: [Range<Int>] = []
    for run in runs {
      var index = run.lowerBound
      while index < run.upperBound {
        let group = submit.engineCommands.group(at: index)
        if case .order = submit.engineCommands[index] {
          session.refuse(submit.firstRequest + UInt64(index), count: group.count, refusal)
        } else {
          kept.join(group)
        }
        index = group.upperBound
      }
    }
    return kept
  }
}
