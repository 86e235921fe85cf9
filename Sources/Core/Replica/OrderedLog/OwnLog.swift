import EventLog
import Gossip
import Membership
import Primitives

/// The write side of this node's own log: the batch that is being filled, the finished batches, and the timestamp up to
/// which the node has promised to log nothing more.
struct OwnLog: Sendable {
  var open: BatchBuilder
  /// The number of commands in the batch that is being filled, including this node's own, such as ticks.
  var openCount = 0
  /// The batches that were closed and signed in this event-loop iteration.
  var sealed: [Batch] = []
  /// This node's last promise in the current view: it will write no further entry at or below that timestamp.
  var lastBeat: Beat? { didSet { hasSentBeat = hasSentBeat || lastBeat != nil } }
  /// Whether this node has sent a `Beat` (a promise to log nothing more at or below a timestamp) since it started. If
  /// it is dropped as a writer before its first beat, it counts as having been down rather than slow, so its probation
  /// is not lengthened.
  private(set) var hasSentBeat = false
  /// Resubmits the commands that this node had logged, but that a view change discarded when it truncated the node's
  /// log.
  var resubmitter: Resubmitter
  /// The time at which this node learnt that a view change had discarded some of its entries. Clients may have retried
  /// those commands on other nodes. So the node waits until all entries up to this time are final before it reports the
  /// outcomes. A node that shares API keys with its peers also waits that long before it resubmits the commands. Nil if
  /// it is not waiting.
  var catchUpStamp: Stamp?
  var revocations = Revocations()
  /// The number of the disk write that stores `revocations`, the accounts whose keys were recently revoked. Used to
  /// check whether that list is durable yet.
  var revocationsCommit: CommitNumber = 0
  /// Whether this node has synchronised the accounts' API keys with its peers, and so knows which keys were revoked. It
  /// must know that before it resubmits discarded commands or reports their outcomes. Nil if this node does not share
  /// keys with its peers.
  var areKeysSynced: Bool?
  var confirmation = DiskConfirmation()
  var term = Term.plain
  var queuePace = QueuePace()

  init(_ origin: OriginIndex?, _ record: ResubmissionRecord) {
    open = BatchBuilder(origin: origin ?? OriginIndex(0), firstSequence: 1)
    resubmitter = Resubmitter(record)
  }

  mutating func begin(_ origin: OriginIndex, after sequence: UInt64) {
    open = BatchBuilder(origin: origin, firstSequence: sequence + 1)
  }

  mutating func drainSealed() -> [Batch] { exchange(&sealed, with: []) }
}

/// Tracks whether other members have confirmed that this node's disk holds the node's entire own log.
///
/// The disk may have been restored from an older copy. The node would then sign different entries under sequence
/// numbers that it has already used. So until enough members confirm, it logs no new entries and sends no promises.
struct DiskConfirmation: Sendable {
  /// How long a peer has to prove its claim that it holds more of this node's log than this node does.
  static let claimMicroseconds: UInt64 = 2_000_000

  struct Claim: Sendable {
    var peer: PeerIndex
    var sequence: UInt64
    var untilMicroseconds: UInt64
  }

  /// The members that have reported, since this node started, that they hold no more of its log than its disk does.
  private(set) var confirmedBy: Set<OriginIndex> = []
  /// The members that have claimed to hold more of this node's log than its disk does, each with the claimed sequence
  /// number.
  private var holders: [(member: OriginIndex, sequence: UInt64)] = []
  /// True if this node got a new origin since the process started, by joining or by renewing its origin. Its log is
  /// then new, so peers need not confirm that its disk has lost none of that log.
  private var hasJoined = false
  /// Latches the confirmation that this node's disk holds its entire log. Set when the node first relies on it, to
  /// prepare a `Beat` or to request a new log. From then on a change of members needs no new confirmations, although a
  /// pending `claim` still blocks writing.
  private var isSettled = false
  /// A peer's pending claim that it holds more of this node's log than the local disk does.
  private(set) var claim: Claim?
  /// A peer may claim to hold more of this node's log than the local disk does. This is the sequence number of the last
  /// such claim that was not proven in time. Later claims up to this number are ignored.
  private var unproven: UInt64 = 0

  mutating func markJoined() { hasJoined = true }
  mutating func settle() { isSettled = true }
  mutating func confirm(_ member: OriginIndex) { confirmedBy.insert(member) }

  mutating func withdraw(_ member: OriginIndex, holds sequence: UInt64) {
    confirmedBy.remove(member)
    holders.removeAll { $0.member == member }
    holders.append((member, sequence))
  }

  /// Records that this node has recovered its own log up to `sequence`. Each member whose copy ends at or
  /// before `sequence` then counts as confirming that the local copy is complete.
  mutating func caughtUp(through sequence: UInt64) {
    for holder in holders where holder.sequence <= sequence { confirm(holder.member) }
    if let claimed = claim?.sequence, claimed <= sequence { claim = nil }
  }

  /// Forgets all that peers have reported about how much of this node's log they hold. Called when this node stops
  /// being a member.
  mutating func reset() {
    confirmedBy.removeAll()
    holders.removeAll()
    (hasJoined, isSettled, claim) = (false, false, nil)
  }

  /// Records a peer's claim that it holds this node's log up to `claimed`, and starts the timeout for the proof.
  /// - Returns: false if another claim is pending, or if a claim at least this high has already expired unproven.
  mutating func registerClaim(_ claimed: UInt64, from peer: PeerIndex, nowMicroseconds now: UInt64) -> Bool {
    guard claimed > unproven, claim == nil else { return false }
    claim = Claim(peer: peer, sequence: claimed, untilMicroseconds: now + Self.claimMicroseconds)
    return true
  }

  /// Removes and returns a peer's claim to hold more of this node's log, if the peer has not proven it in time. The
  /// claim then no longer stops this node from writing.
  mutating func expireClaim(nowMicroseconds now: UInt64) -> Claim? {
    guard let ended = claim, now >= ended.untilMicroseconds else { return nil }
    claim = nil
    unproven = ended.sequence
    return ended
  }

  /// Whether enough members have confirmed that they hold no more of this node's log than its disk does.
  ///
  /// An entry is final once a majority has acked it, and this node may be part of that majority. Every such majority
  /// must contain a member that has confirmed. So the members that have not answered must be too few to form a majority
  /// together with this node. A node that has lost its entire disk needs no such check: the disk's random id
  /// (`StoreToken`) is gone too, so the node is no longer a member.
  ///
  /// From protocol version 2 on, unreachable members stay in the view, so the rule above could block this node although
  /// a majority is up. Confirmations from all other writers are therefore enough as well. The writers, including this
  /// node, are a majority, and an unreachable writer soon loses its role as a writer.
  func isComplete(in view: View, me: OriginIndex?) -> Bool {
    guard claim == nil else { return false }
    return hasJoined || isSettled || view.members.count == 1 || count(in: view) > view.members.count - view.majority
      || view.rules > .first && view.writers.allSatisfy { $0 == me || confirmedBy.contains($0) }
  }

  func count(in view: View) -> Int { view.members.count { confirmedBy.contains($0) } }
}
