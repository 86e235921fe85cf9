import CSQLite
import EventLog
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

/// One node's SQLite file: its log, its protocol records, and the audit tables derived from final entries.
///
/// While a node runs, commits go into its journal first and are copied ("filed") from there. Anyone may read the file
/// with `sqlite3` meanwhile; only one `Store` may write.
/// - Important: used from one thread at a time.
public final class Store {
  public static let fileName = "node.sqlite"
  public static let lockFileName = "node.lock"
  /// Kept in `user_version`.
  public static let formatVersion = 8
  /// Replaces `formatVersion` while the journal may hold commits that the file lacks.
  static let journalFormat = 9
  /// Replaces both for good once the file holds an entry of money, or old rows were dropped from its tables.
  static let moneyFormat = 10
  /// Replaces all of them for good once an operator has set the limit of client order ids.
  static let idLimitFormat = 11
  /// Replaces all of them for good once the cluster follows rules 4.
  static let sharesFormat = 12
  /// The same for rules 5.
  static let budgetsFormat = 13
  /// The oldest format of a file that can be opened.
  static let oldestFormat = 8
  /// "Rial", kept in `application_id`.
  public static let applicationID: Int32 = 0x5269_616C
  /// The page size of a new file. A commit writes every page it touches, so large pages cost small commits and audit
  /// runs more than they save on batches of 8 to 35 kB. Measured from 4 to 32 kB, this size is best or nearly best for
  /// all three.
  static let pageBytes = 8_192
  static let cacheKilobytes = ControlGroup.own.fit(65_536, unitBytes: 1_024, parts: 32)

  public let path: String
  package var directory: String { String(path.dropLast(Self.fileName.count + 1)) }
  public let isReadOnly: Bool
  public let identity: StoreIdentity
  /// Last sequence and chain hash of every origin that has a batch here.
  public internal(set) var heads: [OriginIndex: Head] = [:]
  /// The lowest possible head of each log: the end of the snapshot that the replica started from.
  var covered: [OriginIndex: Head] = [:]
  /// Complete snapshots, oldest first.
  public internal(set) var snapshots: [SnapshotInfo] = []
  /// Tables that are derived again for comparison. Only a store opened with `holdingStill` has them.
  private(set) var scratch: ScratchTables?
  /// The first error that reported damaged pages; nil if there was none.
  public var pageDamage: StoreError? { database.damage }
  /// Number and hash of the rows in `checkpoints`, ascending. A damaged row has a hash of zeros.
  var checkpointRows: [(number: UInt64, hash: Hash256)] = []
  /// Where each compacted log begins.
  var logBases: [OriginIndex: LogBase] = [:]
  /// Newest final key whose orders and fills are in the audit tables.
  public var auditPosition: OrderKey { audit.position }

  let database: SQLiteConnection
  let checkpointer: WALCheckpointer?
  private let lock: StoreLock?
  /// Set by a failed write, after which the state of the disk is unknown.
  var isStopped = false
  /// The journal that this store files.
  var journal: JournalFiler?
  /// Why commits may be missing that were in the journal when the store was opened.
  public internal(set) var journalFault: StoreError?
  /// SQLite's change counter when a read-only store last checked it.
  var dataVersion: Int64?
  /// Whether a write waits some seconds while another program holds the lock.
  package var waitsForLock = true {
    didSet { database.wait(milliseconds: waitsForLock ? SQLiteConnection.busyMilliseconds : 0) }
  }
  var audit = AuditState()
  /// Whether `extendIndex` has work to do.
  var isIndexing = false
  var indexSizes = IndexSizes()
  var tape = TradesHasher()
  /// False for a read-only file that only earlier versions have written.
  private(set) var countsPrevented = true
  let sha = SHA256()
  /// Chain starts from recovery. They allow checking the first batch of an origin, too.
  var chainStarts: [OriginIndex: Hash256] = [:]

  private init(_ database: SQLiteConnection, isReadOnly: Bool, identity: StoreIdentity, lock: StoreLock?) {
    self.database = database
    path = database.path
    self.isReadOnly = isReadOnly
    self.identity = identity
    self.lock = lock
    checkpointer = isReadOnly ? nil : WALCheckpointer(database)
  }

  deinit { close() }

  /// Runs once, before the first connection; later it would have no effect.
  static let settings: Void = {
    _ = rialto_sqlite_no_memory_statistics()
    // A file that may not grow is a failed write, not the end of the process.
    signal(SIGXFSZ, SIG_IGN)
  }()

  /// Opens a node's file, or creates it and its directory.
  ///
  /// It never changes another node's file. Everything read from the store is durable, even if an earlier sync failed.
  /// Commits that are only in the journal are filed.
  /// - Throws: `StoreError`; its description says what to do.
  /// - Complexity: O(origins), plus what it takes to read the write-ahead log and the journal, and to write both again.
  public static func open(directory: String, identity: StoreIdentity) throws(StoreError) -> Store {
    let path = directory + "/" + fileName
    do {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    } catch {
      let number = ((error as NSError).userInfo[NSUnderlyingErrorKey] as? NSError)?.code ?? 0
      if SQLiteFailure.isFull(systemError: Int32(clamping: number)) { throw .full(path: directory) }
      throw .notWritable(path: directory, reason: "it could not be created")
    }
    let lock = try StoreLock(path: directory + "/" + lockFileName, protecting: path)
    guard access(directory, W_OK) == 0, access(path, F_OK) != 0 || access(path, R_OK | W_OK) == 0 else {
      throw .notWritable(path: path, reason: "permission denied")
    }
    Self.settings
    let database = try SQLiteConnection(path, flags: SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)
    try StoreSchema.check(database, identity: identity)
    // Before the first table, so that a new file is born with its page size, and synced from its first byte.
    try setDurability(database)
    // A node that is told to stop must not first copy its write-ahead log; the next start reads it.
    _ = rialto_sqlite_no_checkpoint_on_close(database.handle)
    // The triggers record only what other programs change.
    _ = rialto_sqlite_no_triggers(database.handle)
    // In a transaction, so that nobody else writes to the log meanwhile.
    try database.transaction { try WriteAheadLog.settle(path + "-wal") }
    try StoreSchema.complete(database, identity: identity)
    try StoreSchema.refreshViews(database)
    // A new file is durable only once its directories are synced.
    for place in [directory, directory + "/.."] { try syncDirectory(place) }
    let store = Store(database, isReadOnly: false, identity: identity, lock: lock)
    do throws(StoreError) {
      try store.load()
      try store.write { try store.accountFills?.catchUp(through: store.audit.counts.fills) }
      try store.noteIndexState()
      try store.settleHistoryStart()
      try store.settleJournal(in: directory)
    } catch {
      store.close()
      throw store.pageDamage ?? error
    }
    return store
  }

  /// Opens a file read-only, whether or not its node runs. For a running node it sees the commits that were filed; for
  /// a stopped node it also sees the journal.
  /// - Parameter holdingStill: sees only what is committed now and ignores later writes. A running node cannot truncate
  ///   its write-ahead log meanwhile.
  public static func openReadOnly(directory: String, holdingStill: Bool = false) throws(StoreError) -> Store {
    let path = directory + "/" + fileName
    guard access(path, F_OK) == 0 else {
      throw errno == EACCES ? .notReadable(path: directory) : .missing(path: path)
    }
    for part in ["", "-wal", "-shm"].map({ path + $0 }) where access(part, F_OK) == 0 && access(part, R_OK) != 0 {
      throw .notReadable(path: part)
    }
    let database = try openForReading(path)
    let store = Store(database, isReadOnly: true, identity: try StoreSchema.readIdentity(database), lock: nil)
    // Must come before `holdStill`: a query for a table's columns also reads attached files, and would freeze them in
    // their current state.
    store.countsPrevented = try StoreSchema.countsPrevented(database)
    try StoreSchema.shadowMissingTables(database)
    if holdingStill { try store.holdStill() }
    try store.load()
    if !isInUse(directory: directory) { try store.shadowJournal() }
    return store
  }

  /// Whether a store has the directory open for writing.
  package static func isInUse(directory: String) -> Bool { StoreLock.isHeld(directory + "/" + lockFileName) }

  private func holdStill() throws(StoreError) {
    let scratch = try ScratchTables()
    // Before the transaction, in which nothing can be attached. It sees the file as it is when it first reads.
    try database.run("ATTACH DATABASE ? AS derived", [scratch.store.path])
    try database.run("BEGIN")
    self.scratch = scratch
  }

  /// Ends the use of the file. Every later call throws `closed`.
  ///
  /// Fast: the write-ahead log stays where it is and is read at the next opening.
  /// - Parameter checkpointingWAL: first moves the write-ahead log into the main file, which may take seconds.
  public func close(checkpointingWAL: Bool = false) {
    guard database.isOpen else { return }
    if checkpointingWAL, checkpointer?.failure == nil { try? database.checkpointWAL() }
    database.close()
    scratch = nil
    lock?.release()
  }

  // MARK: Transactions

  /// Runs `body` in one transaction. A failure within it rolls back and stops all writing.
  func write(_ body: () throws -> Void) throws(StoreError) {
    try checkWritable()
    var hasBegun = false
    do throws(StoreError) {
      try database.run("BEGIN IMMEDIATE")
      hasBegun = true
      try database.commit(after: body)
    } catch {
      // Another program may hold the lock for longer than this waits: then nothing has been written.
      if hasBegun || !error.isLocked { isStopped = true }
      throw error
    }
  }

  private func checkWritable() throws(StoreError) {
    guard database.isOpen else { throw .closed }
    guard !isStopped, !isReadOnly else { throw .stopped }
    guard let failure = checkpointer?.failure else { return }
    isStopped = true
    throw failure
  }

  // MARK: The write lock

  /// Runs a write that does not wait for another program's lock: it throws `locked` at once, and nothing is written.
  public func withoutWaiting<Value>(_ body: () throws(StoreError) -> Value) throws(StoreError) -> Value {
    let before = waitsForLock
    waitsForLock = false
    defer { waitsForLock = before }
    return try body()
  }

  /// Drops SQLite's page cache, so that the next reads come from the file.
  public func forgetPages() throws(StoreError) { try database.execute("PRAGMA shrink_memory") }

  /// - Throws: `locked` if another program has the write lock.
  package func checkUnlocked() throws(StoreError) { try withoutWaiting { () throws(StoreError) in try write {} } }

  // MARK: Opening

  package static func syncDirectory(_ path: String) throws(StoreError) {
    let descriptor = Foundation.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    // A directory that we may not read, such as another user's parent directory, cannot be synced.
    guard descriptor >= 0 else { return }
    defer { _ = Foundation.close(descriptor) }
    guard fsync(descriptor) != 0, errno != EINVAL else { return }
    throw .system(path)
  }

  static func openForReading(_ path: String) throws(StoreError) -> SQLiteConnection {
    do throws(StoreError) {
      let database = try SQLiteConnection(path, flags: SQLITE_OPEN_READONLY)
      // SQLite opens the file when it first reads from it.
      _ = try database.integer("SELECT count(*) FROM sqlite_master")
      return database
    } catch {
      // A write-ahead log needs a file for shared memory, which a directory that cannot be written to does not get.
      // Without anything in that log the main file is all there is, and may be read as it stands.
      let size = try? FileManager.default.attributesOfItem(atPath: path + "-wal")[.size] as? Int
      guard case .io(_, let code, _) = error, code & 0xff == SQLITE_CANTOPEN, (size ?? 0) == 0,
        let escaped = path.addingPercentEncoding(withAllowedCharacters: .urlPathAllowed)
      else { throw error }
      return try SQLiteConnection(path, uri: "file:\(escaped)?immutable=1", flags: SQLITE_OPEN_READONLY)
    }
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

  func load() throws(StoreError) {
    try loadSnapshots()
    try loadHeads()
    try loadAuditState()
    try loadCheckpoints()
  }
}
