import NIOCore
import Primitives
import Replica
import RialtoClient

/// Tells the gate how far each stage has come, and clients why it has refused them.
extension NodeServer: GateHost {
  /// A read does not wait for tables that lack more entries: they would not catch up in time.
  private static let awaitedEntriesMax: UInt64 = 1_000_000

  var bookState: BookState { readiness.bookState }

  func reached(_ stage: ReadStage) -> UInt64 {
    if ReadStage.onDisk.contains(stage) { disk.poll() }
    return switch stage {
    case .confirmed, .final: replica.viewStamp.value
    // `storedFinal` also waits for commits of tentative entries.
    case .journalled: replica.isFinalDurable ? replica.finalEntries : runtime.storedFinal.entries
    case .transfersStored: replica.oldestUnstoredTransfer.map { $0.value - 1 } ?? .max
    case .filed: disk.tables.filed
    case .cutsFiled: disk.hasFiledCuts ? 1 : 0
    case .entriesInTables: disk.tables.counts.entries
    case .fillsInTables: disk.tables.counts.fills
    case .audited: auditor.ended
    case .tradesHashed: tradesHash.ended
    }
  }

  func newest(_ stage: ReadStage) -> UInt64 {
    switch stage {
    case .confirmed: readiness.stampBeyondAllFinal.value
    case .final, .transfersStored: replica.viewStamp.value
    case .journalled, .entriesInTables: replica.finalEntries
    case .filed: disk.journal.number
    case .cutsFiled: 1
    case .fillsInTables: replica.finalFills
    case .audited: auditor.begun + 1
    case .tradesHashed: tradesHash.begun + 1
    }
  }

  func isStuck(_ stage: ReadStage) -> Bool {
    switch stage {
    case .confirmed: readiness.isOutOfOrder || readiness.staleness != nil && !replica.hearsMajority
    case .final, .journalled, .audited, .tradesHashed: false
    case .transfersStored: phase.outage != nil
    // A lock that has already lasted will not be released in a moment.
    case .filed, .cutsFiled: tables.others.holdsLock
    // The tables of a read-only node do not advance.
    case .entriesInTables, .fillsInTables:
      tables.others.holdsLock || phase.outage != nil || tables.lag(replica) > Self.awaitedEntriesMax
    }
  }

  func hasten(_ stage: ReadStage) {
    switch stage {
    // The next tick passes `awaitedStamp` on.
    case .confirmed, .final, .transfersStored: driver.scheduleTurn()
    case .journalled, .filed, .cutsFiled, .entriesInTables, .fillsInTables:
      tables.prioritize()
      if reads.gate.count(at: stage) == 1 { loop.execute { [self] in tendTablesBetweenTicks() } }
    case .audited: if auditor.begin() { scheduleAudit(in: .zero) }
    case .tradesHashed:
      disk.restoreChangedRows()
      if !replica.isBusy { tables.hurryIfQuiet() }
      hashTrades()
    }
  }

  func resume(_ session: ClientSession, after stage: ReadStage, _ read: @escaping () -> Void) -> Bool {
    // An admin's status tests the node's health, so it waits for no customer.
    guard stage == .tradesHashed, session.confinement == nil else { return inSlice(of: session, read) }
    read()
    driver.scheduleTurn()
    return true
  }

  // MARK: The reads that wait

  /// The earliest stamp that a read waits for.
  var awaitedStamp: Stamp? {
    if reads.gate.isEmpty { return nil }
    return [.confirmed, .final].compactMap { reads.gate.lowestPosition(at: $0) }.min().map { Stamp($0) }
  }

  /// The reads that wait for a stamp, the final book or its hash.
  var readsAwaitingBook: Int {
    let ofStamps = reads.gate.count(at: .confirmed) + reads.gate.count(at: .final)
    return ReadWorker.onLoop.reduce(ofStamps) { $0 + reads.gate.count(at: $1) }
  }

  var isDiskAwaited: Bool { ReadStage.onDisk.contains { reads.gate.count(at: $0) > 0 } }

  /// Lets the reads continue whose wait is over.
  func wakeReads() {
    // The client has said how far the log must reach, and it does.
    if let stamp = awaitedStamp, stamp <= replica.viewStamp { health.noteCaughtUp() }
    reads.wake()
  }

  // MARK: Refusals

  func refusal(for obstacle: ReadObstacle) -> RequestRefusal {
    switch obstacle {
    case .book(.wrong): .rebuilding
    case .book(.fetching), .book(.whole): readiness.fetchingRefusal ?? .fetchingLog
    case .behind(let stage, let position): refusal(behind: stage, position)
    case .crowded(.confirmed), .crowded(.final): .crowded("for a stamp")
    case .crowded(.audited): .crowded("for an audit")
    case .crowded, .busy(.orderRows), .busy(.listRows), .busy(.bulkRows): .crowded("for the file")
    case .busy(.ledgerLook), .busy(.levelsLook): .crowded("for the final book")
    case .busy(.bookHash): .crowded("for the book hash")
    case .busy(.peer): .crowded("for the history of peers")
    }
  }

  private func refusal(behind stage: ReadStage, _ position: UInt64) -> RequestRefusal {
    let advice = "retry in a few seconds, or ask another node"
    switch stage {
    case .confirmed:
      return RequestRefusal(
        .notReady, "an answer from here may be out of date; ask another node (\(readiness.causeOfDoubt))")
    case .final:
      return RequestRefusal(
        .timedOut,
        "stamp \(Stamp(position)) is not final here yet, only \(replica.viewStamp) is; "
          + "retry, and check with `rialto status` that a majority of the members is connected")
    case .journalled, .transfersStored:
      return RequestRefusal(.storage, "the disk of \(name) has not stored all final entries: \(advice)")
    case .filed:
      let reason = disk.report.lock.map { "\($0.error)" } ?? advice
      return RequestRefusal(.storage, "the file of \(name) is behind its journal: \(reason)")
    case .cutsFiled: return RequestRefusal(.busy, "\(name) has not stored which entries are void; \(advice)")
    case .entriesInTables, .fillsInTables, .tradesHashed:
      return RequestRefusal(
        .busy, "order history is \(max(tables.lag(replica), 1).counted("entry")) behind here; \(advice)")
    case .audited: return RequestRefusal(.busy, "the audit has not ended; \(advice)")
    }
  }
}

extension RequestRefusal {
  static let noTurn = crowded("for their turn")

  /// A queue of reads has no place for the account.
  static func crowded(_ purpose: String) -> RequestRefusal {
    RequestRefusal(.busy, "too many reads are already waiting \(purpose); wait for answers, or try another node")
  }
}

extension NodeServer {
  /// Called at the end of every turn.
  func serveReads() {
    serveBookHash()
    wakeReads()
    lookIfDue()
  }
}
