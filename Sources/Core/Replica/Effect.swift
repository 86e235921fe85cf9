import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// The sequence number of a disk commit. It counts from 1 at each start of the node; 0 stands for the state that was on
/// disk at the start.
public typealias CommitNumber = UInt64

/// An event that a replica handles.
public enum Input: Sendable {
  /// At start, the batches of this node's log and of the other logs, in ascending order of first timestamps.
  case recover(Batch)
  /// After the log: the void tails that `ViewRecords.resubmission` names, each in order. Missing and corrupted batches
  /// are left out.
  case recoverVoid(Batch)
  /// The log has been read.
  case recovered
  case submit(Submission)
  case sessionClosed(SessionID)
  case message(from: PeerIndex, PeerMessage)
  /// A link to the node with this key is up; `address` is the one that was dialled, empty if the other side dialled.
  indirect case linkUp(PeerIndex, key: PublicKey, address: String, LinkEnds = LinkEnds())
  case linkDown(PeerIndex)
  /// An address could not be reached; `isRefused` if something answered that nobody listens there.
  case dialFailed(String, isRefused: Bool)
  /// Whether the queue of unsent bytes for a peer is below its limit.
  case linkWritable(PeerIndex, Bool)
  /// The end of a turn: everything that came in at once has been given.
  case flush
  case committed(CommitNumber)
  /// At least every 10 ms, unless the replica `isAtEase` or `mayDoze`.
  case tick
  /// This snapshot is on disk whole, and can be served; so are no others than these, oldest first.
  case snapshotsKept([SnapshotInfo])
  /// The process is to end: take no more orders, let those that were taken become final, and have this writer dropped.
  /// `Effect.handedOver` follows within a second.
  case handOver
  /// All origins that have left or were expelled. Members among them are removed from the view.
  case departed([OriginIndex])
  /// Keys that could trade for these accounts are gone; nil stands for an admin's key, which acts for all.
  case keysRemoved([AccountID?])
  /// Whether the host has the account keys of its peers. A host that shares keys MUST give it before any message.
  case keysCompared(Bool)
  /// The process is about to shut down cleanly; one more turn follows.
  case stop
  /// Stop to be a member: take no more orders, let what was taken become final, then ask for a view without this node.
  /// `Effect.left` follows, unless no majority is there.
  case leave
  /// Cancels `leave`: the node stays a member.
  case stay
  /// The asynchronous answer to `Effect.readLog`.
  indirect case logRead(LogPiece)
  /// A part of the stored log is not what was written. The scrubber has found it, or the start, which has cut the log
  /// off before it; give that after `recovered`. The time is when the scrubber last found that part clean.
  indirect case logDamaged(LogHole, cleanMilliseconds: UInt64? = nil)
  /// The scrubber has gone over the whole stored log.
  case logScrubbed
  /// The host has derived its history tables again, and these rows have changed.
  case rowsCorrected(CorrectedRows)
  /// The host cannot read the snapshot of the last `AppliedRun.Rewind`.
  case rewindFailed
  /// The result of `Effect.repairLog`.
  indirect case logRepaired(LogHole, Bool)
  /// The result of `Effect.beginLog`.
  indirect case logBegun(after: LogHole, Bool)
  /// An injected fault, for a demo node or a simulated one.
  case inject(DamageKind)
}

/// A kind of corruption that a replica injects into itself, to demonstrate that it is detected.
public enum DamageKind: Equatable, Sendable {
  /// One bit of the book in memory flips.
  case flipBookBit(seed: UInt64)
  /// Omits the next final fill from everything derived from it: ledger, checkpoint and history tables.
  case skipFill
  /// The next own batch with an order goes out in two versions, each signed.
  case equivocate
  /// The next own attestation names another book than there is.
  case lieInAttestation
  /// No damage: what is damaged is left so for this long, for others to look at.
  case pause(milliseconds: UInt64)
}

/// The commands that one client has submitted, in order.
public struct Submission: Sendable {
  /// The sender of commands that must be logged in their order. An admin's commands may name any accounts.
  package enum Block: Sendable { case ofCustomer, ofAdmin }

  public var session: SessionID
  /// Number of the first request; the others follow it.
  public var firstRequest: UInt64
  /// Stamp later than this.
  public var after: Stamp
  package var commands: [EngineCommand]
  /// Report what becomes of them.
  public var wantsReports: Bool
  /// Without reports: report what the book has rejected for good.
  public var wantsRejections: Bool
  /// A `TailReserve` lets it exceed the limit of tentative entries.
  package var usesReserve = false
  /// For the host: the holder of the session, which may close while this waits.
  package var account: AccountID?
  /// The admin who sends the commands. In protocol version 4, the entries that can have an author record this one.
  package var author: Author?
  /// For the host: nil if cancels may pass the other commands.
  package var block: Block?

  package init(
    session: SessionID, firstRequest: UInt64, after: Stamp = .zero, commands: [EngineCommand], wantsReports: Bool,
    wantsRejections: Bool = false
  ) {
    self.session = session
    self.firstRequest = firstRequest
    self.after = after
    self.commands = commands
    self.wantsReports = wantsReports
    self.wantsRejections = wantsRejections
  }
}

/// Why a node refuses a request. The client may retry the request, at this node or at another.
public enum RefusalReason: Equatable, Sendable {
  /// It has not read its log yet, has not heard how far the others hold it, or has not sent its void tail again. Or the
  /// cluster has not adopted `Rules.minimum` yet.
  case notReady
  /// Too much is tentative: finality has stopped.
  case tailFull
  /// The timestamp that the command must follow is too far ahead of this node's time.
  case stampAhead
  /// Its book disagrees with its log or with the attestations. It serves nothing until it has rebuilt the book.
  case rebuilding
  /// The account has used up its quota of transfer ids. Only that payment is refused, as in the next case.
  case tooManyPayments(AccountID)
  /// The book would refuse the payment, and the account has no transfer id left for that.
  case tooManyRefusedPayments(AccountID)
}

/// An action that a replica returns. The runtime must carry out the actions in order.
///
/// `after` is a commit number: the effect MUST NOT be carried out before that commit is durable.
public enum Effect: Sendable {
  /// Part of the next commit.
  case append(Batch)
  case persist(key: String, value: [UInt8])
  /// Part of the next commit: these are the checkpoints that are kept, and no others.
  case keepCheckpoints(CheckpointList)
  /// Make everything appended and persisted so far durable, then give `Input.committed`. A failure ends the process.
  case commit(CommitNumber)
  case send(to: PeerIndex, PeerMessage, after: CommitNumber)
  /// Part of the next commit, after its batches: the log of an origin ends here. Rows beyond the end are set
  /// aside.
  case void(OriginIndex, after: UInt64)
  /// Send whole batches of this range from storage, at most `Limits.deltaBytesPerRoundMax`, then `PeerMessage.served`.
  case serve(to: PeerIndex, LogRange)
  /// Keep this snapshot when there is time, in as many transactions as it takes, and drop those that
  /// `SnapshotInfo.kept` leaves out; then give `Input.snapshotsKept`. The entries that it covers MUST be on disk before
  /// it. No other snapshot follows until this one is kept or dropped.
  indirect case keepSnapshot(Snapshot)
  /// Send the piece at this offset of a snapshot that is kept, or an empty one.
  indirect case servePiece(to: PeerIndex, SnapshotInfo, offset: UInt64)
  /// Restart from this snapshot instead of fetching the entries below it. In one commit: store it, end the logs of
  /// origins after these sequences, drop the entries that it covers, and write the records. Then start a new replica
  /// from the disk; this one is finished.
  indirect case install(
    Snapshot, ends: [(origin: OriginIndex, sequence: UInt64)], records: [(key: String, value: [UInt8])])
  case dial(String)
  /// Close the link: the peer broke the protocol.
  case disconnect(PeerIndex, reason: String)
  case accepted(SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp], after: CommitNumber)
  case refused(SessionID, firstRequest: UInt64, count: Int, RefusalReason)
  case report(SessionID, [OrderReport], after: CommitNumber)
  case notice(Notice)
  /// This node must stop, because continuing would break a promise.
  case halt(String)
  /// Read this part of the stored log when there is time, and give `Input.logRead`. The read MUST include everything
  /// committed before; it need not include later commits.
  indirect case readLog(LogReading)
  /// In a transaction of its own put these batches where a part of the stored log is damaged, if they fill it; what is
  /// there is kept aside. Then give `Input.logRepaired`.
  indirect case repairLog(LogHole, [Batch])
  /// Let the stored log of the hole's origin begin after it, if a snapshot stands for what is below: drop older
  /// snapshots than that, too. Then give `Input.logBegun`.
  indirect case beginLog(after: LogHole)
  /// Drop the snapshots later than this: they were made of a book that is not believed any more.
  case dropSnapshots(after: UInt64)
  /// This node is no member any more, as `Input.leave` asked.
  case left
  /// `Input.handOver` has done what it can: `Input.stop` may follow.
  case handedOver
}

/// An event for the operator's log.
public indirect enum Notice: Equatable, Sendable, CustomStringConvertible {
  case badBatch(origin: OriginIndex?, from: PeerIndex, CodecError)
  case badSignature(origin: OriginIndex, from: PeerIndex)
  case badWord(origin: OriginIndex, from: PeerIndex)
  case fork(origin: OriginIndex, sequence: UInt64, from: PeerIndex?)
  /// Which branch of a log that forks may be final is not known, or two are: no view can be chosen.
  case forkUndecided(origin: OriginIndex, isBroken: Bool)
  case quarantined(origin: OriginIndex, through: UInt64, aheadMilliseconds: UInt64)
  /// A member's timestamps have been too far ahead for over a second, so a view without it is proposed.
  case unbelieved(OriginIndex)
  case bookMismatch(peer: PeerIndex, mine: Hash256, theirs: Hash256, selfCheckPassed: Bool)
  case deepRollback(depth: Int)
  case badAddress(origin: OriginIndex, from: PeerIndex)
  case unprovenClaim(peer: PeerIndex, sequence: UInt64)
  case suspected(OriginIndex)
  case heardAgain(OriginIndex)
  case gaveUp(OriginIndex, Silence)
  /// Heartbeats and acks of this view have stopped: its successor is being decided.
  case wedged(view: UInt64)
  case entered(View, me: OriginIndex?)
  /// This node proposes a view in which this member does not write.
  case dropping(OriginIndex, DropReason)
  /// This node is no writer any more; it stays a member.
  case dropped(OriginIndex)
  /// This node proposes a view without a member that has been silent for too long.
  case removing(OriginIndex)
  /// A peer's program does not know the rules of this view.
  case olderProgram(PeerIndex)
  /// This node needs a new origin, and the cluster has used all.
  case noOriginsLeft
  /// This node cannot join before a member leaves.
  case clusterFull
  /// This node is not a member any more; it joins again unless it was to leave.
  case sealed(OriginIndex)
  /// The last run did not shut down cleanly, and may have lost a batch that it had sent.
  case termOver(OriginIndex)
  /// The entries that an origin wrote after the end of its sealed log are void.
  case voided(OriginIndex, after: UInt64, entries: UInt64)
  /// The void tail of this node's own log is processed: `again` entries were resubmitted, and for `reported` entries
  /// the clients were notified why they were not.
  case resubmitted(OriginIndex, again: UInt64, reported: UInt64)
  /// Entries of a void tail are not on this node's disk any more and cannot be sent again.
  case voidTailLost(OriginIndex, entries: UInt64)
  case diskLost(peer: PeerIndex, held: UInt64, theirs: UInt64)
  case attestationDiffers(number: UInt64, origin: OriginIndex, mine: Hash256, theirs: Hash256)
  /// The log leads to another checkpoint than before the restart: it, the book or this build is not what it was.
  case checkpointChanged(number: UInt64, before: Hash256, now: Hash256)
  case checkpointContradicted(number: UInt64, mine: Hash256, theirs: Hash256)
  case fillDiffers(entry: Dot, FillAttestation)
  case fillMissing(FillAttestation)
  case needsSnapshot(OriginIndex, through: UInt64)
  case fetchesSnapshot(SnapshotInfo)
  case badSnapshot(number: UInt64, from: PeerIndex, CodecError)
  /// A snapshot that was due is skipped or abandoned.
  case snapshotDropped(number: UInt64, SnapshotObstacle)
  case snapshotOverdue(OverdueSnapshot)
  /// Something that should not be was noticed, or something was done about it.
  case finding(Finding)
  case injected(BookFlip)
  case leftOut(FillAttestation)
  case sentTwice(OriginIndex, from: UInt64, through: UInt64)

  public var description: String { text(NoticeNames()) }

  /// For people, with nodes called as they know them.
  public func text(_ names: NoticeNames) -> String {
    switch self {
    case .badBatch(let origin, let from, let error):
      "batch" + (origin.map { " of \(names.origin($0))" } ?? "") + " from \(names.peer(from)) refused: \(error)"
    case .badWord(let origin, let from):
      "relayed heartbeat of \(names.member(origin)) from \(names.peer(from)) has a bad signature"
    case .badSignature(let origin, let from):
      "batch of \(names.origin(origin)) from \(names.peer(from)) has a bad signature"
    case .fork(let origin, let sequence, let from):
      "\(names.origin(origin)) has forked its log at sequence \(sequence)"
        + (from.map { " (seen from \(names.peer($0)))" } ?? "")
    case .forkUndecided(let origin, let isBroken):
      isBroken
        ? "both forks of the log of \(names.origin(origin)) are final on some node; finality has stopped"
        : "either fork of the log of \(names.origin(origin)) may be final on some node; "
          + "finality waits for the unreachable members"
    case .quarantined(let origin, let through, let ahead):
      "entries of \(names.origin(origin)) up to \(through) are \(ahead) ms ahead of this clock; deferring them"
    case .unbelieved(let origin):
      "timestamps of \(names.origin(origin)) have been too far ahead for too long; proposing a view without it"
    case .bookMismatch(let peer, let mine, let theirs, let passed):
      "book differs from that of \(names.peer(peer)) for the same entries: mine \(mine.prefix(12)), "
        + "theirs \(theirs.prefix(12)); self-check "
        + (passed ? "passed: the other side is wrong" : "failed: this replica is wrong")
    case .deepRollback(let depth): "rolled back \(depth.counted("entry"))"
    case .unprovenClaim(let peer, let sequence):
      "\(names.peer(peer)) claims \(sequence.counted("entry")) of this node's log but has sent none of them"
    case .suspected(let member): "no answer from \(names.member(member)), directly or through other members"
    case .heardAgain(let member): "peer \(names.short(member)) is reachable again"
    case .gaveUp(let member, let evidence):
      "peer \(names.short(member)) is unreachable: no heartbeat for \(evidence.microseconds / 1_000) ms"
        + (evidence.isRefused ? ", its address refuses connections" : "")
    case .wedged(let view): "view \(view) is being changed"
    case .entered(let view, let me):
      "view \(view.number): members \(view.members.map(names.short).joined(separator: " "))"
        + (view.writers == view.members ? "" : ", writers \(view.writers.map(names.short).joined(separator: " "))")
        + (me.map { ", this node is \(names.short($0))" } ?? ", this node is not a member")
    case .dropping(let writer, let reason):
      "proposing to drop \(names.member(writer)) from the writers: \(reason)"
    case .dropped: "this node was dropped from the writers; it writes again once it has kept up for a while"
    case .removing(let member): "\(names.member(member)) has been unreachable for too long; proposing a view without it"
    case .olderProgram(let peer):
      "\(names.peer(peer)) runs a version that is too old for this cluster's protocol: upgrade it"
    case .clusterFull:
      "this node cannot join: the cluster has \(Limits.membersMax) members, which is the limit. It follows them, and "
        + "joins once one is removed (`rialto leave`, `rialto expel`)"
    case .noOriginsLeft: "this node cannot write: it needs a new origin, and the cluster has used all its origins"
    case .sealed(let origin): "this node, as \(names.origin(origin)), is not a member any more"
    case .termOver(let origin):
      "this node did not shut down cleanly as \(names.origin(origin)); it continues as a new origin"
    case .voided(let origin, let after, let entries):
      "\(entries.counted("entry")) of \(names.origin(origin)) after \(after) \(entries.are) void: its log ends there"
    case .resubmitted(let origin, let again, let reported):
      "finished resubmitting the void entries of \(names.origin(origin)): \(again) resubmitted, \(reported) rejected"
    case .voidTailLost(let origin, let entries):
      "cannot resubmit \(entries.counted("void entry")) of \(names.origin(origin)): missing from disk"
    case .diskLost(let peer, let held, let theirs):
      "\(names.peer(peer)) holds \(theirs.counted("entry")) of this node's log, but the disk has only "
        + "\(held.grouped): data was lost, the node joins again as a new origin"
    case .attestationDiffers(let number, let origin, let mine, let theirs):
      "\(names.origin(origin)) attests a different checkpoint \(number): mine \(mine.prefix(12)), "
        + "theirs \(theirs.prefix(12))"
    case .checkpointChanged(let number, let before, let now):
      "checkpoint \(number) was \(before.prefix(12)) before the restart and is \(now.prefix(12)) now"
    case .checkpointContradicted(let number, let mine, let theirs):
      "checkpoint \(number) is \(mine.prefix(12)) here, a majority has \(theirs.prefix(12))"
    case .fillDiffers(let entry, let fill): "entry \(entry) publishes a fill that did not happen: \(fill)"
    case .fillMissing(let fill): "\(names.origin(fill.taker.origin)) has not published a fill: \(fill)"
    case .needsSnapshot(let origin, let through):
      "no node still keeps the entries of \(names.origin(origin)) up to \(through); a snapshot is needed"
    case .fetchesSnapshot(let info): "fetching snapshot \(info.number): \(info.byteCount.byteText)"
    case .badSnapshot(let number, let from, let error):
      "snapshot \(number) is invalid (last piece from \(names.peer(from))): \(error)"
    case .snapshotDropped(let number, let cause): "snapshot \(number) is dropped: \(cause.text)"
    case .snapshotOverdue(let overdue): overdue.text
    case .finding(let finding): "\(finding)"
    case .injected(let flip): "injected fault: \(flip)"
    case .leftOut(let fill):
      "injected fault: left out the fill of \(fill.quantityLots) lots at \(fill.priceTicks) ticks, "
        + "maker \(fill.maker), taker \(fill.taker)"
    case .sentTwice(let origin, let first, let last):
      "injected fault: sent two versions of entries \(origin)-\(first) to \(last)"
    case .badAddress(let origin, let from):
      "address of \(names.origin(origin)) from \(names.peer(from)) has a bad signature"
    }
  }
}

/// The node names that notices use: the names that operators have assigned, where they are known.
public struct NoticeNames: Sendable {
  private let register: Register?
  private let linkNames: [PeerIndex: String]

  /// - Parameters:
  ///   - register: nil calls everybody by number.
  ///   - peers: of the nodes at the other ends of links.
  public init(register: Register? = nil, peers: [PeerIndex: String] = [:]) {
    self.register = register
    linkNames = peers
  }

  private func name(_ origin: OriginIndex) -> String? { register?[origin]?.name }

  /// A log: a node that has lost its disk has several.
  func origin(_ origin: OriginIndex) -> String {
    name(origin).map { "\($0) (origin \(origin))" } ?? "origin \(origin)"
  }

  func member(_ origin: OriginIndex) -> String { name(origin) ?? "member \(origin)" }
  func short(_ origin: OriginIndex) -> String { name(origin) ?? "\(origin)" }
  func peer(_ peer: PeerIndex) -> String { linkNames[peer] ?? "peer \(peer)" }
}
