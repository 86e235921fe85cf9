import EventLog
import Exporting
import Replica
import RialtoClient
import Storage

/// Serves pages of whole history tables, off the event loop: exports, admin entries, and the history that another
/// member is missing.
final class ExportReads: NodePart {
  /// A row waits at most this long for a majority's attestations. Members that joined an idle cluster attest nothing.
  private static let attestationWaitMilliseconds: Int64 = 3_000

  let driver: ReplicaDriver
  private let history: HistoryKeeper
  private let health: HealthMonitor
  private let payouts: PayoutLock
  private let readiness: Readiness
  private let retention: HistoryRetention
  private let reads: Gatekeeper
  private let forgotten: ForgottenTransferReads

  init(
    _ driver: ReplicaDriver, _ history: HistoryKeeper, _ health: HealthMonitor, _ payouts: PayoutLock,
    _ readiness: Readiness, _ retention: HistoryRetention, _ reads: Gatekeeper, _ forgotten: ForgottenTransferReads
  ) {
    (self.driver, self.history, self.health, self.payouts, self.readiness) = (
      driver, history, health, payouts, readiness
    )
    (self.retention, self.reads, self.forgotten) = (retention, reads, forgotten)
  }

  func answer(_ query: ExportQuery, _ read: ClientRead) {
    let call = read.call
    let reader = ExportReader(
      ExportLineage(configuration.genesis, setBacks: payouts.allSetBacks.map(\.since)),
      releasedThrough: exportableThrough, final: (replica.finalEntries, replica.finalKey.stamp))
    // An export promises all rows that were final at its start, so it gets no two seconds of grace without a majority.
    let stall = readiness.doubt ?? (health.reachesMajority(replica) ? "" : readiness.causeOfDoubt)
    reads.readForClient(.bulkRows, call) { store in
      try store.withTables { () -> (ExportAnswer, [NumberedTransfer]) in
        let (found, after) = (try reader.answer(query, from: store), query.after.number)
        guard query.table == .transfers, case .page(let page) = found, page.last.number > after else {
          return (found, [])
        }
        return (found, try store.transfers(from: after + 1, count: Int(page.last.number - after)))
      }
    } then: { [self] result in
      let (found, transfers) = result
      // The command would advise skipping those rows.
      if case .begins = found, retention.expectsOlderRows(of: query.table) {
        return call.refuse(.notReady, "this node is still fetching older history; retry later, or ask another node")
      }
      var answer = found
      if case .page(var page) = found {
        page.stall = stall.clipped(utf8Max: Limits.reasonBytesMax)
        if !page.hasMore, page.completeThrough < min(page.finalStamp, exportableThrough) { history.prioritize() }
        if page.omission.isEmpty, let since = payouts.withheldSince {
          page.omission = ExportLineage.warning(ofSetBack: since)
        }
        answer = .page(page)
      }
      if found == .behind { history.prioritize() }
      forgotten.confirm(transfers, read) { [answer] refusal in
        if let refusal { call.refuse(refusal) } else { call.answer(.record(answer.bytes)) }
      }
    }
  }

  /// An exported row cannot be recalled. So it leaves only after the other members could contradict this node's book.
  private var exportableThrough: Stamp {
    let (attested, time) = (replica.newestAttestedByMajority, driver.now())
    let old = Int64(clamping: time.wallMilliseconds) + replica.clockLeadMilliseconds(time)
    let waited = Stamp(UInt64(clamping: old - Self.attestationWaitMilliseconds) << 16)
    return max(waited, attested == 0 ? .zero : Checkpoint.lastStamp(attested))
  }

  /// Answers with the admin entries that are final now. It waits for the history tables only if they lack one of them.
  func sendAdminEntries(before: UInt64?, count: Int, _ call: ClientCall, _ admission: Admission) throws {
    let last = min(replica.finalAdminEntries, max(before ?? .max, 1) - 1)
    guard try admission.history.adminCount() < last else { return sendAdminEntries(downFrom: last, count, call) }
    reads.admit(ReadNeeds(book: .fetching, steps: [.init(.entriesInHistory)], toleratesLag: true), call) {
      [self] _ in
      sendAdminEntries(downFrom: last, count, call)
    }
  }

  private func sendAdminEntries(downFrom last: UInt64, _ count: Int, _ call: ClientCall) {
    reads.readForClient(.bulkRows, call) { store in
      try store.withTables { try (total: store.adminCount(), rows: store.adminEntries(downFrom: last, count: count)) }
    } then: { found in
      if found.total < last {
        call.refuse(.busy, "this node's tables have not reached admin entry \(last); retry in a few seconds")
      } else if found.rows.isEmpty, last > 0 {
        call.refuse(.notFound, "this node has not fetched admin entry \(last) yet; retry, or ask another node")
      } else {
        call.answer(.record(AdminPage(entries: found.rows).bytes))
      }
    }
  }

  func answer(_ query: OlderHistoryQuery, _ call: ClientCall) {
    reads.readForClient(.bulkRows, call) { store -> [UInt8]? in
      try store.withTables {
        switch query {
        case .rows(let request): try store.historyPage(request)?.bytes
        case .tradesHash(let after, let last): try store.tradesHash(continuing: after, through: last)?.bytes
        case .transfers(let last, let count):
          MoneyAnswer.transfers(TransferPage(try store.transferRun(through: last, count: count))).bytes
        }
      }
    } then: { bytes in
      guard let bytes else { return call.refuse(.notFound, "this node does not have that history") }
      call.answerIfFits(record: bytes)
    }
  }
}

extension TransferPage {
  /// - Parameter run: consecutive rows, newest first.
  fileprivate init(_ run: [NumberedTransfer]) {
    self.init(records: run.map(\.record), next: run.last.flatMap { $0.number > 1 ? $0.number - 1 : nil })
  }
}
