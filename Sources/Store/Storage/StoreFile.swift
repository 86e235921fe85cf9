/// The connection that writes a node's file. It holds the directory's lock, and runs the transactions of all writers.
public final class StoreFile {
  let database: SQLiteConnection
  let checkpointer: WALCheckpointer?
  private let lock: FileLock?
  /// Set by a failed write, after which the state of the disk is unknown.
  private(set) var isStopped: Bool
  /// Whether a write waits some seconds while another program holds the lock.
  package var waitsForLock = true {
    didSet { database.wait(milliseconds: waitsForLock ? SQLiteConnection.busyMilliseconds : 0) }
  }

  /// - Parameter lock: nil borrows a reader's connection, and refuses every transaction.
  init(_ database: SQLiteConnection, lock: FileLock?) {
    (self.database, self.lock, isStopped) = (database, lock, lock == nil)
    checkpointer = lock == nil ? nil : WALCheckpointer(database)
  }

  deinit { close(checkpointingWAL: false) }

  func close(checkpointingWAL: Bool) {
    guard let lock, database.isOpen else { return }
    if checkpointingWAL, checkpointer?.failure == nil { try? database.checkpointWAL() }
    database.close()
    lock.release()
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
    guard !isStopped else { throw .stopped }
    guard let failure = checkpointer?.failure else { return }
    isStopped = true
    throw failure
  }

  /// Turns the sync at commit off for one transaction, and on again whatever happens.
  func writeUnsynced(_ body: () throws -> Void) throws(StoreError) {
    if isStopped { throw .stopped }
    try database.execute("PRAGMA synchronous = NORMAL")
    let result = Result { () throws(StoreError) in try write(body) }
    do throws(StoreError) {
      try database.set("synchronous", "FULL", reads: "2")
    } catch {
      // Without it no later commit would mean anything.
      isStopped = true
      throw error
    }
    try result.get()
  }

  // MARK: The write lock

  /// Runs a write that does not wait for another program's lock: it throws `locked` at once, and nothing is written.
  public func withoutWaiting<Value>(_ body: () throws(StoreError) -> Value) throws(StoreError) -> Value {
    let before = waitsForLock
    waitsForLock = false
    defer { waitsForLock = before }
    return try body()
  }

  /// - Throws: `locked` if another program has the write lock.
  package func checkUnlocked() throws(StoreError) { try withoutWaiting { () throws(StoreError) in try write {} } }
}
