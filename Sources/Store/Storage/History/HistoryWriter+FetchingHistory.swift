import Primitives

/// The next step of a fetch of older order history.
package enum HistoryFetchStep: Equatable, Sendable {
  /// A page from another member.
  case ask(HistoryRequest)
  /// Another step without a page.
  case resume
  /// The member's tables are too far behind for this page. Nothing was stored.
  case tooEarly
  /// The member's rows cannot be right, for this reason. They will not be used.
  case rejected(String)
  /// The fetch has ended, or none was needed.
  case done
}

/// Completes the history tables with the rows of other members, a page at a time.
///
/// Fetched rows lie before the start of history, where no reader looks. The start moves back only when all rows have
/// arrived and passed the checks.
extension HistoryWriter {
  /// How many orders one step reads in its search for orders without a timestamp.
  private static let searchedOrdersMax = 50_000

  /// Stores a page, or does one step that needs no page.
  /// - Parameters:
  ///   - answer: a member's page and the request that it answers. It is ignored if the fetch has moved on.
  ///   - since: rows up to this timestamp are not needed.
  /// - Throws: `io` stops all writing.
  package func fetchHistory(
    _ answer: (request: HistoryRequest, page: HistoryPage)?, since: Stamp
  ) throws(StoreError) -> HistoryFetchStep {
    var step = HistoryFetchStep.done
    // The savepoint of a step keeps the old pages in a temporary file otherwise.
    try database.execute("PRAGMA temp_store = MEMORY")
    defer { try? database.execute("PRAGMA temp_store = DEFAULT") }
    try writeOnRestoredRows {
      let before = try reader.historyStart()
      guard before.lacksRows(since: since) else { return }
      var start = before
      step = try advance(&start, answer, since: since)
      if start != before { try save(start) }
    }
    return step
  }

  private func advance(
    _ start: inout HistoryStart, _ answer: (request: HistoryRequest, page: HistoryPage)?, since: Stamp
  ) throws(StoreError) -> HistoryFetchStep {
    var fetch = start.fetch ?? HistoryFetch(part: start.lacksStamps ? .seededOrders : .orders)
    // The search sets it again for each order that the member cannot complete.
    if start.fetch == nil { (start.fetch, start.lacksStamps) = (fetch, false) }
    if let (request, page) = answer, (request.part, request.after) == (fetch.part, fetch.after),
      request.through == start.mark
    {
      if let refusal = try insertAllOrNothing(page, for: request, &start) { return refusal }
      if page.begins.stamp > fetch.reaches.stamp { fetch.reaches = page.begins }
      if let next = page.next { fetch.after = next } else { fetch.beginNextPart() }
    }
    start.fetch = fetch
    let held = try reader.historySpans().last?.last.stamp ?? .zero
    var request = HistoryRequest(
      part: fetch.part, after: fetch.after, since: max(since, held, fetch.reaches.stamp), through: start.mark)
    guard fetch.part != .seededOrders else {
      let (dots, last) = try seededOrders(after: fetch.after.key)
      request.dots = dots
      guard dots.isEmpty else { return .ask(request) }
      if let last { start.fetch?.after.key = last } else { start.fetch?.beginNextPart() }
      return .resume
    }
    guard request.since < start.mark.stamp else {
      start.fetch = nil
      return .done
    }
    return fetch.part == .checks ? try finish(fetch, &start) : .ask(request)
  }

  /// - Returns: some orders without a timestamp, and the last order that was read, which is nil if none was read.
  private func seededOrders(after dot: Int64) throws(StoreError) -> (dots: [Int64], last: Int64?) {
    let select = try database.statement(
      "SELECT dot, stamp FROM orders WHERE dot > ? ORDER BY dot LIMIT ?", [dot, Self.searchedOrdersMax])
    defer { select.reset() }
    var (dots, last): ([Int64], Int64?) = ([], nil)
    var bytes = 0
    while try select.step() {
      if select.int(1) == 0 {
        // Without the byte for the type of a value.
        bytes += HistoryPage.Value.integer(select.int(0) &- (dots.last ?? 0)).byteCount - 1
        guard bytes <= HistoryRequest.dotBytesMax else { break }
        dots.append(select.int(0))
      }
      last = select.int(0)
    }
    return (dots, last)
  }

  /// Checks some of the fetched rows, and moves the start of history once all have passed.
  private func finish(_ fetch: HistoryFetch, _ start: inout HistoryStart) throws(StoreError) -> HistoryFetchStep {
    switch try checkFetched(after: fetch.reaches, through: start.mark, checkpointsAfter: fetch.after.key) {
    case .checked(let number):
      start.fetch?.after.key = number
      return .resume
    case .wrong(let reason):
      start.fetch = nil
      return .rejected(reason)
    case .sound:
      (start.mark, start.fetch) = (try joinSpan(endingAt: fetch.reaches), nil)
      return .done
    }
  }

  /// Saves another member's hash of the trades that these tables lack.
  /// - Returns: false if it does not end within the fills of these tables.
  package func adopt(_ hash: TradesHashState) throws(StoreError) -> Bool {
    var start = try reader.historyStart()
    guard start.lacksTradesHash else { return true }
    guard hash.number >= start.mark.fills, hash.number <= reader.audit.counts.fills else { return false }
    start.savedHash = hash
    try file.writeUnsynced { try save(start) }
    return true
  }
}

extension HistoryFetch {
  fileprivate mutating func beginNextPart() {
    (part, after) = (HistoryPart(rawValue: part.rawValue + 1) ?? .checks, HistoryCursor())
  }
}
