import Primitives

/// A quorum certificate: signatures over the same bytes from more than half of a set of members.
public struct Certificate: Hashable, Sendable, ByteRecord {
  public struct Vote: Hashable, Sendable {
    public let member: OriginIndex
    public let signature: Signature
  }

  /// Ascending by member.
  public let votes: [Vote]

  init(votes: [Vote]) { self.votes = votes.sorted(on: \.member) }

  /// Whether as many as more than half of `electors` have signed `bytes`, each counted once.
  /// - Parameter tieBreaker: whose signature counts besides theirs.
  func isValid(
    _ bytes: [UInt8], electors: [OriginIndex], tieBreaker: OriginIndex?, register: Register,
    signatures: any Signatures
  ) -> Bool {
    var signers: [OriginIndex] = []
    for vote in votes
    where (electors.contains(vote.member) || vote.member == tieBreaker) && !signers.contains(vote.member) {
      guard let key = register[vote.member]?.publicKey, signatures.isValid(vote.signature, of: bytes, by: key) else {
        return false
      }
      signers.append(vote.member)
    }
    return signers.count > electors.count / 2
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    votes = try field.list(\.votes, "certificate", max: Limits.membersMax)
    try field.require(zip(votes, votes.dropFirst()).allSatisfy { $0.member < $1.member }, "certificate")
  }
}

extension Certificate.Vote: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(member: field.viewOrigin(\.member), signature: field(\.signature))
  }
}

extension [Certificate.Vote] {
  func contains(_ member: OriginIndex) -> Bool { contains { $0.member == member } }
}

/// A decided view with its proof: the signed votes of more than half of the previous view's members.
///
/// ```
/// value, electors count varint, origin varint…, ballot round varint, rank varint, certificate
/// ```
public struct Decision: Hashable, Sendable {
  public let value: ViewValue
  /// Members of the view before, ascending; none for view 0, which nobody decided.
  public let electors: [OriginIndex]
  public let ballot: Ballot
  public let certificate: Certificate

  public var number: UInt64 { value.number }

  /// The bytes that an ACCEPTED signs.
  ///
  /// `"rialto.accepted.1" ‖ cluster id ‖ view u64 ‖ round u64 ‖ rank u32 ‖ elector count u32 ‖ electors u32… ‖
  /// value hash`
  static func voteBytes(
    cluster: Hash256, view: UInt64, ballot: Ballot, electors: [OriginIndex], valueHash: Hash256
  ) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.accepted.1", cluster: cluster, reserving: 160)
    writer.writeFixed(view)
    writer.writeFixed(ballot.round)
    writer.writeFixed(ballot.rank)
    writer.writeFixed(UInt32(electors.count))
    for elector in electors { writer.writeFixed(elector.value) }
    writer.write(valueHash)
    return writer.bytes
  }

  /// Whether the proof holds for one who is in the view `known`.
  ///
  /// A node that has missed views cannot know the electors. Their own signatures name them then, with keys that agree
  /// with the register as far as it is known.
  package func isValid(
    after known: ViewValue, cluster: Hash256, signatures: any Signatures
  ) -> Bool {
    guard value.canFollow(known), let last = electors.last, last.int < value.origins.count else {
      return false
    }
    guard number > known.number + 1 || electors == known.members.map(\.origin) else { return false }
    let bytes = Self.voteBytes(
      cluster: cluster, view: number - 1, ballot: ballot, electors: electors, valueHash: value.hash)
    return certificate.isValid(
      bytes, electors: electors, tieBreaker: tieBreaker(after: known), register: value.register, signatures: signatures)
  }
}

extension Decision: ByteRecord {
  /// View 0, which follows from the member list.
  public init(genesis: Genesis, rules: Rules = .assumed) {
    self.init(
      value: ViewValue(genesis: genesis, rules: rules), electors: [], ballot: .none, certificate: Certificate(votes: [])
    )
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      value: field(\.value), electors: field.list(\.electors, "electors", max: Limits.membersMax),
      ballot: field(\.ballot), certificate: field(\.certificate))
    try field.require(zip(electors, electors.dropFirst()).allSatisfy(<), "electors")
    try field.require(electors.allSatisfy { $0.int < ViewLimits.admissionsMax }, "electors")
  }
}

public struct PromiseRecord: Equatable, Sendable {
  public let view: UInt64
  public let ballot: Ballot
}

public struct AcceptedRecord: Equatable, Sendable {
  public let view: UInt64
  public let ballot: Ballot
  public let value: ViewValue
}

/// One durable record of the view-change protocol. The newest record for each key is the valid one.
///
/// Records of a past view are ignored, not deleted.
///
/// Source: `docs/internals/views.md`, "State".
public indirect enum ViewRecord: Equatable, Sendable {
  case store(StoreToken)
  /// The member that this node is, as long as its store has this token.
  case identity(ViewMember)
  /// The origin that this node has asked or offered to be replaced as, and the token of the member that is to take its
  /// place.
  case successor(ViewMember)
  case view(Decision)
  case promise(PromiseRecord)
  case accepted(AcceptedRecord)
  /// The clock ceiling of a newly admitted origin: all its timestamps are above this one. A higher ceiling that is
  /// already on disk is kept.
  case ceiling(Stamp)
  /// The last round in which this node asked for the join mutex.
  case leaseRound(UInt64)
  /// The void entries of this node's own logs that are not resubmitted yet.
  case resubmission(ResubmissionRecord)

  public enum Key: String, CaseIterable, Sendable {
    case store, identity, view, promise, accepted, resubmission, successor
    case ceiling = "clock_ceiling"
    case leaseRound = "lease_round"
  }

  public var key: Key {
    switch self {
    case .store: .store
    case .identity: .identity
    case .successor: .successor
    case .view: .view
    case .promise: .promise
    case .accepted: .accepted
    case .ceiling: .ceiling
    case .leaseRound: .leaseRound
    case .resubmission: .resubmission
    }
  }

  /// Canonical bytes; the ceiling's are those that a replica's own record has.
  public var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 64)
    switch self {
    case .store(let token): writer.writeFields(token)
    case .identity(let member), .successor(let member): writer.writeFields(member)
    case .view(let decision): writer.writeFields(decision)
    case .promise(let promise): writer.writeFields(promise.view, promise.ballot)
    case .accepted(let accepted): writer.writeFields(accepted.view, accepted.ballot, accepted.value)
    case .ceiling(let stamp): writer.writeFixed(stamp.value)
    case .leaseRound(let round): writer.writeFields(round)
    case .resubmission(let resubmission): writer.writeFields(resubmission.tails)
    }
    return writer.bytes
  }

  public init(key: Key, stored: [UInt8]) throws(CodecError) {
    self = try stored.decode { (reader) throws(CodecError) in
      switch key {
      case .store: .store(try reader.readField())
      case .identity: .identity(try reader.readField())
      case .successor: .successor(try reader.readField())
      case .view: .view(try reader.readField())
      case .promise: try .promise(PromiseRecord(view: reader.readViewNumber(), ballot: reader.readField()))
      case .accepted:
        try .accepted(
          AcceptedRecord(view: reader.readViewNumber(), ballot: reader.readField(), value: reader.readField()))
      case .ceiling: .ceiling(Stamp(try reader.readFixed("clock ceiling")))
      case .leaseRound: .leaseRound(try reader.readVarint("lease round", max: ViewLimits.numberMax))
      case .resubmission:
        .resubmission(ResubmissionRecord(tails: try reader.readList("void tails", max: Limits.voidTailsMax)))
      }
    }
  }
}

public struct ViewRecords: Equatable, Sendable {
  public var store: StoreToken
  public var identity: ViewMember?
  private var successor: ViewMember?
  /// The newest view that this node has entered, as a member or as an observer.
  public var view: Decision
  public var promise: PromiseRecord?
  public var accepted: AcceptedRecord?
  public var leaseRound: UInt64 = 0
  /// The entries of this store's sealed logs that must be resubmitted.
  public var resubmission = ResubmissionRecord()

  /// A new store. It is a member of view 0 if the member list names its token.
  public init(store: StoreToken, genesis: Decision, publicKey: PublicKey) {
    self.store = store
    view = genesis
    identity = genesis.value.member(publicKey: publicKey, token: store)
  }

  /// Puts in what was read from disk, in any order.
  public mutating func restore(_ record: ViewRecord) {
    switch record {
    case .store(let token): store = token
    case .identity(let identity): self.identity = identity
    case .successor(let successor): self.successor = successor
    case .view(let decision): view = decision
    case .promise(let promise): self.promise = promise
    case .accepted(let accepted): self.accepted = accepted
    case .ceiling: break
    case .leaseRound(let round): leaseRound = round
    case .resubmission(let resubmission): self.resubmission = resubmission
    }
  }

  /// Under which the member that this store is has asked to be replaced; nil if it has not.
  var successorToken: StoreToken? {
    successor.flatMap { identity == ViewMember(origin: $0.origin, token: store) ? $0.token : nil }
  }

  /// The member of a view that this store is, or is to become.
  func member(of value: ViewValue, publicKey: PublicKey) -> ViewMember? {
    successorToken.flatMap { value.member(publicKey: publicKey, token: $0) }
      ?? value.member(publicKey: publicKey, token: store)
  }

  /// The member that this node is in its view; nil for an observer, and with another disk than it joined with.
  func origin(publicKey: PublicKey) -> OriginIndex? {
    guard let identity, identity.token == store, store != .none, view.value.members.contains(identity),
      view.value.register[identity.origin]?.publicKey == publicKey
    else { return nil }
    return identity.origin
  }
}

/// The durable progress of resubmitting void entries, which this node wrote past the ends of its sealed logs.
///
/// ```
/// tails count varint, each: origin varint, first varint, last varint, next varint; first ≤ next ≤ last
/// ```
///
/// The tails are listed in the order of resubmission. If a node is sealed again before it has finished, the newest tail
/// comes first, because its commands precede the commands that remain in the older tail.
///
/// Source: `docs/internals/views.md`, "State" and rule 22.
public struct ResubmissionRecord: Equatable, Sendable {
  /// The void entries at the end of one sealed log.
  public struct Tail: Equatable, Sendable {
    public let origin: OriginIndex
    public let first: UInt64
    public let last: UInt64
    /// The first that has not been looked at yet.
    public var next: UInt64
    public init(origin: OriginIndex, first: UInt64, last: UInt64, next: UInt64) {
      precondition(first > 0 && first <= next && next <= last)
      self.origin = origin
      self.first = first
      self.last = last
      self.next = next
    }
  }

  public var tails: [Tail]

  public init(tails: [Tail] = []) { self.tails = tails }
}

extension ResubmissionRecord.Tail: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    origin = try field.viewOrigin(\.origin)
    (first, last, next) = try (field(\.first), field(\.last), field(\.next))
    try field.require(first > 0 && first <= next && next <= last, "void tail")
  }
}
