import Primitives
import TestSupport
import Testing

@testable import Storage

/// A fetch joins consecutive pages of a member, and loses no row between them.
@Suite(.takesTurns) struct GatheredPageTests {
  private struct Busy: Error {}

  /// Gathers from a member whose pages have ten rows each, with the keys 1 to `total`.
  private func gather(
    _ part: HistoryPart = .fills, total: Int64 = 95, rowsMax: Int = .max,
    changing change: (inout HistoryPage) throws -> Void = { _ in }
  ) async throws -> (keys: [Int64], next: Int64?) {
    let request = HistoryRequest(part: part, after: HistoryCursor(), since: .zero, through: .start)
    let whole = try await HistoryPage.gather(request, rowsMax: rowsMax) { request in
      let last = min(total, request.after.key + 10)
      var page = HistoryPage(begins: .start, position: .zero, next: last < total ? HistoryCursor(key: last) : nil)
      page.rows = (request.after.key + 1...last).map { [.integer($0)] }
      try change(&page)
      return page
    }
    return (whole.rows.compactMap { $0[0].integer }, whole.next?.key)
  }

  @Test func itEndsWithTheLastPageOrAtALimit() async throws {
    #expect(try await gather() == (Array(1...95), nil))
    #expect(try await gather(rowsMax: 25) == (Array(1...30), 30))
    #expect(try await gather(total: 1_000) == (Array(1...320), 320))
    #expect(try await gather(.seededOrders) == (Array(1...10), 10))
  }

  @Test func itEndsBeforeAPageThatFailsOrFollowsAPruning() async throws {
    #expect(try await gather { if $0.next?.key == 40 { throw Busy() } } == (Array(1...30), 30))
    #expect(try await gather { if $0.next?.key == 40 { $0.begins.stamp = Stamp(1) } } == (Array(1...30), 30))
    await #expect(throws: Busy.self) { try await gather { _ in throw Busy() } }
  }
}
