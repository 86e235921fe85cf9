import Primitives

/// The sequence number of a disk commit that `ViewChange` requests. It counts from 1 at each start of the node; 0
/// stands for the state that was on disk at the start.
public typealias PersistNumber = UInt64

public enum ViewInput: Sendable {
  case message(SignedViewMessage)
  /// A decision that a peer has sent, with the archive that it lacked: see `ArchiveFetch`.
  indirect case decision(Decision)
  /// Every commit up to this one is on disk.
  case durable(PersistNumber)
  /// A member wants the next view to differ; what was wished is forgotten when the next view is entered.
  case propose(MembershipRequest)
  /// A member that was to be removed is heard again: forget that wish.
  case heardAgain(OriginIndex)
  /// The answer to `.wedged`, read after heartbeats and acks have stopped; may be given again while wedged.
  case facts(ViewFacts)
  /// The answer to `.needsEntries`: each entry up to that value's base is durable here, and the checkpoint agrees.
  case holdsBase(valueHash: Hash256)
  /// A heartbeat, or another message that names its sender's view, was received.
  case heardView(from: ViewPeer, view: UInt64, isBeat: Bool)
  /// Become a member, under this token of the own store: a new one if an origin of this store was sealed.
  case join(name: String, token: StoreToken)
  /// Propose a view in which a new origin of this node has the place of the member that it is. The token is taken
  /// unless that member has asked before.
  case renew(token: StoreToken)
  /// Make a token durable for the origin that is to replace this member, unless there is one: see `successorToken`.
  case chooseSuccessor(token: StoreToken)
  /// This node's disk has lost what it had: stop acting as a member; the store has a new token.
  case diskLost(token: StoreToken)
  /// At least every 10 ms.
  case tick
}

/// An action that `ViewChange` returns. The caller must carry out the actions in order.
public enum ViewEffect: Equatable, Sendable {
  /// Make these durable in one commit, then give `.durable`. Commits become durable in order.
  case persist(PersistNumber, [ViewRecord])
  /// MUST NOT be sent before that commit is durable.
  case send(to: ViewPeer, SignedViewMessage, afterPersist: PersistNumber)
  /// Send no more heartbeats or acks in this view, and count no own entry as acked; then supply `.facts`.
  case wedged(view: UInt64)
  /// Heartbeats and acks may be sent again, in the view that was just entered.
  case unwedged(view: UInt64)
  /// Fetch what is missing up to the base of this value, make it durable, compare the checkpoint, then give
  /// `.holdsBase`. A later request does not replace an earlier one of another value.
  indirect case needsEntries(ViewValue, valueHash: Hash256)
  /// A later view was decided; it is entered when its base is held.
  indirect case decided(Decision)
  /// The commit in which a view is entered: it also has to void what sealed origins wrote past their base.
  indirect case entering(Decision, PersistNumber)
  /// The commit is durable. `me` is nil for an observer.
  case entered(View, me: OriginIndex?)
  /// This node is not a member any more: no orders, heartbeats, acks or votes from here on.
  indirect case sealed(OriginIndex, Decision)
  /// The join mutex is held under this ballot.
  case leaseTaken(LeaseBallot)
}

/// The state machine that takes a node from one view to the next, and by which nodes join and leave.
///
/// The members of a view decide its successor by single-decree Paxos. The type takes inputs and returns effects; it has
/// no clock, disk or network.
///
/// ```
/// PREPARE(v, b)      → stop heartbeats and acks; persist the promise; send PROMISE with what is held and promised
/// ACCEPT(v, b, x)    → fetch the logs up to the base of x; persist the promise and x; send a signed ACCEPTED
/// majority ACCEPTED  → DECIDED with the signatures; every node that has it forwards it to nodes that are behind
/// DECIDED            → fetch the logs up to the base; persist the view; start heartbeats and acks in v + 1
/// ```
/// A member that has persisted a promise is *wedged*: it sends no heartbeats or acks, even after a restart. A member
/// that stays wedged for 200 ms starts its own ballot.
///
/// Source: `docs/internals/views.md`; Lamport, "Paxos Made Simple", 2001. `Tests/Models/Spin` checks these rules.
public struct ViewChange: Sendable {
  /// Never set. See `MatchingEngine.passedByAddress`.
  private let passedByAddress: (any Sendable)? = nil

  public struct Configuration: Sendable {
    public var cluster: Hash256
    public var seed: UInt64
    /// This store has never promised anything: no vote of it for a joiner can be out.
    public var isFirstStart = false
    /// Values with later rules are ignored, as an older program cannot read them.
    public var rulesMax = Rules.newest
    package var seam = Seam()
    public init(cluster: Hash256, seed: UInt64) {
      self.cluster = cluster
      self.seed = seed
    }
  }

  let configuration: Configuration
  let signatures: any Signatures
  /// As they will be on disk once all commits asked for are durable.
  var records: ViewRecords
  /// The member that this node is in `view`.
  public internal(set) var me: OriginIndex?
  /// The view that was entered last; durable.
  public internal(set) var view: View
  /// Votes on the next view besides its members.
  public internal(set) var tieBreaker: OriginIndex?
  var generator: SeededGenerator
  private var hasStarted = false
  /// Logical time of the input at hand, and what it has led to so far.
  var now: UInt64 = 0
  var effects: [ViewEffect] = []

  var commits = CommitQueue()
  var wedge = Wedge()
  var acceptor = Acceptor()
  var proposer = Proposer()
  /// How many electors the caller can hear now, including this node.
  ///
  /// Without a majority no ballot is begun: it would decide nothing, and wedge those few that it reaches.
  public var electorsHeard = Int.max
  /// False while it is not known that this member's disk has all that it ever acked: it neither votes nor proposes.
  public var mayVote = true
  /// A ceiling above this comes from a clock that has run away.
  public var believedCeiling = Stamp(.max)
  /// Offers made in this view. A proposal takes as many as it needs to keep a majority of writers.
  public var offers: [WriterOffer] = []
  /// Writers that are proven to have signed two batches for one place. Nothing beyond the fork of such a log can become
  /// final, and no ballot of its author is promised.
  public var forked: [OriginIndex] = []

  /// The newest decision that is not entered yet.
  var target: Decision?
  var entering: (persist: PersistNumber, decision: Decision, identity: OriginIndex?)?
  var newcomers = NewcomerWatch()

  var mutex: JoinMutex
  var joiner: Joiner?

  /// - Parameter records: what the disk holds, after a start or a restart.
  public init(configuration: Configuration, signatures: any Signatures, records: ViewRecords) {
    self.configuration = configuration
    self.signatures = signatures
    self.records = records
    view = records.view.value.view
    tieBreaker = records.view.value.tieBreaker
    let key = signatures.publicKey
    me = configuration.seam(.identity, records.origin(publicKey: key), with: (records.view.value, key))
    generator = SeededGenerator(seed: configuration.seed)
    mutex = JoinMutex(nowMicroseconds: 0, hasRestarted: false)
    wedge.isActive = votingRight != nil && promised != nil
  }

  /// Takes one input; appends what must happen, in order.
  /// - Parameter now: logical time that never decreases from one step to the next.
  public mutating func step(_ input: ViewInput, nowMicroseconds now: UInt64, _ effects: inout [ViewEffect]) {
    self.now = now
    if !hasStarted { start() }
    mutex = seam(.joinMutex, mutex)
    switch input {
    case .message(let signed): receive(signed)
    case .decision(let decision): receive(decision)
    case .durable(let persist):
      commits.complete(through: persist)
      finishEntering()
    case .propose(let change): propose(change, fence: nil)
    case .heardAgain(let member): proposer.wish.removals.removeAll { $0 == member }
    case .facts(let facts):
      if isWedged, votingRight != nil {
        acceptor.facts = facts
        answerPrepare()
      }
    case .holdsBase(let hash): noteHeldBase(hash)
    case .heardView(let peer, let number, let isBeat): heardView(peer, number, isBeat: isBeat)
    case .join(let name, let token): join(name: name, token: token)
    case .renew(let token): renew(token: token)
    case .chooseSuccessor(let token): chooseSuccessor(token)
    case .diskLost(let token):
      stopActingAsMember()
      entering?.identity = nil
      persist([.store(token)])
    case .tick: tick()
    }
    while let me, let message = commits.takeOwnMessage() { dispatch(message, from: .origin(me)) }
    effects += self.effects
    self.effects.removeAll(keepingCapacity: true)
  }

  private mutating func start() {
    hasStarted = true
    mutex = JoinMutex(nowMicroseconds: now, hasRestarted: !configuration.isFirstStart)
    if let promise = promised { proposer.roundSeen = promise.round }
    if isWedged {
      wedge.begin(nowMicroseconds: now)
      effects.append(.wedged(view: view.number))
      rearmWedge()
    }
  }

  private mutating func tick() {
    if isProposing {
      resend()
      let isOverdue = wedge.isOverdue(nowMicroseconds: now)
      wedge.isActive = seam(.wedge, wedge.isActive, with: isOverdue)
      if seam(.takeover, isOverdue) { endWedge() }
      removeSilentNewcomers()
    } else if me == nil {
      tickJoiner()
    }
  }

  // MARK: Reading

  /// The value of the view that was entered last.
  public var value: ViewValue { records.view.value }
  public var register: Register { value.register }
  /// Whether heartbeats and acks have stopped until the next view.
  public var isWedged: Bool { wedge.isActive }
  /// Whether a later view is decided that this node has not entered.
  public var isBehind: Bool { target != nil || entering != nil }
  public var newestKnown: Decision { target ?? entering?.decision ?? records.view }
  public var knownView: UInt64 { isBehind ? newestKnown.number : records.view.number }
  /// Whether some member has not been heard to send a heartbeat yet.
  public var watchesNewcomers: Bool { !newcomers.isEmpty }

  /// The token of the origin that is to replace this member, once it is on disk.
  public var successorToken: StoreToken? { commits.isDurable(commits.last) ? records.successorToken : nil }

  /// Under which token to ask for membership: the store's own, unless it was admitted under that before.
  public func joinToken(orElse fresh: StoreToken) -> StoreToken {
    if let joiner { return joiner.token }
    let isUsed = records.store == .none || records.identity?.token == records.store
    return isUsed ? fresh : records.store
  }

  /// The lease that this member's vote backs now.
  public func leaseHolder(nowMicroseconds now: UInt64) -> LeaseBallot? { mutex.holder(nowMicroseconds: now) }
  /// For how long, in microseconds.
  public func leaseHeldMicroseconds(nowMicroseconds now: UInt64) -> UInt64 {
    mutex.heldMicroseconds(nowMicroseconds: now)
  }

  // MARK: Parts of it

  var seam: Seam { configuration.seam }

  /// Whether a proposed value is a valid successor of the current view.
  func canBeNext(_ next: ViewValue) -> Bool {
    next.number == view.number + 1 && next.rules <= configuration.rulesMax && seam(.successor, next.canFollow(value))
  }

  /// The member of a view that this node is, or is about to become.
  func ownMember(in value: ViewValue) -> ViewMember? {
    seam(.admission, records.member(of: value, publicKey: signatures.publicKey), with: (value, signatures.publicKey))
  }

  var promised: Ballot? { records.promise?.view == view.number ? records.promise?.ballot : nil }

  var accepted: AcceptedRecord? { records.accepted?.view == view.number ? records.accepted : nil }

  /// Whether a ballot has any prospect.
  public var hearsMajority: Bool { electorsHeard >= view.majority }

  /// Whether this node may propose: as a member of its view.
  var isProposing: Bool { me != nil && entering == nil && mayVote }

  func rank(of member: OriginIndex) -> UInt32? {
    view.members.firstIndex(of: member).map { UInt32($0) }
  }

  mutating func persist(_ changes: [ViewRecord]) {
    // A view's record counts once it is durable, see `finishEntering`.
    for change in changes where change.key != .view && change.key != .identity { records.restore(change) }
    effects.append(.persist(commits.next(), changes))
  }

  /// - Parameter sender: the member that this node is, or its key, unless it speaks as somebody else.
  mutating func send(
    _ message: ViewMessage, to peer: ViewPeer, as sender: ViewPeer? = nil, after persist: PersistNumber = 0
  ) {
    send(message, toAll: [peer], as: sender, after: persist)
  }

  /// Signs the message once for all receivers.
  mutating func send(
    _ message: ViewMessage, toAll peers: [ViewPeer], as sender: ViewPeer? = nil, after persist: PersistNumber = 0
  ) {
    let persist = seam(.sendAfter, persist, with: message)
    let own = me.map(ViewPeer.origin)
    let others = peers.filter { $0 != own }
    if others.count < peers.count { commits.holdOwnMessage(message, after: persist) }
    guard !others.isEmpty else { return }
    let signed = SignedViewMessage(
      sender: sender ?? own ?? .node(signatures.publicKey), message, cluster: configuration.cluster,
      signatures: signatures)
    for peer in others { effects.append(.send(to: peer, signed, afterPersist: persist)) }
  }

  /// Forgets all that belongs to one view.
  mutating func leaveView() {
    wedge.leaveView()
    acceptor = Acceptor()
    proposer = Proposer()
    offers.removeAll()
    commits.forgetOwnMessages()
  }

  mutating func stopActingAsMember() {
    leaveView()
    me = nil
    newcomers = NewcomerWatch()
  }

  /// Starts the wait for the end of a wedge again: something has happened.
  mutating func rearmWedge() {
    guard let me, let rank = rank(of: me), isWedged else { return }
    wedge.rearm(rank: rank, nowMicroseconds: now, &generator)
  }
}
