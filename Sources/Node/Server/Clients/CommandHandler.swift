import Logging
import NIOCore
import Replica
import RialtoClient
import Runtime

/// Decides whether the commands of clients enter the replica, and sends their outcomes. `Batcher` decides when.
final class CommandHandler: NodePart {
  let driver: ReplicaDriver
  private let life: Lifecycle
  private let disk: NodeDisk
  private let outbox: Outbox
  private let sessions: ClientSessions
  private let orders: OrderIntake
  private let access: AccessControl
  private let payouts: PayoutLock
  private let lostDisks: LostDisks
  private let readiness: Readiness
  private let transfers: TransferCheck
  private(set) var memory = MemoryGuard()
  private var tentativeAnswers: UInt64 = 0
  private var correctionDelays = DurationCounts()

  init(
    _ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ outbox: Outbox, _ sessions: ClientSessions,
    _ orders: OrderIntake, _ access: AccessControl, _ payouts: PayoutLock, _ lostDisks: LostDisks,
    _ readiness: Readiness, _ transfers: TransferCheck
  ) {
    (self.driver, self.life, self.disk, self.outbox, self.sessions) = (driver, life, disk, outbox, sessions)
    (self.orders, self.access, self.payouts, self.lostDisks) = (orders, access, payouts, lostDisks)
    (self.readiness, self.transfers) = (readiness, transfers)
  }

  func receive(_ sent: SubmitRequest, _ session: ClientSession) {
    let submit = payouts.withLoggableReconciliation(sent)
    func refuse(_ code: RefusalCause, _ text: String) {
      session.refuse(submit.firstRequest, count: submit.engineCommands.count, RequestRefusal(code, text))
    }
    let account = session.account
    guard session.claimNumbers(of: submit) else { return refuse(.malformed, "request numbers must ascend") }
    guard submit.engineCommands.hasWholeGroups else { return refuse(.malformed, RequestRefusal.partOfList.text) }
    if let outage = phase.outage { return refuse(.storage, outage.text) }
    // A restore would keep these commands.
    if lostDisks.refusesCommands, let text = lostDisks.lastingObstacle { return refuse(.notReady, text) }
    if let foreign = submit.firstForeignCommand(of: session) {
      if foreign == .tick || foreign.isAdoption || foreign.locksPayouts {
        return refuse(.malformed, "only nodes log ticks and locks, and adopt rules; leave the command out")
      }
      access.count(.scope, from: session.connection)
      let advice = submit.isBlock && session.confinement != nil ? ", which needs an admin key" : ""
      return refuse(.wrongAccount, "this connection acts for account \(account); a command names another one\(advice)")
    }
    if let text = payouts.withdrawalRefusal(submit.engineCommands, of: session) { return refuse(.unsupported, text) }
    // The cancels of a block must not pass its refused orders.
    if submit.isBlock, let refusal = memory.refusal, submit.engineCommands.contains(where: growsBook) {
      return refuse(refusal.cause, refusal.text)
    }
    let all = submit.engineCommands.indices
    var runs = access.runsWithinLimits(of: submit, session) { replica.openOrderCount(of: $0) + orders.count(of: $0) }
    if let refusal = memory.refusal {
      runs = refuseGroups(in: runs ?? [all], of: submit, session, with: refusal, where: growsBook)
    }
    let author = access.author(of: submit, session)
    if transfers.applies(to: submit) {
      return transfers.queue(runs ?? [all], of: submit, from: session, author: author)
    }
    guard let runs else { return orders.add(all, of: submit, from: session, author: author) }
    for run in runs { orders.add(run, of: submit, from: session, author: author) }
  }

  /// Gives the replica submissions whose wait is over. It refuses them if it is not ready.
  /// - Parameter now: the start of the turn.
  func submit(_ batch: consuming [Submission], now: NIODeadline) {
    var submissions = consume batch
    // Checked after the wait, which a lock may have overtaken. A node that is behind may not know the reconciliation.
    if !submissions.isEmpty, replica.isReady, !payouts.openIncidents.isEmpty {
      submissions = submissions.flatMap { payouts.withoutSpending($0, of: sessions[$0.session]) }
    }
    for var submission in submissions {
      if payouts.refuseIfLocked(submission, of: sessions[submission.session]) { continue }
      if hasTimerFired(for: submission, since: now) {
        refuseOutlived(submission)
        continue
      }
      if sessions[submission.session] == nil { submission.wantsReports = false }
      submission.usesReserve = replica.isReady && orders.grantsReserve(to: submission, room: replica.roomForCommands)
      driver.runtime.input(.submit(submission))
    }
  }

  /// Whether a submission has orders, and its account's cancel-after has become due during the dry runs of this turn.
  private func hasTimerFired(for submission: Submission, since start: NIODeadline) -> Bool {
    let elapsed = UInt64((NIODeadline.now() - start).nanoseconds / 1_000_000)
    guard elapsed > 0, replica.isReady, submission.block != .ofAdmin, let account = submission.account,
      let since = replica.millisecondsSinceCancelAfter(of: account, driver.now())
    else { return false }
    return since < elapsed && submission.commands.contains(where: \.placesOrder)
  }

  private func refuseOutlived(_ submission: Submission) {
    guard let session = sessions[submission.session] else { return }
    session.refuse(submission.firstRequest, count: submission.commands.count, .timerFired)
  }

  /// Refuses the waiting submissions that a ready node cannot keep: its disk is stalled, too many wait, or their
  /// account's cancel-after has fired.
  func refuseOverdue() {
    let isCommitting = driver.runtime.isCommitting && !phase.isStopping
    let stalled = "this node's disk is stalled; retry on another node"
    if isCommitting, disk.syncer.busyMilliseconds >= OrderIntake.holdMillisecondsMax {
      refuse(orders.takeAll(), stalled)
    } else if orders.waitingCommands > Limits.tentativeEntriesMax {
      refuse(orders.takeExcess(), isCommitting ? stalled : "too many commands wait at this node; retry later")
    }
    orders.takeOutlived(at: .now()) { replica.millisecondsSinceCancelAfter(of: $0, driver.now()) }.forEach(
      refuseOutlived)
  }

  private func refuse(_ submissions: [Submission], _ text: String) {
    let refusal = RequestRefusal(.notReady, text)
    for submission in submissions {
      sessions[submission.session]?.refuse(submission.firstRequest, count: submission.commands.count, refusal)
    }
  }

  /// The submissions that a node which is not ready refuses now. It holds the others while it expects to write soon.
  func takeRefused(now: NIODeadline) -> [Submission] {
    let staysMember = configuration.wantsMembership && !life.leaving.isInFlight && !life.leaving.isHandingOver
    guard staysMember, !phase.isStopping, readiness.bookState == .whole, replica.hearsMajority || orders.isHolding
    else { return orders.takeUnheld(now: now, mayHold: nil) }
    return orders.takeUnheld(now: now) { [sessions] in sessions[$0.session]?.features.contains(.reroutes) != true }
  }

  // MARK: Outcomes

  func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    let client = sessions[session]
    orders.accept(stamps, firstRequest: firstRequest, from: client)
    guard let client else { return }
    let run = AcceptedRun(firstRequest: firstRequest, firstDot: first, stamps: stamps)
    func answer() { client.send { $0.write(accepted: run) } }
    if client.wantsReports { outbox.hold(answer) } else { answer() }
  }

  func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    guard let client = sessions[session] else { return }
    orders.noteRefusal(to: client)
    client.refuse(firstRequest, count: count, reason == .notReady ? readiness.notReady : reason.refusal)
  }

  func report(_ reports: [OrderReport], to session: SessionID) {
    guard let client = sessions[session] else { return }
    let reports = payouts.withoutPayouts(reports, for: client)
    for report in reports where client.wantsReports {
      if !report.isFinal { tentativeAnswers += 1 }
      if report.isCorrection { correctionDelays.add(microseconds: report.correctedAfterMicroseconds) }
    }
    if reports.contains(where: \.isFinal) { client.send(reports) } else { outbox.hold { client.send(reports) } }
  }

  // MARK: Memory

  /// Whether a command takes memory that no cancel can free, or places an order. Withdrawals are exempt, so that
  /// customers can always get their money.
  private func growsBook(_ command: EngineCommand) -> Bool {
    guard case .transfer(let transfer) = command else { return command.placesOrder }
    return transfer.kind != .withdrawal && !transfer.isReconciliation
      && replica.withBook { $0.transfer(transfer.id, owner: transfer.idOwner) == nil }
  }

  /// - Parameter readModelBytes: of a copy of the read model without its orders.
  func checkMemory(readModelBytes: Int) {
    let wasRefusing = memory.refusal != nil
    let use = configuration.memoryUse()
    let resting = use == nil ? 0 : replica.status.restingOrders
    if let use {
      let copy = replica.withBook { $0.secondBookBytes } + readModelBytes
      configuration.reserveMemory(
        MemoryGuard.reservedBytes(restingOrders: resting, copyBytes: copy, limitBytes: use.limitBytes))
    }
    memory.update(use, restingOrders: resting)
    if let refusal = memory.refusal, !wasRefusing { logger.error("\(refusal.text)") }
    if memory.refusal == nil, wasRefusing { logger.warning("this node accepts new orders again") }
    guard use?.isShort == true else { return }
    for session in sessions.all {
      // One account's updates must not end the connection of all.
      let shared = session.link.lanes.count > 1 ? Follower.queuedBytesMax : 0
      guard session.connection.queuedBytes > MemoryGuard.clientQueueBytesMax + shared else { continue }
      session.drop("too slow for a node that is near its memory limit")
    }
  }

  /// Refuses the groups among some commands of a request whose first command meets a condition.
  /// - Returns: the indices of the other commands, in runs.
  private func refuseGroups(
    in runs: [Range<Int>], of submit: SubmitRequest, _ session: ClientSession, with refusal: RequestRefusal,
    where isRefused: (EngineCommand) -> Bool
  ) -> [Range<Int>] {
    var kept: [Range<Int>] = []
    for run in runs {
      var index = run.lowerBound
      while index < run.upperBound {
        let group = submit.engineCommands.group(at: index)
        if isRefused(submit.engineCommands[index]) {
          session.refuse(submit.firstRequest + UInt64(index), count: group.count, refusal)
        } else {
          kept.join(group)
        }
        index = group.upperBound
      }
    }
    return kept
  }
}

extension RequestRefusal {
  fileprivate static let timerFired = RequestRefusal(
    .cancelAfterFired, "the account's cancel-after fired while this order waited at the node, so it was not placed")
}

extension SubmitRequest {
  /// The first command that the session may not send. In an admin's block, each group acts for its own account.
  /// - Precondition: its groups are whole.
  fileprivate func firstForeignCommand(of session: ClientSession) -> EngineCommand? {
    guard isBlock, session.confinement == nil else {
      return engineCommands.first { !$0.mayBeSent(by: session.account) }
    }
    for (index, command) in engineCommands.enumerated() {
      let owner = engineCommands[index + command.followers].account ?? session.account
      if !command.mayBeSent(by: owner) { return command }
    }
    return nil
  }
}

extension EngineCommand {
  /// Whether a connection that acts for this account may send it. The key's scopes decide about others' transfers.
  fileprivate func mayBeSent(by sender: AccountID) -> Bool {
    switch self {
    case .order, .cancel, .amend, .cancelAll, .cancelAfter, .list, .replace: account == sender
    case .instrument, .change, .transfer, .rememberIDs, .rememberTransfers, .account, .reconcile: true
    case .tick, .adoptRules, .lockPayouts: false
    }
  }
}

extension CommandHandler: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.obstacle = memory.refusal?.text
    status.condition.tentativeAnswers = tentativeAnswers
    status.condition.correctionDelays = correctionDelays
  }
}
