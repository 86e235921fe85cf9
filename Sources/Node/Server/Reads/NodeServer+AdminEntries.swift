import Replica
import RialtoClient
import Storage

extension NodeServer {
  /// Answers with the entries that are final now. It waits for the tables only if they lack one of those.
  func sendAdminEntries(before: UInt64?, count: Int, _ call: ClientCall, _ admission: Admission) throws {
    guard replica.adoptedRules >= .shares else { return call.refuse(.listsNoAdminEntries) }
    collectFinal()
    let last = min(replica.finalAdminEntries, max(before ?? .max, 1) - 1)
    guard try admission.tables.adminCount() < last else { return sendAdminEntries(downFrom: last, count, call) }
    reads.admit(ReadNeeds(book: .fetching, steps: [.init(.entriesInTables)], toleratesLag: true), call) {
      [self] _ in
      sendAdminEntries(downFrom: last, count, call)
    }
  }

  private func sendAdminEntries(downFrom last: UInt64, _ count: Int, _ call: ClientCall) {
    readInBackground(.bulkRows, call) { store in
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
