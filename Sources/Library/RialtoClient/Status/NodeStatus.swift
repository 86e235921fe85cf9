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

  /// `health` of a node that takes no orders and says nothing to other nodes; reads continue.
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
    /// Place in the register of origins; nil for a node that is no member.
    public var origin: UInt32?
    public var version: String
    public var uptimeSeconds: UInt64
    /// The time that it stamps orders with, milliseconds since 1970; nil from a node that does not tell it.
    public var clockMilliseconds: UInt64?
    /// By how much the cluster's time is ahead of this node's own clock; below zero if it is behind.
    public var clockLeadMilliseconds: Int64?
    /// Whether it only follows the others; nil from a node that does not tell it.
    public var isObserver: Bool?
    /// Whether its log is open; nil from an earlier version, where every member is a writer.
    public var isWriter: Bool?
    /// Whether it knows `SubscribeRequest.Content.ownRejections`; nil from a node that has never heard of it.
    public var tellsRejections: Bool?
    /// Whether the node answers `HistoryQuestion`s, and subscriptions to `accountOrders` and `tape`.
    public var tellsAccounts: Bool?
  }

  /// The entries that the node holds, and the state of its book.
  public struct History: Codable, Equatable, Sendable {
    /// Entries held, of all origins.
    public var entries: UInt64
    public var orders: UInt64
    public var fills: UInt64
    /// Entries applied to the book.
    public var applied: UInt64
    /// Entries above the final key.
    public var tentative: UInt64
    /// Stamp up to which everything is final.
    public var finalStamp: UInt64
    /// Age of the oldest entry that is not final; 0 if all are.
    public var lagMilliseconds: Int64
    /// 64 hexadecimal digits.
    public var bookHash: String
    /// 64 hexadecimal digits.
    public var tradesHash: String
    /// By origin, the highest contiguous sequence held; of the first `NodeStatus.listedOriginsMax` origins only.
    public var vector: [UInt64]
    /// Hash of the whole vector, in 64 hexadecimal digits; nil if `vector` is the whole.
    public var vectorHash: String?
    /// Entries known to exist elsewhere and not held here.
    public var missing: UInt64 = 0
    /// Entries wait because their stamps are too far ahead.
    public var quarantined = false
    public var restingOrders: UInt64 = 0
    /// Set while a queued order can enter: the book will change without any client.
    package var hasQueuedOrders: Bool?
    /// Entries that were rolled back, to be applied again, since the node started.
    public var undone: UInt64 = 0
    /// Entries applied to the book, again or not, since the node started.
    public var applications: UInt64 = 0
    public var rollbacks: UInt64 = 0
    public var rollbackDepthMax: UInt64 = 0
    /// Final entries that are not in the audit tables yet.
    public var auditLag: UInt64 = 0
    /// Bytes written to the journal since the node started, and commits that the tables lack; nil from a node without.
    public var journalBytes: UInt64?
    public var journalLag: UInt64?
    /// Which other program keeps the node from writing its tables, and what to do; nil if none does.
    public var tablesLock: String?
    /// Bytes in SQLite's write-ahead log after the last commit; nil from a node that does not tell them.
    public var walBytes: UInt64?
    /// A warning that another program's read makes that log grow, with advice; nil if none does.
    public var longReader: String?
    /// The newest snapshot on disk, and how many final entries it stands for; 0 while there is none.
    public var snapshotNumber: UInt64 = 0
    public var snapshotEntries: UInt64 = 0
    /// By origin, up to which sequence entries are not kept any more; no longer than `vector`.
    public var logBase: [UInt64] = []
    /// The sum of these over all origins; nil if `logBase` covers all.
    public var compactedEntries: UInt64?
    /// The node has every order and fill after this time, in milliseconds since 1970; 0 if it has all. Nil from an
    /// earlier version.
    public var historySinceMilliseconds: UInt64?
    /// The node also holds history up to this earlier time, which only an export reads; nil if it holds none.
    public var historyGapMilliseconds: UInt64?
    /// The age at which the node drops history; nil if it keeps all.
    public var keepMilliseconds: UInt64?
    /// Whether it lacks history that it wants, and asks the other members for it.
    public var wantsHistory: Bool?
    /// When the newest backup from this node began, in milliseconds since 1970; 0 if there is none. Nil from an earlier
    /// version.
    public var lastBackupMilliseconds: UInt64?
    /// How many transfer ids the ledger holds, and at how many it refuses deposits. Nil from a node that keeps no
    /// money, as are the next three.
    public var transfers: Int?
    public var transfersMax: Int?
    /// How many assets instruments and deposits have named.
    public var assets: Int?
    /// How many accounts have a cancel-after running.
    public var cancelAfters: Int?
    /// How many client order ids the book remembers, apart from older ones of open orders, and how many it has room
    /// for. Nil from an earlier version, as is the next.
    public var clientOrderIDs: UInt64?
    public var clientOrderIDsMax: UInt64?
    /// How long an id is remembered now: 600, or less if there was no room.
    public var clientOrderIDSeconds: UInt64?
  }

  /// The cluster as the node sees it.
  public struct Cluster: Codable, Equatable, Sendable {
    public var view: UInt64
    /// Names of the view's members, also of those that are down.
    public var members: [String] = []
    /// The members that take orders, and that finality waits for. Nil from an earlier version, as are the next seven.
    public var writers: [String]?
    /// The members that finality has waited for longer than `--drop-after`.
    public var holdingUp: [String]?
    /// How many writers the views since the node's start have dropped, orderly stops included.
    public var writersDropped: UInt64?
    /// Members that stopped or resumed writing, oldest first; the newest 64.
    public var writerChanges: [WriterChange]?
    /// The version of the rules that the view names. Under 1, every member is a writer.
    public var rules: UInt8?
    /// While the rules are older than this node's: the nodes that are not known to have the new program.
    public var upgradeAwaits: [String]?
    /// How many origins the cluster has used, and how many it may use.
    public var origins: Int?
    public var originsMax: Int?
    /// Former members that have neither left nor been expelled; the newest 64. Nil from a node that forgets them. A
    /// member that is down is not among them, except at an observer: read `missingNodes`.
    public var dropped: [MissingNode]?
    /// Between two views: nothing becomes final meanwhile.
    public var isWedged = false
    /// Too few members are heard, and nothing new becomes final.
    public var isFinalityStopped = false
    /// The members that it is waiting for, such as `n3 (127.0.0.1:7003)`; nil if nobody is missing.
    public var awaited: String?
    /// The members whose disks are gone, if the others are too few for a majority. Only a restore helps then.
    public var lostDisks: [String]?
    /// The cluster was restored or set back, and refuses withdrawals until `rialto funds reconcile`.
    public var awaitsReconciliation: Bool?
    /// Set while a set-back awaits its reconciliation: which entries are lost, and what to do.
    public var payoutLock: String?
    /// The bytes of each `Incident` that awaits its reconciliation. Nil from an earlier version.
    package var incidents: [[UInt8]]?
    /// Since the node started.
    public var viewChanges: UInt64 = 0
    /// When the view was entered, by this node's clock: microseconds since 1970.
    public var viewEnteredAt: UInt64 = 0
    public var joinMutex = JoinMutexStatus()
    /// Changes of members and views, oldest first; the newest 96.
    public var events: [NodeEvent] = []
    /// Times of 20 ms and more in which something waited and nothing became final, oldest first; the newest 64.
    public var pauses: [FinalityPause] = []
    public var peers: [PeerStatus]
    /// Names of the nodes from which an injected fault cuts this one off.
    public var cutFrom: [String] = []
    /// To members.
    public var bytesSent: UInt64 = 0
    public var messagesSent: UInt64 = 0
    /// The same by the kind of frame. Earlier versions do not tell them.
    package var bytesByKind: [String: UInt64]?
    package var framesByKind: [String: UInt64]?
    /// Batches that came again.
    public var duplicateBatches: UInt64 = 0
  }

  /// The node's health and performance.
  public struct Condition: Codable, Equatable, Sendable {
    /// Takes orders.
    public var ready = false
    /// Why an order could not become final there. Earlier versions do not tell it: read `notReadyReason`.
    public var obstacle: String?
    /// Why its answers may be out of date. Earlier versions do not tell it: ask `RialtoClient.staleness`.
    package var staleness: String?
    /// `sound`, `suspect`, `rebuilding` or `unreconciled`; in the latter two it serves nothing but this. Or `diskFull`.
    public var health = "sound"
    /// Digests with the same entries and another book; anything but 0 is an error.
    public var bookMismatches: UInt64 = 0
    /// Progress of the scrubber's current pass, in thousandths; whole passes since the node started; and when the last
    /// one ended, in milliseconds since 1970, 0 before the first.
    public var scrubPerMille = 0
    public var scrubPasses: UInt64 = 0
    public var scrubEndedMilliseconds: UInt64 = 0
    /// Findings: how many of those it keeps are open, how many there have been, and the text of the last one.
    public var findingsOpen = 0
    public var findingsTotal: UInt64 = 0
    public var lastFinding = ""
    public var fsyncP50Microseconds: UInt64 = 0
    public var fsyncP99Microseconds: UInt64 = 0
    /// How long the current sync has lasted; 0 if none is running, nil from an earlier version.
    public var syncMilliseconds: UInt64?
    /// The turn with the most processor time since the node began to serve. Nil from an earlier version.
    package var longestTurn: NodeTurn?
    /// The turns of the last one to two minutes with the most processor time, and with the most wall time.
    package var recentLongestTurn: NodeTurn?
    package var recentSlowestTurn: NodeTurn?
    public var queues = QueueStatus()
    /// Nil from a node that does not measure them.
    public var latencies: NodeLatencies?
    /// Connections and requests that it has refused for a missing permission or an exceeded limit, by reason.
    public var refusals: [String: UInt64]?
    /// Whether it authenticates its peers and clients; nil from an earlier version.
    public var isSecure: Bool?
    /// A warning for people, if other hosts reach a node that is not secure.
    public var exposure: String?
    /// In a secure cluster, former members that are not expelled and so may rejoin. The newest 256.
    public var formerMembers: [FormerMember]?
  }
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
  /// Its name; nil also for one that has never been a member.
  public var holderName: String?
  /// The node that last joined under the mutex; nil if none has, and from an earlier version.
  public var lastHolderName: String?
  public var heldMilliseconds: UInt64 = 0
  /// Leases that made somebody a member, since the cluster began, as all members have them in their views: as many as
  /// there were joins, if every node joined with its own lease.
  public var grantsTotal: UInt64 = 0
  /// Leases that a majority has granted to this node since it started, as it has counted their votes.
  public var takenTotal: UInt64 = 0
  /// How many of these made it a member.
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
  /// Final entries that are not in the audit tables yet.
  public var audit: UInt64 = 0
  /// Bytes that the network has not taken yet, to all members.
  public var peerBytes: UInt64 = 0
  /// The same, to all clients.
  public var clientBytes: UInt64 = 0
  /// Reads that wait for something to become final.
  public var reads: UInt64 = 0

  public init() {}
}

/// A membership event that a node has observed, such as a suspected member or a new view.
public struct NodeEvent: Codable, Hashable, Sendable {
  public enum Kind: String, Codable, Sendable {
    /// A member did not answer, nor through others.
    case suspected
    case heardAgain = "heard_again"
    /// A member is to be sealed, as far as this node is concerned.
    case gaveUp = "gave_up"
    /// Beats and acks have stopped until the next view.
    case wedged
    case entered
    /// The view that was entered has a member that the one before had not.
    case added
    case removed
    /// This node is a member from here on.
    case joined
    /// This node is none any more.
    case sealed
  }
  public var kind: Kind
  /// The member that it concerns.
  public var origin: UInt32?
  /// The name of that member; nil also from a node that does not tell it.
  public var member: String?
  /// In which view the node was, or was then.
  public var view: UInt64
  /// By the node's clock, microseconds since 1970.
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

/// Records that a member has stopped or resumed writing. It is not a `NodeEvent`, because older clients reject unknown
/// kinds of event.
public struct WriterChange: Codable, Hashable, Sendable {
  public var member: String
  /// Whether it is a writer from this view on.
  public var writes: Bool
  public var view: UInt64
  /// By the node's clock, microseconds since 1970.
  public var at: UInt64

  public init(member: String, writes: Bool, view: UInt64, at: UInt64) {
    (self.member, self.writes, self.view, self.at) = (member, writes, view, at)
  }
}

/// A period in which nothing became final although something was waiting for finality.
public struct FinalityPause: Codable, Hashable, Sendable {
  /// By the node's clock, microseconds since 1970.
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
  /// Nil until measured.
  public var roundTripMicroseconds: UInt64?
  /// Bytes that wait to be sent to it.
  public var queuedBytes: UInt64
  /// Its public key in hexadecimal; nil from an earlier version.
  public var publicKey: String?
  /// Whether the two nodes pass batches to each other; nil from an earlier version.
  public var gossips: Bool?

  public init(
    origin: UInt32, name: String, address: String, connected: Bool, roundTripMicroseconds: UInt64? = nil,
    queuedBytes: UInt64 = 0
  ) {
    self.origin = origin
    self.name = name
    self.address = address
    self.connected = connected
    self.roundTripMicroseconds = roundTripMicroseconds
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
