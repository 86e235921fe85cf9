import EventLog
import Gossip
import Membership
import Primitives

/// The state of a node's term, the period in which it writes as one origin. It determines whether the node may send a
/// batch before the batch is on its own disk.
///
/// ```
/// author   sign, send, sync ············ promise ······ final with the first ack
/// others               receive, sync ········· ack
/// ```
/// If the node sends early, a crash may lose a batch that other nodes hold. After the restart, the node cannot know
/// whether that happened, and must not sign a different batch for the same position. So the term ends, and the node
/// continues as a new origin.
/// - Source: `docs/internals/views.md`, rules 29 to 31.
enum Term: Equatable, Sendable {
  /// Batches wait for their sync.
  case plain
  /// With this commit the disk says that batches leave ahead of it.
  case announced(CommitNumber)
  /// No batch leaves ahead any more in this run: the node is about to stop, or origins are getting scarce.
  case closed
  /// This origin never writes again: the last run may have lost a batch that has left, or a view has voided one.
  /// - `isWhole`: it has, and the batch is back.
  /// - `sinceMicroseconds`: when others had said how much they hold.
  case over(isWhole: Bool = false, sinceMicroseconds: UInt64? = nil)

  var isOver: Bool {
    if case .over = self { true } else { false }
  }

  /// Whether others may hold a batch of this log that the disk here lacks.
  var mayLackBatch: Bool {
    if case .over(isWhole: false, _) = self { true } else { false }
  }

  /// The value of `RecordKey.ahead`.
  static func record(_ origin: OriginIndex?) -> [UInt8] {
    var writer = ByteWriter()
    if let origin { writer.writeFixed(origin.value) }
    return writer.bytes
  }
}

extension Replica {
  /// How long a member whose term is over waits for a majority to hold its log.
  static let renewalPatienceMicroseconds: UInt64 = 1_000_000

  // MARK: Ahead of the disk

  /// In a larger view the way to the others counts for more than a disk, and a crash of all would take many renewals.
  private var gainsAhead: Bool { view.members.count > 1 && gossip.hasFewMembers }

  /// A term that is over takes an origin, and a member without one cannot write. Half are left for joins.
  var hasOriginsToSpare: Bool { register.count < views.value.originsMax / 2 }

  /// Clients' entries have come. Only a node that takes some has a term to lose.
  mutating func announceTerm() {
    guard own.term == .plain, gainsAhead, hasOriginsToSpare else { return }
    persist(RecordKey.ahead, Term.record(me))
    own.term = .announced(commits.next)
  }

  /// Whether what was sealed in this turn may leave at once. Never more than one batch is ahead: so a disk that lacks
  /// two has been set back.
  func maySendAhead(_ sealed: [Batch]) -> Bool {
    guard case .announced(let commit) = own.term, commits.isDurable(commit), gainsAhead, sealed.count == 1 else {
      return false
    }
    return orderedLog[sealed[0].origin].durable + 1 == sealed[0].firstSequence
  }

  /// With the next commit every batch is on disk, and the term outlasts a stop or a crash.
  mutating func closeTerm() {
    if case .announced = own.term { persist(RecordKey.ahead, Term.record(nil)) }
    if !own.term.isOver { own.term = .closed }
  }

  /// This member's log is closed with nothing ahead of its base, so the term outlasts a crash until it writes again.
  mutating func pauseTerm() {
    guard case .announced = own.term else { return }
    persist(RecordKey.ahead, Term.record(nil))
    own.term = .plain
  }

  /// Ends the term for good, with the next commit. Void batches may still be on their way, or at nodes that skip views:
  /// if this log were opened again, they would count.
  mutating func spendOrigin(_ me: OriginIndex) {
    persist(RecordKey.ahead, Term.record(me))
    own.term = .over(isWhole: true)
    audit.fills.forgetOwn()
  }

  // MARK: After a crash

  /// A batch that continues this node's log, with its signature, has come from a peer.
  /// - Returns: false if no crash can have lost it.
  mutating func restoreLostBatch(through sequence: UInt64) -> Bool {
    guard case .over(isWhole: false, let since) = own.term else { return false }
    own.term = .over(isWhole: true, sinceMicroseconds: since)
    own.confirmation.caughtUp(through: sequence)
    return true
  }

  /// Requests a view in which a new origin replaces this one. Entries that the other members hold by then keep their
  /// ids. A wedged node requests it too: when ballots compete, the winning one should renew some origin.
  mutating func renewTerm() {
    let micros = now.monotonicMicroseconds
    guard case .over(let isWhole, let confirmed) = own.term, let me, isWriter, isConfirmed, !membership.isLeaving,
      standby.stoppingSinceMicroseconds == nil, let rank = view.members.firstIndex(of: me)
    else { return }
    guard hasOriginsLeft else { return noticeNoOrigins() }
    own.confirmation.settle()
    let since = confirmed ?? micros
    own.term = .over(isWhole: isWhole, sinceMicroseconds: since)
    let isHeld = gossip.frontier.majorityAcked(me) >= orderedLog[me].held.sequence
    let wait = (isHeld ? 0 : Self.renewalPatienceMicroseconds) + UInt64(rank) * Self.proposalStaggerMicroseconds
    guard micros >= max(since + wait, membership.nextProposalMicroseconds), !views.isBehind, views.hearsMajority
    else { return }
    membership.nextProposalMicroseconds = micros + Self.proposalPauseMicroseconds
    change(.renew(token: StoreToken(generator.next() | 1)))
  }
}
