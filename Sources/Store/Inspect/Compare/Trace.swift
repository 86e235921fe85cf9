import OrderBook
import Primitives

/// How an entry reached one node.
package struct EntryTrace: Hashable, Sendable {
  package struct Rollback: Hashable, Sendable {
    package var milliseconds: UInt64
    package var entries: UInt64
    package init(milliseconds: UInt64, entries: UInt64) {
      self.milliseconds = milliseconds
      self.entries = entries
    }
  }

  package static let rollbacksMax = 16

  package var name: String
  /// By that node's clock, since 1970; nil if it is not known any more.
  package var arrivedMilliseconds: UInt64?
  /// The peer that delivered it; empty at the entry's own node.
  package var source: String
  package var isHeld: Bool
  package var isFinal: Bool
  package var finalMilliseconds: UInt64?
  package var rollbacks: [Rollback]

  package init(
    name: String, arrivedMilliseconds: UInt64?, source: String, isHeld: Bool, isFinal: Bool,
    finalMilliseconds: UInt64?, rollbacks: [Rollback]
  ) {
    self.name = name
    self.arrivedMilliseconds = arrivedMilliseconds
    self.source = source
    self.isHeld = isHeld
    self.isFinal = isFinal
    self.finalMilliseconds = finalMilliseconds
    self.rollbacks = rollbacks
  }
}

/// The outcome of an order, according to one node's history tables.
package struct OrderOutcome: Hashable, Sendable {
  /// A fill, and the log entry that published it. The node that received the taker order writes that entry.
  package struct AttestedFill: Hashable, Sendable {
    package var fill: StoredFill
    package var attestation: Dot?
    package var attestedStamp: Stamp
  }

  /// The waiting state of an order, other than waiting for a stop price. The order is held by its order list, or is a
  /// trailing stop that has begun to track the price.
  package struct Wait: Hashable, Sendable {
    /// The working order of its list has not released it.
    package var isHeld: Bool
    /// When a trailing stop began to track; zero if it has not.
    package var trackingStamp: Stamp

    /// Nil if the order has done neither.
    init?(_ order: OrderState) {
      guard order.isHeld || order.trackingStamp != .zero else { return nil }
      (isHeld, trackingStamp) = (order.isHeld, order.trackingStamp)
    }
  }

  package static let fillsMax = 64

  package var status: OrderStatus
  /// The reason for status `cancelled` or `rejected`; otherwise 0.
  package var reason: UInt8
  package var openLots: Int64
  package var filledLots: Int64
  package var changedBy: Dot
  package var changedStamp: Stamp
  /// When a stop was triggered, or a held order of another type was released; zero if it was not.
  package var triggeredStamp: Stamp
  /// The oldest ones.
  package var fills: [AttestedFill]
  package var fillsTotal: UInt64
  package var wait: Wait?
}

/// What happened to a void entry: an entry that has no effect because its log was sealed before it.
package struct VoidEntry: Hashable, Sendable {
  package var end: UInt64
  /// Nil if that was more than an hour ago, or before this node was started.
  package var view: UInt64?
  /// Nil if this node never had it, or does not keep it any more.
  package var batch: StoredBatch?
  /// Where the order stands now.
  package var again: Dot?

  package init(end: UInt64, view: UInt64?, batch: StoredBatch?, again: Dot?) {
    self.end = end
    self.view = view
    self.batch = batch
    self.again = again
  }
}
