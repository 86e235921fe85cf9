import EventLog
import OrderBook
import Primitives

/// The final transfers whose finality is not on disk yet, so that this node would treat them as tentative after a
/// crash.
///
/// A majority whose disks were reverted to older copies could void those transfers unnoticed. So a node persists a
/// transfer's finality before it reports the transfer as final.
/// - Source: `docs/internals/views.md`, rule 42.
struct FinalTransfers: Sendable {
  /// The range of final transfers that no commit includes yet.
  fileprivate var unwritten: (oldest: Stamp, newest: Stamp)?
  /// One for each commit that is not durable, oldest first.
  fileprivate var written: [(commit: CommitNumber, oldest: Stamp)] = []

  mutating func becameDurable(_ commit: CommitNumber) {
    if !written.isEmpty { written.removeAll { $0.commit <= commit } }
  }
}

extension Replica {
  /// A host MUST NOT report a transfer with this timestamp or a later one as final; nil if it may report all.
  package var oldestUnstoredTransfer: Stamp? {
    clients.transfers.written.first?.oldest ?? clients.transfers.unwritten?.oldest
  }

  /// A reconciliation counts too, so that a restart does not bring its lock back.
  mutating func noteIfTransfer(final entry: Entry, _ dot: Dot) {
    guard orderedLog.hasRecovered else { return }
    switch entry.payload {
    case .command(.transfer), .command(.reconcile): break
    default: return
    }
    clients.transfers.unwritten = (clients.transfers.unwritten?.oldest ?? entry.stamp, entry.stamp)
    commits.isDue = true
    if clients.orders.follows(dot) { clients.reportsCommit = commits.next }
  }

  /// Adds the record to the commit that is about to start.
  mutating func storeFinalTransfers() {
    guard let (oldest, newest) = clients.transfers.unwritten.take() else { return }
    var record = ByteWriter()
    record.writeFixed(newest.value)
    persist(RecordKey.finalTransfer, record.bytes)
    clients.transfers.written.append((commits.next, oldest))
  }
}
