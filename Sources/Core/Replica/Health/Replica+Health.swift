import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Looks after the replica itself: finds out whether its book is wrong, stops serving if it is, and is back when it is
/// proven equal.
/// - Source: `docs/internals/protocol.md#corruption`.
extension Replica {
  // MARK: Reading

  /// A read that meets damage stops the service at once, although only the next step records it.
  public var healthState: Health { health.state.serves && orderedLog.engine.isDamaged ? .rebuilding : health.state }
  public var findings: FindingLog { health.findings }

  /// How far the scrubber is with its present pass, of 1,000; whole passes; and when the last one ended, in wall-clock
  /// milliseconds.
  public var scrubProgress: (perMille: Int, passes: UInt64, endedMilliseconds: UInt64?) {
    let cursor = health.scrubbing.cursor
    let perMille = min(1_000, cursor.units * 1_000 / max(1, orderedLog.engine.scrubUnits))
    return (perMille, cursor.passes, health.scrubbing.passEndedMilliseconds)
  }

  /// Whether the node was instructed to leave damage unrepaired for a while.
  public func isPaused(at now: LogicalTime) -> Bool {
    now.monotonicMicroseconds < health.damage.pausedUntilMicroseconds
  }

  // MARK: Ticks

  /// Resumes the findings that were open before the restart. The book has just been rebuilt from the log, so only the
  /// proof and the history tables are missing.
  mutating func resumeHealth() {
    beginWatchingBook()
    lookForLostDataAtStart()
    if health.findings.openOfBook == nil { checkLastRun() }
    guard let open = health.findings.openOfBook else { return }
    health.state = .rebuilding
    health.current = open.number
    health.bookRepair.attempts = 0
    rewind(to: snapshots.kept.last { $0.entries <= snapshots.restoredEntries }?.number ?? 0)
    awaitProof()
  }

  /// A wrong book may have ended with its process, before a finding was stored. Its last checkpoint then shows it.
  private mutating func checkLastRun() {
    guard let stored = configuration.checkpoint, case .kept(let replayed) = audit.checkpoints.list.find(stored.number),
      replayed != stored
    else { return }
    var finding = newFinding(.replayDiffers, .rebuilding)
    finding.record(stored.number, mine: stored.hash, theirs: replayed.hash)
    // The last run was right as far as the log confirms its attestations.
    let agreed = register.origins.indices.map { OriginIndex(UInt32($0)) }.filter { isOwn($0) }
      .map { audit.checkpoints.attested(by: $0) }.max()
    finding.cleanMilliseconds = estimatedCleanMilliseconds(agreedThrough: agreed ?? 0)
    finding.doubtAnswers()
    add(finding)
  }

  mutating func tickHealth() {
    let micros = now.monotonicMicroseconds
    guard seam(.selfRepair, micros >= health.damage.pausedUntilMicroseconds) else { return }
    judge()
    tickLogRepairs()
    switch health.state {
    case .sound, .suspect:
      scrub()
      if health.state == .sound, health.disputes.wantsCheck, micros >= health.disputes.nextCheckMicroseconds, mayCheck {
        begin(.check)
      }
    case .rebuilding:
      if health.bookRepair.isProving {
        prove()
      } else if health.bookRepair.isDue(nowMicroseconds: micros), isFinalDurable {
        begin(.repair)
      }
    case .unreconciled: break
    }
  }

  // MARK: Digests

  /// Somebody has another book for the same entries: the whole book is looked at now, in slices.
  mutating func checkBook(against peer: PeerIndex, mine: Hash256, theirs: Hash256) {
    guard health.disputes.mismatch == nil, health.disputes.wrongDigests.isEmpty else { return }
    health.scrubbing.cursor.restart()
    health.disputes.mismatch = Disputes.Mismatch(
      peer: peer, origin: peers.origin(of: peer), mine: mine, theirs: theirs, stamp: clock.last,
      afterPasses: health.scrubbing.cursor.passes + 1)
  }

  /// Whether a replay would show what somebody else's digest is about: a checkpoint was closed since, or nothing has
  /// happened since.
  private var mayCheck: Bool {
    guard let newest = health.disputes.newestWrongDigest else { return true }
    return audit.checkpoints.closedThrough >= newest || orderedLog.tail.isEmpty && orderedLog.finalKey.stamp <= newest
  }

  // MARK: Who is wrong

  /// A member attests another checkpoint than was derived here.
  mutating func contradicted(by difference: CheckpointKeeper.Difference, entry: Dot = .none) {
    // This node's own attestation, from before its book was rebuilt, accuses nobody.
    guard difference.origin != me else { return }
    notify(difference.notice)
    note(difference, entry: entry)
  }

  mutating func note(_ difference: CheckpointKeeper.Difference, entry: Dot = .none) {
    if difference.origin != me, !isOwn(difference.origin) { health.disputes.note(difference, entry: entry) }
  }

  /// Judges conflicting attestations. If a majority agrees on another checkpoint, this replica is wrong. If a majority
  /// agrees with it, the others are wrong. Otherwise it must check itself.
  private mutating func judge() {
    guard !health.disputes.contraries.isEmpty, !health.isStopped else { return }
    // A rebuilt book catches up first, since the members that contradicted it may have repaired their own books since.
    guard health.state.serves || viewStamp >= gossip.frontier.final else { return }
    let micros = now.monotonicMicroseconds
    if let contrary = health.disputes.majority(in: view, audit.checkpoints) {
      health.disputes.contraries.removeAll()
      if health.state.serves {
        return becomeUnsound(.contradicted) {
          $0.record(contrary.number, mine: contrary.mine, theirs: contrary.theirs, entry: contrary.entry)
        }
      }
      return failAttempt { $0.record(contrary.number, mine: contrary.mine, theirs: contrary.theirs) }
    }
    guard health.state.serves else { return }
    var kept: [Disputes.Contrary] = []
    for var contrary in health.disputes.contraries {
      let since = contrary.sinceMicroseconds ?? micros
      contrary.sinceMicroseconds = since
      if seam(.accusation, isAttestedByMajority(contrary.number)) {
        accuse(contrary)
        continue
      }
      // A member that was wrong before may be right now: its attestation counts towards a majority, but causes no
      // replay.
      if health.disputes.accused.contains(contrary.origin) {
        if micros < since + Disputes.accusedMicroseconds { kept.append(contrary) }
        continue
      }
      // In a large cluster the others' word comes when it is their turn.
      let round = hasFewMembers ? 0 : Publisher.roundMillisecondsMax * 1_000
      if micros >= since + Disputes.patienceMicroseconds + round { health.disputes.wantsCheck = true }
      kept.append(contrary)
    }
    health.disputes.contraries = kept
  }

  private mutating func accuse(_ contrary: Disputes.Contrary) {
    guard !health.disputes.accused.contains(contrary.origin) else { return }
    health.disputes.accused.append(contrary.origin)
    var finding = newFinding(.wrongAttestation, .accused)
    finding.origin = contrary.origin
    finding.record(contrary.number, mine: contrary.mine, theirs: contrary.theirs, entry: contrary.entry)
    add(finding)
  }

  private mutating func accuseDigests() {
    for mismatch in health.disputes.wrongDigests {
      // Corruption may vanish with its order before any checkpoint includes it, and then no node is wrong any more. So
      // accuse a member only on its second mismatch.
      guard health.disputes.warned.contains(mismatch.origin) else {
        health.disputes.warned.append(mismatch.origin)
        continue
      }
      // Once is enough: only the newest findings are kept.
      guard
        !health.findings.findings.contains(where: {
          $0.cause == .wrongDigest && $0.state == .accused && $0.origin == mismatch.origin
        })
      else { continue }
      var finding = newFinding(.wrongDigest, .accused)
      finding.origin = mismatch.origin
      finding.record(mine: mismatch.mine, theirs: mismatch.theirs)
      add(finding)
    }
    health.disputes.wrongDigests.removeAll()
  }

  /// This replica has replayed its log since and is right, so every node that disagreed is wrong.
  mutating func accuseAll() {
    for contrary in exchange(&health.disputes.contraries, with: []) { accuse(contrary) }
    accuseDigests()
  }

  // MARK: Findings

  func newFinding(_ cause: Finding.Cause, _ state: Finding.State) -> Finding {
    Finding(number: health.findings.total + 1, cause: cause, state: state, nowMilliseconds: clock.ownMilliseconds)
  }

  mutating func add(_ finding: Finding) {
    health.findings.add(finding)
    reportFinding(finding)
  }

  mutating func change(_ number: UInt64?, _ body: (inout Finding) -> Void) {
    guard let number, var finding = health.findings[number] else { return }
    body(&finding)
    finding.changedMilliseconds = max(clock.ownMilliseconds, finding.noticedMilliseconds)
    health.findings[number] = finding
    reportFinding(finding)
  }

  mutating func changeCurrent(_ body: (inout Finding) -> Void) { change(health.current, body) }

  private mutating func reportFinding(_ finding: Finding) {
    persist(RecordKey.findings, health.findings.bytes)
    if finding.hasDetails { persist(RecordKey.findingDetails, health.findings.detailsBytes) }
    notify(.finding(finding))
  }

  // MARK: Stopping

  /// Stops the book if an entry or a read has met damaged memory, before anything derived from it leaves the replica.
  /// - Returns: whether the book is damaged.
  @discardableResult @inline(__always) mutating func stopIfDamaged() -> Bool {
    guard orderedLog.engine.isDamaged else { return false }
    if !health.isStopped { stopForDamage() }
    return true
  }

  private mutating func stopForDamage() {
    precondition(orderedLog.hasRecovered, "memory has failed while the node read its log")
    guard health.state.serves, let damage = orderedLog.engine.damage else { return failAttempt { _ in } }
    becomeUnsound(for: damage)
  }

  mutating func becomeUnsound(for damage: BookDamage) {
    becomeUnsound(.bookDamage) { $0.record(damage) }
    health.bookRepair.inquiry?.damage = damage
  }

  /// Stops serving anything that depends on this book. The log is sound, so heartbeats and acks continue.
  mutating func becomeUnsound(_ cause: Finding.Cause, _ describe: (inout Finding) -> Void) {
    guard health.state.serves else { return }
    let mayUndo = cause != .bookDamage || areLinksSound
    rollBackTail(undoing: mayUndo)
    // A rollback stops at a damaged order.
    let isComparable = mayUndo && orderedLog.engine.isSettled
    health.state = .rebuilding
    health.bookRepair.begin(isComparable: isComparable, lastGood: newestAttestedByMajority)
    health.disputes.wereRight()
    audit.publisher.restart([], attestedThrough: audit.publisher.attestedThrough)
    abandonSnapshot()
    audit.closing = nil
    clients.copying?.builder.restart()
    // Discard the final entries that were not handed out: their events may be wrong.
    orderedLog.finalRun.removeAll()
    let good = health.bookRepair.lastGood
    if snapshots.kept.contains(where: { $0.number <= good }) { dropSnapshots(after: good) }
    var finding = newFinding(cause, .rebuilding)
    describe(&finding)
    openInquiry(&finding)
    health.current = finding.number
    add(finding)
  }

  /// Whether every link of the book may be followed, as taking entries back does.
  private var areLinksSound: Bool {
    var cursor = ScrubCursor()
    var damages: [BookDamage] = []
    while cursor.passes == 0, damages.isEmpty { orderedLog.engine.scrubLinks(&cursor, &damages) }
    return damages.isEmpty
  }

  mutating func rollBackTail(undoing: Bool) {
    clients.orders.undoAll(through: clock.last)
    orderedLog.discardTail(undoing: undoing)
    health.books.forget()
  }

  /// The newest checkpoint with which more than half of the members agree; 0 if there is none.
  package var newestAttestedByMajority: UInt64 {
    let numbers = view.members.map { audit.checkpoints.attested(by: $0) }.sorted(by: >)
    return numbers.count >= view.majority ? numbers[view.majority - 1] : 0
  }

  /// Whether everything final is on disk here; it may be on a majority's disks first.
  public var isFinalDurable: Bool {
    orderedLog.active.allSatisfy { orderedLog.logs[$0].final <= orderedLog.logs[$0].durable }
  }
}

extension Finding.Cause {
  /// Whether this node's own book is suspect.
  var isOfBook: Bool {
    switch self {
    case .bookDamage, .contradicted, .replayDiffers: true
    case .wrongAttestation, .wrongDigest, .logDamage, .equivocation, .lostData: false
    }
  }
}
