import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import Replica

/// A bug that a test injects into every node, to show that the checkers detect it.
///
/// Most defects replace a value at one of the core's injection points (`Seam`).
package enum Defect: Sendable {
  // Commits and recovery
  /// Acknowledges orders before the sync.
  case acknowledgesBeforeSync
  /// Sends a batch before the sync, even if the disk does not record that batches may leave early.
  case sendsBeforeSync
  /// Keeps its origin after a crash, although it may have sent a batch that its disk has lost.
  case continuesTerm
  /// Trusts the history tables at a start, even if the log has lost some of their entries.
  case believesHistory
  /// Treats every entry with a timestamp before a restart as final.
  case believesClockAtStart
  /// Does not read a damaged log again with a lower final timestamp.
  case readsLogOnce

  // The book, checkpoints and fills
  /// Applies a late entry where it arrives, not where it belongs.
  case arrivalOrder
  /// Skips about one rollback in three, and applies the late entries on top.
  case dropsRollback
  /// Loses a waiting stop in a rollback.
  case undoForgetsStop
  /// Encodes icebergs without their display quantity.
  case codecLosesDisplay
  /// Includes tentative entries in a checkpoint's book hash.
  case checkpointIncludesTentative
  /// The taker's home does not publish one fill in 200.
  case skipsFill
  /// One attestation in eight has a wrong book hash.
  case liesInAttestation
  /// Forgets the unpublished fills when it starts from a snapshot.
  case snapshotForgetsFills

  // Gossip, finality and clocks
  /// Digests describe the held entries instead of the applied ones.
  case digestOfHeld
  /// Never gossips again with a peer whose link was down.
  case forgetsPeer
  /// Does not relay heartbeats to members that cannot hear their author.
  case noRelay
  /// Finalises everything below all promises, without waiting for acks.
  case finalByPromisesAlone
  /// Reports an entry to its client as final once a quorum has acked it, as Raft may. It waits for no promises.
  case finalAtQuorum
  /// Counts a promise before it holds the entries that the promise covers.
  case beatBeforePrefix
  /// Counts promises and acks from other views.
  case untaggedBeats
  /// A tally repeats the collector's acks for every member that it hears.
  case tallyAcksForAll
  /// A tally gives the other writers the collector's promise.
  case tallyRaisesPromises
  /// A collector acks one entry more than it has on disk.
  case collectorAcksEarly
  /// Uses its own clock, however far that is from the others.
  case ownClockAlone
  /// Starts from the wall clocks instead of the cluster's time.
  case startsByClocks

  // View changes
  /// Keeps sending heartbeats and acks after it has promised to change the view.
  case noWedge
  /// Resumes heartbeats and acks when a view change takes too long.
  case wedgeTimesOut
  /// Never takes over from a proposer that has died.
  case noTakeover
  /// A new member ignores the view's floor when it assigns timestamps.
  case noFloor
  /// Computes the floor from the promises alone, without the previous view's floor.
  case floorNotCarried
  /// Sends PROMISE before the promise is on disk.
  case promiseNotDurable
  /// Sends ACCEPTED before the value is on disk.
  case acceptedNotDurable
  /// Counts its ballots from the start again after a restart.
  case reusesBallot
  /// A proposer does not adopt the value that a promise reports.
  case ignoresAccepted
  /// Computes the base from the previous view alone.
  case baseWithoutAcks
  /// Makes a certificate from one signature less than a majority.
  case tooFewSigners
  /// Grants the join lease while another node holds it, and honours stale leases.
  case leaseNotFenced
  /// Accepts a value and enters a view before it holds the base.
  case noFlush
  /// Takes the place of the member that its previous disk was.
  case ignoresToken
  /// Ends a forked log at the longest promised head, like any other log.
  case ignoresForks

  // Members and writers
  /// Offers to reopen its log although a view has voided entries of it.
  case reopensSpentLog
  /// Counts the ceilings of members that do not write for the floor.
  case floorOfAllMembers
  /// Drops a writer as soon as a majority has answered without it.
  case noPatience
  /// Never drops a writer that holds finality up.
  case neverDrops
  /// Never offers to write again.
  case neverOffers
  /// Removes a member as soon as it is considered unreachable.
  case removesAtOnce
  /// Proposes the newest rules whatever the others' programs know.
  case raisesRulesEarly
  /// Logs `adoptRules` before a view has named those rules.
  case adoptsRulesEarly
  /// Never logs `adoptRules`.
  case neverAdoptsRules

  // Resubmission
  /// Applies a resubmitted order although a cancel waits for its original order id.
  case resubmitsAfterCancel
  /// Resubmits an order without its original order id.
  case forgetsFirstDot
  /// Drops the rest of a void tail at a restart.
  case forgetsVoidTail
  /// Calls void orders and transfers `sealed` without asking the book.
  case sealsWithoutBook
  /// Takes a void order although the book may have forgotten its cancel.
  case outlivesCancel
  /// Takes a void order although its account has cancelled all its orders since.
  case escapesCancelAll

  // Money
  /// Takes orders and withdrawals that the free balance does not cover.
  case overdraws
  /// Credits the venue with one unit more than the fee that it has taken.
  case mintsFees
  /// Rounds an exact fee up to a whole step.
  case roundsExactFees
  /// Forgets the ids of transfers.
  case repeatsTransfers
  /// Forgets a transfer one second before its retention ends.
  case expiresEarly
  /// Forgets a transfer three seconds after its retention has ended.
  case expiresLate
  /// Counts a jump of the clocks in full towards the age of a transfer.
  case expiresAfterClockJump
  /// Frees a triggered stop's money until the stop enters.
  case freesTriggeredStops
  /// Takes a void order although its account's cancel-after has fired.
  case outlivesCancelAfter

  // Controls
  /// Leaves the orders of a frozen account in the book.
  case keepsFrozenOrders
  /// Takes a void order from before a freeze, once the freeze has ended.
  case outlivesFreeze
  /// Lets a frozen account pay and withdraw.
  case paysWhileFrozen
  /// Ignores an account's cap on open orders.
  case exceedsCap
  /// Pays a maker's whole rebate, even if the taker's fee is smaller.
  case overpaysRebates
  /// Fills at any price.
  case ignoresFillBand

  // Lists and trailing stops
  /// Does not end the other leg of an OCO.
  case keepsOtherLeg
  /// The leg that survives does not take over the lock of the pair.
  case dropsLegLock
  /// Places a resent list again.
  case repeatsLists
  /// A cancel ends only the order that it names.
  case cancelsOneOfList
  /// A rollback keeps an extreme that an undone trade has moved.
  case undoKeepsExtreme
  /// Releases held orders although their working order was not filled.
  case releasesUnfilled

  // Stops that must protect
  /// A band cancels a triggered stop.
  case bandEndsStop
  /// Exits do not shrink to the balance.
  case keepsExitSize
  /// A release judges held orders like new ones: by the minimum, the band of limit prices and their whole cost.
  case judgesTwice
  /// A target that is refused at its release ends the stop too.
  case targetEndsStop

  // Queues of triggered stops
  /// A later order neither serves the queue nor waits for it.
  case overtakesQueue
  /// An account keeps its turn until all its stops have entered.
  case keepsTurn

  // Replacements
  /// Cancels the old order although the book rejects the new one.
  case replacesInPart
  /// A void replacement cancels a stop.
  case voidReplacementEndsStop

  // Signed requests
  /// Applies a copy of a signed request again.
  case repeatsRequests

  // Shares
  /// Forgets every name that the shared room drops.
  case keepsNoOwnNames
  /// Seals a void order whenever the shared room has overflowed.
  case sealsAfterAnyFlood
  /// Refuses everybody once the tail is full.
  case keepsNoReserve

  // Detection and repair of damage
  /// Never scrubs the book in memory.
  case noScrub
  /// Takes orders although it knows that its book is wrong.
  case servesWhileRebuilding
  /// Rebuilds from any snapshot, and trusts the result without proof.
  case believesRebuild
  /// Accuses a member that attests another checkpoint without checking its own book.
  case accusesAtOnce
  /// Reports the book as rebuilt without replacing it.
  case rebuildsNothing
  /// Trusts the batch that follows a damaged one.
  case believesNextBatch
  /// Names only the takers of the fills that it got wrong.
  case forgetsMakers

  /// Plants the defect in a node whose records have been restored.
  func plant(in settings: inout ReplicaConfiguration) {
    settings.seam = seam
    if self == .continuesTerm { settings.ahead = nil }
    if self == .removesAtOnce { (settings.writers.removeAfterMicroseconds, settings.writers.membersMin) = (0, 1) }
  }

  /// Plants what the seam cannot express, between two steps of a process.
  func afterStep(of process: SimulatedProcess) {
    guard self == .undoForgetsStop, process.replica.status.work.rollbacks > process.rollbacksSeen else { return }
    process.rollbacksSeen = process.replica.status.work.rollbacks
    process.replica.withFinalBook { book in
      if let stop = book.openOrders.first(where: \.isWaiting) { book.remove(stop.dot) }
    }
  }

  /// The premature report of `finalAtQuorum`, for the newest entry of the process that a quorum has acked.
  func earlyReport(of process: SimulatedProcess) -> OrderReport? {
    guard self == .finalAtQuorum, let me = process.replica.member else { return nil }
    let sequence = process.replica.gossip.frontier.majorityAcked(me)
    guard sequence > 0 else { return nil }
    var report = OrderReport(entry: Dot(origin: me, sequence: sequence), state: .done)
    report.isFinal = true
    return report
  }

  /// Plants a defect of tallies in a message that a process sends.
  func falsified(_ message: PeerMessage, of process: SimulatedProcess) -> PeerMessage {
    guard case .tally(var tally) = message, let me = process.replica.member,
      let place = process.replica.viewValue.members.firstIndex(where: { $0.origin == me })
    else { return message }
    for index in tally.acks.indices where tally.acks[index].members.contains(position: place) {
      if self == .tallyAcksForAll { tally.acks[index].members.formUnion(tally.heard) }
      if self == .collectorAcksEarly { tally.acks[index].ack.head.sequence += 1 }
    }
    if self == .tallyRaisesPromises, let own = tally.beats.last(where: { $0.writer == me }) {
      for index in tally.beats.indices where tally.beats[index].writer != me {
        tally.beats[index].promise = own.promise
      }
    }
    return .tally(tally)
  }

  var seam: Seam {
    var hooks = hooks
    if !keepsSelfRepair {
      hooks[.selfRepair] = always(false)
      hooks[.openCheckpoint] = always(false)
    }
    return Seam(hooks)
  }

  /// False for defects that can make a book wrong: a repair would hide that from the checkers.
  private var keepsSelfRepair: Bool {
    switch self {
    case .digestOfHeld, .noScrub, .servesWhileRebuilding, .believesRebuild, .accusesAtOnce, .rebuildsNothing,
      .believesNextBatch, .wedgeTimesOut, .noTakeover, .floorNotCarried, .promiseNotDurable, .acceptedNotDurable,
      .reusesBallot, .ignoresAccepted, .baseWithoutAcks, .tooFewSigners, .leaseNotFenced, .noFlush, .ignoresToken,
      .ignoresForks, .forgetsMakers:
      true
    default: false
    }
  }

  private var hooks: [Seam.Point: Seam.Hook] {
    let (yes, no) = (always(true), always(false))
    switch self {
    case .continuesTerm, .undoForgetsStop, .removesAtOnce, .finalAtQuorum: return [:]
    case .tallyAcksForAll, .tallyRaisesPromises, .collectorAcksEarly: return [:]
    case .acknowledgesBeforeSync:
      return [.commitGate: hook { (_: Bool, effect: Effect) in if case .accepted = effect { false } else { true } }]
    case .sendsBeforeSync:
      return [.commitGate: hook { (_: Bool, it: Effect) in if case .send(_, .batch, _) = it { false } else { true } }]
    case .believesHistory: return [.loweredFinal: always(Stamp?.none)]
    case .believesClockAtStart: return [.finalAtStart: hook { (_: Stamp, boot: UInt64) in Stamp(milliseconds: boot) }]
    case .readsLogOnce: return [.secondRead: no]

    case .arrivalOrder: return [.rollback: no, .keyOrder: yes]
    case .dropsRollback:
      return [.rollback: hook { (isDue: Bool, version: UInt64) in isDue && version % 3 != 0 }, .keyOrder: yes]
    case .codecLosesDisplay: return [.batchBytes: hook(Self.withoutDisplay)]
    case .checkpointIncludesTentative: return [.finalBook: no]
    case .skipsFill: return [.fill: hook(Self.publishesMostFills)]
    case .liesInAttestation: return [.attestation: hook(Self.sometimesWrong)]
    case .snapshotForgetsFills: return [.snapshotFills: no]

    case .digestOfHeld: return [.digest: hook { (_: Hash256, held: VersionVector) in held.hash(SHA256()) }]
    case .forgetsPeer: return [.linkUp: hook { (_: Bool, ackedBefore: VersionVector) in ackedBefore.entries == 0 }]
    case .noRelay: return [.relay: no]
    case .finalByPromisesAlone: return [.beatAcked: yes]
    case .beatBeforePrefix: return [.ackHeld: yes, .beatHeld: yes]
    case .untaggedBeats: return [.heartbeatView: yes]
    case .ownClockAlone: return [.time: hook { (_: LogicalTime, own: LogicalTime) in own }]
    case .startsByClocks: return [.promisedTime: always(UInt64(0)), .clockReading: hook(Self.withoutLead)]

    case .noWedge: return [.silence: no]
    case .wedgeTimesOut:
      return [.takeover: no, .wedge: hook { (isActive: Bool, isOverdue: Bool) in isActive && !isOverdue }]
    case .noTakeover: return [.takeover: no]
    case .noFloor: return [.floor: always(Stamp.zero)]
    case .floorNotCarried: return [.proposal: hook(Self.withLowestFloor), .successor: yes, .decision: yes]
    case .promiseNotDurable:
      return [.sendAfter: hook { (commit: UInt64, it: ViewMessage) in if case .promise = it { 0 } else { commit } }]
    case .acceptedNotDurable:
      return [.sendAfter: hook { (commit: UInt64, it: ViewMessage) in if case .accepted = it { 0 } else { commit } }]
    case .reusesBallot: return [.round: hook { (round: UInt64, attempts: UInt64) in attempts <= 1 ? 1 : round }]
    case .ignoresAccepted: return [.adopted: always(ViewValue?.none)]
    case .baseWithoutAcks: return [.promises: hook(Self.withoutAcks)]
    case .tooFewSigners: return [.quorum: hook { (majority: Int, _: Void) in majority - 1 }, .decision: yes]
    case .leaseNotFenced: return [.joinMutex: always(JoinMutex(nowMicroseconds: 0, hasRestarted: false))]
    case .noFlush: return [.base: yes]
    case .ignoresToken:
      return [
        .identity: hook { (me: OriginIndex?, node: (ViewValue, PublicKey)) in me ?? Self.byKey(nil, node)?.origin },
        .admission: hook(Self.byKey),
      ]
    case .ignoresForks: return [.forks: always([OriginIndex]())]

    case .reopensSpentLog: return [.spent: no]
    case .floorOfAllMembers: return [.promisers: always([OriginIndex]())]
    case .noPatience: return [.patience: always(UInt64(0))]
    case .neverDrops: return [.drop: no]
    case .neverOffers: return [.offer: no]
    case .raisesRulesEarly: return [.rise: hook { (_: Rules, rulesMax: Rules) in rulesMax }]
    case .adoptsRulesEarly: return [.adoption: hook { (_: Rules, rulesMax: Rules) in rulesMax }]
    case .neverAdoptsRules: return [.adoption: hook { (_: Rules, _: Rules) in Rules.assumed }]

    case .resubmitsAfterCancel: return [.tombstone: no]
    case .forgetsFirstDot: return [.firstDot: no]
    case .forgetsVoidTail: return [.voidTail: no]
    case .sealsWithoutBook: return [.voidOutcome: no]
    case .outlivesCancel: return [.forgottenCancel: no]
    case .escapesCancelAll: return [.laterCancelAll: no]

    case .overdraws: return [.funds: no]
    case .mintsFees: return [.fee: hook { (units: UInt128, _: Void) in units + 1 }]
    case .roundsExactFees: return [.feeRate: hook { (rate: FeeRate, _: Void) in rate.exact(false) }]
    case .repeatsTransfers: return [.transferID: no]
    case .expiresEarly: return [.retention: hook { (seconds: UInt64, _: Void) in seconds &- 1 }]
    case .expiresLate: return [.retention: hook { (seconds: UInt64, _: Void) in seconds + 3 }]
    case .expiresAfterClockJump: return [.retentionGap: always(Never?.none)]
    case .freesTriggeredStops: return [.triggeredLock: no]
    case .outlivesCancelAfter: return [.deadline: no]
    case .keepsNoOwnNames: return [.ownName: no]
    case .sealsAfterAnyFlood: return [.ownLosses: no]
    case .keepsNoReserve: return [:]

    case .keepsFrozenOrders: return [.freeze: no]
    case .outlivesFreeze: return [.thaw: no]
    case .paysWhileFrozen: return [.frozenPayment: no]
    case .exceedsCap: return [.orderCap: yes]
    case .overpaysRebates: return [.rebate: no]
    case .ignoresFillBand: return [.fillBand: no]

    case .keepsOtherLeg: return [.otherLeg: no]
    case .dropsLegLock: return [.legLock: no]
    case .repeatsLists: return [.listID: no]
    case .repeatsRequests: return [.requestID: no]
    case .cancelsOneOfList: return [.listCancel: no]
    case .undoKeepsExtreme: return [.extremeUndo: no]
    case .releasesUnfilled: return [.release: no]

    case .bandEndsStop: return [.stopRest: no]
    case .keepsExitSize: return [.exitSize: no]
    case .judgesTwice: return [.judgedOnce: no]
    case .targetEndsStop: return [.loneStop: no]

    case .overtakesQueue: return [.queueFirst: no]
    case .keepsTurn: return [.queueTurns: no]

    case .replacesInPart: return [.atomicReplace: no]
    case .voidReplacementEndsStop: return [.voidReplace: no]

    case .noScrub: return [.scrub: no]
    case .servesWhileRebuilding: return [.serving: yes]
    case .believesRebuild: return [.rebuildBase: yes, .rebuildProof: no]
    case .accusesAtOnce: return [.accusation: yes]
    case .rebuildsNothing: return [.rebuiltBook: no, .rebuildProof: no]
    case .forgetsMakers: return [.makerAnswer: no]
    case .believesNextBatch: return [.storedRow: hook { (isProven: Bool, afterHole: Bool) in isProven || afterHole }]
    }
  }

  // MARK: Hooks

  private func always(_ replacement: some Sendable) -> Seam.Hook { { _, _ in replacement } }

  private func hook<Value, Context>(_ body: @escaping @Sendable (Value, Context) -> Value) -> Seam.Hook {
    { value, context in
      guard let value = value as? Value, let context = context as? Context else {
        preconditionFailure("the hook of \(self) does not fit its point")
      }
      return body(value, context)
    }
  }

  private static func withoutDisplay(_: [UInt8], _ batch: BatchBuilder) -> [UInt8] {
    var stripped = BatchBuilder(origin: batch.origin, firstSequence: batch.firstSequence)
    for var entry in batch.entries {
      if case .command(.order(var order)) = entry.payload {
        order.displayLots = 0
        entry.payload = .command(.order(order))
      }
      stripped.append(entry)
    }
    return stripped.canonicalBytes()
  }

  private static func publishesMostFills(_: Bool, _ context: (Fill, OriginIndex?)) -> Bool {
    let (fill, me) = context
    return fill.taker.origin != me || (fill.maker.sequence &+ fill.taker.sequence) % 200 != 0
  }

  private static func sometimesWrong(_ attestation: CheckpointAttestation, _ me: OriginIndex?) -> CheckpointAttestation
  {
    var lie = attestation
    if let me, (lie.number + UInt64(me.value)) % 8 == 0 { lie.bookHash.word0 ^= 1 << 60 }
    return lie
  }

  private static func withoutLead(_ reading: ClockReading, _: Void) -> ClockReading {
    var reading = reading
    reading.leadMilliseconds = 0
    return reading
  }

  private static func withLowestFloor(_ value: ViewValue?, _ promises: [ViewFacts]) -> ViewValue? {
    guard let value, let floor = promises.map(\.ceiling).min() else { return value }
    return ViewValue(
      number: value.number, members: value.members, origins: value.origins, base: value.base, floor: floor,
      checkpoint: value.checkpoint, writers: value.writers, rules: value.rules)
  }

  private static func withoutAcks(_ promises: [ViewFacts], _: Void) -> [ViewFacts] {
    var promises = promises
    for index in promises.indices { promises[index].acks = [] }
    return promises
  }

  private static func byKey(_ member: ViewMember?, _ node: (view: ViewValue, key: PublicKey)) -> ViewMember? {
    member ?? node.view.members.first { node.view.origins[$0.origin.int].publicKey == node.key }
  }
}
