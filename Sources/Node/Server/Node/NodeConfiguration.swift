import Glibc
import Gossip
import Logging
import Membership
import Replica
import Resources
import RialtoClient

/// The settings with which a node starts.
public struct NodeConfiguration: Sendable {
  public static let version = "0.8.0"

  public var genesis: Genesis
  /// The name under which it joins, if it is not in the member list.
  public var name: String
  /// The fallback if another member has that name; nil for none.
  public var otherName: String?
  /// False for a node that only follows.
  public var wantsMembership = true
  /// Whether clients may inject faults.
  public var isDemo = false
  /// Lets in only members, invited nodes and clients with a key, and only over TLS.
  public var isSecure = false
  /// The keys of accounts; nil without a key file. With one, clients on other hosts need a key.
  public var keys: [AccountKey]?
  /// Clients that prove it may do everything, and so nodes that prove it may join.
  package var clusterSecret: ClusterSecret?
  /// Its invitation, if it is not in the member list.
  package var invitation: AcceptedInvitation?
  public var key: Ed25519
  public var dataDirectory: String
  /// On all addresses of its host. Port 0 lets the system pick one.
  public var listen: Address
  /// The address for peers to dial, if connections do not show it. Port 0 stands for the port that it listens on.
  public var advertise: Address?
  /// Any one address of the cluster is enough. A name is looked up each time it is dialled.
  public var peers: [Address]
  public var gossip = GossipConfiguration()
  /// When writers are dropped, and silent members removed.
  public var writers = WriterConfiguration()
  /// While orders keep coming, the least time from one of this node's batches to the next.
  public var gatherMicroseconds: UInt64 = 0
  /// The newest rules that this node follows. Tests lower it to stand in for the previous release.
  var rulesMax = Rules.newest
  /// Peers must support the protocol version of the previous release. Tests of a protocol upgrade lower it.
  var peerRulesMin = Rules.version7
  /// Seconds from one snapshot to the next, the same on all nodes; 0 makes none.
  public var snapshotSeconds: UInt64 = 60
  /// As `ReplicaConfiguration.scrubMicroseconds`.
  public var scrubMicroseconds: UInt64 = 10_000_000
  /// A joining node that lacks more entries than this starts from a snapshot.
  public var snapshotBehindEntries: UInt64 = 10_000_000
  /// Entries of each origin that are kept below the older of two snapshots; nil keeps all.
  public var retainedEntries: UInt64?
  /// The age at which batches and rows are dropped; nil keeps all. At least twice `snapshotSeconds`.
  public var keepMilliseconds: UInt64?
  /// Whether the node fetches the history that it lacks. Tests turn it off to see a node that lacks some.
  var fetchesHistory = true
  /// How many final entries may wait in memory for the history tables. Further entries are derived from the log later.
  public var historyBacklogMax = ControlGroup.own.fit(400_000, unitBytes: 512, parts: 8)
  /// How near the process is to its memory limit; nil without one.
  package var memoryUse: @Sendable () -> MemoryUse? = { nil }
  /// Takes the bytes that the node may need at any moment, which `memoryUse` then counts as used.
  package var reserveMemory: @Sendable (Int) -> Void = { _ in }
  /// Gets the node's outline when it has changed, on the event loop; must not block.
  package var onOutline: (@Sendable (NodeOutline) -> Void)?
  /// Gets a line for the user if the node waits for other members to start. Nil logs it as a notice.
  package var onWaitAtStart: (@Sendable (String) -> Void)?
  /// Whether it keeps its `AddressFile` up to date.
  package var remembersAddresses = false
  /// Whether a full disk stops the node. Otherwise it keeps answering reads.
  package var stopsIfDiskIsFull = false
  /// A reader may keep this much in SQLite's write-ahead log before the node warns of it.
  var walHeldBytesMax: UInt64 = 8 << 20
  /// Whether the journal gets its length at the first start: commits take half the time.
  public var reservesJournal = true
  /// This node's clock, in milliseconds since 1970. It may jump or go back, so nothing durable may depend on it.
  public var wallClock: @Sendable () -> UInt64 = NodeConfiguration.systemMilliseconds
  public var seed: UInt64
  public var logger: Logger
  /// The step of joining at which it kills itself, for experiments.
  public var diesAt: DeathPoint?

  public init(
    genesis: Genesis, name: String, key: Ed25519, dataDirectory: String, listen: Address, peers: [Address] = [],
    seed: UInt64, logger: Logger
  ) {
    self.genesis = genesis
    self.name = name
    self.key = key
    self.dataDirectory = dataDirectory
    self.listen = listen
    self.peers = peers
    self.seed = seed
    self.logger = logger
  }

  /// Whether this node has the cluster's account keys.
  var sharesKeys: Bool { isSecure && wantsMembership }

  /// The credential for this node's own requests; nil if the cluster needs none.
  func credential(expecting peer: PublicKey? = nil) -> Credential? {
    isSecure || keys != nil ? Credential(node: key, cluster: genesis.clusterID, expected: peer) : nil
  }

  /// The time of day by the system's clock.
  public static func systemMilliseconds() -> UInt64 { systemMicroseconds() / 1_000 }

  static func systemMicroseconds() -> UInt64 {
    var wall = timespec()
    clock_gettime(CLOCK_REALTIME, &wall)
    return UInt64(max(0, wall.tv_sec)) * 1_000_000 + UInt64(wall.tv_nsec) / 1_000
  }
}

/// A step of joining at which a node can be configured to crash, for fault injection.
public enum DeathPoint: String, Sendable, CaseIterable {
  /// It has just taken the join mutex.
  case lease
  /// It is a member under a lease of its own, as it has just learnt, and has said nothing yet.
  case decided
}
