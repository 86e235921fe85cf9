import ArgumentParser
import CommandSupport
import Exporting
import Glibc
import Inspect
import OrderBook
import Primitives
import Provisioning
import Storage
import StoredReplica

/// Exports rows directly from a node's database, whether the node is running or not.
struct DirectoryExport {
  /// How long the history tables of a running node may make no progress while they still lack some of its stored
  /// commands.
  private static let patienceSeconds = 5
  private static let pauseMicroseconds: UInt32 = 100_000

  private let directory: String
  private let sink: ExportSink
  private let store: StoreReader
  private let lineage: ExportLineage

  init(_ directory: String, _ sink: ExportSink) throws {
    guard DataDirectory.isDirectory(directory) else {
      throw CommandError("\(directory) is not a directory", advice: "give the data directory of a node")
    }
    (self.directory, self.sink) = (directory, sink)
    store = try Store.openReadOnly(directory: directory)
    // Only the node's user may read that file. A cursor with a checksum is checked without it.
    let setBacks = (try? IncidentFile(in: directory).load()) ?? []
    lineage = ExportLineage(try DataDirectory.genesis(nil, near: directory), setBacks: setBacks.map(\.since))
  }

  func run() throws {
    // The oldest files have no such table.
    guard (try? store.hasChangedRows()) != true else {
      throw CommandError(
        "another program has changed the history tables of \(directory)", advice: "Start its node, which restores them."
      )
    }
    let goal = try store.withTables { try store.newestCommandAfterHistory() } ?? .zero
    var progress = (position: store.historyPosition, at: ContinuousClock.now)
    while true {
      try exportTables()
      if store.historyPosition >= goal { return }
      if store.historyPosition > progress.position { progress = (store.historyPosition, .now) }
      guard Store.isInUse(directory: directory), .now - progress.at < .seconds(Self.patienceSeconds) else { break }
      usleep(Self.pauseMicroseconds)
    }
    sink.endProgress()
    let ends = [progress.position, goal].map { EntryText.time($0.stamp) }
    throw ExitCode.notGood(
      "the newest rows may be missing: the history tables of \(directory) end at \(ends[0]), and its log at \(ends[1])",
      advice: "Get the rest from a running node, with --to and --after \(sink.query.after).")
  }

  /// Exports everything in the history tables.
  private func exportTables() throws {
    var reader = ExportReader(lineage, releasedThrough: Stamp(.max), final: (0, .zero))
    // A transaction for each page lets a running node truncate its write-ahead log while a slow reader blocks stdout.
    if try store.hasExportIndexes() { return try exportPages(reader) { try store.withTables($0) } }
    try store.withTables {
      reader.knownBeginning = try reader.beginning(of: store)
      try exportPages(reader) { try $0() }
    }
  }

  private func exportPages(
    _ reader: ExportReader, within transaction: (() throws -> ExportAnswer) throws -> ExportAnswer
  ) throws {
    while true {
      let answer = try transaction {
        guard store.isUnderRepair else { return try reader.answer(sink.query, from: store) }
        throw CommandError(
          "the history tables of \(directory) may hold rows of a wrong book",
          advice: "Let its node finish the repair, or export from another node.")
      }
      if let problem = sink.problem(answer, at: directory) { throw problem }
      if case .searching(let mark) = answer { sink.resumeSearch(at: mark) }
      guard case .page(let page) = answer else { continue }
      try sink.writePage(page)
      if !page.hasMore { return }
    }
  }
}
