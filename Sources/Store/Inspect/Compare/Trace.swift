import OrderBook
import Primitives

/// How an entry reached one node.
public struct EntryTrace: Hashable, Sendable {
  public struct Rollback: Hashable, Sendable {
    public var milliseconds: UInt64
    public var entries: UInt64
    public init(milliseconds: UInt64, entries: UInt64) {
      self.milliseconds = milliseconds
      self.entries = entries
    }
  }

  public static let rollbacksMax = 16

  public var name: String
  /// By that node's clock, since 1970; nil if it is not known any more.
  public var arrivedMilliseconds: UInt64?
  /// The peer that delivered it; empty at the entry's own node.
  public var source: String
  public var isHeld: Bool
  public var isFinal: Bool
  public var finalMilliseconds: UInt64?
  public var rollbacks: [Rollback]

  public init(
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
public struct OrderOutcome: Hashable, Sendable {
  /// A fill, and the log entry that published it. The node that received the taker order writes that entry.
  public struct AttestedFill: Hashable, Sendable {
    public var fill: StoredFill
    public var attestation: Dot?
    public var attestedStamp: Stamp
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

  public static let fillsMax = 64

  public var status: OrderStatus
  /// The reason for status `cancelled` or `rejected`; otherwise 0.
  public var reason: UInt8
  public var openLots: Int64
  public var filledLots: Int64
  public var changedBy: Dot
  public var changedStamp: Stamp
  /// When a stop was triggered, or a held order of another type was released; zero if it was not.
  public var triggeredStamp: Stamp
  /// The oldest ones.
  public var fills: [AttestedFill]
  public var fillsTotal: UInt64
  /// Released programs neither send nor read it.
  package var wait: Wait?
}

/// What happened to a void entry: an entry that has no effect because its log was sealed before it.
public struct VoidEntry: Hashable, Sendable {
  public var end: UInt64
  /// Nil if that was more than an hour ago, or before this node was started.
  public var view: UInt64?
  /// Nil if this node never had it, or does not keep it any more.
  public var batch: StoredBatch?
  /// Where the order stands now.
  public var again: Dot?

  public init(end: UInt64, view: UInt64?, batch: StoredBatch?, again: Dot?) {
    self.end = end
    self.view = view
    self.batch = batch
    self.again = again
  }
}
