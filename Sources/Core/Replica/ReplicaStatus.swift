import EventLog
import Membership
import Primitives

/// A replica's counters and state, for operators and tools. The fields of `work` can be read directly:
/// `status.rollbacks`.
@dynamicMemberLookup
public struct ReplicaStatus: Equatable, Sendable {
  public var view: UInt64
  public var members: [OriginIndex]
  public var writers: [OriginIndex]
  public var rules: Rules
  /// Writers that the views entered in this run have dropped, also at their own request.
  public var writersDropped: UInt64
  /// Nil for a node that is no member.
  public var me: OriginIndex?
  /// Between two views: nothing becomes final meanwhile.
  public var isWedged: Bool
  public var viewChanges: UInt64
  /// Whether orders are taken.
  public var isReady: Bool
  public var vector: VersionVector
  public var entries: UInt64
  public var applied: UInt64
  public var tentative: UInt64
  public var missing: UInt64
  public var quarantined: Bool
  public var duplicateBatches: UInt64
  /// Stamp of the oldest entry that is not final; nil if all are.
  public var oldestTentative: Stamp?
  public var finalStamp: Stamp
  public var finalFills: UInt64
  public var finalOrders: UInt64
  public var restingOrders: Int
  /// The newest snapshot on disk, and how many final entries it stands for; 0 while there is none.
  public var snapshotNumber: UInt64
  public var snapshotEntries: UInt64
  public var work: ApplicationCounts
  /// Digests that named another book for the same entries.
  public var bookMismatches: UInt64
  /// The newest checkpoint; 0 and zero while there is none.
  public var checkpointNumber: UInt64
  public var checkpointHash: Hash256
  public var attestationDifferences: UInt64
  /// Fill entries of all members that are what was derived here, those that are not, and fills that nobody published
  /// in time.
  public var fillsCompared: UInt64
  public var fillDifferences: UInt64
  public var fillsMissing: UInt64

  @inlinable public subscript<Value>(dynamicMember path: KeyPath<ApplicationCounts, Value>) -> Value {
    work[keyPath: path]
  }
}

/// Counts how often entries were applied to the book, and how often they were rolled back.
public struct ApplicationCounts: Equatable, Sendable {
  /// Entries applied, again or not.
  public var applications: UInt64 = 0
  public var rollbacks: UInt64 = 0
  public var rollbackDepthMax: UInt64 = 0
  public var undone: UInt64 = 0
  /// How often tentative entries were rolled back for a checkpoint's hash and applied again at once, and how many. They
  /// do not count as rollbacks or applications.
  public var checkpointRollbacks: UInt64 = 0
  public var checkpointUndone: UInt64 = 0
}
