import Primitives

/// Identifies a snapshot: the canonical encoding of all state that results from the final entries below a checkpoint's
/// boundary.
///
/// A snapshot's bytes depend only on the final log, not on the node that wrote them or on its restarts. So all correct
/// nodes have the same snapshot for a checkpoint number, and one node's hash can verify another node's snapshot.
public struct SnapshotInfo: Hashable, Sendable, ByteRecord {
  /// The checkpoint's number: its boundary in seconds since 1970.
  public let number: UInt64
  public let checkpointHash: Hash256
  /// Final entries that the snapshot stands for.
  public let entries: UInt64
  public let byteCount: UInt64
  public let hash: Hash256

  public init(number: UInt64, checkpointHash: Hash256, entries: UInt64, byteCount: UInt64, hash: Hash256) {
    self.number = number
    self.checkpointHash = checkpointHash
    self.entries = entries
    self.byteCount = byteCount
    self.hash = hash
  }

  /// Selects the snapshots to keep: the newest `Limits.snapshotGenerations`. If a restart could use none of these,
  /// because the history tables lack entries that they cover, the newest usable snapshot is kept too.
  /// - Parameters:
  ///   - all: oldest first.
  ///   - audited: the number of final entries that the history tables have on disk.
  public static func kept(_ all: [SnapshotInfo], audited: UInt64) -> [SnapshotInfo] {
    let newest = all.suffix(Limits.snapshotGenerations)
    guard newest.allSatisfy({ $0.entries > audited }) else { return Array(newest) }
    return all.dropLast(newest.count).filter { $0.entries <= audited }.suffix(1) + newest
  }

  /// The last timestamp that the snapshot covers.
  public var lastStamp: Stamp { Checkpoint.lastStamp(number) }

  /// ```
  /// number varint, entries varint, bytes varint, checkpoint hash 32, hash 32
  /// ```
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    number = try field.varint(\.number, "snapshot number", in: 1...UInt64.max >> 1)
    entries = try field.varint(\.entries, "snapshot entries", in: 0...UInt64.max >> 1)
    byteCount = try field.varint(\.byteCount, "snapshot bytes", in: 0...UInt64(Limits.snapshotBytesMax))
    checkpointHash = try field(\.checkpointHash)
    hash = try field(\.hash)
  }
}

/// The position in an origin's log from which entries are retained. A snapshot covers all earlier entries.
public struct LogBase: Equatable, Sendable {
  /// End of the last batch below.
  public let head: Head
  public let stamp: Stamp
  public init(head: Head, stamp: Stamp) {
    self.head = head
    self.stamp = stamp
  }

  /// The base of a log that is kept from its first entry.
  package static var start: LogBase { LogBase(head: Head(sequence: 0, hash: .zero), stamp: .zero) }
}
