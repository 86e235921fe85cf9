import EventLog
import Exporting
import Formats
import Primitives
import Replica
import RialtoClient

/// Serves exports from the tables, off the loop.
extension NodeServer {
  /// A row waits at most this long for a majority's attestations. Members that joined an idle cluster attest nothing.
  private static let attestationWaitMilliseconds: Int64 = 3_000

  func answer(_ question: ExportQuestion, _ call: ClientCall) {
    collectFinal()
    let reader = ExportReader(
      ExportLineage(configuration.genesis), releasedThrough: exportableThrough,
      final: (replica.finalEntries, replica.finalKey.stamp))
    // An export promises all rows that were final at its start, so it gets no two seconds of grace without a majority.
    let stall = readiness.doubt ?? (health.reachesMajority(replica) ? "" : readiness.causeOfDoubt)
    readInBackground(.bulkRows, call) { store in
      try store.withTables { try reader.answer(question, from: store) }
    } then: { [self] found in
      // The command would advise skipping those rows.
      if case .begins = found, expectsOlderRows(of: question.table) {
        return call.refuse(.notReady, "this node is still fetching older history; retry later, or ask another node")
      }
      var answer = found
      if case .page(var page) = found {
        page.stall = stall.clipped(utf8Max: Limits.reasonBytesMax)
        if !page.hasMore, page.completeThrough < min(page.finalStamp, exportableThrough) { tables.prioritize() }
        // Exports of 0.3.0 cannot read that field.
        if page.omission.isEmpty, call.session.features.contains(.shares), let since = payouts.withheldSince {
          page.omission =
            "the cluster was set back: rows after \(UTCTime.text(seconds: since.second)) may have other cursors now. "
            + "Set aside those that you exported earlier, and resume from the last row before that time"
        }
        answer = .page(page)
      }
      if found == .behind { tables.prioritize() }
      call.answer(.record(answer.bytes))
    }
  }

  /// An exported row cannot be recalled. So it leaves only after the other members could contradict this node's book.
  private var exportableThrough: Stamp {
    let (attested, time) = (replica.newestAttestedByMajority, driver.now())
    let old = Int64(clamping: time.wallMilliseconds) + replica.clockLeadMilliseconds(time)
    let waited = Stamp(UInt64(clamping: old - Self.attestationWaitMilliseconds) << 16)
    return max(waited, attested == 0 ? .zero : Checkpoint.lastStamp(attested))
  }
}
