import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

extension NodeServer {
  /// Answers with the entries that are final now. It waits for the tables only if they lack one of those.
  func sendAdminEntries(before: UInt64?, count: Int, _ call: ClientCall) {
    guard replica.adoptedRules >= .shares else { return call.refuse(.listsNoAdminEntries) }
    collectFinal()
    tableReader.restoreChangedRows()
    let last = min(replica.finalAdminEntries, max(before ?? .max, 1) - 1)
    guard (try? disk.store.adminCount()) ?? 0 < last else { return sendAdminEntries(downFrom: last, count, call) }
    let entries = replica.finalEntries
    waitForTables(call) {
      $0.counts.entries >= entries
    } then: { [self] _ in
      sendAdminEntries(downFrom: last, count, call)
    }
  }

  private func sendAdminEntries(downFrom last: UInt64, _ count: Int, _ call: ClientCall) {
    readInBackground(.bulk, call) { store in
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
}
