import EventLog
import Gossip
import Membership
import Primitives

/// This node's own log: the batch that is being filled, the sealed batches, and the node's promises.
struct OwnLog: Sendable {
  var open: BatchBuilder
  /// Clients' entries in it.
  var openCount = 0
  /// Sealed in this turn.
  var sealed: [Batch] = []
  /// The newest promise that was sent.
  var lastBeat: Beat? { didSet { hasBeaten = hasBeaten || lastBeat != nil } }
  /// Whether one was sent in this run.
  private(set) var hasBeaten = false
  /// Entries that were cut off this node's earlier logs and are resubmitted.
  var voidTails: Resubmitter
  /// When the node learnt of void entries. Once that is final here, it has heard all that the writers had sent by then.
  var presentStamp: Stamp?
  var revocations = Revocations()
  /// The commit that stores them.
  var revocationsCommit: CommitNumber = 0
  /// Nil at a node that shares no account keys.
  var areKeysCompared: Bool?
  var confirmation = DiskConfirmation()
  var term = Term.plain
  var queuePace = QueuePace()

  init(_ origin: OriginIndex?, _ record: ResubmissionRecord) {
    open = BatchBuilder(origin: origin ?? OriginIndex(0), firstSequence: 1)
    voidTails = Resubmitter(record)
  }

  mutating func begin(_ origin: OriginIndex, after sequence: UInt64) {
    open = BatchBuilder(origin: origin, firstSequence: sequence + 1)
  }

  mutating func takeSealed() -> [Batch] { exchange(&sealed, with: []) }
}

/// Whether other members confirm that this node's disk has all of its own log.
///
/// Without enough of them it takes no orders and promises nothing: its disk may have been set back, and what it wrote
/// after that must not be written again otherwise.
struct DiskConfirmation: Sendable {
  /// How long a member has to show that it holds more of this node's log than this node.
  static let claimMicroseconds: UInt64 = 2_000_000

  struct Claim: Sendable {
    var peer: PeerIndex
    var sequence: UInt64
    var untilMicroseconds: UInt64
  }

  /// Members that have said, since this node started, that they hold no more of its log than its disk.
  private(set) var confirmedBy: Set<OriginIndex> = []
  /// Members that hold more, and how much.
  private var holders: [(member: OriginIndex, sequence: UInt64)] = []
  /// It became a member in this run: its log begins with it.
  private var hasJoined = false
  /// It has acted on the confirmation: members who have come since have nothing to say to that.
  private var isSettled = false
  /// A member says that it holds more than is on disk here.
  private(set) var claim: Claim?
  /// Log lengths that were claimed and not proven; claims up to here are not listened to again.
  private var unproven: UInt64 = 0

  mutating func joined() { hasJoined = true }
  mutating func settle() { isSettled = true }
  mutating func confirm(_ member: OriginIndex) { confirmedBy.insert(member) }

  mutating func withdraw(_ member: OriginIndex, holds sequence: UInt64) {
    confirmedBy.remove(member)
    holders.removeAll { $0.member == member }
    holders.append((member, sequence))
  }

  /// The log is back up to here: who holds no more than that has nothing to object.
  mutating func caughtUp(through sequence: UInt64) {
    for holder in holders where holder.sequence <= sequence { confirm(holder.member) }
    if let claimed = claim?.sequence, claimed <= sequence { claim = nil }
  }

  /// This node is no member any more.
  mutating func forget() {
    confirmedBy.removeAll()
    holders.removeAll()
    (hasJoined, isSettled, claim) = (false, false, nil)
  }

  /// - Returns: false if a claim is being looked at already, or nothing is new in this one.
  mutating func take(_ claimed: UInt64, from peer: PeerIndex, nowMicroseconds now: UInt64) -> Bool {
    guard claimed > unproven, claim == nil else { return false }
    claim = Claim(peer: peer, sequence: claimed, untilMicroseconds: now + Self.claimMicroseconds)
    return true
  }

  /// A claim that nobody proved in time does not stop this node.
  mutating func expireClaim(nowMicroseconds now: UInt64) -> Claim? {
    guard let ended = claim, now >= ended.untilMicroseconds else { return nil }
    claim = nil
    unproven = ended.sequence
    return ended
  }

  /// Whether enough members have spoken.
  ///
  /// An entry is final once this node and the rest of a majority have acked it. Any such rest must include a member
  /// that has answered, so the silent members must be too few to form a majority with this node. A node that has lost
  /// all of its disk has lost its store's token as well, and is no member.
  ///
  /// Silent members stay, though, and any majority has to continue. So the other writers are enough: they are a
  /// majority with this node, and a silent one among them is dropped.
  func isComplete(in view: View, me: OriginIndex?) -> Bool {
    guard claim == nil else { return false }
    return hasJoined || isSettled || view.members.count == 1 || count(in: view) > view.members.count - view.majority
      || view.rules > .first && view.writers.allSatisfy { $0 == me || confirmedBy.contains($0) }
  }

  func count(in view: View) -> Int { view.members.count { confirmedBy.contains($0) } }
}
