import RialtoClient

/// Checks from the nodes' answers that the operations of a flow were logged once each, and in their order.
struct RowOrder: Sendable {
  /// The timestamp of the newest accepted operation. The next block must get later ones.
  private(set) var newest = Stamp.zero
  /// The first reason to doubt the order.
  private(set) var doubt: String?

  mutating func advance(to stamp: Stamp) { newest = max(newest, stamp) }

  /// - Parameter wasSent: false if the connection had ended before, so that the node never got the block.
  mutating func note(_ block: [FlowPending], _ outcomes: [Outcome], at node: String, wasSent: Bool) {
    var last = Stamp.zero
    // The first operation that must be sent again.
    var postponed: Int?
    for index in block.indices {
      switch outcomes[index] {
      case .accepted(let entry) where !block[index].isLate(as: entry):
        if postponed != nil || entry.stamp <= last {
          addDoubt("\(node) let a later row pass", block[postponed ?? index])
        }
        last = max(last, entry.stamp)
      case .accepted: postponed = postponed ?? index
      case .refused(let refusal): if refusal.cause.isPassing { postponed = postponed ?? index }
      case .unknown: if wasSent { addDoubt("\(node) did not answer, and may have logged rows too", block[index]) }
      }
    }
    advance(to: last)
  }

  private mutating func addDoubt(_ reason: @autoclosure () -> String, _ pending: FlowPending) {
    guard doubt == nil else { return }
    doubt = reason() + (pending.operation.line > 0 ? ", at line \(pending.operation.line)" : "")
  }
}
