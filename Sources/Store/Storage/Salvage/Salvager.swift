import EventLog
import Foundation
import Primitives

/// The result of a salvage: the data that was lost, and the repairs that the new file still needs.
public struct Salvage: Sendable {
  /// Some of the log could not be read.
  public var isLogDamaged = false
  /// Some protocol records could not be read, so the node no longer knows what it promised.
  public var areRecordsDamaged = false
  /// Commits in the journal are lost, whatever they held.
  public var isJournalDamaged = false
  /// Logs whose newest batches may be among them: nothing that is left comes after these.
  public var shortenedLogs: [OriginIndex] = []
  /// Tables that lack what they had, and are made again from the log.
  public var emptied: [String] = []
  /// The derived tables must be rebuilt, but the log is compacted. They hold the readable rows until
  /// `HistoryWriter.resumeHistory` or `HistoryWriter.eraseHistory` is called.
  public var needsSnapshot = false
}

/// Salvages a node's SQLite file that has corrupted pages.
///
/// SQLite notices a corrupted page only when it needs that page. It can then neither read past the page nor write. So
/// the salvager copies everything that is readable into a new file, which replaces the old file. The node detects
/// missing parts of the log in the new file like any other corruption, and fetches them from peers.
public struct Salvager {
  /// The new file.
  private let store: Store
  var database: SQLiteConnection { store.file.database }

  private static let salvageDirectory = "salvage"
  /// The damaged file is kept under this name, as evidence.
  public static let damagedFileName = "node.sqlite.damaged"

  /// - Parameters:
  ///   - identity: whose file it is; nobody else's is touched.
  ///   - prepare: is given the new file before it takes the old one's place. If it throws, all stays as it was.
  /// - Complexity: O(bytes).
  public static func salvage(
    directory: String, identity: StoreIdentity, prepare: (Store, Salvage) throws -> Void
  ) throws -> Salvage {
    let path = directory + "/" + Store.fileName
    let scratch = directory + "/" + salvageDirectory
    let lock = try Store.lock(directory: directory)
    defer { lock.release() }
    try? FileManager.default.removeItem(atPath: scratch)
    defer { try? FileManager.default.removeItem(atPath: scratch) }
    let damaged = try DamagedFile.open(path, identity: identity, scratch: scratch)
    let new = try Store.open(directory: scratch, identity: identity)
    defer { new.close() }
    var salvage: Salvage
    do throws(StoreError) {
      salvage = try Salvager(store: new).takeOver(from: damaged)
      try new.log.settleJournal(in: directory, acceptsLoss: true)
      salvage.isJournalDamaged = new.reader.journalFault?.needsSalvage == true
    } catch {
      // It is the old file that cannot be read.
      guard case .corrupt(_, let message) = error else { throw error }
      throw StoreError.corrupt(path: path, message: message)
    }
    try prepare(new, salvage)
    try new.history.completeIndex()
    // Synced, and all of it in the main file.
    new.close(checkpointingWAL: true)
    let log = try? FileManager.default.attributesOfItem(atPath: new.reader.path + "-wal")[.size] as? Int
    guard log ?? 0 == 0 else {
      throw StoreError.io(path: new.reader.path, code: EIO, message: "the salvaged data cannot be written")
    }
    let old = directory + "/" + damagedFileName
    try? FileManager.default.removeItem(atPath: old)
    try? FileManager.default.linkItem(atPath: path, toPath: old)
    // Emptied above; one of another file must not lie beside this one.
    for suffix in ["-wal", "-shm"] { try? FileManager.default.removeItem(atPath: path + suffix) }
    guard rename(new.reader.path, path) == 0 else { throw StoreError.system(path) }
    try Store.syncDirectory(directory)
    return salvage
  }

  // MARK: Copying

  /// Tables that follow from the log; where one cannot be read, all are made again.
  private static let derivedTables = ["audit_state"] + DerivedTable.all.map(\.name)

  /// - Parameter damaged: nil if nothing of it can be read.
  private func takeOver(from damaged: String?) throws(StoreError) -> Salvage {
    var salvage = Salvage()
    guard let damaged else {
      salvage.isLogDamaged = true
      salvage.areRecordsDamaged = true
      salvage.emptied = Self.derivedTables
      return salvage
    }
    try database.attach(damaged, as: "damaged")
    try checkOwner()
    // A power cut before the end leaves the old file in its place.
    try database.execute("PRAGMA synchronous = OFF")
    try store.log.raiseMark(to: FileMark(format: try? database.integer("PRAGMA damaged.user_version")))
    salvage.areRecordsDamaged = try !copyRecords()
    try copyLog(&salvage)
    try copySnapshots(&salvage)
    try copyDerived(&salvage)
    try store.file.write {
      try store.history.index.restart()
      try store.history.noteTransferGaps()
    }
    for sql in Self.tidyingSQL { try database.execute(sql) }
    // If it stays attached, closing the new file lets it go.
    try? database.run("DETACH DATABASE damaged")
    try database.set("synchronous", "FULL", reads: "2")
    try store.reader.load()
    try store.log.load()
    return salvage
  }

  /// Rows that can be read and still say nothing: no file opens that has them.
  private static let tidyingSQL = [
    "DELETE FROM main.log WHERE origin NOT BETWEEN 0 AND \(UInt32.max)",
    "DELETE FROM main.log_base WHERE origin NOT BETWEEN 0 AND \(UInt32.max) OR length(hash) <> \(Hash256.byteCount)",
    """
    DELETE FROM main.snapshots WHERE number IN (
      SELECT number FROM main.snapshot_bases
      WHERE origin NOT BETWEEN 0 AND \(Limits.originsMax - 1) OR length(hash) <> \(Hash256.byteCount))
    """,
  ]

  /// Where the list of tables was lost, nobody has looked yet whose file it is.
  private func checkOwner() throws(StoreError) {
    let expected = [
      ("cluster", store.reader.identity.cluster.description), ("node", store.reader.identity.node.description),
    ]
    for (name, value) in expected {
      let found = try? database.string("SELECT value FROM damaged.identity WHERE name = ?", [name])
      guard found == nil || found == value else {
        throw database.corrupt("it belongs to another node or another cluster")
      }
    }
  }

  /// - Returns: whether all are there, as they were written.
  private func copyRecords() throws(StoreError) -> Bool {
    var isWhole = try copyFromBothEnds("records", by: "key")
    for key in try database.rows("SELECT key FROM main.records", [], { $0.string(0) })
    where (try? store.reader.record(key)) == nil {
      try database.run("DELETE FROM main.records WHERE key = ?", [key])
      isWhole = false
    }
    return isWhole
  }

  private func copyLog(_ salvage: inout Salvage) throws(StoreError) {
    let lost = try copyRows(of: "log", LogRow.columns)
    let areBasesWhole = try copyFromBothEnds("log_base", by: "origin")
    // Logs that begin at their start need none.
    let isBaseNeeded = try database.integer(Self.isBaseNeededSQL) == 1
    salvage.isLogDamaged = !lost.isEmpty || !areBasesWhole && isBaseNeeded
    if let end = lost.map(\.upperBound).max() {
      salvage.shortenedLogs = try database.rows(
        "SELECT origin FROM main.log GROUP BY origin HAVING max(rowid) < ? ORDER BY origin", [end]
      ) { OriginIndex(UInt32(clamping: $0.int(0))) }
    }
    _ = try copyRows(of: "void_log", StoreSchema.voidLog.columnList)
    guard try !copy("void_orders") else { return }
    let origins = try database.rows("SELECT DISTINCT origin FROM main.void_log") {
      OriginIndex(UInt32(clamping: $0.int(0)))
    }
    for origin in origins { try store.log.nameVoidOrders(of: origin, from: 0) }
  }

  private static let isBaseNeededSQL = """
    SELECT EXISTS (
      SELECT 1 FROM main.log GROUP BY origin
      HAVING min(first_sequence) > 1 AND origin NOT IN (SELECT origin FROM main.log_base))
    """

  private func copySnapshots(_ salvage: inout Salvage) throws(StoreError) {
    _ = try copyRows(of: "snapshot_pieces", StoreSchema.snapshotPieces.columnList)
    for table in ["snapshot_bases", "snapshots", "checkpoints"] where !(try copy(table)) {
      salvage.emptied.append(table)
    }
    // Without it the node reads its tables.
    try copyIfThere("present_pieces")
    // A snapshot that does not say for what it stands is none.
    if salvage.emptied.contains("snapshot_bases") { try database.run("DELETE FROM main.snapshots") }
  }

  /// For a table that files of earlier versions lack, and that may be lost.
  private func copyIfThere(_ table: String) throws(StoreError) {
    if columnCount(ofDamaged: table) ?? 0 > 0 { _ = try copy(table) }
  }

  /// Zero if the damaged file has no such table; nil if its columns cannot be read.
  private func columnCount(ofDamaged table: String) -> Int64? {
    try? database.integer("SELECT count(*) FROM pragma_table_info('\(table)', 'damaged')")
  }

  private func copyDerived(_ salvage: inout Salvage) throws(StoreError) {
    var unreadable: [String] = []
    // Files of earlier versions lack some tables.
    func lacks(_ table: String) -> Bool { columnCount(ofDamaged: table) == 0 }
    var absent = StoreSchema.laterTables.map(\.name).filter(lacks)
    if lacks("balances") { absent += DerivedTable.ofMoney.map(\.name) }
    for table in Self.derivedTables where !absent.contains(table) {
      if try !copy(table) { unreadable.append(table) }
    }
    let history = StoreSchema.historyTable
    if !lacks(history), try !copy(history) { unreadable.append(history) }
    guard !unreadable.isEmpty else {
      // Rows that another program has changed are put back from here.
      try copyIfThere(RowChanges.table)
      for table in [StoreSchema.spansTable, StoreSchema.spanOrdersTable] { try copyIfThere(table) }
      return
    }
    salvage.emptied += unreadable
    salvage.needsSnapshot = try database.hasRows(in: "main.log_base")
    guard salvage.needsSnapshot else { return try store.history.deleteHistoryRows() }
    for table in DerivedTable.all where unreadable.contains(table.name) {
      _ = try copyFromBothEnds(table.name, by: table.key)
    }
  }
}

extension StoreReader {
  /// Looks at the structure of the whole file, if it is not larger than `bytesMax`.
  ///
  /// SQLite notices a lost page only where it needs it, which may be long after a start.
  /// - Throws: `corrupt` if pages are lost.
  /// - Complexity: O(bytes): a second for some 500 MB that are in memory.
  public func checkPages(bytesMax: Int) throws(StoreError) {
    let size = try? FileManager.default.attributesOfItem(atPath: path)[.size] as? Int
    guard size ?? 0 <= bytesMax else { return }
    try check("quick_check")
  }

  /// Looks at the structure of the whole file, and compares each index with its table.
  /// - Throws: `corrupt` if they differ, or if pages are lost.
  /// - Complexity: O(rows × log rows).
  package func checkIndexes() throws(StoreError) { try check("integrity_check") }

  private func check(_ pragma: String) throws(StoreError) {
    let found = try database.string("PRAGMA main.\(pragma)(1)") ?? "ok"
    // Invalid values in a table do not indicate damaged pages, and SQLite reports them after page errors.
    guard found != "ok", !found.contains(" value in "), !found.hasPrefix("CHECK ") else { return }
    throw database.corrupt(found.split(separator: "\n").joined(separator: " "))
  }
}

extension Store {
  /// Whether `checkIndexes` passes. It has its own connection, so it can run beside other reads.
  package static func hasSoundIndexes(in directory: String) -> Bool {
    guard let database = try? openForReading(in: directory), let identity = try? StoreSchema.readIdentity(database)
    else { return false }
    return (try? StoreReader(database, identity: identity, lender: nil).checkIndexes()) != nil
  }
}
