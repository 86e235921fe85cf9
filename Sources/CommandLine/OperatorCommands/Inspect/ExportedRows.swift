import Exporting
import Formats
import Foundation
import Inspect
import RialtoClient
import Storage

/// One side of a table comparison: answers export requests from a running node or from a data directory.
struct ExportSource {
  let label: String
  let ask: (ExportQuery) async throws -> ExportAnswer

  init(_ source: any ReplicaSource) throws {
    label = source.label
    if let client = (source as? NodeSource)?.client {
      ask = ExportPager(client).answer
      return
    }
    guard let directory = (source as? DirectorySource)?.directory else { throw SearchError("it has no tables") }
    let store = try Store.openReadOnly(directory: directory)
    try store.freeze()
    var reader = ExportReader(ExportLineage(nil), releasedThrough: Stamp(.max), final: (0, .zero))
    reader.knownBeginning = try reader.beginning(of: store)
    ask = { [reader] in try reader.answer($0, from: store) }
  }
}

/// An iterator over the rows of one history table that were final at the first request. It skips gaps in the history.
struct ExportedRows {
  struct Row {
    let number: UInt64
    let line: String

    /// The values by column, without those that are null.
    var values: [String: String] {
      let fields = line.matches(of: #/"(\w+)":(?:"((?:[^"\\]|\\.)*)"|([^,}]*))/#).filter { $0.3 != "null" }
      return Dictionary(fields.map { (String($0.1), String($0.2 ?? $0.3 ?? "")) }) { first, _ in first }
    }
  }

  /// An error on one side of the comparison that ends its rows early.
  struct Failure: Error {
    let label: String
    let cause: any Error
  }

  /// A node holds a row back for three seconds at most.
  private static let patience = Duration.seconds(5)
  private static let pause = Duration.milliseconds(100)

  let source: ExportSource
  private var query: ExportQuery
  private var rows = ExportLines("", after: 0)
  private var goal: Stamp?
  private var isAtEnd = false
  private var completeThrough = Stamp.zero

  init(_ source: ExportSource, _ query: ExportQuery) { (self.source, self.query) = (source, query) }

  /// Whether these rows, which have ended, should include a row of the other side.
  func shouldHave(_ row: Row) -> Bool {
    row.number > query.after.number
      && row.values["time"].flatMap(UTCTime.init)?.milliseconds ?? .max < completeThrough.milliseconds
  }

  mutating func next() async throws(Failure) -> Row? {
    let deadline = ContinuousClock.now + Self.patience
    do {
      while rows.isEmpty, !isAtEnd {
        guard try await !read() else { continue }
        guard .now < deadline else { throw SearchError("its tables lack final rows") }
        try await Task.sleep(for: Self.pause)
      }
    } catch {
      throw Failure(label: source.label, cause: error)
    }
    guard let row = rows.next() else { return nil }
    return Row(number: row.number, line: row.line)
  }

  /// Skips the next rows that both sides have already fetched, for as long as they are identical.
  mutating func skipRows(sharedWith other: inout ExportedRows) { rows.skipRows(sharedWith: &other.rows) }

  /// - Returns: false if the node has nothing ready.
  private mutating func read() async throws -> Bool {
    switch try await source.ask(query) {
    case .page(let page):
      rows = ExportLines(page.text, after: query.after.number)
      (query.after, query.mark, completeThrough) = (page.last, page.mark, page.completeThrough)
      // An export from a directory has no final timestamp.
      let goal = goal ?? page.finalStamp
      (self.goal, isAtEnd) = (goal, goal == .zero ? !page.hasMore : completeThrough >= goal)
      return isAtEnd || page.hasMore || !rows.isEmpty
    case .searching(let mark): query.mark = mark
    case .begins(let cursor, _) where cursor.number > query.after.number:
      (query.after, query.mark) = (cursor, nil)
    case .behind: return false
    case .begins, .beyond, .incomplete, .diverged: throw SearchError("it cannot continue after row \(query.after)")
    }
    return true
  }
}
