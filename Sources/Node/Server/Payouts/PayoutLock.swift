import EventLog
import Formats
import Gossip
import Replica
import RialtoClient

/// Blocks all payouts, and customers' spending, while an incident (a loss of final entries) is open. A ledger that is
/// missing withdrawals could pay out the same money twice.
///
/// It stores the evidence of the lost entries, and sends it to all nodes.
/// - Source: `docs/internals/views.md`, rule 41.
final class PayoutLock: NodePart {
  private static let incidentsInStatusMax = 64

  let driver: ReplicaDriver
  private let links: PeerLinks
  private let incidents: KnownIncidents

  init(_ driver: ReplicaDriver, _ links: PeerLinks, _ incidents: KnownIncidents) {
    (self.driver, self.links, self.incidents) = (driver, links, incidents)
  }

  /// Empty while the book is wrong: the node then accepts no commands, and answers no lookups.
  var openIncidents: [Incident] {
    guard replica.healthState.serves else { return [] }
    let final = replica.finalKey.stamp
    return replica.withBook { incidents.open(in: $0, finalThrough: final, of: driver.cluster) }
  }

  var openSetBacks: [Incident] { wasEverSetBack ? openIncidents.filter { !$0.isRestore } : [] }

  /// Reconciled ones too. One set-back may occur several times.
  var allSetBacks: [Incident] {
    incidents.setBacks + replica.withBook { $0.incidentRecords.map(\.incident).filter { !$0.isRestore } }
  }

  private var wasEverSetBack: Bool {
    !incidents.setBacks.isEmpty || replica.withBook { $0.incidentRecords.contains { !$0.incident.isRestore } }
  }

  var logsIncidents: Bool { replica.withBook { $0.incidentRecords.count < IncidentRecord.countMax } }

  // MARK: Commands and reports

  /// The start of the lost history, while a set-back withholds the outcomes of withdrawals; otherwise nil.
  ///
  /// A restore withholds nothing, because its cluster has refused new withdrawals from its start.
  var withheldSince: Stamp? { openSetBacks.map(\.since).min() }

  /// Why a withdrawal or a reconciliation among the commands is refused; nil if none is refused.
  func withdrawalRefusal(_ commands: [EngineCommand], of session: ClientSession?) -> String? {
    for command in commands {
      if case .reconcile(let incident) = command, !mayReconcile(incident) {
        return "this node does not know that incident"
      }
      guard case .transfer(let transfer) = command, transfer.kind == .withdrawal, replica.healthState.serves else {
        continue
      }
      // A retried withdrawal moves no money.
      if replica.withBook({ $0.transfer(transfer.id, owner: nil) != nil }) { continue }
      if session?.booksPaidOut == true, !configuration.genesis.restores.isEmpty || wasEverSetBack {
        if let obstacle = obstacle(to: transfer) { return obstacle }
      } else if let incident = openIncidents.last {
        return incident.isRestore ? Reconciliation.refusalText : Reconciliation.setBackText
      }
    }
    return nil
  }

  /// Refuses a period that extends into the future, because it would cover losses that have not happened yet.
  func mayReconcile(_ incident: Incident) -> Bool {
    incident.through <= replica.finalThrough || openIncidents.contains(incident)
  }

  /// Turns a reconciliation into a transfer if the book cannot record it as an incident.
  func withLoggableReconciliation(_ submit: SubmitRequest) -> SubmitRequest {
    guard submit.engineCommands.count == 1, case .reconcile(let incident) = submit.engineCommands[0],
      !logsIncidents, mayReconcile(incident)
    else { return submit }
    var loggable = submit
    loggable.engineCommands = [.transfer(incident.reconcilingTransfer(in: driver.cluster))]
    return loggable
  }

  /// Refuses a submission with a withdrawal if payouts were locked while it waited for its batch.
  func refuseIfLocked(_ submission: Submission, of session: ClientSession?) -> Bool {
    guard let text = withdrawalRefusal(submission.commands, of: session) else { return false }
    session?.refuse(submission.firstRequest, count: submission.commands.count, RequestRefusal(.unsupported, text))
    return true
  }

  /// Refuses the groups of a submission that would spend a customer's money. Call it only while an incident is open.
  /// - Returns: the other commands, as one submission for each run.
  func withoutSpending(_ submission: Submission, of session: ClientSession?) -> [Submission] {
    let (commands, refusal) = (submission.commands, RequestRefusal(.unsupported, Reconciliation.spendingText))
    var (kept, index) = ([Range<Int>](), 0)
    while index < commands.count {
      let group = commands.group(at: index)
      // Only an admin's transfers have an author.
      if replica.withBook({ book in commands[group].contains { book.spends($0, byAdmin: submission.author != nil) } }) {
        session?.refuse(submission.firstRequest + UInt64(index), count: group.count, refusal)
      } else {
        kept.join(group)
      }
      index = group.upperBound
    }
    return kept.map { run in
      var part = submission
      (part.firstRequest, part.commands) = (submission.firstRequest + UInt64(run.lowerBound), Array(commands[run]))
      return part
    }
  }

  /// Throws the refusal that this order would get.
  func checkSpending(by order: Order) throws(RequestRefusal) {
    guard replica.isReady, !openIncidents.isEmpty, replica.withBook({ $0.mayBeFunded(order.instrument) }) else {
      return
    }
    throw RequestRefusal(.unsupported, Reconciliation.spendingText)
  }

  /// Omits the success reports of withdrawals that were in flight when payouts were locked.
  func withoutPayouts(_ reports: [OrderReport], for session: ClientSession) -> [OrderReport] {
    // Orders pass here, so the cheap tests come first. A lock in the book is announced within a second.
    let mayBeLocked =
      incidents.announced != nil || replica.withBook { $0.incidentRecords.last?.isReconciliation == false }
    guard mayBeLocked, !session.booksPaidOut, withheldSince != nil else { return reports }
    return reports.filter { report in
      guard report.isFinal, report.state != .rejected,
        case .command(.transfer(let transfer))? = replica.entry(report.entry)?.payload
      else { return true }
      return transfer.kind != .withdrawal
    }
  }

  /// Why the book would reject this withdrawal, if it would. A rejection is permanent, so money that was already paid
  /// out would stay in the account.
  private func obstacle(to withdrawal: Transfer) -> String? {
    if replica.withBook({ $0.refusal(of: withdrawal) }) == .frozen {
      return "the account is frozen; first remove its keys, so that it cannot trade or pay, then unfreeze it for "
        + "this booking with `rialto account set`. The id stays unused"
    }
    let balances = withdrawal.from.map { account in replica.withBook { $0.balances(of: account) } } ?? []
    guard replica.healthState.serves else { return RequestRefusal.rebuilding.text }
    let balance = balances.first { $0.asset == withdrawal.asset }
    guard balance?.free ?? .zero < withdrawal.amount else { return nil }
    return "only \(balance?.free ?? .zero) is free, and \(balance?.locked ?? .zero) locked; first repeat the account's "
      + "lost deposits and cancel its reopened orders. The id stays unused"
  }

  // MARK: Evidence

  /// Whether this node may report incidents. An observer's report locks nothing, even if it was once a member.
  var mayTestify: Bool { configuration.wantsMembership || replica.member != nil }

  func lockPayouts(for incident: Incident) {
    guard !incidents.setBacks.contains(where: { $0.covers(incident) }), incidents.add(incident) else {
      return
    }
    tendIncidents()
    for (peer, _) in links.all { sendIncidents(to: peer) }
  }

  /// This informs the writers if this node is not one itself.
  func sendIncidents(to peer: PeerIndex) {
    guard mayTestify, let link = links[peer] else { return }
    for incident in incidents.setBacks where !isInBook(incident) {
      link.write(type: KnownIncidents.frameType, body: incident.bytes)
      link.flush()
    }
  }

  func receiveIncident(_ frame: Frame, from peer: PeerIndex) throws(CodecError) {
    let incident = try frame.decode(Incident.init(from:))
    if replica.origin(of: peer) != nil, incidents.add(incident) { tendIncidents() }
  }

  /// Called every second, because a write may fail and an entry may become void.
  func tendIncidents() {
    do {
      try incidents.saveIfNeeded()
    } catch {
      logger.error("cannot store the payout lock: \(error)")
    }
    let open = openSetBacks
    if exchange(&incidents.announced, with: open.last) != open.last, let text = advice(on: open) {
      logger.critical("\(text)")
      // A node resubmits its void orders before it can log the lock. It must not bring back those from before it.
      driver.input(.keysRemoved([nil]))
    }
    // Every node knows a restore. The book must know it only to keep its transfer ids until the reconciliation.
    let logged = replica.withBook { $0.retentionSeconds } == 0 ? open : openIncidents
    guard logsIncidents, replica.isReady, let incident = logged.first(where: { !isInBook($0) }) else { return }
    // No client has session 0.
    driver.input(
      .submit(
        Submission(session: SessionID(0), firstRequest: 0, commands: [.lockPayouts(incident)], wantsReports: false)))
  }

  /// Called every second, because a peer ignores reports from a member whose admission it has not seen yet.
  func repeatIncidents() {
    guard !openSetBacks.isEmpty else { return }
    for (peer, _) in links.all { sendIncidents(to: peer) }
  }

  private func isInBook(_ incident: Incident) -> Bool {
    replica.withBook { $0.incidentRecords.contains { $0.incident.covers(incident) } }
  }

  private func advice(on setBacks: [Incident]) -> String? {
    guard let since = setBacks.map(\.since).min(), let through = setBacks.map(\.through).max() else { return nil }
    let survivor = setBacks.last?.survivor.flatMap { replica.registered($0)?.name } ?? "a member"
    let start = since == .zero ? "its start" : UTCTime.text(seconds: since.second)
    return """
      funds are locked: disks were set back, and the cluster lacks final entries between \(start) and \
      \(UTCTime.text(seconds: through.second + 1)) that \(survivor) has. Withdrawals, payments and funded markets \
      wait. Repeat the lost deposits, book the lost withdrawals with --paid-out, and run `rialto funds reconcile`. Or \
      stop all nodes, and run `rialto restore` on the directory of \(survivor)
      """
  }
}

extension MatchingEngine {
  /// Whether a command could move or lock the money of a customer.
  fileprivate func spends(_ command: EngineCommand, byAdmin isAdmin: Bool) -> Bool {
    switch command {
    case .order(let order): return mayBeFunded(order.instrument)
    case .amend(let amend):
      let dot =
        switch amend.target {
        case .dot(let dot): order(account: amend.account, named: dot) ?? dot
        case .client(let id): order(account: amend.account, clientOrderID: id) ?? .none
        }
      return order(dot).map { mayBeFunded($0.instrument) } ?? false
    // A retried payment moves no money.
    case .transfer(let sent): return sent.idOwner != nil && !isAdmin && transfer(sent.id, owner: sent.idOwner) == nil
    // The orders of a list or a replacement decide for their group.
    case .list, .replace, .cancel, .cancelAll, .cancelAfter, .instrument, .change, .account, .tick, .rememberIDs,
      .rememberTransfers, .adoptRules, .lockPayouts, .reconcile:
      return false
    }
  }

  /// The definition of an unknown instrument may be in flight.
  fileprivate func mayBeFunded(_ instrument: Dot) -> Bool {
    listing(instrument).map { $0.instrument.funding != nil } ?? true
  }
}

extension RequestRefusal {
  static let withheld = RequestRefusal(
    .unsupported,
    "the cluster was set back and lacks final entries, so it neither confirms nor denies a withdrawal; pay nothing "
      + "out, and ask again after `rialto funds reconcile`")
}

extension PayoutLock: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    let open = openIncidents
    status.awaitsReconciliation =
      !open.isEmpty || !replica.healthState.serves && !configuration.genesis.restores.isEmpty
    status.incidents = open.prefix(Self.incidentsInStatusMax).map(\.bytes)
    status.payoutLock = advice(on: openSetBacks)
    guard open.contains(where: \.isRestore) else { return }
    status.payoutLock? += ". The cluster was also restored: book the withdrawals since its backup too"
  }
}
