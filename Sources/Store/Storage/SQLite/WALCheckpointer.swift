import CSQLite
import Foundation

/// Checkpoints SQLite's write-ahead log: copies it into the main file once it has grown long. SQLite's automatic
/// checkpoint would do the same, but ignores errors.
final class WALCheckpointer {
  /// The log is moved when it has this many pages: 2 MB.
  static let pagesAtOnce: Int32 = 250
  /// Long commits gather up to this count or 16 MB: consecutive runs share many pages, which are then moved once.
  static let commitsAtOnce = 8
  private static let gatheredPagesMax: Int32 = 2_000
  /// From this length on, 32 MB, the writer waits for readers so that the log can restart.
  static let longPages: Int32 = 4_000
  fileprivate static let pauseMicroseconds: UInt32 = 2_000
  private static let pausesMax = 125

  private let path: String
  /// How long the log was after the last commit, and when it was moved last.
  private(set) var pages: Int32 = 0
  private var movedPages: Int32 = 0
  /// Counts from the last time that the whole log was moved.
  private var commits = 0
  /// The length at which the writer last waited for readers; 0 if the log has restarted since.
  private var waitedPages: Int32 = 0
  /// Pages that the last move had to leave in the log, because a reader still needs the file as it was before them.
  private(set) var heldPages: Int32 = 0
  /// Why nothing is moved any more: the main file may lack what was moved before, and the log must stay as it is.
  private(set) var failure: StoreError?

  /// It must live as long as the connection is open.
  init(_ database: SQLiteConnection) {
    path = database.path
    sqlite3_wal_hook(
      database.handle,
      { checkpointer, connection, _, pages in
        guard let checkpointer, let connection else { return SQLITE_OK }
        Unmanaged<WALCheckpointer>.fromOpaque(checkpointer).takeUnretainedValue().committed(pages, connection)
        return SQLITE_OK
      }, Unmanaged.passUnretained(self).toOpaque())
  }

  private func committed(_ pages: Int32, _ connection: OpaquePointer) {
    if pages <= self.pages { (movedPages, heldPages, waitedPages) = (0, 0, 0) }
    self.pages = pages
    commits += 1
    guard commits >= Self.commitsAtOnce || pages >= Self.gatheredPagesMax else { return }
    // A reader of an old state keeps the log from restarting. Do not retry on every commit then.
    guard failure == nil, pages >= Self.pagesAtOnce, pages - movedPages >= Self.pagesAtOnce / 8 else { return }
    _ = move(SQLITE_CHECKPOINT_PASSIVE, connection)
  }

  /// The log restarts only if no reader uses it when a write begins, so overlapping readers would let it grow for ever.
  /// A reader that outlasts the wait is waited for again when the log has doubled.
  /// - Precondition: the connection is outside a transaction, and does not wait for locks.
  func restartIfLong(_ connection: OpaquePointer, pause: () -> Void) {
    guard failure == nil, pages >= Self.longPages, pages / 2 >= waitedPages else { return }
    waitedPages = pages
    for _ in 0..<Self.pausesMax {
      guard move(SQLITE_CHECKPOINT_RESTART, connection) == SQLITE_BUSY else { return }
      pause()
    }
  }

  private func move(_ mode: Int32, _ connection: OpaquePointer) -> Int32 {
    movedPages = pages
    var (all, moved): (Int32, Int32) = (0, 0)
    let code = sqlite3_wal_checkpoint_v2(connection, "main", mode, &all, &moved)
    if code == SQLITE_OK { heldPages = max(0, all - moved) } else { note(SQLiteFailure(connection: connection)) }
    if code == SQLITE_OK, all == moved { commits = 0 }
    return code
  }

  /// Pages that a reader or a full disk holds back stay safely in the log, and the move is retried. A failed write or
  /// sync is fatal: SQLite would continue, sync only the later pages and restart the log, although the kernel may have
  /// dropped the earlier ones.
  func note(_ failure: SQLiteFailure) {
    let isHarmless = failure.isFull && !failure.isOfSync || [SQLITE_BUSY, SQLITE_LOCKED].contains(failure.code & 0xff)
    if !isHarmless { self.failure = self.failure ?? failure.asStoreError(path: path) }
  }
}

extension StoreFile {
  /// Waits up to a quarter of a second for readers that keep a long write-ahead log from restarting.
  /// - Precondition: `waitsForLock` is false.
  package func restartLongWAL() {
    guard !isStopped, let handle = database.handle else { return }
    checkpointer?.restartIfLong(handle) { usleep(WALCheckpointer.pauseMicroseconds) }
  }
}
