import CSQLite
import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

@testable import Storage

/// The write-ahead log is moved into the main file when it is long.
@Suite(.takesTurns) struct WALCheckpointerTests {
  private let commitBytes = 100_000
  private let roundBytes = Int(WALCheckpointer.pagesAtOnce) * Store.pageBytes

  private func size(_ path: String) throws -> Int {
    try FileManager.default.attributesOfItem(atPath: path)[.size] as? Int ?? 0
  }

  private func counted(_ count: Int) -> [UInt8] { [UInt8(count / 256), UInt8(count % 256)] }

  private func commit(_ store: Store, _ log: inout LogWriter, _ count: Int) throws -> Batch {
    let batch = log.batch(UInt32(count % 3))
    let value = [UInt8](repeating: UInt8(truncatingIfNeeded: count), count: commitBytes)
    try store.log.commit(batches: [batch], records: [("large \(count % 50)", value), ("count", counted(count))])
    return batch
  }

  private func check(_ store: Store, _ batches: [Batch]) throws {
    let (recovered, report) = try store.recovered(own: OriginIndex(0))
    #expect(recovered.sealed == batches.sealed && report.damages.isEmpty)
    #expect(try store.reader.record("count") == counted(batches.count))
  }

  @Test func theLogStaysShortAndNothingIsLost() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var log = LogWriter(seed: 21)
    var batches: [Batch] = []
    while batches.count * commitBytes < 3 * roundBytes {
      batches.append(try commit(store, &log, batches.count + 1))
      if batches.count % 25 == 0 { try check(try directory.copyLive().open(), batches) }
    }
    #expect(try size(directory.writeAheadLog) < roundBytes + 2 * commitBytes)
    store.close()
    try check(try directory.open(), batches)
  }

  @Test func longCommitsAreMovedTogether() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var sizes: Set = [try size(directory.database)]
    for count in 0..<2 * WALCheckpointer.commitsAtOnce {
      try store.log.commit(batches: [], records: [("\(count)", [UInt8](repeating: 1, count: roundBytes / 2))])
      sizes.insert(try size(directory.database))
    }
    #expect(sizes.count == 3)
  }

  /// While a reader holds an old state, the log cannot restart: it grows, and is short again afterwards.
  @Test func aReaderKeepsItsState() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var log = LogWriter(seed: 22)
    var batches = [try commit(store, &log, 1)]
    let reader = try Store.openReadOnly(directory: directory.path, holdingStill: true)
    while batches.count * commitBytes < roundBytes * 3 / 2 {
      batches.append(try commit(store, &log, batches.count + 1))
    }
    #expect(try reader.record("count") == counted(1))
    let grown = try size(directory.writeAheadLog)
    #expect(grown > roundBytes)
    reader.close()
    while batches.count * commitBytes < roundBytes * 3 {
      batches.append(try commit(store, &log, batches.count + 1))
    }
    #expect(try size(directory.writeAheadLog) <= grown + 8 * commitBytes, "it went round")
    try check(try directory.copyLive().open(), batches)
    store.close(checkpointingWAL: true)
    #expect(try size(directory.writeAheadLog) == 0)
    try check(try directory.open(), batches)
  }

  @Test func overlappingReadersDoNotKeepTheLogGrowing() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    store.file.waitsForLock = false
    store.file.database.limitBursts()
    let (checkpointer, handle) = (try #require(store.file.checkpointer), try #require(store.file.database.handle))
    var readers = try (0..<2).map { _ in try Store.openReadOnly(directory: directory.path) }
    var (rounds, pauses): (UInt8, Int) = (0, 0)
    func renewOlderReader() {
      readers.reverse()
      readers[0].endReading()
      #expect(throws: Never.self) { try readers[0].beginReading(behind: StoreProgress(store)) }
    }
    func grow(to pages: Int32) throws {
      while checkpointer.pages < pages {
        renewOlderReader()
        rounds += 1
        try #require(rounds < 50)
        try store.log.commit(batches: [], records: [("large", [UInt8](repeating: rounds, count: 2 * roundBytes))])
      }
    }
    try grow(to: WALCheckpointer.longPages)
    checkpointer.restartIfLong(handle) { pauses += 1 }
    #expect(pauses > 0)
    checkpointer.restartIfLong(handle) { Issue.record("waited again for a reader that stays") }
    try grow(to: 2 * checkpointer.pages)
    checkpointer.restartIfLong(handle, pause: renewOlderReader)
    try store.log.commit(batches: [], records: [("small", [1])])
    #expect(checkpointer.pages < WALCheckpointer.pagesAtOnce)
    #expect(try directory.copyLive().open().reader.record("large")?.last == rounds)
  }

  @Test func aLongBurstIsSyncedAndAFailedSyncFailsTheWrite() {
    var (plain, file) = (sqlite3_io_methods(), sqlite3_file())
    plain.xWrite = { _, _, _, _ in SQLITE_OK }
    plain.xSync = { _, flags in flags == SQLITE_SYNC_FULL ? SQLITE_OK : SQLiteFailure.syncFailed }
    plain.xClose = { _ in SQLITE_OK }
    withUnsafePointer(to: plain) {
      file.pMethods = $0
      BurstLimit.apply(to: &file)
    }
    let methods = file.pMethods.pointee
    func write() -> Int32 { methods.xWrite(&file, nil, Int32(BurstLimit.bytesMax / 2), 0) }
    defer { _ = methods.xClose(&file) }
    let codes = [write(), methods.xSync(&file, SQLITE_SYNC_FULL), write(), write(), write()]
    #expect(codes == [SQLITE_OK, SQLITE_OK, SQLITE_OK, SQLITE_OK, SQLiteFailure.syncFailed])
  }

  /// Else the next sync, which knows nothing of it, would let the log restart.
  @Test func aFailedSyncOfTheMainFileStopsAllWriting() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    let checkpointer = try #require(store.file.checkpointer)
    var log = LogWriter(seed: 23)
    var batches = [try commit(store, &log, 1)]
    // Somebody reads; the main file cannot grow.
    for code in [SQLITE_BUSY, SQLITE_FULL] { checkpointer.note(SQLiteFailure(code: code, message: "tried again")) }
    batches.append(try commit(store, &log, 2))
    let syncFailed = SQLiteFailure.syncFailed
    checkpointer.note(SQLiteFailure(code: syncFailed, message: "disk I/O error"))
    let before = try fileBytes(directory.writeAheadLog)
    let error = StoreError.io(path: directory.database, code: syncFailed, message: "disk I/O error")
    #expect(storeError { _ = try commit(store, &log, 3) } == error)
    #expect(storeError { try store.log.commit(batches: [], records: [("a", [1])]) } == .stopped)
    store.close(checkpointingWAL: true)
    #expect(try fileBytes(directory.writeAheadLog) == before, "all of it is read at the next start")
    try check(try directory.open(), batches)
  }
}
