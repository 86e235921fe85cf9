import EventLog
import Membership
import OrderBook
import Primitives

/// The orders that this node's clients follow, and the timestamps for which they wait.
struct Clients: ~Copyable {
  var orders = FollowedOrders()
  /// The commit for which the newest reports wait.
  var reportsCommit: CommitNumber = 0
  var rejections = BulkRejections()
  /// Void commands that get no copy, until the book has been asked about their ids. They were tentative entries.
  var voids: [(dot: Dot, command: EngineCommand)] = []
  var payments = PaymentQuotas()
  var transfers = FinalTransfers()
  var activity = AccountActivity()
  var awaitedStamp: Stamp?
  var captures: [Replica.CaptureRequest] = []
  /// The request whose book is being copied. Nothing becomes final meanwhile.
  var copying: Replica.CaptureRequest?
  var captured: [Replica.CapturedBook] = []
  /// The earliest expiry after a timestamp, cached for one version of the book.
  private var nextExpiry: (version: UInt64, stamp: Stamp, next: Stamp?)?
  /// The book version and timestamp as of which expired orders have been closed for the clients that follow them.
  private var endedDue: (version: UInt64, stamp: Stamp) = (0, .zero)
  /// The timestamp as of which the levels were last reported.
  private var changedLevelsStamp = Stamp.zero

  /// The earliest expiry of an open order after this timestamp.
  mutating func nextExpiry(after stamp: Stamp, in log: borrowing OrderedLog) -> Stamp? {
    if let known = nextExpiry, known.version == log.version, known.stamp == stamp { return known.next }
    let next = log.engine.nextExpiry(after: stamp)
    nextExpiry = (log.version, stamp, next)
    return next
  }

  /// Closes the followed orders that have expired. Their clients get one last report about them.
  mutating func endDueOrders(asOf stamp: Stamp, in log: borrowing OrderedLog) {
    let isSameBook = endedDue.version == log.version
    if orders.count == 0 || isSameBook && endedDue.stamp == stamp { return }
    // A rollback may have restored an order that expired earlier, and undone the expiry that was reported for it.
    let start = isSameBook ? endedDue.stamp : .zero
    for order in log.engine.dueOrders(after: start, asOf: stamp) { orders.expired(order.dot, openLots: order.openLots) }
    endedDue = (log.version, stamp)
  }

  mutating func takeChangedLevels(asOf stamp: Stamp, in log: inout OrderedLog) -> [LevelChange] {
    if !log.engine.tracksChangedLevels {
      log.engine.tracksChangedLevels = true
      changedLevelsStamp = stamp
    }
    defer { changedLevelsStamp = stamp }
    return log.engine.takeChangedLevels(since: changedLevelsStamp, asOf: stamp)
  }

  mutating func forgetBook() {
    nextExpiry = nil
    endedDue = (0, .zero)
  }
}

/// Client requests: new entries, and books at a timestamp.
extension Replica {
  // MARK: Orders

  /// How many more entries may be tentative; negative beyond the limit.
  package var roomForCommands: Int { tentativeRoom - own.openCount }

  /// The number of the last final `AdminEntry`.
  package var finalAdminEntries: UInt64 { orderedLog.finalAdminEntries }

  mutating func submit(_ sent: Submission) {
    var submission = sent
    let count = submission.commands.count
    guard count > 0 else { return }
    func refuse(_ reason: RefusalReason) {
      effects.append(.refused(sent.session, firstRequest: sent.firstRequest, count: count, reason))
    }
    guard seam(.serving, health.state.serves) else { return refuse(.rebuilding) }
    guard isReady, let me else { return refuse(.notReady) }
    guard count - (submission.usesReserve ? TailReserve.entriesMax : 0) <= roomForCommands else {
      return refuse(.tailFull)
    }
    let latest = submission.commands.reduce(submission.after) { max($0, $1.targetStamp) }
    guard !clock.isTooFarAhead(latest) else { return refuse(.stampAhead) }
    clock.merge(latest)
    announceTerm()
    lockPayoutsAfterRestore()
    // An older member could not read a request id, and a cancel-all must not wait for the upgrade.
    if view.rules < .version8, submission.commands.contains(where: { $0.requestID != 0 }) {
      submission.commands = submission.commands.map { $0.with(requestID: 0) }
    }
    var next = 0
    while next < count { next = log(submission, from: next, as: me) }
  }

  /// Logs commands of a submission, up to a payment that is refused.
  /// - Returns: the index of the first command that has no answer yet.
  private mutating func log(_ submission: Submission, from start: Int, as me: OriginIndex) -> Int {
    let (commands, request) = (submission.commands[start...], submission.firstRequest + UInt64(start))
    var refusal: RefusalReason?
    let first = Dot(origin: me, sequence: own.open.nextSequence)
    var stamps: [Stamp] = []
    stamps.reserveCapacity(commands.count)
    if own.open.isEmpty { own.open.reserve(commands.count) }
    let author = submission.author
    var isAuthored = false
    for command in commands {
      if command.followers > 0 { makeRoom(forEntries: 1 + command.followers) }
      let stamp = clock.next()
      if case .transfer(let transfer) = command {
        refusal = clients.payments.admit(transfer, at: stamp, orderedLog.engine)
        if refusal != nil, orderedLog.engine.isDamaged { refusal = .rebuilding }
        if refusal != nil { break }
      }
      if author != nil, command.takesAuthor != isAuthored {
        sealOpenBatch()
        isAuthored.toggle()
      }
      if !own.open.canTake(stamp: stamp) { sealOpenBatch() }
      if submission.wantsReports {
        let lots: Int64 = if case .order(let order) = command { order.quantityLots } else { 0 }
        clients.orders.follow(
          Dot(origin: me, sequence: own.open.nextSequence), session: submission.session, kind: .init(command),
          lots: lots)
      }
      if case .cancelAll(var all) = command {
        all.firstStamp = stamp
        own.open.append(.cancelAll(all), stamp: stamp)
      } else if isAuthored {
        own.open.append(Entry(stamp: stamp, payload: .command(command), author: author))
      } else {
        own.open.append(command, stamp: stamp)
      }
      stamps.append(stamp)
    }
    let count = stamps.count
    own.openCount += count
    // An author speaks for a whole batch, so no other entry may join it.
    if isAuthored { sealOpenBatch() }
    if count > 0 {
      if submission.wantsRejections, !submission.wantsReports {
        clients.rejections.follow(first, count: count, session: submission.session)
      }
      effects.append(
        .accepted(submission.session, firstRequest: request, first: first, stamps: stamps, after: commits.next))
    }
    guard let refusal else { return start + count }
    effects.append(.refused(submission.session, firstRequest: request + UInt64(count), count: 1, refusal))
    return start + count + 1
  }

  // MARK: Expiry

  /// Queries omit the orders that have expired as of this timestamp. Everything up to it is final, and applied here. It
  /// never decreases.
  ///
  /// - Complexity: O(origins).
  public var viewStamp: Stamp {
    // While a checkpoint closes in slices, later entries stay in the tail and may be rolled back.
    let settled = orderedLog.tail.first.map { Stamp($0.key.stamp.value - 1) } ?? Stamp(.max)
    return min(settled, orderedLog.appliedReach(of: gossip.frontier.final))
  }

  /// Whether an open order's date has come by this node's clock but is not final yet. Promises then continue as if
  /// something were tentative; otherwise an idle cluster would show the order as open for ever.
  mutating func awaitsExpiry() -> Bool {
    guard !health.isStopped, let next = clients.nextExpiry(after: viewStamp, in: orderedLog) else { return false }
    return clock.reaches(next)
  }

  /// Changes of levels since the last call, as views show them; tracked once asked for.
  @usableFromInline package mutating func takeChangedLevels() -> [LevelChange] {
    let changes = clients.takeChangedLevels(asOf: viewStamp, in: &orderedLog)
    if !changes.isEmpty { noteRead() }
    return changes
  }
}

extension EngineCommand {
  var isOrder: Bool {
    switch self {
    case .order: true
    case .instrument, .cancel, .amend, .cancelAll, .transfer, .change, .cancelAfter, .tick, .rememberIDs,
      .rememberTransfers, .lockPayouts,
      .reconcile, .adoptRules, .account, .list, .replace:
      false
    }
  }

  /// A timestamp that this command must be later than; zero if it specifies none.
  var targetStamp: Stamp {
    switch self {
    case .cancel(let cancel): cancel.targetStamp
    case .amend(let amend): amend.targetStamp
    case .replace(let replacement): replacement.cancel.targetStamp
    case .order, .instrument, .cancelAll, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
      .lockPayouts,
      .reconcile, .adoptRules, .account,
      .list:
      .zero
    }
  }
}

extension OrderedLog {
  /// The timestamp up to which all entries are applied, at most `frontier`. It stops before the first unapplied entry,
  /// because that entry may fill an order before it expires.
  func appliedReach(of frontier: Stamp) -> Stamp {
    guard let next = oldestUnapplied, next <= frontier else { return frontier }
    return Stamp(next.value - 1)
  }
}
