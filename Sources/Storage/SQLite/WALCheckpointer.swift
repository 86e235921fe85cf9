import CSQLite

/// Moves the write-ahead log into the main file when it has grown long. SQLite would do the same, but ignores errors.
final class WALCheckpointer {
  /// Pages that are moved at once: 2 MB. A sync of the journal that comes meanwhile waits for the disk to have them.
  static let pagesAtOnce: Int32 = 250

  private let path: String
  /// How long the log was after the last commit, and when it was moved last.
  private(set) var pages: Int32 = 0
  private var movedPages: Int32 = 0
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
    if pages <= self.pages { (movedPages, heldPages) = (0, 0) }
    self.pages = pages
    // A reader of an old state keeps the log from restarting. Do not retry on every commit then.
    guard failure == nil, pages >= Self.pagesAtOnce, pages - movedPages >= Self.pagesAtOnce / 8 else { return }
    movedPages = pages
    var (all, moved): (Int32, Int32) = (0, 0)
    let code = sqlite3_wal_checkpoint_v2(connection, "main", SQLITE_CHECKPOINT_PASSIVE, &all, &moved)
    if code == SQLITE_OK { heldPages = max(0, all - moved) } else { note(SQLiteFailure(connection: connection)) }
  }

  /// Pages that a reader or a full disk holds back stay safely in the log, and the move is retried. A failed write or
  /// sync is fatal: SQLite would continue, sync only the later pages and restart the log, although the kernel may have
  /// dropped the earlier ones.
  func note(_ failure: SQLiteFailure) {
    let isHarmless = failure.isFull && !failure.isOfSync || [SQLITE_BUSY, SQLITE_LOCKED].contains(failure.code & 0xff)
    if !isHarmless { self.failure = self.failure ?? failure.asStoreError(path: path) }
  }
}
