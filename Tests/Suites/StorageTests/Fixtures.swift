import CSQLite
import EventLog
import Foundation
import OrderBook
import Primitives
@_exported import TestSupport
import Testing

@testable import Storage

/// A node's directory.
extension TemporaryDirectory {
  var database: String { path + "/" + Store.fileName }
  var writeAheadLog: String { database + "-wal" }

  var journal: String { path + "/" + JournalFiles.directoryName }

  func open(_ identity: StoreIdentity = .ours) throws -> Store {
    try Store.open(directory: path, identity: identity)
  }

  /// Changes the file behind the store's back, as only damage would.
  func tamper(_ sql: String, _ values: [any SQLiteValue] = []) throws {
    let other = try SQLiteConnection(database, flags: SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)
    defer { other.close() }
    try other.transaction { if values.isEmpty { try other.execute(sql) } else { try other.run(sql, values) } }
  }

  /// Copies the files as they are now: what a kill would leave.
  func copyLive() throws -> TemporaryDirectory {
    let copy = try TemporaryDirectory()
    try FileManager.default.copyItem(atPath: database, toPath: copy.database)
    if FileManager.default.fileExists(atPath: writeAheadLog) {
      try FileManager.default.copyItem(atPath: writeAheadLog, toPath: copy.writeAheadLog)
    }
    if FileManager.default.fileExists(atPath: journal) {
      try FileManager.default.copyItem(atPath: journal, toPath: copy.journal)
    }
    return copy
  }
}

func fileBytes(_ path: String) throws -> [UInt8] { [UInt8](try Data(contentsOf: URL(fileURLWithPath: path))) }
func write(_ bytes: some Sequence<UInt8>, to path: String) throws {
  try Data(bytes).write(to: URL(fileURLWithPath: path))
}

/// The error that `body` throws; a test fails where it throws none.
func storeError(_ body: () throws -> Void, at location: SourceLocation = #_sourceLocation) -> StoreError? {
  do {
    try body()
    Issue.record("nothing was thrown", sourceLocation: location)
    return nil
  } catch {
    #expect(error is StoreError, sourceLocation: location)
    return error as? StoreError
  }
}

extension StoreIdentity {
  static let ours = StoreIdentity(cluster: SHA256().hash([1]), node: NodeID(SHA256().hash([2])))
}

/// Writes batches of several origins, with valid hash chains.
struct LogWriter {
  private var heads: [OriginIndex: Head] = [:]
  private var milliseconds: UInt64 = 1_700_000_000_000
  private var generator: SeededGenerator
  private let sha = SHA256()

  init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

  static func chainStart(_ origin: OriginIndex) -> Hash256 { SHA256().hash(Array("start \(origin)".utf8)) }

  /// Entries are orders with ever later stamps, so batches made later come later in key order.
  mutating func batch(_ origin: UInt32, entries: Int = 5) -> Batch {
    milliseconds = milliseconds / 1000 * 1000 + 1000
    let orders = (0..<entries).map { index in
      let order = Order(
        instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(generator.below(50)), side: .sell,
        priceTicks: Int64(generator.below(1 << 40)), quantityLots: Int64(generator.below(1 << 30)) + 1)
      return Entry(stamp: Stamp(milliseconds: milliseconds, counter: UInt16(index)), payload: .command(.order(order)))
    }
    return batch(origin, orders)
  }

  mutating func batch(_ origin: UInt32, _ entries: [Entry]) -> Batch {
    let origin = OriginIndex(origin)
    let head = heads[origin] ?? Head(sequence: 0, hash: Self.chainStart(origin))
    var builder = BatchBuilder(origin: origin, firstSequence: head.sequence + 1)
    for entry in entries { builder.append(entry) }
    let bytes = builder.canonicalBytes()
    let hash = HashChain.link(previous: head.hash, bytes: bytes, sha)
    let signature = Signature(bytes: (0..<64).map { _ in UInt8(generator.below(256)) })
    let batch = Batch(
      origin: origin, firstSequence: head.sequence + 1, entries: builder.entries, bytes: bytes, hash: hash,
      view: generator.below(9), signature: signature!)
    heads[origin] = Head(sequence: batch.lastSequence, hash: hash)
    return batch
  }
}

extension Store {
  /// What a recovery delivers, and its report.
  func recovered(own: OriginIndex? = nil) throws -> (batches: [Batch], report: RecoveryReport) {
    var batches: [Batch] = []
    let report = try log.recover(own: own, chainStart: LogWriter.chainStart) { batches.append($0) }
    return (batches, report)
  }

  /// All rows of the audit tables as text.
  func historyDump() throws -> [String] {
    try (DerivedTable.all.map(\.name) + ["audit_state"]).flatMap { table in
      try file.database.texts("SELECT * FROM \(table) ORDER BY 1").map { row in
        table + " " + row.map { $0.key + "=" + $0.value }.sorted().joined(separator: "\t")
      }
    }
  }
}

extension StoreReader {
  /// The same as `Store.recovered`, without changing the file.
  func recovered(own: OriginIndex? = nil) throws -> (batches: [Batch], report: RecoveryReport) {
    var batches: [Batch] = []
    let report = try readLog(own: own, chainStart: LogWriter.chainStart, base: []) {
      batches.append($0)
      return true
    }
    return (batches, report)
  }
}

extension SQLiteConnection {
  /// Rows as text, by column, without what is NULL.
  func texts(_ sql: String) throws -> [[String: String]] {
    try rows(sql) { row in
      var texts: [String: String] = [:]
      for column in 0..<sqlite3_column_count(row.handle) where !row.isNull(column) {
        texts[String(cString: sqlite3_column_name(row.handle, column))] = row.string(column)
      }
      return texts
    }
  }
}

extension [Batch] {
  var sealed: [SealedBatch] { map(\.sealed) }
}

extension Store {
  /// Each row as one line, with `-` for NULL.
  /// - Parameter columns: separated by spaces.
  func lines(_ columns: String, _ source: String) throws -> [String] {
    let joined = columns.split(separator: " ").map { "coalesce(\($0), '-')" }.joined(separator: " || ' ' || ")
    return try file.database.rows("SELECT \(joined) FROM \(source)") { $0.string(0) }
  }
}
