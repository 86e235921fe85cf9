#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// A node's status, for operators and dashboards. It is sent as JSON, so that fields can be added.
///
/// The fields are grouped into parts, but each can also be read directly from the status: `status.finalStamp`. The JSON
/// is not grouped into parts.
@dynamicMemberLookup
public struct NodeStatus: Codable, Equatable, Sendable {
  public var identity: Identity
  public var history: History
  public var cluster: Cluster
  public var condition: Condition

  /// The `health` of a node whose disk is full. It accepts no orders and sends nothing to other nodes, but still serves
  /// reads.
  public static let diskFull = "disk full"

  /// Whether it answers reads.
  package var serves: Bool { Self.serves(condition.health) }
  static func serves(_ health: String) -> Bool { ["sound", "suspect", diskFull].contains(health) }

  public init(
    name: String, nodeID: String, clusterID: String, origin: UInt32?, view: UInt64, entries: UInt64, orders: UInt64,
    fills: UInt64, applied: UInt64, tentative: UInt64, finalStamp: UInt64, lagMilliseconds: Int64, bookHash: String,
    tradesHash: String, vector: [UInt64], peers: [PeerStatus], uptimeSeconds: UInt64, version: String
  ) {
    identity = Identity(
      name: name, nodeID: nodeID, clusterID: clusterID, origin: origin, version: version, uptimeSeconds: uptimeSeconds)
    history = History(
      entries: entries, orders: orders, fills: fills, applied: applied, tentative: tentative, finalStamp: finalStamp,
      lagMilliseconds: lagMilliseconds, bookHash: bookHash, tradesHash: tradesHash, vector: vector)
    cluster = Cluster(view: view, peers: peers)
    condition = Condition()
  }

  public init(from decoder: any Decoder) throws {
    identity = try Identity(from: decoder)
    history = try History(from: decoder)
    cluster = try Cluster(from: decoder)
    condition = try Condition(from: decoder)
  }

  public func encode(to encoder: any Encoder) throws {
    try identity.encode(to: encoder)
    try history.encode(to: encoder)
    try cluster.encode(to: encoder)
    try condition.encode(to: encoder)
  }

  public subscript<Value>(dynamicMember path: WritableKeyPath<Identity, Value>) -> Value {
    get { identity[keyPath: path] }
    set { identity[keyPath: path] = newValue }
  }

  public subscript<Value>(dynamicMember path: WritableKeyPath<History, Value>) -> Value {
    get { history[keyPath: path] }
    set { history[keyPath: path] = newValue }
  }

  public subscript<Value>(dynamicMember path: WritableKeyPath<Cluster, Value>) -> Value {
    get { cluster[keyPath: path] }
    set { cluster[keyPath: path] = newValue }
  }

  public subscript<Value>(dynamicMember path: WritableKeyPath<Condition, Value>) -> Value {
    get { condition[keyPath: path] }
    set { condition[keyPath: path] = newValue }
  }
}

extension NodeStatus {
  /// The node's identity and capabilities.
  public struct Identity: Codable, Equatable, Sendable {
    public var name: String
    /// 64 hexadecimal digits.
    public var nodeID: String
    /// 64 hexadecimal digits.
    public var clusterID: String
    /// The node's index in the register of origins; nil if it is not a member.
    public var origin: UInt32?
    public var version: String
    public var uptimeSeconds: UInt64
    /// The cluster time from which the node assigns timestamps, in milliseconds since 1970.
    public var clockMilliseconds: UInt64 = 0
    /// How far cluster time is ahead of this node's own clock; negative if it is behind.
    public var clockLeadMilliseconds: Int64 = 0
    /// Whether the node is an observer, which only follows the logs.
    public var isObserver = false
    /// Whether the node is a writer, whose log is open.
    public var isWriter = false
    /// The time since the node started with the cluster secret and an empty log; nil if it never has.
    package var ageMilliseconds: UInt64?
    /// The ids of the clusters from which this one was restored.
    package var restoredFrom: [String]?
  }

  /// The entries that the node holds, and the state of its book.
  public struct History: Codable, Equatable, Sendable {
    /// Entries held, of all origins.
    public var entries: UInt64
    public var orders: UInt64
    public var fills: UInt64
    /// Entries applied to the book.
    public var applied: UInt64
    /// The number of entries that are not final yet.
    public var tentative: UInt64
    /// The timestamp up to which everything is final.
    public var finalStamp: UInt64
    /// Age of the oldest entry that is not final; 0 if all are.
    public var lagMilliseconds: Int64
    /// 64 hexadecimal digits.
    public var bookHash: String
    /// 64 hexadecimal digits.
    public var tradesHash: String
    /// For each origin, the highest contiguous sequence number held. Only the first `NodeStatus.listedOriginsMax`
    /// origins are listed.
    public var vector: [UInt64]
    /// The hash of the whole vector, as 64 hexadecimal digits; nil if `vector` is complete.
    public var vectorHash: String?
    /// Entries known to exist elsewhere and not held here.
    public var missing: UInt64 = 0
    /// Whether entries are held back because their timestamps are too far in the future.
    public var quarantined = false
    public var restingOrders: UInt64 = 0
    /// Set while a queued order can enter: the book will change without any client.
    package var hasQueuedOrders: Bool?
    /// Entries that were rolled back, to be applied again, since the node started.
    public var undone: UInt64 = 0
    /// Entries applied to the book since the node started, including those applied again after a rollback.
    public var applications: UInt64 = 0
    public var rollbacks: UInt64 = 0
    public var rollbackDepthMax: UInt64 = 0
    /// Final entries that are not in the history tables yet.
    public var auditLag: UInt64 = 0
    /// Bytes written to the journal since the node started.
    public var journalBytes: UInt64 = 0
    /// Journal commits that are not in the database tables yet.
    public var journalLag: UInt64 = 0
    /// Names the other program whose lock keeps the node from writing its history tables, and says what to do; nil if
    /// there is none.
    public var tablesLock: String?
    /// Bytes in SQLite's write-ahead log after the last commit.
    public var walBytes: UInt64 = 0
    /// A warning, with advice, that another program's long read makes the write-ahead log grow; nil if there is none.
    public var longReader: String?
    /// The number of the newest snapshot on disk; 0 if there is none.
    public var snapshotNumber: UInt64 = 0
    /// How many final entries that snapshot covers; 0 if there is none.
    public var snapshotEntries: UInt64 = 0
    /// The size of that snapshot, or the limit if a later one has exceeded it.
    package var snapshotBytes = 0
    /// For each origin, the sequence number up to which entries are no longer retained. It is no longer than `vector`.
    public var logBase: [UInt64] = []
    /// The total of entries that are no longer retained, over all origins; nil if `logBase` lists all origins.
    public var compactedEntries: UInt64?
    /// The node has every order and fill after this time, in milliseconds since 1970; 0 if it has the whole history.
    public var historySinceMilliseconds: UInt64?
    /// The node also holds history up to this earlier time, which only an export reads; nil if it holds none.
    public var historyGapMilliseconds: UInt64?
    /// The retention period, after which the node deletes history; nil if it keeps all history.
    public var keepMilliseconds: UInt64?
    /// Whether the node is missing history that it should retain, and is requesting it from the other members.
    public var wantsHistory: Bool?
    /// How many forgotten transfers the node's history lacks.
    package var missingTransfers: UInt64?
    /// When the newest backup from this node began, in milliseconds since 1970; 0 if there is none.
    public var lastBackupMilliseconds: UInt64 = 0
    /// The number of transfer ids in the ledger. The counts of the book are nil while the node rebuilds it.
    public var transfers: Int?
    /// The number of transfer ids at which the ledger refuses deposits.
    public var transfersMax = Limits.transfersMax
    /// The number of assets that instruments and deposits have referred to.
    public var assets: Int?
    /// The number of accounts with an active cancel-after.
    public var cancelAfters: Int?
    /// The number of instruments, including delisted ones.
    package var instrumentCount: Int?
    /// The number of accounts whose terms an admin has changed.
    package var accountsWithTerms: Int?
    /// The number of payout locks and reconciliations that the book has recorded.
    package var incidentRecords: Int?
    /// The number of client order ids that the book remembers, excluding older ids of open orders.
    public var clientOrderIDs: UInt64?
    /// The number of client order ids that the book has room for.
    public var clientOrderIDsMax: UInt64?
    /// How many seconds an id is currently remembered: 600, or less if the table was full.
    public var clientOrderIDSeconds: UInt64?
  }

  /// The cluster as the node sees it.
  public struct Cluster: Codable, Equatable, Sendable {
    public var view: UInt64
    /// The names of the view's members, including members that are down.
    public var members: [String] = []
    /// The members that accept orders, and for which finality waits.
    public var writers: [String] = []
    /// The members that have delayed finality for longer than `--drop-after`.
    public var holdingUp: [String] = []
    /// How many writers have been dropped since the node started, including writers that stopped cleanly.
    public var writersDropped: UInt64 = 0
    /// Members that stopped or resumed writing, oldest first; the newest 64.
    public var writerChanges: [WriterChange] = []
    /// The protocol version of the current view. In version 1, every member is a writer.
    public var rules: UInt8 = 0
    /// While the cluster's protocol version is older than this node's newest: the nodes that are not known to run the
    /// new binary.
    public var upgradeAwaits: [String]?
    /// How many origins the cluster has used, and how many it may use.
    public var origins = 0
    public var originsMax = Limits.originsMax
    /// The number of valid replicated keys. Nil unless the node is secure.
    package var keyCount: Int?
    /// The newest 64 former members that have neither left nor been expelled.
    /// A member that is down is not listed here, except by an observer: use `missingNodes` for that.
    public var dropped: [MissingNode] = []
    /// Whether a view change is in progress. Nothing becomes final until it ends.
    public var isWedged = false
    /// Whether too few members are reachable for anything new to become final.
    public var isFinalityStopped = false
    /// The members for which the node is waiting, such as `n3 (127.0.0.1:7003)`; nil if none is missing.
    public var awaited: String?
    /// The members that have lost their disks, if the remaining members are not a majority. Only a restore helps then.
    public var lostDisks: [String] = []
    /// Whether the cluster was restored or reverted to older data, and refuses withdrawals until `rialto funds
    /// reconcile` is run.
    public var awaitsReconciliation = false
    /// Set while a cluster that was reverted to older data awaits reconciliation. It says which entries are lost, and
    /// what to do.
    public var payoutLock: String?
    /// The bytes of each `Incident` that awaits its reconciliation.
    package var incidents: [[UInt8]]?
    /// The number of view changes since the node started.
    public var viewChanges: UInt64 = 0
    /// When the node entered the current view, in microseconds since 1970 by its own clock.
    public var viewEnteredAt: UInt64 = 0
    public var joinMutex = JoinMutexStatus()
    /// Changes of members and views, oldest first; the newest 96.
    public var events: [NodeEvent] = []
    /// The newest 64 pauses of 20 ms or more in which nothing became final although something was waiting; oldest
    /// first.
    public var pauses: [FinalityPause] = []
    public var peers: [PeerStatus]
    /// The names of the nodes from which an injected fault partitions this node.
    public var cutFrom: [String] = []
    /// Bytes sent to other members.
    public var bytesSent: UInt64 = 0
    public var messagesSent: UInt64 = 0
    /// The same counts by kind of frame.
    package var bytesByKind: [String: UInt64] = [:]
    package var framesByKind: [String: UInt64] = [:]
    /// Batches that were received more than once.
    public var duplicateBatches: UInt64 = 0
  }

  /// The node's health and performance.
  public struct Condition: Codable, Equatable, Sendable {
    /// Whether the node accepts orders.
    public var ready = false
    /// Why an order could not become final at this node. See also `notReadyReason`.
    public var obstacle: String?
    /// Why the node's answers may be out of date. `RialtoClient.staleness` asks for it alone.
    package var staleness: String?
    /// `sound`, `suspect`, `rebuilding`, `unreconciled`, or the value of `diskFull`. While it is `rebuilding` or
    /// `unreconciled`, the node serves only its status.
    public var health = "sound"
    /// How often a peer reported a different book hash for the same entries. Any value other than 0 is an error.
    public var bookMismatches: UInt64 = 0
    /// The progress of the scrubber's current pass, in thousandths.
    public var scrubPerMille = 0
    /// The scrubber's complete passes since the node started.
    public var scrubPasses: UInt64 = 0
    /// When the last pass ended, in milliseconds since 1970; 0 before the first.
    public var scrubEndedMilliseconds: UInt64 = 0
    /// How many of the retained findings are open.
    public var findingsOpen = 0
    /// How many findings there have been in total.
    public var findingsTotal: UInt64 = 0
    /// The text of the last finding. In a secure cluster, only an admin gets its details.
    public var lastFinding = ""
    public var fsyncP50Microseconds: UInt64 = 0
    public var fsyncP99Microseconds: UInt64 = 0
    /// How long the current fsync has lasted; 0 if none is running.
    public var syncMilliseconds: UInt64 = 0
    /// The turn with the most processor time since the node began to serve.
    package var longestTurn: NodeTurn?
    /// The turns of the last one to two minutes with the most processor time, and with the most wall time.
    package var recentLongestTurn: NodeTurn?
    package var recentSlowestTurn: NodeTurn?
    /// The snapshots that the node has dropped since it started, by cause.
    package var droppedSnapshots: [String: UInt64] = [:]
    /// A warning, with advice, that a snapshot should be on disk by now; nil if none is overdue.
    package var overdueSnapshot: String?
    /// A warning, with advice, that this member cannot store the account keys; nil if it can.
    package var keyFileFault: String?
    public var queues = QueueStatus()
    /// The node's latency histograms.
    public var latencies = NodeLatencies()
    /// The order updates that the node has sent before they were final, since it started.
    package var tentativeAnswers: UInt64 = 0
    /// For each of those that the node has corrected, the time until the correction.
    package var correctionDelays = DurationCounts()
    /// The number of connections and requests that the node has refused for a missing permission or an exceeded limit,
    /// by reason.
    public var refusals: [String: UInt64] = [:]
    /// Whether it authenticates its peers and clients.
    public var isSecure = false
    /// The members whose files still have a cluster secret that other members have deleted. Only an admin gets it.
    package var oldSecretHolders: [String]?
    /// Whether the node refuses a line of its own file, because a majority has deleted it. Only an admin gets it.
    package var hasRefusedSecret: Bool?
    /// Whether the node's file has more than one cluster secret, as during a rotation. Only an admin gets it.
    package var hasSeveralSecrets: Bool?
    /// The name and address of a node of another cluster that has just proved the secret. Only an admin gets it.
    package var otherCluster: String?
    /// A warning for operators if the node is not secure and other hosts can reach it.
    public var exposure: String?
    /// In a secure cluster, former members that are not expelled and so may rejoin. The newest 256.
    public var formerMembers: [FormerMember]?
  }
}

extension NodeStatus {
  /// How many of its `tentativeAnswers` the node has corrected.
  package var correctedAnswers: UInt64 { condition.correctionDelays.counts.reduce(0, &+) }
}

/// The duration and main work of one iteration of a node's event loop, between two polls of its sockets.
package struct NodeTurn: Codable, Equatable, Sendable {
  package var processorMicroseconds: UInt64
  package var wallMicroseconds: UInt64
  /// The kind of work that took the largest part.
  package var work: String
  /// When it ended, by the node's clock: microseconds since 1970.
  package var at: UInt64

  package init(processorMicroseconds: UInt64, wallMicroseconds: UInt64, work: String, at: UInt64) {
    (self.processorMicroseconds, self.wallMicroseconds) = (processorMicroseconds, wallMicroseconds)
    (self.work, self.at) = (work, at)
  }
}

/// A node that is no longer a member.
public struct FormerMember: Codable, Hashable, Sendable {
  public var name: String
  /// The first digits of its node id.
  public var id: String

  public init(name: String, id: String) { (self.name, self.id) = (name, id) }
}

/// The state of the join mutex, the lease that lets one node join at a time, as one member sees it.
public struct JoinMutexStatus: Codable, Equatable, Sendable {
  /// Node id, in 64 hexadecimal digits, of the node that holds this member's vote; nil if none does.
  public var holder: String?
  /// The holder's name; nil if there is no holder, or if the holder has never been a member.
  public var holderName: String?
  /// The node that last joined under the mutex; nil if none has.
  public var lastHolderName: String?
  public var heldMilliseconds: UInt64 = 0
  /// The number of leases that admitted a member since the cluster began, as recorded in every member's view. It equals
  /// the number of joins if every node joined with its own lease.
  public var grantsTotal: UInt64 = 0
  /// The number of leases that a majority has granted to this node since it started, by its own count of the votes.
  public var takenTotal: UInt64 = 0
  /// How many of those leases made this node a member.
  public var usedTotal: UInt64 = 0

  public init(
    holder: String? = nil, holderName: String? = nil, heldMilliseconds: UInt64 = 0, grantsTotal: UInt64 = 0,
    takenTotal: UInt64 = 0, usedTotal: UInt64 = 0
  ) {
    self.holder = holder
    self.holderName = holderName
    self.heldMilliseconds = heldMilliseconds
    self.grantsTotal = grantsTotal
    self.takenTotal = takenTotal
    self.usedTotal = usedTotal
  }
}

/// The lengths of a node's queues.
public struct QueueStatus: Codable, Equatable, Sendable {
  /// Entries that are held and not applied yet.
  public var unapplied: UInt64 = 0
  /// Effects that wait for a commit.
  public var uncommitted: UInt64 = 0
  /// Final entries that are not in the history tables yet.
  public var audit: UInt64 = 0
  /// Bytes queued for sending to all members.
  public var peerBytes: UInt64 = 0
  /// Bytes queued for sending to all clients.
  public var clientBytes: UInt64 = 0
  /// Reads that wait for something to become final.
  public var reads: UInt64 = 0

  public init() {}
}

/// A membership event that a node has observed, such as a suspected member or a new view.
public struct NodeEvent: Codable, Hashable, Sendable {
  public enum Kind: String, Codable, Sendable {
    /// A member has not answered, either directly or through other members.
    case suspected
    case heardAgain = "heard_again"
    /// This node has declared a member unreachable.
    case gaveUp = "gave_up"
    /// A view change has begun: heartbeats and acks have stopped until the next view.
    case wedged
    case entered
    /// The new view has a member that the previous view did not have.
    case added
    case removed
    /// This node has become a member.
    case joined
    /// This node is no longer a member.
    case sealed
  }
  public var kind: Kind
  /// The member that the event concerns.
  public var origin: UInt32?
  /// The name of that member; nil if there is none.
  public var member: String?
  /// The view that the node was in at the event, or entered with it.
  public var view: UInt64
  /// When the event happened, in microseconds since 1970 by the node's clock.
  public var at: UInt64

  public init(kind: Kind, origin: UInt32?, view: UInt64, at: UInt64) {
    self.kind = kind
    self.origin = origin
    self.view = view
    self.at = at
  }
}

extension KeyedDecodingContainer {
  private struct EventKind: Decodable { let kind: String }

  /// Leaves out the kinds of later versions. The synthesised decoder of `NodeStatus.Cluster` calls it.
  func decode(_: [NodeEvent].Type, forKey key: Key) throws -> [NodeEvent] {
    var (list, events) = (try nestedUnkeyedContainer(forKey: key), [NodeEvent]())
    while !list.isAtEnd {
      let event = try list.superDecoder()
      if NodeEvent.Kind(rawValue: try EventKind(from: event).kind) != nil { events.append(try NodeEvent(from: event)) }
    }
    return events
  }
}

/// Records that a member has stopped or resumed writing.
public struct WriterChange: Codable, Hashable, Sendable {
  public var member: String
  /// Whether the member is a writer from this view on.
  public var writes: Bool
  public var view: UInt64
  /// When the event happened, in microseconds since 1970 by the node's clock.
  public var at: UInt64

  public init(member: String, writes: Bool, view: UInt64, at: UInt64) {
    (self.member, self.writes, self.view, self.at) = (member, writes, view, at)
  }
}

/// A period in which nothing became final although something was waiting for finality.
public struct FinalityPause: Codable, Hashable, Sendable {
  /// When the pause began, in microseconds since 1970 by the node's clock.
  public var from: UInt64
  public var microseconds: UInt64

  public init(from: UInt64, microseconds: UInt64) {
    self.from = from
    self.microseconds = microseconds
  }
}

/// The state of a node's connection to another member.
public struct PeerStatus: Codable, Equatable, Sendable {
  public var origin: UInt32
  public var name: String
  /// `host:port`; empty if not known.
  public var address: String
  public var connected: Bool
  /// Bytes queued for sending to the peer.
  public var queuedBytes: UInt64
  /// The peer's public key in hexadecimal.
  public var publicKey: String?
  /// Whether the two nodes pass batches to each other.
  public var gossips = false

  public init(origin: UInt32, name: String, address: String, connected: Bool, queuedBytes: UInt64 = 0) {
    self.origin = origin
    self.name = name
    self.address = address
    self.connected = connected
    self.queuedBytes = queuedBytes
  }
}

extension QueryAnswer {
  /// The answer to a status query.
  /// - Returns: nil if the JSON is longer than `ClientLimits.jsonBytesMax`.
  package static func status(_ status: NodeStatus) -> QueryAnswer? { json(status).map { .status(json: $0) } }

  /// The answer to a query for peers.
  /// - Returns: nil if the JSON is longer than `ClientLimits.jsonBytesMax`.
  package static func peers(_ peers: [PeerStatus]) -> QueryAnswer? { json(peers).map { .peers(json: $0) } }

  /// The answer to a query for findings: the newest ones, as far as they fit.
  package static func findings(_ findings: [NodeFinding]) -> QueryAnswer? {
    for dropped in findings.indices {
      if let text = json(Array(findings[dropped...])) { return .findings(json: text) }
    }
    return json([NodeFinding]()).map { .findings(json: $0) }
  }

  private static func json(_ value: some Encodable) -> String? {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys]
    guard let data = try? encoder.encode(value), data.count <= ClientLimits.jsonBytesMax else { return nil }
    return String(decoding: data, as: UTF8.self)
  }

  /// Reads JSON that a node sent.
  static func parse<Value: Decodable>(_ json: String) throws(ClientError) -> Value {
    do {
      return try JSONDecoder().decode(Value.self, from: Data(json.utf8))
    } catch {
      throw .protocolViolation("the answer cannot be read: \(ErrorText.words(error))")
    }
  }
}
