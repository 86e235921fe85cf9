import OrderBook
import Primitives

/// Counters of final replacements. They show whether a run exercised the cases that it is meant to test.
package enum ReplacementCount: String, CaseIterable, Sendable {
  case done
  /// Those among them that placed a stop, and those that used a client order id again after a rejection.
  case movedStops = "moved_stops"
  case reusedIDs = "reused_ids"
  /// The old order was not open.
  case tooLate = "too_late"
  /// Rejected for their new order.
  case rejected
  /// Those among them with these causes.
  case wouldTrigger = "would_trigger"
  case alreadyCancelled = "already_cancelled"
  case repeated
  /// Copies from a void tail, whatever their outcome.
  case void
  /// Those among them that cancelled a plain order, and those that were repeats.
  case voidCancels = "void_cancels"
  case voidRepeats = "void_repeats"
}

extension Simulation {
  /// - Complexity: O(final events).
  package var replacementCounts: [ReplacementCount: Int] {
    var counts: [ReplacementCount: Int] = [:]
    var rejectedIDs: Set<ClientOrderID> = []
    for item in history.entries {
      guard let (dot, replacement) = item.replacing, let order = item.order(item.dot) else { continue }
      let cause = item.rejection(of: dot)
      var met: [ReplacementCount] = []
      if !replacement.firstDot.isNone {
        met = cause == .repeated ? [.void, .voidRepeats] : [.void]
        if !item.cancelledOnRequest.isEmpty { met.append(.voidCancels) }
      } else if let cause {
        met = Self.counts(of: cause)
        if !order.clientOrderID.isNone { rejectedIDs.insert(order.clientOrderID) }
      } else {
        met = order.isStop ? [.done, .movedStops] : [.done]
        if rejectedIDs.contains(order.clientOrderID) { met.append(.reusedIDs) }
      }
      for name in met { counts[name, default: 0] += 1 }
    }
    return counts
  }

  private static func counts(of cause: RejectCause) -> [ReplacementCount] {
    switch cause {
    case .repeated: [.repeated]
    case .notOpen, .unknownOrder, .notOwner: [.tooLate]
    case .wouldTrigger: [.rejected, .wouldTrigger]
    case .alreadyCancelled: [.rejected, .alreadyCancelled]
    default: [.rejected]
    }
  }
}
