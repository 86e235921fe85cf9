import EventLog
import Membership
import OrderBook
import Primitives

/// Rebuilds the book from the log, to check it or to replace it.
extension Replica {
  // MARK: Reading

  mutating func begin(_ purpose: Rebuild.Purpose) {
    health.bookRepair.number += 1
    health.bookRepair.isReading = true
    health.disputes.wantsCheck = false
    health.bookRepair.made = nil
    if purpose == .check { health.state = .suspect }
    let good = purpose == .check ? newestAttestedByMajority : health.bookRepair.lastGood
    var bases = snapshots.kept.filter { seam(.rebuildBase, $0.number <= good && $0.entries <= finalEntries) }
    if purpose == .repair {
      // After a failed attempt, start from an older snapshot.
      bases.removeLast(min(bases.count, Int(health.bookRepair.attempts)))
      changeCurrent {
        $0.state = .rebuilding
        $0.attempts += 1
      }
    }
    read(Rebuild.entriesPerStep, from: bases.reversed())
  }

  public var finalEntries: UInt64 { orderedLog.finalEntries }

  mutating func receive(_ piece: LogPiece) {
    guard health.bookRepair.isReading, piece.rebuild == health.bookRepair.number else { return }
    if piece.isBaseless {
      health.bookRepair.isReading = false
      // The log does not reach back far enough, and no snapshot is left: others have one.
      snapshots.isWanted = health.state == .rebuilding
      if health.state == .suspect { return endCheck(hasPassed: false) }
      return health.bookRepair.pause(nowMicroseconds: now.monotonicMicroseconds)
    }
    let made = health.bookRepair.made.take() ?? makeRebuild(piece.base)
    if !made.isAtTarget || !made.isEnd { made.load(piece) }
    let hasAdvanced = made.advance(audit.checkpoints.list, clients.orders)
    if made.orderedLog.engine.isDamaged {
      health.bookRepair.isReading = false
      return made.purpose == .check ? endCheck(hasPassed: false) : failAttempt { _ in }
    }
    if !hasAdvanced {
      health.bookRepair.made = made
      return read(0)
    }
    guard made.isEnd else {
      health.bookRepair.made = made
      return read(Rebuild.entriesPerStep)
    }
    guard made.isAtTarget else {
      health.bookRepair.isReading = false
      return lacksLog(made.damages)
    }
    switch made.purpose {
    case .check:
      health.bookRepair.isReading = false
      if let (mine, theirs) = made.firstDiffering {
        return becomeUnsound(.replayDiffers) { $0.record(theirs.number, mine: theirs.hash, theirs: mine.hash) }
      }
      // At rest, no checkpoint says what the book is.
      if !health.disputes.wrongDigests.isEmpty, orderedLog.tail.isEmpty,
        orderedLog.finalKey == made.orderedLog.finalKey,
        made.orderedLog.engine.bookHash() != bookHash()
      {
        return becomeUnsound(.replayDiffers) { _ in }
      }
      if let newest = health.disputes.newestWrongDigest, audit.checkpoints.closedThrough < newest,
        orderedLog.finalKey != made.orderedLog.finalKey
      {
        // Something has happened meanwhile: once more, when it is in a checkpoint.
        endCheck(hasPassed: false)
        health.disputes.wantsCheck = true
        return
      }
      endCheck(hasPassed: true)
    case .repair:
      guard health.bookRepair.isComparable, !made.scrubSome(&orderedLog.engine) || !made.compareSome(orderedLog.engine)
      else {
        health.bookRepair.isReading = false
        return install(made)
      }
      health.bookRepair.made = made
      read(0)
    }
  }

  /// - Parameter bases: snapshots to begin with, the best first; nil continues the last reading.
  private mutating func read(_ entries: Int, from bases: [SnapshotInfo]? = nil) {
    effects.append(
      .readLog(
        LogReading(
          rebuild: health.bookRepair.number, isStart: bases != nil, snapshots: bases ?? [], entriesMax: entries)))
  }

  private func makeRebuild(_ base: StateBox?) -> Rebuild {
    let made = Rebuild(
      purpose: health.state == .suspect ? .check : .repair, cluster: configuration.cluster,
      chainStarts: orderedLog.logs.indices.map { orderedLog.logs[$0].chainStart },
      target: orderedLog.logs.indices.map { orderedLog.logs[$0].final }, closedThrough: audit.checkpoints.closedThrough,
      from: base?.take(), sha)
    made.answers = health.bookRepair.inquiry?.comparison
    made.answers?.sharedThrough = made.baseNumber
    return made
  }

  /// The replay of the own log is done, or could not be.
  private mutating func endCheck(hasPassed: Bool) {
    health.state = .sound
    health.disputes.endCheck(nowMicroseconds: now.monotonicMicroseconds)
    if hasPassed { accuseAll() }
  }

  // MARK: Taking its place

  private mutating func install(_ rebuilt: Rebuild) {
    let difference = rebuilt.difference
    let missed = audit.fills.firstMissing(of: rebuilt.history.ledger)
    let altered = missed.flatMap { missed in
      let right = rebuilt.history.ledger.fills(like: missed)
      return audit.fills.fills(like: missed).first { !right.contains($0) }
    }
    if seam(.rebuiltBook, true) {
      orderedLog.adoptBook(of: &rebuilt.orderedLog)
      swap(&audit.checkpoints, &rebuilt.history.keeper)
      audit.fills = rebuilt.history.ledger
      rewind(to: rebuilt.baseNumber)
    }
    // The stored checkpoints may come from the damaged book.
    persistCheckpoints()
    commits.isDue = true
    forgetReports(of: rebuilt.followed)
    restartPublisher(rebuilt.attested)
    health.books.forget()
    clients.forgetBook()
    audit.forgetNotices()
    changeCurrent {
      $0.differences = difference.orders
      $0.differencesTotal = difference.total
      $0.balances = difference.balances
      $0.balancesTotal = difference.balancesTotal
      $0.fill = missed ?? $0.fill
      if $0.damage == nil, let damage = rebuilt.bookDamage { $0.record(damage) }
      if $0.damage == nil, let altered {
        $0.item = "order \(altered.maker) traded a wrong quantity or price with order \(altered.taker)"
      }
    }
    closeInquiry(with: rebuilt)
    beginWatchingBook()
    awaitProof()
    health.disputes.contraries.removeAll()
    for difference in rebuilt.differences { note(difference) }
    if !seam(.rebuildProof, true) { becomeSound() }
  }

  /// Attestations that are already in the node's own log are not published again, unless they were wrong.
  private mutating func restartPublisher(_ attested: some Sequence<Checkpoint>) {
    var through = me.map { audit.checkpoints.attested(by: $0) } ?? 0
    if let me {
      var sequence = orderedLog[me].final + 1
      while sequence <= orderedLog[me].held.sequence, let entry = orderedLog[me].entry(at: sequence) {
        sequence += 1
        switch entry.payload {
        case .command: break
        case .fill(let fill): audit.fills.published(fill)
        case .checkpoint(let said):
          if case .kept(let checkpoint) = audit.checkpoints.list.find(said.number), checkpoint.attestation == said {
            through = max(through, said.number)
          }
        }
      }
    }
    audit.publisher.restart(attested, attestedThrough: through)
    if audit.publisher.pending.isEmpty, let newest = audit.newestAttested, newest.number > through {
      audit.publisher.restart([newest], attestedThrough: through)
    }
  }

  /// Keeps following a client's order only if the reports sent so far were correct.
  private mutating func forgetReports(of followed: [Dot]) {
    for dot in followed {
      let order = orderedLog.engine.order(dot)
      clients.orders.forgetUnless(dot, openLots: order?.openLots, filledLots: order?.filledLots)
    }
  }

  // MARK: The host's tables

  /// Gives up everything that was derived after the snapshot from which the book has just been rebuilt.
  mutating func rewind(to snapshot: UInt64) {
    // Later snapshots may be the damaged book's, even where a majority attests their checkpoints: a kept hash hides a
    // flipped bit, bytes do not.
    dropSnapshots(after: snapshot)
    orderedLog.finalRun.rewind = AppliedRun.Rewind(
      snapshot: snapshot, entries: finalEntries - UInt64(orderedLog.finalRun.items.count))
    health.bookRepair.awaitsHistory = true
  }

  /// Whether the rebuilt book has passed its proof, so that the repair waits only for the host.
  package var isBookProven: Bool { health.bookRepair.isProving && health.bookRepair.isProven }

  /// The host has carried out the last `AppliedRun.Rewind`.
  package mutating func noteHistoryDerived() { health.bookRepair.awaitsHistory = false }

  mutating func note(_ corrected: CorrectedRows) {
    // A repair that a restart has repeated finds nothing more.
    guard corrected.total > 0 else { return }
    changeCurrent {
      $0.correctedRows = corrected
      // No outcome explains these rows, but clients may have read them.
      if $0.wrongAnswers == WrongAnswers() { $0.doubtAnswers() }
    }
  }

  // MARK: Proof

  /// The book has been replaced. It is not trusted until a majority attests its checkpoint and a scrub confirms its
  /// hash.
  mutating func awaitProof() {
    health.bookRepair.awaitProof(
      of: audit.checkpoints.newestAttested, afterPasses: health.scrubbing.cursor.passes + 1)
  }

  mutating func prove() {
    // Everything final is applied: then it is where the others are.
    guard viewStamp >= gossip.frontier.final else { return }
    if health.scrubbing.cursor.passes < health.bookRepair.provenPasses {
      var damages: [BookDamage] = []
      if prepareBookHash() { _ = bookHash() }
      orderedLog.engine.scrub(&health.scrubbing.cursor, unitsMax: Scrubbing.urgentUnitsMax, &damages)
      guard damages.isEmpty else { return failAttempt { _ in } }
      guard health.scrubbing.cursor.passes >= health.bookRepair.provenPasses else { return }
    }
    let number = health.bookRepair.provenNumber
    let others = attesters(of: number).count { $0 != me }
    let needed = view.majority - (me.map { view.contains($0) } == true ? 1 : 0)
    guard number == 0 || others >= needed else { return }
    health.bookRepair.isProven = true
    if !health.bookRepair.awaitsHistory { becomeSound() }
  }

  mutating func becomeSound() {
    health.state = .sound
    health.bookRepair.succeeded()
    health.scrubbing.cursor.restart()
    snapshots.isWanted = false
    changeCurrent { $0.state = .repaired }
    health.current = nil
  }

  /// The attempt failed. Retry from an older snapshot; after several attempts an operator must step in.
  mutating func failAttempt(_ describe: (inout Finding) -> Void) {
    let isOver = health.bookRepair.failed(nowMicroseconds: now.monotonicMicroseconds)
    if health.bookRepair.isProving {
      health.bookRepair.isProving = false
      health.bookRepair.isComparable = false
      orderedLog.finalRun.removeAll()
      rollBackTail(undoing: true)
    }
    if isOver { health.state = .unreconciled }
    changeCurrent {
      describe(&$0)
      // The answers were compared with a book that is wrong, too.
      $0.doubtAnswers()
      if isOver { $0.state = .unreconciled }
    }
  }

  /// The stored log does not reach as far as what is final: it is damaged.
  private mutating func lacksLog(_ damages: [LogDamage]) {
    if health.state == .suspect { return endCheck(hasPassed: false) }
    // The scrubber of the log finds that too, and what is missing is fetched: then it is tried again.
    health.bookRepair.made = nil
    health.bookRepair.lacks += 1
    if health.bookRepair.lacks >= BookRepair.lacksMax { snapshots.isWanted = true }
    health.bookRepair.pause(nowMicroseconds: now.monotonicMicroseconds)
    changeCurrent { finding in
      if let damage = damages.first { finding.entry = Dot(origin: damage.origin, sequence: damage.sequence) }
    }
  }
}

// MARK: Fault injection

extension Replica {
  mutating func inject(_ damage: DamageKind) {
    switch damage {
    // A book that a check has stopped must still be able to end its pause.
    case .pause(let milliseconds):
      health.damage.pausedUntilMicroseconds =
        now.monotonicMicroseconds + min(milliseconds, InjectedDamage.pauseMillisecondsMax) * 1_000
    case _ where !health.state.serves: break
    case .flipBookBit(let seed):
      if let flip = orderedLog.engine.flipBit(seed: seed) { notify(.injected(flip)) }
    case .skipFill: health.damage.skipsNextFill = true
    case .equivocate: equivocations.equivocatesNext = true
    case .lieInAttestation: health.damage.liesNext = true
    }
  }

  /// Flips a bit of a balance in memory, for the scrubber to find.
  /// - Returns: nil if nobody has money.
  package mutating func flipBalanceBit(seed: UInt64) -> BalanceFlip? { orderedLog.engine.flipBalanceBit(seed: seed) }

  /// Likewise in another part of the state.
  package mutating func flip(_ kind: StateFlip, seed: UInt64) -> String? { orderedLog.engine.flip(kind, seed: seed) }

  /// Whether a fill that has just become final is left out, as was asked for.
  mutating func leavesOut(_ entry: Dot, _ fill: FillAttestation) -> Bool {
    guard health.damage.skipsNextFill else { return false }
    health.damage.skipsNextFill = false
    health.damage.skipped = (entry, fill)
    notify(.leftOut(fill))
    return true
  }

  /// Also removes the skipped fill from the input of the history tables.
  mutating func leaveOutSkippedFill() {
    guard let (entry, fill) = health.damage.skipped else { return }
    health.damage.skipped = nil
    guard let index = orderedLog.finalRun.items.lastIndex(where: { $0.dot == entry }) else { return }
    orderedLog.finalRun.removeEvent(at: index) {
      if case .filled(let one) = $0 { FillAttestation(one) == fill } else { false }
    }
  }
}
