import Gossip
import Membership
import Primitives

/// Counts the leases of the join mutex that a majority has granted to this node since it started.
public struct LeaseCounts: Equatable, Sendable {
  public var taken: UInt64 = 0
  /// Under which it became a member. The others ran out, or ended with their view.
  public var used: UInt64 = 0
}

/// A replica's membership state, other than the state of `ViewChange` itself.
struct MembershipState: Sendable {
  /// Under which this node joins.
  var name: String
  /// Since when another member has that name.
  var namesakeSince: UInt64?
  /// Commits of the replica that the view change waits for.
  var commits: [(persist: PersistNumber, commit: CommitNumber)] = []
  private var durable: PersistNumber = 0
  /// Values whose base is not here yet.
  var bases: [(value: ViewValue, hash: Hash256)] = []
  /// Whether everything up to the base of the current view is on disk here. The disk may have lost some of it since the
  /// view was entered. The node then reports nothing and finalises nothing until the data is back.
  var holdsBase = true
  /// This node has just become a member, and its book lacks entries on which its view rests.
  var isApplyingBase = false
  /// Members that the `SilenceWatch` has declared unreachable, and since when.
  var silent: [(member: OriginIndex, sinceMicroseconds: UInt64)] = []
  /// Origins that have left or were expelled, as the host says.
  var departed: Set<OriginIndex> = []
  var nextProposalMicroseconds: UInt64 = 0
  var hasNoticedNoOrigins = false
  var hasNoticedFullCluster = false
  private(set) var isLeaving = false
  var leaveDeadlineMicroseconds: UInt64?
  /// Some node has said in which view it is.
  var hasHeard = false
  /// As whom this node was sealed, until it has entered a view without that origin.
  var former: OriginIndex?
  var viewChanges: UInt64 = 0
  private(set) var leases = LeaseCounts()
  /// Rounds of the leases that it has taken since it was a member last.
  private var untriedLeases: [UInt64] = []
  /// Older ones cannot make it a member any more.
  private static let untriedLeasesMax = 64

  init(name: String) { self.name = name }

  mutating func leave() { isLeaving = true }

  mutating func stay() {
    isLeaving = false
    leaveDeadlineMicroseconds = nil
  }

  mutating func tookLease(round: UInt64) {
    leases.taken += 1
    if untriedLeases.count == Self.untriedLeasesMax { untriedLeases.removeFirst() }
    untriedLeases.append(round)
  }

  /// This node has become a member.
  /// - Parameter round: of the lease under which it was proposed, as the register has it.
  mutating func joined(round: UInt64) {
    if untriedLeases.contains(round) { leases.used += 1 }
    untriedLeases.removeAll()
  }

  /// The commit after which something may be sent; 0 if it may be at once.
  func commit(of persist: PersistNumber) -> CommitNumber {
    persist <= durable ? 0 : commits.first { $0.persist >= persist }?.commit ?? 0
  }

  /// - Returns: the newest commit of the view change that is durable now, if it was not before.
  mutating func becameDurable(_ commit: CommitNumber) -> PersistNumber? {
    guard let newest = commits.last(where: { $0.commit <= commit })?.persist else { return nil }
    commits.removeAll { $0.commit <= commit }
    durable = max(durable, newest)
    return newest
  }
}

/// The unreachable voters for which this node is waiting, and how many of them it needs.
public struct AwaitedNodes: Equatable, Sendable {
  /// Nodes with a vote on the next view that are not heard: `n3 (127.0.0.1:7003)`, or the name alone.
  public var nodes: [String]
  /// How many of them would do.
  public var needed: Int
}

extension AwaitedNodes: CustomStringConvertible {
  public var description: String {
    let list = nodes.joined(separator: ", ")
    if needed >= nodes.count { return list }
    return needed == 1 ? "one of \(list)" : "\(needed) of \(list)"
  }
}

/// Failure detection, joining and leaving.
extension Replica {
  /// Members propose to give somebody up one after the other: the first one's proposal mostly is enough.
  static let proposalStaggerMicroseconds: UInt64 = 20_000
  static let proposalPauseMicroseconds: UInt64 = 400_000
  static let viewNotePauseMicroseconds: UInt64 = 50_000
  /// A joiner that lacks more than this fetches first.
  static let joinMissingMax: UInt64 = 20_000
  /// A node that was heard within this counts as present for a vote.
  static let hearingMicroseconds: UInt64 = 1_500_000
  /// How long a leaving member waits for its own entries to become final.
  static let leavePatienceMicroseconds: UInt64 = 1_000_000

  mutating func tickMembership() {
    let micros = now.monotonicMicroseconds
    let mayJoin = mayUseName()
    var actions: [WatchAction] = []
    gossip.tickWatch(nowMicroseconds: micros, &actions)
    carryOut(actions)
    views.electorsHeard =
      gossip.membersHeard(inLast: Self.hearingMicroseconds, nowMicroseconds: micros) + guestVotersHeard(micros)
    tickForks()
    endLostDataIfCaughtUp()
    for index in 0..<gossip.peerCount { announceVersion(to: PeerIndex(index)) }
    watchVersions(micros)
    checkAcks()
    change(.tick)
    defer { finishHandOver(micros) }
    guard let me else {
      // A node that was removed before it could leave may have orders that nobody else has. It joins again, sends them,
      // and then leaves.
      if membership.isLeaving, membership.former == nil, own.resubmitter.isDone {
        effects.append(.left)
      } else if mayJoin {
        askToJoin()
      }
      return
    }
    if membership.isLeaving, view.members.count == 1 { effects.append(.left) }
    membership.silent.removeAll { !view.contains($0.member) }
    if view.rules == .first {
      proposeUpgradeFromFirstRules(me, micros)
    } else {
      proposeWriters(me, micros)
      offerToWrite(me, micros)
    }
    renewTerm()
  }

  /// Whether a node with a vote is this one, or linked and heard lately.
  func isHeard(_ elector: OriginIndex, _ clocks: LogicalTime) -> Bool {
    guard let registered = register[elector], registered.publicKey != signatures.publicKey else { return true }
    guard let peer = peers.peer(with: registered.publicKey) else { return false }
    return gossip.isHeard(peer, inLast: Self.hearingMicroseconds, nowMicroseconds: clocks.monotonicMicroseconds)
  }

  /// Nodes heard that have a vote on the next view without being members: the tie-breaker, or one that lost its disk.
  private func guestVotersHeard(_ micros: UInt64) -> Int {
    if views.isGuestVoter { return 1 }
    func isHeard(_ origin: OriginIndex) -> Bool {
      guard let peer = peer(of: origin) else { return false }
      // A member's own voice is counted as such.
      return peers.speaker(of: peer) != origin
        && gossip.isHeard(peer, inLast: Self.hearingMicroseconds, nowMicroseconds: micros)
    }
    if let tieBreaker = views.tieBreaker { return isHeard(tieBreaker) ? 1 : 0 }
    return view.members.count == 2 && view.members.contains { $0 != me && isHeard($0) } ? 1 : 0
  }

  // MARK: Failure detection

  mutating func receive(_ message: DetectorMessage, from peer: PeerIndex) {
    guard let me, let speaker = peers.speaker(of: peer) else { return }
    var actions: [WatchAction] = []
    gossip.watch.receive(message, from: speaker, me: me, nowMicroseconds: now.monotonicMicroseconds, &actions)
    carryOut(actions)
  }

  private mutating func carryOut(_ actions: [WatchAction]) {
    for action in actions {
      switch action {
      case .send(let member, let message):
        if let peer = peer(of: member) { send(.detector(message), to: peer) }
      case .suspected(let member): notify(.suspected(member))
      case .heardAgain(let member):
        membership.silent.removeAll { $0.member == member }
        change(.heardAgain(member))
        notify(.heardAgain(member))
      case .gaveUp(let member, let evidence):
        notify(.gaveUp(member, evidence))
        membership.silent.append((member, now.monotonicMicroseconds))
      }
    }
  }

  /// Whether every command that this member has taken is final. Then it loses nothing if the others remove it.
  public var areOwnCommandsFinal: Bool {
    guard let me, own.open.isEmpty, own.sealed.isEmpty, own.resubmitter.isDone else { return false }
    let final = orderedLog[me].final
    return orderedLog[me].batches.allSatisfy { $0.lastSequence <= final || $0.entries.attestations == $0.entries.count }
  }

  mutating func isReadyToLeave(_ me: OriginIndex, _ micros: UInt64) -> Bool {
    let deadline = membership.leaveDeadlineMicroseconds ?? micros + Self.leavePatienceMicroseconds
    membership.leaveDeadlineMicroseconds = deadline
    return orderedLog[me].final == orderedLog[me].held.sequence && own.open.isEmpty && own.resubmitter.isDone
      || micros >= deadline
  }

  // MARK: Joining

  /// A node that is no member asks to become one, once it holds nearly everything.
  private mutating func askToJoin() {
    guard configuration.wantsMembership, !views.isBehind, !snapshots.isNeeded,
      gossip.connectedMembers > 0, membership.hasHeard
    else { return }
    guard missingEntries <= Self.joinMissingMax, standby.stoppingSinceMicroseconds == nil else { return }
    guard hasOriginsLeft else { return noticeNoOrigins() }
    guard !isClusterFull else { return noticeFullCluster() }
    // A store that was admitted once never is again: what it held then may be in nobody's memory but its own.
    let token = views.joinToken(orElse: StoreToken(generator.next() | 1))
    change(.join(name: membership.name, token: token))
  }

  /// Whether this node is no member, and its view has no room for another one.
  package var isClusterFull: Bool { me == nil && !views.value.hasRoom(for: signatures.publicKey) }

  /// Says so once, when a majority has confirmed that the view is the newest.
  private mutating func noticeFullCluster() {
    guard !membership.hasNoticedFullCluster, gossip.majorityHeardMicroseconds(now: now.monotonicMicroseconds) != nil
    else { return }
    membership.hasNoticedFullCluster = true
    notify(.clusterFull)
  }

  // MARK: Views of others

  /// A peer has said in which view it is.
  mutating func noteView(_ number: UInt64, of peer: PeerIndex, isBeat: Bool) {
    membership.hasHeard = true
    let isSame = number == views.knownView
    if isSame, isBeat { lookForLostMember() }
    guard !isSame || isBeat && views.watchesNewcomers else { return }
    let micros = now.monotonicMicroseconds
    guard isSame || peers.mayNoteView(peer, nowMicroseconds: micros, pause: Self.viewNotePauseMicroseconds),
      let key = peers.key(of: peer)
    else { return }
    let name = peers.speaker(of: peer).map { ViewPeer.origin($0) } ?? .node(key)
    change(.heardView(from: name, view: number, isBeat: isBeat))
  }

  // MARK: Nodes that are waited for

  /// Nil while enough of those who decide on the next view are heard, and enough members have said after a start that
  /// they hold no more of this node's log than its disk.
  /// - Complexity: O(members · peers).
  public func awaitedNodes(_ clocks: LogicalTime) -> AwaitedNodes? {
    guard orderedLog.hasRecovered else { return nil }
    guard !views.hearsMajority else { return isConfirmed ? nil : unconfirmedNodes }
    // Nobody can start the member whose place this node wants.
    func isReplaced(_ member: RegisteredOrigin) -> Bool {
      me == nil && (member.publicKey == signatures.publicKey || member.name == membership.name)
    }
    let missing = views.electors.filter { !isHeard($0, clocks) && !isReplaced(register.origins[$0.int]) }
    guard !missing.isEmpty else { return nil }
    return AwaitedNodes(nodes: missing.map { describe($0) }, needed: max(1, view.majority - views.electorsHeard))
  }

  private var unconfirmedNodes: AwaitedNodes? {
    let missing = view.members.filter { $0 != me && !own.confirmation.confirmedBy.contains($0) }
    guard me != nil, !missing.isEmpty else { return nil }
    let enough = view.rules == .first ? view.members.count - view.majority + 1 : view.majority - 1
    let needed = enough - own.confirmation.count(in: view)
    return AwaitedNodes(nodes: missing.map { describe($0) }, needed: max(1, needed))
  }

  private func describe(_ origin: OriginIndex) -> String {
    let name = register[origin]?.name ?? "\(origin)"
    return addresses.book[origin].map { "\(name) (\($0.address))" } ?? name
  }
}
