import CSQLite
import Foundation
import Primitives
import Resources

/// The cluster and node that own a file.
public struct StoreIdentity: Hashable, Sendable {
  public var cluster: Hash256
  public var node: NodeID
  /// The newest format that the caller understands.
  public var formatVersion: Int
  public init(cluster: Hash256, node: NodeID, formatVersion: Int = Store.formatVersion) {
    self.cluster = cluster
    self.node = node
    self.formatVersion = formatVersion
  }
}

/// One node's SQLite file: its log, its protocol records, and the history tables that are derived from final entries.
///
/// A running node writes each commit to its journal first. The commit is copied ("filed") into this file later. Any
/// process may read the file with `sqlite3` meanwhile, but only one `Store` may write it. The store provides the
/// objects that read and write the file's parts.
/// - Important: used from one thread at a time.
public final class Store {
  public static let fileName = "node.sqlite"
  public static let lockFileName = "node.lock"
  /// The first of the formats that `user_version` records. docs/internals/formats.md lists them.
  public static let formatVersion = 8
  static let journalFormat = 9
  static let moneyFormat = 10
  static let idLimitFormat = 11
  static let quotasFormat = 12
  static let budgetsFormat = 13
  /// The lowest format of a file that this release has opened for writing.
  static let version6Format = 14
  static let version7Format = 15
  static let version8Format = 16
  /// The oldest format of a file that can be opened.
  static let oldestFormat = 8
  /// "Rial", kept in `application_id`.
  public static let applicationID: Int32 = 0x5269_616C
  /// The page size of a new file. A commit writes every page it touches, so large pages cost small commits and audit
  /// runs more than they save on batches of 8 to 35 kB. Measured from 4 to 32 kB, this size is best or nearly best for
  /// all three.
  static let pageBytes = 8_192
  private static let lockAttemptsMax = 11
  static let cacheKilobytes = ControlGroup.own.fit(65_536, unitBytes: 1_024, parts: 32)

  public let file: StoreFile
  /// Shares the writers' connection, so it sees each of their commits at once.
  public let reader: StoreReader
  public let log: StoreLog
  public let history: HistoryWriter

  private init(_ file: StoreFile, identity: StoreIdentity) {
    self.file = file
    reader = StoreReader(file.database, identity: identity, lender: file)
    let index = IndexWriter(reader)
    log = StoreLog(file, reader, index)
    history = HistoryWriter(file, reader, index, log)
  }

  /// Ends the use of the file. Every later call throws `closed`.
  ///
  /// Fast: the write-ahead log stays where it is and is read at the next opening.
  /// - Parameter checkpointingWAL: first moves the write-ahead log into the main file, which may take seconds.
  public func close(checkpointingWAL: Bool = false) { file.close(checkpointingWAL: checkpointingWAL) }

  // MARK: Opening

  /// Changes settings of the whole process, so only a program calls it, before its first use of SQLite.
  package static func prepareProcess() {
    _ = rialto_sqlite_no_memory_statistics()
    // A file that may not grow is a failed write, not the end of the process.
    signal(SIGXFSZ, SIG_IGN)
  }

  /// Opens a node's file, or creates it and its directory.
  ///
  /// It never changes another node's file. Everything read from the store is durable, even if an earlier sync failed.
  /// Commits that are only in the journal are filed.
  /// - Parameter isScratch: true for a temporary file, which needs neither views nor an index by account.
  /// - Throws: `StoreError`; its description says what to do.
  /// - Complexity: O(origins), plus what it takes to read the write-ahead log and the journal, and to write both again.
  public static func open(
    directory: String, identity: StoreIdentity, isScratch: Bool = false
  ) throws(StoreError) -> Store {
    let path = directory + "/" + fileName
    do {
      try FileManager.default.createDirectory(
        atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    } catch {
      let number = ((error as NSError).userInfo[NSUnderlyingErrorKey] as? NSError)?.code ?? 0
      if SQLiteFailure.isFull(systemError: Int32(clamping: number)) { throw .full(path: directory) }
      throw .notWritable(path: directory, reason: "it could not be created")
    }
    let lock = try Self.lock(directory: directory)
    guard access(directory, W_OK) == 0, access(path, F_OK) != 0 || access(path, R_OK | W_OK) == 0 else {
      throw .notWritable(path: path, reason: "permission denied")
    }
    let database = try SQLiteConnection(path, flags: SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)
    try StoreSchema.check(database, identity: identity)
    // Before the first table, so that a new file is born with its page size, and synced from its first byte.
    try setDurability(database)
    // A node that is asked to stop must not first checkpoint its write-ahead log; the next start reads it.
    _ = rialto_sqlite_no_checkpoint_on_close(database.handle)
    // The triggers record only what other programs change.
    _ = rialto_sqlite_no_triggers(database.handle)
    // In a transaction, so that nobody else writes to the log meanwhile.
    try database.transaction { try WriteAheadLog.settle(path + "-wal") }
    try StoreSchema.complete(database, identity: identity)
    if !isScratch { try StoreSchema.refreshViews(database) }
    // A new file is durable only once its directories are synced.
    for place in [directory, directory + "/.."] { try syncDirectory(place) }
    let store = Store(StoreFile(database, lock: lock), identity: identity)
    do throws(StoreError) {
      try store.reader.load()
      try store.log.load()
      if !isScratch {
        try store.log.raiseMark(to: .version6)
        try StoreSchema.dropAccountFills(of: store.file)
      }
      try store.history.numberTransfers()
      try store.history.index.noteState()
      try store.history.settleHistoryStart()
      try store.log.settleJournal(in: directory)
    } catch {
      store.close()
      throw database.damage ?? error
    }
    return store
  }

  /// Opens a file read-only, whether or not its node runs. For a running node it sees the commits that were filed; for
  /// a stopped node it also sees the journal.
  /// - Parameter holdingStill: sees only what is committed now and ignores later writes. A running node cannot truncate
  ///   its write-ahead log meanwhile.
  public static func openReadOnly(directory: String, holdingStill: Bool = false) throws(StoreError) -> StoreReader {
    let database = try openForReading(in: directory)
    // Must come before `holdStill`: a query for a table's columns also reads attached files, and would freeze them in
    // their current state.
    let reader = try StoreReader(
      database, identity: StoreSchema.readIdentity(database), lender: nil,
      countsPrevented: StoreSchema.countsPrevented(database))
    try StoreSchema.shadowMissingTables(database)
    if holdingStill { try reader.holdStill() }
    try reader.load()
    let shadow = StoreLog(StoreFile(database, lock: nil), reader, IndexWriter(reader))
    try shadow.loadCheckpoints()
    if !isInUse(directory: directory) { try shadow.shadowJournal() }
    return reader
  }

  /// Whether a store has the directory open for writing.
  package static func isInUse(directory: String) -> Bool { FileLock.isHeld(directory + "/" + lockFileName) }

  /// Whose file a directory has, if its first pages can be read.
  public static func identity(of directory: String) throws(StoreError) -> StoreIdentity {
    try StoreSchema.readIdentity(openForReading(in: directory))
  }

  /// Runs `body` while SQLite keeps its temporary files in a directory, in the whole process. They grow as large as a
  /// table, and a container may have no other place for them.
  package static func withTemporaryFiles<Value>(in directory: String, _ body: () throws -> Value) throws -> Value {
    let database = try SQLiteConnection(":memory:")
    try? database.execute("PRAGMA temp_store_directory = '\(directory.replacing("'", with: "''"))'")
    defer { try? database.execute("PRAGMA temp_store_directory = ''") }
    return try body()
  }

  /// Applies the settings that make a commit durable.
  private static func setDurability(_ database: SQLiteConnection) throws(StoreError) {
    try database.set("journal_mode", "WAL", reads: "wal")
    try database.set("synchronous", "FULL", reads: "2")
    try database.set("foreign_keys", "OFF", reads: "0")
    try database.set("cache_size", "-\(cacheKilobytes)", reads: "-\(cacheKilobytes)")
    // Debian compiles SQLite so that it overwrites what it deletes; nothing here is secret enough to pay for that.
    try database.set("secure_delete", "OFF", reads: "0")
    try database.set("cell_size_check", "ON", reads: "1")
    try database.set("journal_size_limit", "67108864", reads: "67108864")
  }

  package static func syncDirectory(_ path: String) throws(StoreError) {
    do throws(FileError) { try AtomicFile.sync(directory: path) } catch { throw .system(path, error.code) }
  }

  /// Keeps other stores out of a directory. The lock file is never deleted.
  ///
  /// SQLite's exclusive locking mode is not used, because it would also lock out a user of `sqlite3`.
  /// - Throws: `inUse` if the lock is held; `notWritable` or `full` if there can be no lock file.
  static func lock(directory: String) throws(StoreError) -> FileLock {
    let path = directory + "/" + lockFileName
    do throws(FileError) {
      let lock = try FileLock(opening: path)
      // `isInUse` takes the lock for a moment.
      for _ in 0..<lockAttemptsMax {
        if try lock.tryLock() { return lock }
        usleep(2_000)
      }
    } catch {
      if SQLiteFailure.isFull(systemError: error.code) { throw .full(path: path) }
      throw .notWritable(path: path, reason: error.description)
    }
    throw .inUse(path: directory + "/" + fileName)
  }
}
