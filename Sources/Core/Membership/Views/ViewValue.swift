import EventLog
import Primitives

/// All limits of the view-change protocol. Times are in units of the logical clock that is passed to `step`.
public enum ViewLimits {
  /// Origins that one cluster may ever admit: as many as an order id can name.
  public static let admissionsMax = Limits.originsMax
  /// The same under the first rules, where a value lists all of them and has to fit in a frame.
  public static let firstAdmissionsMax = 4_096
  /// Checkpoints that a promise reports, newest first.
  public static let checkpointsMax = 16
  public static let forksMax = 16
  /// Numbers of views and ballots.
  public static let numberMax = UInt64(Limits.viewsMax)

  /// A member that has been wedged this long starts a ballot of its own.
  public static let wedgeMicroseconds: UInt64 = 200_000
  /// Longer, half as long as changes took of late, but at most this.
  public static let wedgeMicrosecondsMax: UInt64 = 2_000_000
  /// Later by this for each rank (the first `ranksStaggeredMax` of them), and by a random part of `wedgeJitter…`.
  public static let wedgeMicrosecondsPerRank: UInt64 = 15_000
  public static let ranksStaggeredMax: UInt64 = 16
  public static let wedgeJitterMicroseconds: UInt64 = 60_000
  /// Each ballot of a member that decided nothing doubles its next wait, at most this often: a flush may take long.
  public static let wedgeDoublingsMax: UInt64 = 4
  /// A proposer that has a majority's promises, but not of those who would be members then, waits this long for more.
  public static let promiseMicroseconds: UInt64 = 120_000
  /// The tie-breaker's vote stands in for a member's that has not come after this.
  public static let tieBreakerMicroseconds: UInt64 = 100_000
  /// Messages of a ballot that were not answered are sent again after this.
  public static let resendMicroseconds: UInt64 = 40_000

  /// How long a joiner holds the mutex; one that dies with it costs the next no more.
  public static let leaseMicroseconds: UInt64 = 2_000_000
  /// A holder stops using its lease this long before it ends.
  public static let leaseMarginMicroseconds: UInt64 = 100_000
  /// A joiner that has no majority after this gives back what it was granted.
  public static let leaseRequestMicroseconds: UInt64 = 200_000
  /// Until then, members that have not answered are asked again after this, each time.
  public static let leaseResendMicroseconds: UInt64 = 80_000
  /// Longer from one attempt to the next, as answers may be slow: at most this, which leaves time to use the lease.
  public static let leaseRequestMicrosecondsMax: UInt64 = 1_200_000
  /// And waits this long, and a random part of as long again, before it asks again; the latter doubles from one attempt
  /// to the next, at most this often.
  public static let leaseBackoffMicroseconds: UInt64 = 60_000
  public static let leaseBackoffDoublingsMax: UInt64 = 3
  /// A joiner that knows the remaining time of the vote leases retries at most this long after they expire.
  public static let leaseReturnMicroseconds: UInt64 = 100_000
  /// A joiner repeats its request, to the next sponsor, after this.
  public static let joinResendMicroseconds: UInt64 = 250_000
  /// A new member that has not beaten after this is proposed for sealing.
  public static let firstBeatMicroseconds: UInt64 = 500_000
  /// Twice as long for each time that the same node was admitted and never wrote anything, at most so often.
  public static let firstBeatDoublingsMax: UInt64 = 4
}

/// 64 random bits that are written once, when a data store is created. They distinguish a node's current disk from a
/// disk that it has lost.
///
/// Source: `docs/internals/views.md`, rule 15.
public struct StoreToken: Hashable, Sendable, CustomStringConvertible, ByteRecord {
  public let value: UInt64
  public init(_ value: UInt64) { self.value = value }
  /// Not known; no disk's own.
  public static let none = StoreToken(0)
  /// The value of the record `identity` while its disk requests to rejoin under this token. It still identifies that
  /// disk uniquely, and a restart does not mistake the token for an admitted one.
  var unadmitted: StoreToken { StoreToken(~value) }
  public var description: String { String(value, radix: 16) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    value = try field.fixed(\.value, "store token")
  }
}

/// A Paxos ballot number, which orders the attempts to decide a view's successor.
///
/// No two members share a ballot, and no member uses a ballot twice.
public struct Ballot: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let round: UInt64
  /// The proposing member's place in the view that is changed.
  public let rank: UInt32
  /// Below every ballot.
  static let none = Ballot(round: 0, rank: 0)
  public var description: String { "\(round).\(rank)" }
  public static func < (left: Ballot, right: Ballot) -> Bool {
    left.round == right.round ? left.rank < right.rank : left.round < right.round
  }
}

/// A member, with the token of the disk under which it was admitted.
public struct ViewMember: Hashable, Sendable, ByteRecord {
  public let origin: OriginIndex
  public let token: StoreToken
  public init(origin: OriginIndex, token: StoreToken) {
    self.origin = origin
    self.token = token
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(origin: field.viewOrigin(\.origin), token: field(\.token))
  }
}

/// A node's request to become a member, under a new origin.
public struct Admission: Equatable, Sendable {
  public let publicKey: PublicKey
  /// At most `Limits.nameBytesMax` bytes.
  public let name: String
  public let token: StoreToken
  /// Round of the lease under which it asks; 0 for a member that renews its term.
  public internal(set) var leaseRound: UInt64 = 0
}

public struct CheckpointReport: Hashable, Sendable, ByteRecord {
  public let number: UInt64
  public let hash: Hash256
  public init(number: UInt64, hash: Hash256) {
    self.number = number
    self.hash = hash
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(number: field(\.number), hash: field(\.hash))
  }
}

/// What one member holds of a forked log: a log whose author provably signed two batches for one sequence number.
public struct ForkReport: Hashable, Sendable, ByteRecord {
  public let origin: OriginIndex
  /// Where the log forks: its end before that.
  public let before: Head
  /// Chain hash of the first batch after it that is on disk here; nil if there is none, zero if it is not kept.
  public let branch: Hash256?
  /// It is final here, or something after it.
  public let isFinal: Bool
  public init(origin: OriginIndex, before: Head, branch: Hash256?, isFinal: Bool) {
    self.origin = origin
    self.before = before
    self.branch = branch
    self.isFinal = isFinal
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    origin = try field.viewOrigin(\.origin)
    before = try field { ViewHead($0.before) }.head
    let flags = try field.flags("fork flags", known: 3) { ($0.branch == nil ? 0 : 1) | ($0.isFinal ? 2 : 0) }
    branch = try field.optional(\.branch, if: flags & 1 != 0)
    isFinal = flags & 2 != 0
  }
}

/// A member's state, as reported in a PROMISE. It must be read after the member has stopped sending heartbeats and
/// acks.
public struct ViewFacts: Hashable, Sendable, ByteRecord {
  /// For each of the view's `listedOrigins`, how far its log is durable, contiguous and not beyond a truncation point.
  /// Trailing elements may be missing.
  public var acks: [Head]
  /// Durable. No heartbeat that was sent has a later timestamp.
  public var ceiling: Stamp
  /// Newest first, at most `ViewLimits.checkpointsMax`.
  public var checkpoints: [CheckpointReport]
  /// One for each log that is proven to fork, at most `ViewLimits.forksMax`.
  public var forks: [ForkReport]
  public init(acks: [Head], ceiling: Stamp, checkpoints: [CheckpointReport] = [], forks: [ForkReport] = []) {
    self.acks = acks
    self.ceiling = ceiling
    self.checkpoints = checkpoints
    self.forks = forks
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    acks = try field.list({ $0.acks.map(ViewHead.init(_:)) }, "acks", max: ViewLimits.admissionsMax).map(\.head)
    ceiling = try field(\.ceiling)
    checkpoints = try field.list(\.checkpoints, "checkpoints", max: ViewLimits.checkpointsMax)
    forks = try field.list(\.forks, "forks", max: ViewLimits.forksMax)
  }
}

/// The value that a view change decides: the new view, and the state from which that view starts.
///
/// It contains every earlier decision that still matters (all origins and all truncation points), so a node may skip
/// views.
///
/// Source: `docs/internals/views.md`.
public struct ViewValue: Hashable, Sendable {
  public let number: UInt64
  /// Ascending, at least one.
  public let members: [ViewMember]
  /// The members whose logs are open, ascending. They are a majority of the members, and under the first rules all.
  public let writers: [OriginIndex]
  public let rules: Rules
  @Indirect var table: OriginTable
  /// Every origin that was ever admitted, by place.
  public var origins: PagedList<RegisteredOrigin> { table.register.origins }
  /// For each origin, the head that every member must hold before it sends acks or heartbeats in this view. The log of
  /// a non-member ends there permanently; that of a non-writing member ends there for now.
  public var base: PagedList<Head> { table.base }
  /// The origins that become writers in this view use only timestamps above this one.
  public let floor: Stamp
  public let checkpoint: CheckpointReport?

  /// A value without an archive.
  package init(
    number: UInt64, members: [ViewMember], origins: some Collection<RegisteredOrigin>, base: some Collection<Head>,
    floor: Stamp, checkpoint: CheckpointReport?, writers: [OriginIndex]? = nil, rules: Rules = .first
  ) {
    precondition(base.count == origins.count, "a view has a base of every origin")
    self.init(
      number: number, members: members, table: OriginTable(origins: origins, base: base), floor: floor,
      checkpoint: checkpoint, writers: writers, rules: rules)
  }

  init(
    number: UInt64, members: [ViewMember], table: OriginTable, floor: Stamp, checkpoint: CheckpointReport?,
    writers: [OriginIndex]?, rules: Rules
  ) {
    precondition(!members.isEmpty, "a view has members")
    self.number = number
    self.members = members
    self.writers = writers ?? members.map(\.origin)
    self.rules = rules
    var table = table
    table.prefer(members)
    _table = Indirect(wrappedValue: table)
    self.floor = floor
    self.checkpoint = checkpoint
  }

  /// View 0.
  public init(genesis: Genesis, rules: Rules = .assumed) {
    self.init(
      number: 0,
      members: genesis.members.enumerated().map { ViewMember(origin: OriginIndex(UInt32($0)), token: $1.token) },
      origins: genesis.register.origins,
      base: Array(repeating: Head(sequence: 0, hash: .zero), count: genesis.members.count), floor: .zero,
      checkpoint: nil, rules: rules)
  }

  public var view: View { View(number: number, members: members.map(\.origin), writers: writers, rules: rules) }
  public var register: Register { table.register }

  public func contains(_ origin: OriginIndex) -> Bool { members.contains { $0.origin == origin } }

  public func isWriter(_ origin: OriginIndex) -> Bool { writers.contains(origin) }

  /// Whether an origin's log has ended for ever.
  public func isSealed(_ origin: OriginIndex) -> Bool { origin.int < base.count && !contains(origin) }

  /// How many origins the cluster may have under these rules.
  public var originsMax: Int { rules == .first ? ViewLimits.firstAdmissionsMax : ViewLimits.admissionsMax }

  var hasOriginsLeft: Bool { origins.count < originsMax }

  /// Whether a node can join without exceeding `Limits.membersMax`. A member's new origin takes that member's place.
  package func hasRoom(for key: PublicKey) -> Bool {
    members.count < Limits.membersMax || members.contains { origins[$0.origin.int].publicKey == key }
  }

  /// How many members view 0 had.
  public var founders: Int { origins.prefix { $0.origin.incarnation == 0 }.count }

  /// Where an origin's log ends in this view; nil for a writer, and for one that this view does not know.
  public func truncationPoint(of origin: OriginIndex) -> UInt64? {
    origin.int < base.count && !isWriter(origin) ? base[origin.int].sequence : nil
  }

  /// Leases of the join mutex under which somebody was admitted: as many as there were joins, if nobody ever joined
  /// without one or shared one.
  public var leasesUsed: Int {
    let leases = origins.filter { $0.leaseRound > 0 }
      .map { LeaseBallot(round: $0.leaseRound, node: $0.origin.node) }.sorted()
    return leases.indices.count { $0 == 0 || leases[$0] != leases[$0 - 1] }
  }

  /// The member that this node is: by key, and by the token of its disk.
  func member(publicKey: PublicKey, token: StoreToken) -> ViewMember? {
    members.first {
      origins[$0.origin.int].publicKey == publicKey && $0.token == token && token != .none
    }
  }

  /// The member that already has a name, if a node with a different key requests that name.
  ///
  /// People and commands identify members by name. A node that had the name before keeps it, whatever data it has lost.
  public func namesake(of name: String, key: PublicKey) -> OriginIndex? {
    let other = members.map(\.origin).first { origins[$0.int].name == name && origins[$0.int].publicKey != key }
    return other == nil || origins.contains { $0.publicKey == key && $0.name == name } ? nil : other
  }

  /// Whether this may follow `earlier`, at once or later: it keeps all that was decided.
  func canFollow(_ earlier: ViewValue) -> Bool {
    // Nobody has decided the rules of view 0.
    guard number > earlier.number, floor >= earlier.floor, rules >= earlier.rules || earlier.number == 0,
      isWhole, origins.count >= earlier.origins.count, table.extendsArchive(of: earlier.table),
      (checkpoint?.number ?? 0) >= (earlier.checkpoint?.number ?? 0)
    else { return false }
    for origin in earlier.listedOrigins {
      let index = origin.int
      if origins[index] != earlier.origins[index] || base[index].sequence < earlier.base[index].sequence {
        return false
      }
      if earlier.isSealed(origin), contains(origin) { return false }
      // A closed log grows only after a view has opened it.
      let isFixed = earlier.isSealed(origin) || !earlier.isWriter(origin) && number == earlier.number + 1
      if isFixed, base[index] != earlier.base[index] { return false }
    }
    // Incarnations ascend.
    return origins[earlier.origins.count...].first.map { UInt64($0.origin.incarnation) > earlier.number } ?? true
  }
}

extension Ballot: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    round = try field.viewNumber(\.round, "ballot round")
    rank = try field.varint(\.rank, "ballot rank", in: 0...UInt32(Limits.membersMax - 1))
  }
}
