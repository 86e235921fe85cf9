import CSQLite
import Foundation
import TestSupport
import Testing

@testable import Storage

/// How a node classifies the operating system's errors, such as a full disk.
@Suite(.takesTurns) struct FullDiskTests {
  private static let writeFailed = SQLITE_IOERR | 3 << 8
  private static let truncationFailed = SQLITE_IOERR | 6 << 8

  @Test(
    arguments: [ENOSPC, EDQUOT, EFBIG], [writeFailed, SQLiteFailure.syncFailed, truncationFailed])
  func noRoomIsAFullDiskWhereverItShows(number: Int32, code: Int32) {
    let failure = SQLiteFailure(code: code, message: "disk I/O error", systemError: number)
    #expect(failure.asStoreError(path: "p") == .full(path: "p"))
    #expect(StoreError.system("p", number) == .full(path: "p"))
  }

  @Test func anyOtherFailureLeavesTheLastWriteOpen() {
    let failure = SQLiteFailure(code: SQLiteFailure.syncFailed, message: "disk I/O error", systemError: EIO)
    let text = "\(failure.asStoreError(path: "p"))"
    #expect(text.contains("Input/output error") && text.contains("may or may not be there after the restart"))
  }

  /// What could not be moved for want of room is still in the log; what a sync has lost may be nowhere.
  @Test func onlyAFailedSyncEndsTheMovingOfTheLog() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    let checkpointer = try #require(store.file.checkpointer)
    checkpointer.note(SQLiteFailure(code: Self.writeFailed, message: "disk I/O error", systemError: EDQUOT))
    #expect(checkpointer.failure == nil)
    checkpointer.note(SQLiteFailure(code: SQLiteFailure.syncFailed, message: "disk I/O error", systemError: ENOSPC))
    #expect(checkpointer.failure == .full(path: directory.database))
  }
}
