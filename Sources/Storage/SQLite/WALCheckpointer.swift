import CSQLite

/// Moves the write-ahead log into the main file when a commit has made it long, as SQLite would, and minds the errors,
/// which SQLite does not.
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
    // Somebody may read an old state, for which the log cannot begin anew: not with every commit, then.
    guard failure == nil, pages >= Self.pagesAtOnce, pages - movedPages >= Self.pagesAtOnce / 8 else { return }
    movedPages = pages
    var (all, moved): (Int32, Int32) = (0, 0)
    let code = sqlite3_wal_checkpoint_v2(connection, "main", SQLITE_CHECKPOINT_PASSIVE, &all, &moved)
    if code == SQLITE_OK { heldPages = max(0, all - moved) } else { note(SQLiteFailure(connection: connection)) }
  }

  /// What could not be moved because somebody reads, or because the main file has no room to grow, stays in the log,
  /// where it is as safe, and is tried again. Not so after a failed write or sync: SQLite goes on where it was, syncs
  /// what comes then, and begins the log anew, though the kernel may have dropped what was moved before.
  func note(_ failure: SQLiteFailure) {
    let isHarmless = failure.isFull && !failure.isOfSync || [SQLITE_BUSY, SQLITE_LOCKED].contains(failure.code & 0xff)
    if !isHarmless { self.failure = self.failure ?? failure.asStoreError(path: path) }
  }
}
