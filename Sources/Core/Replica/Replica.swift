import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// The deterministic state machine of one node: its logs, book, gossip and clients' orders. It takes inputs and returns
/// effects.
///
/// `step` is the only entry point. It reads no clock, derives all randomness from its seed, and performs no disk or
/// network I/O. Its effects say what must happen, and which commit must be durable first.
///
/// A turn is any number of inputs followed by `.flush`. The runtime then carries out the effects in order.
public struct Replica: ~Copyable {
  /// Entries applied in one step, so that no step is long. `TurnBudget` bounds expensive ones.
  static let applicationsPerStepMax = 1_024
  /// Tentative entries that are applied while finality keeps up. A checkpoint rolls them all back in one step.
  static let appliedAheadMax = 2_048
  /// That limit ends once the oldest of them has waited this long: clients then need their tentative outcomes.
  static let stalledMilliseconds: UInt64 = 1_000
  /// With more than this, batches are large, and what others wait for is worth a message of its own.
  static let tentativeEntriesEager: UInt64 = 1_024

  package let seam: Seam
  let signatures: any Signatures
  let sha = SHA256()
  var generator: SeededGenerator

  /// The member that this node is; nil for one that only follows, or has been sealed.
  var me: OriginIndex?
  /// The view that was entered last.
  var view: View
  /// Every origin that is known to have been admitted.
  var register: Register

  var clock: NodeClock
  var own: OwnLog
  var incoming = IncomingBatches()
  var commits: Commits
  var audit: AuditTrail
  var snapshots: Snapshots
  var clients = Clients()
  var budget = TurnBudget()

  package internal(set) var gossip: Gossip
  var peers = PeerDirectory()
  var addresses: MemberAddresses
  var archiveFetch = ArchiveFetch<PeerIndex>()
  var membership: MembershipState
  var writers: WriterWatch
  var standby: Standby
  var upgrade = RulesUpgrade()
  var ackCheck = AckCheck()
  var equivocations: Equivocations
  var health: HealthRecord

  /// When batches came, and over whom, for those who ask.
  public internal(set) var arrivals: ArrivalHistory
  /// Whether something has come since the last `flush` that is worth one at once; else the next tick will do.
  public internal(set) var isTurnDue = false
  /// The effects of the current step, in order; empty between steps.
  var effects: [Effect] = []
  var spareActions = Spare<GossipAction>()
  var spareHeads = Spare<(origin: OriginIndex, head: Head)>()

  // The largest parts come last: at each use of a field, the compiler counts all that lies before it.
  /// All logs, and the book that they make in their order.
  var orderedLog = OrderedLog(logs: [])
  let configuration: ReplicaConfiguration
  /// Decides on views; `membership` is what the log, the disk and the others have to do with that.
  var views: ViewChange

  /// - Parameters:
  ///   - configuration: whose records name every origin that the snapshot knows.
  ///   - state: a snapshot to start from; the log above it follows as `Input.recover`.
  ///   - arrivals: those of the replica that this one replaces.
  public init(
    configuration: ReplicaConfiguration, signatures: any Signatures, from state: consuming SnapshotContents? = nil,
    arrivals: ArrivalHistory = ArrivalHistory()
  ) {
    self.configuration = configuration
    seam = configuration.seam
    self.arrivals = arrivals
    self.signatures = signatures
    generator = SeededGenerator(seed: configuration.seed)
    var changing = ViewChange.Configuration(cluster: configuration.cluster, seed: generator.next())
    changing.seam = seam
    changing.isFirstStart = configuration.clockCeiling == .zero
    changing.rulesMax = configuration.rulesMax
    views = ViewChange(configuration: changing, signatures: signatures, records: configuration.records)
    me = views.me
    view = views.view
    register = views.register
    gossip = Gossip(
      me: views.me, view: views.view, origins: 0, configuration: configuration.gossip, seed: generator.next(),
      seam: seam)
    clock = NodeClock(ceiling: configuration.clockCeiling, seam: seam)
    own = OwnLog(views.me, configuration.records.resubmission)
    own.revocations = configuration.revocations
    if me != nil, configuration.ahead == me { own.term = .over() }
    commits = Commits(durableCeiling: configuration.clockCeiling)
    audit = AuditTrail(cluster: configuration.cluster)
    snapshots = Snapshots(kept: configuration.snapshots)
    addresses = MemberAddresses(configuration)
    membership = MembershipState(name: configuration.name)
    writers = WriterWatch(views.view, me: views.me, configuration.writers)
    standby = Standby(configuration.writers)
    equivocations = Equivocations(proofs: configuration.equivocations)
    health = HealthRecord(findings: configuration.findings, outcomeWords: configuration.outcomeWords)
    orderedLog.engine.seam = seam
    orderedLog.retainedBatchesMax = configuration.retainedBatchesMax
    orderedLog.retainedEntriesMax = configuration.finalEntriesHeldMax
    grow(views.register)
    for index in register.origins.indices { noteTruncation(OriginIndex(UInt32(index)), views.value) }
    if let me { becomeMember(me) }
    checkAcks()
    if let state = consume state { restore(state) }
  }

  /// Takes one input; appends what must happen, in order.
  /// - Parameter clocks: what this node's clocks show; `monotonicMicroseconds` never decreases from one step to the
  ///   next.
  public mutating func step(_ input: Input, now clocks: LogicalTime, _ effects: inout [Effect]) {
    swap(&self.effects, &effects)
    defer { swap(&self.effects, &effects) }
    switch input {
    case .tick, .recovered: clock.median.update(view, me: me, clocks)
    default: break
    }
    clock.show(clocks)
    isTurnDue = isTurnDue || input.asksForTurn
    // The host's reads may have met damage since the last step.
    stopIfDamaged()
    defer { stopIfDamaged() }
    switch input {
    case .recover(let batch): recover(batch)
    case .recoverVoid(let batch): recoverVoid(batch)
    case .recovered: finishRecovery()
    case .submit(let submission): submit(submission)
    case .sessionClosed(let session): clients.orders.close(session)
    case .message(let peer, let message):
      receive(message, from: peer)
      // Most of what members say of what they hold changes nothing yet: of each entry, all say something.
      guard case .heartbeat = message, canFinalize() else { break }
      isTurnDue = true
      // Before the batches of this turn: the reports would wait for their commit.
      if gossip.hasFewMembers, orderedLog.hasRecovered, orderedLog.tentative <= Self.tentativeEntriesEager { advance() }
    case .linkUp(let peer, let key, let address, let ends):
      linkUp(peer, key: key, address: address, ends)
    case .linkDown(let peer): linkDown(peer)
    case .dialFailed(let address, let isRefused): dialFailed(address, isRefused: isRefused)
    case .linkWritable(let peer, let isWritable): gossip.linkWritable(peer, isWritable)
    case .flush:
      flush()
      isTurnDue = hasMoreToDo
    case .committed(let number):
      committed(number)
      isTurnDue = isTurnDue || hasBacklog
    case .tick:
      tick()
      isTurnDue = hasMoreToDo
    case .snapshotsKept(let infos): snapshots.noteKept(infos)
    case .handOver: standby.stoppingSinceMicroseconds = standby.stoppingSinceMicroseconds ?? now.monotonicMicroseconds
    case .stop: closeTerm()
    case .departed(let origins): membership.departed = Set(origins)
    case .keysRemoved(let accounts): revoke(accounts)
    case .keysCompared(let areCompared): own.areKeysSynced = areCompared
    case .leave: membership.leave()
    case .stay: membership.stay()
    case .logRead(let piece): receive(piece)
    case .inject(let damage): inject(damage)
    case .logDamaged(let hole, let clean): logDamaged(hole, cleanMilliseconds: clean)
    case .rowsCorrected(let rows): note(rows)
    case .rewindFailed: if isBookProven { failAttempt { _ in } }
    case .logScrubbed: logScrubbed()
    case .logRepaired(let hole, let isDone): logRepaired(hole, isDone)
    case .logBegun(let hole, let isDone): logBegun(after: hole, isDone)
    }
  }

  /// The time that this node uses in the current step.
  var now: LogicalTime { clock.now }
}

extension Input {
  /// Whether a turn should follow at once, whatever the replica makes of it.
  fileprivate var asksForTurn: Bool {
    switch self {
    case .tick, .flush, .committed, .message(_, .heartbeat): false
    default: true
    }
  }
}
