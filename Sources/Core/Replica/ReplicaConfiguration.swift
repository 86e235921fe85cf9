import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Identity and settings of a replica, all known before the first step.
public struct ReplicaConfiguration: Sendable {
  public var cluster: Hash256
  /// The view records from disk: which view this node is in, and as which member.
  public var records: ViewRecords
  /// Under which a node that joins is listed; at most `Limits.nameBytesMax` bytes.
  public var name: String
  /// Under which it joins instead, if another member has that name; nil if only that one will do.
  public var otherName: String?
  /// False for an observer, which follows and never asks to become a member.
  public var wantsMembership = true
  /// The restore that founded this cluster, if one did.
  package var restore: Restore?
  public var gossip = GossipConfiguration()
  public var writers = WriterConfiguration()
  /// Tests lower it, to stand in for the previous release, or to keep a lone node at its stored version.
  public var rulesMax = Rules.newest
  /// The oldest protocol version that a peer may name as its newest.
  package var peerRulesMin = Rules.minimum
  /// The budget that this node logs when it adopts a protocol version. Simulations use small ones.
  package var stepBudget = StepBudget.standard
  /// Where this node listens, as others should dial it.
  public var listenAddress: String
  /// Addresses to try at the start; one that works is enough.
  public var seeds: [String]
  /// Wall-clock milliseconds at which this process started.
  public var bootMilliseconds: UInt64
  public var seed: UInt64
  public var tentativeEntriesMax = Limits.tentativeEntriesMax
  /// Entries of a void tail that one turn looks at.
  public var resubmittedPerTurnMax = Limits.resubmittedPerTurnMax
  /// Final batches of each origin that stay in memory, so that most requests need no disk.
  public var retainedBatchesMax = OriginLog.retainedBatchesDefault
  /// The entries in those batches. While the log is read at a start, as many may wait for the host.
  package var finalEntriesHeldMax = OriginLog.retainedEntriesDefault
  /// Durable promise limit of the last run, if there was one.
  public var clockCeiling = Stamp.zero
  /// The origin that may have signed batches which its log lacks: they left ahead of the disk, or are void.
  public var ahead: OriginIndex?
  /// Final frontier of the last run: recovered entries up to it are final at once.
  public var finalStamp = Stamp.zero
  /// The timestamp of the newest transfer that was final in the last run.
  package var finalTransfer = Stamp.zero
  /// The newest checkpoint of the last run, if there was one: the same log must lead to it again.
  public var checkpoint: Checkpoint?
  /// Snapshots on disk, oldest first.
  public var snapshots: [SnapshotInfo] = []
  /// Seconds between snapshots, measured by entry timestamps; 0 disables snapshots. All nodes MUST use the same value,
  /// or a majority will never hold the same snapshot.
  public var snapshotSeconds: UInt64 = 60
  /// A node that is no member and lacks more entries than this starts from a snapshot rather than fetch them.
  public var snapshotBehindEntries: UInt64 = 10_000_000
  /// The longest time for a pass of the scrubber over a book of ordinary size; 0 turns the scrubber off.
  public var scrubMicroseconds: UInt64 = 10_000_000
  /// The scrubber's budget, with which it passes over a small book more often: about 1 % of a core.
  package var scrubUnitsPerSecond = Self.scrubUnitsPerSecondDefault
  package static let scrubUnitsPerSecondDefault: UInt64 = 20_000
  /// The size of `RecentOutcomes`, a power of two: 4 MiB, for about 80,000 entries.
  package var outcomeWords = 1 << 19
  /// Findings of earlier runs. If one is open, the book must be proven before anything is served.
  public var findings = FindingLog()
  /// The host has found the journal of the last run missing, with any commits that only the journal had.
  package var isJournalMissing = false
  /// Authors that were proven to have signed two logs.
  public var equivocations: [Equivocation] = []
  /// How much of the books one step hashes or saves: 32,768 orders at one price, or about 2,500 levels.
  var bookUnitsPerSlice = Self.bookUnitsPerSliceDefault
  static let bookUnitsPerSliceDefault = 1 << 16
  package var revocations = Revocations()
  package var seam = Seam()

  public init(
    cluster: Hash256, records: ViewRecords, name: String, listenAddress: String, seeds: [String],
    bootMilliseconds: UInt64, seed: UInt64
  ) {
    self.cluster = cluster
    self.records = records
    self.name = name
    self.listenAddress = listenAddress
    self.seeds = seeds
    self.bootMilliseconds = bootMilliseconds
    self.seed = seed
  }
}

/// Keys under which a replica persists its own records.
public enum RecordKey {
  /// Eight bytes, little-endian: no promise above this timestamp was ever sent.
  public static let clockCeiling = ViewRecord.Key.ceiling.rawValue
  /// The newest checkpoint, `Checkpoint.write(to:)`. It is derived from the log again at a start.
  public static let checkpoint = "checkpoint"
  /// Eight bytes, little-endian: `ReplicaConfiguration.finalTransfer`.
  package static let finalTransfer = "final transfer"
  /// Eight bytes, little-endian: `DiskWrite.final`. Only a restore relies on it.
  package static let finalStamp = "final stamp"
  /// These say how far the stored log is final. They MUST be removed when it loses entries.
  package static let ofFinality = [checkpoint, finalTransfer, finalStamp]
  /// `FindingLog.bytes`.
  public static let findings = "findings"
  /// `FindingLog.detailsBytes`.
  public static let findingDetails = "finding details"
  public static let equivocations = "equivocations"
  /// `Revocations.bytes`.
  public static let revocations = "revoked"
  /// Four bytes, little-endian: `ReplicaConfiguration.ahead`. Empty if there is none.
  public static let ahead = "ahead"
}

extension ReplicaConfiguration {
  /// Takes the checkpoint from its record.
  /// - Throws: the record is none.
  public mutating func readCheckpoint(_ record: [UInt8]) throws(CodecError) {
    checkpoint = try record.withReader { (reader) throws(CodecError) in try Checkpoint(from: &reader, SHA256()) }
  }
}
