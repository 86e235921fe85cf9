import Exporting
import Inspect
import NIOCore
import Replica
import RialtoClient
import Storage

/// A query that has not been answered yet.
struct ClientRead {
  let query: Query
  let call: ClientCall
  /// Answers it again once a majority has confirmed that the node lacks nothing final; nil if that has happened.
  let answerConfirmed: ((Admission) -> Void)?
}

/// Passes each query through the `ReadGate`, and routes it to the handler that answers it.
final class QueryRouter: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let reads: Gatekeeper
  private let members: MemberChanges
  private let keys: KeySharing
  private let backups: BackupService
  private let quorum: QuorumReads
  private let hashReads: BookHashReads
  private let links: PeerLinks
  private let history: HistoryKeeper
  private let ledgerReads: LedgerReads
  private let orderReads: OrderReads
  private let statementReads: StatementReads
  private let exportReads: ExportReads
  private let readModelReads: ReadModelReads
  private let comparisons: Comparisons
  private let faults: FaultInjection
  private let statusReporter: StatusReporter
  private let payouts: PayoutLock

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ reads: Gatekeeper, _ members: MemberChanges, _ keys: KeySharing,
    _ backups: BackupService, _ quorum: QuorumReads, _ hashReads: BookHashReads, _ links: PeerLinks,
    _ history: HistoryKeeper, _ ledgerReads: LedgerReads, _ orderReads: OrderReads, _ statementReads: StatementReads,
    _ exportReads: ExportReads, _ readModelReads: ReadModelReads, _ comparisons: Comparisons, _ faults: FaultInjection,
    _ statusReporter: StatusReporter, _ payouts: PayoutLock
  ) {
    (self.driver, self.disk, self.reads, self.members, self.keys) = (driver, disk, reads, members, keys)
    (self.backups, self.quorum, self.hashReads, self.links) = (backups, quorum, hashReads, links)
    (self.ledgerReads, self.orderReads, self.statementReads) = (ledgerReads, orderReads, statementReads)
    (self.exportReads, self.readModelReads, self.comparisons) = (exportReads, readModelReads, comparisons)
    (self.history, self.faults, self.statusReporter, self.payouts) = (history, faults, statusReporter, payouts)
  }

  func receive(_ query: Query, _ call: ClientCall) {
    let needs = quorum.needs(of: query, for: call.session)
    let call = ClientCall(session: call.session, number: call.number, bookOwner: needs.book > .wrong ? driver : nil)
    let read = ClientRead(query: query, call: call) { [self] in
      answer(ClientRead(query: query, call: call, answerConfirmed: nil), $0)
    }
    reads.admit(needs, call) { [self] in answer(read, $0) }
  }

  /// - Precondition: the node meets the query's `needs`.
  private func answer(_ read: ClientRead, _ admission: Admission) {
    // The tentative entries of a read-only node may never have left it.
    let isFinal = read.query.level ?? .tentative != .tentative || phase.outage != nil
    guard isFinal, let look = read.query.look(hasTentative: replica.hasTentative) else {
      return dispatch(read, isFinal: isFinal, admission)
    }
    reads.admit(ReadNeeds(book: .fetching, worker: look), read.call) { [self] admission in
      switch read.query {
      case .money(.audit(let after)): ledgerReads.audit(after: after, read.call)
      case .money(let query): ledgerReads.addToLook(query, read.call)
      default: dispatch(read, isFinal: true, admission)
      }
    }
  }

  private func dispatch(_ read: ClientRead, isFinal: Bool, _ admission: Admission) {
    driver.meter.begin(.reads)
    let call = read.call
    do {
      switch read.query {
      case .book(let symbol, let depth, _): sendBook(symbol, depth: depth, isFinal: isFinal, call)
      case .order(let reference, _): orderReads.sendOrder(reference, isFinal: isFinal, read, admission)
      case .openOrders(let after, let level):
        orderReads.sendOpenOrders(after: after, level, isFinal: isFinal, call, admission)
      case .trades(let symbol, let count, _): orderReads.sendTrades(symbol, count, isFinal: isFinal, read, admission)
      case .status: try statusReporter.send(call, admission)
      case .peers:
        call.answerIfFits(QueryAnswer.peers(links.peerStatuses(isOnSameHost: call.session.connection.isOnSameHost)))
      case .instruments:
        call.answer(.instruments(replica.instruments.map { InstrumentRecord(dot: $0.dot, instrument: $0.instrument) }))
      case .finality: call.answer(.finality(replica.viewStamp))
      case .freshness(let asksMajority): quorum.sendFreshness(asksMajority: asksMajority, call)
      case .progress: call.answer(.record(history.progress(replica).bytes))
      case .adminEntries(let before, let count):
        try exportReads.sendAdminEntries(before: before, count: count, call, admission)
      case .findings: statusReporter.sendFindings(call, admission)
      case .log(let origin, Query.endOfLog, _): call.answer(.log([], held: replica.heldSequence(of: origin)))
      case .log(let origin, let from, let through):
        let batches = try admission.batches(of: origin, from: from, through: through, for: call.session.features)
        call.answer(.log(batches, held: disk.end(of: origin)))
      case .fault(let fault): call.answer(try faults.inject(fault))
      case .briefStatus: statusReporter.sendBrief(call)
      case .history(let query): orderReads.answer(query, read, admission)
      case .lists(let query): orderReads.answer(query, read, admission)
      case .preview(let query):
        try payouts.checkSpending(by: query.order)
        call.answer(.record(replica.preview(query.order, replacing: query.replaced, driver.now()).bytes))
      case .money(.movements(let range)): statementReads.answer(range, read)
      case .money(.externalTransfers(let search)): statementReads.answer(search, read)
      case .money(.force(let transfer)):
        call.session.force(transfer)
        call.answer(.record([]))
      case .money(let query): ledgerReads.answer(query, read, isFinal: isFinal)
      case .readModel(let query): readModelReads.answer(query, call, admission)
      case .leave: members.leave(call)
      case .damage(let fault): call.answer(try faults.inject(fault))
      case .flip(let kind, let seed): call.answer(try faults.flip(kind, seed: seed))
      case .slowSyncs(let milliseconds): call.answer(try faults.slowSyncs(milliseconds: milliseconds))
      case .paidOut:
        call.session.booksPaidOut = true
        call.answer(.record([]))
      case .backup(let slice): backups.send(slice: slice, call)
      case .candidate: call.refuse(.unsupported, "this node has a cluster already")
      case .comparison(let bytes): comparisons.answer(try ComparisonQuery(bytes: bytes), call)
      case .olderHistory(let bytes): exportReads.answer(try OlderHistoryQuery(bytes: bytes), call)
      case .export(let bytes): exportReads.answer(try ExportQuery(bytes: bytes), read)
      case .keys(let bytes): try keys.answer(KeyRequest(bytes: bytes), call)
      case .members(let bytes): call.answer(.record(try members.perform(MemberRequest(bytes: bytes))))
      case .unreadable(_, let error): throw error
      }
    } catch let error as CodecError {
      call.refuse(RequestRefusal(unsupported: error))
    } catch {
      call.refuse(RequestRefusal(reading: error))
    }
  }

  private func sendBook(_ symbol: Symbol, depth: Int, isFinal: Bool, _ call: ClientCall) {
    reads.admit(hashReads.needs(of: .fetching), call) { [self] _ in
      do throws(RequestRefusal) {
        call.answer(.book(try replica.book(symbol, depth: depth, isFinal: isFinal)))
      } catch {
        call.refuse(error)
      }
    }
  }
}

extension Admission {
  /// Batches as they are on disk, as many as fit into a frame.
  fileprivate func batches(
    of origin: OriginIndex, from: UInt64, through: UInt64, for features: Features
  ) throws -> [LoggedBatch] {
    if let base = file.base(of: origin)?.head.sequence, from <= base {
      throw RequestRefusal(.notFound, "entries of origin \(origin) up to \(base) are not kept here; ask another node")
    }
    let stored = try log.soundBatches(of: origin, from: from, through: through, bytesMax: ClientLimits.batchBytesTarget)
    var batches: [LoggedBatch] = []
    var bytes = 0
    for sealed in stored.prefix(ClientLimits.batchesMax).map({ $0.readable(with: features) }) {
      let batch = LoggedBatch(view: sealed.view, signature: sealed.signature, bytes: sealed.bytes)
      bytes += batch.byteCountMax
      guard bytes <= ClientLimits.batchBytesTarget else { break }
      batches.append(batch)
    }
    if batches.isEmpty, !stored.isEmpty {
      throw RequestRefusal(.tooMany, "the batch with entry \(origin)-\(from) is too long for a frame")
    }
    return batches
  }
}
