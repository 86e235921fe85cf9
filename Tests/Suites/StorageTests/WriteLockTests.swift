import Foundation
import TestSupport
import Testing

@testable import Storage

/// Another program holds the file's write lock for a while, such as `sqlite3`, a database browser or a backup tool.
@Suite(.takesTurns) struct WriteLockTests {
  /// Holds the write lock while `body` runs.
  private func locked(_ directory: TemporaryDirectory, _ body: () throws -> Void) throws {
    let other = try SQLiteConnection(directory.database)
    other.wait(milliseconds: 0)
    try other.transaction(body)
  }

  @Test func whatFoundTheFileLockedMayBeTriedAgain() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var log = LogWriter(seed: 1)
    let batch = log.batch(0)
    let run = History(seed: 3).run(entries: 20)
    try locked(directory) {
      let errors = [
        storeError {
          try store.file.withoutWaiting { () throws(StoreError) in try store.log.commit(batches: [batch]) }
        },
        storeError { try store.file.withoutWaiting { () throws(StoreError) in try store.history.writeHistory(run) } },
        storeError { try store.file.checkUnlocked() },
      ]
      #expect(errors.allSatisfy { $0?.isLocked == true }, "\(errors)")
      // This process, by another connection.
      let text = errors[0].map { "\($0)" } ?? ""
      #expect(text.contains("process \(getpid()) ("))
    }
    #expect(store.reader.heads.isEmpty && store.reader.historyPosition == .zero)
    try store.log.commit(batches: [batch])
    try store.history.writeHistory(run)
    #expect(try store.recovered().batches.sealed == [batch.sealed])
    #expect(try store.file.database.setting("synchronous") == "2")
  }

  /// The kernel lists the newest locks first, some sixty in a piece.
  @Test func theHolderIsFoundAmongManyLocks() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    let file = open(directory.database + ".other", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    defer { close(file) }
    try locked(directory) {
      for index in 0..<300 {
        lseek(file, 2 * index, SEEK_SET)
        try #require(lockf(file, F_TLOCK, 1) == 0)
      }
      #expect(LockHolder.find(directory.database)?.process == Int(getpid()))
    }
    store.close()
  }

  private static let lines: [(String, Int?)] = [
    ("2: POSIX  ADVISORY  WRITE 4212 00:2f:1835 120 120", 4212),
    ("2: POSIX  ADVISORY  WRITE 4212 00:2f:1835 0 EOF", 4212),
    ("2: POSIX  ADVISORY  READ  4212 00:2f:1835 120 120", nil),
    ("2: POSIX  ADVISORY  WRITE 4212 00:2f:1836 120 120", nil),
    ("2: POSIX  ADVISORY  WRITE 4212 00:2f:1835 121 127", nil),
    ("2: FLOCK  ADVISORY  WRITE 4212 00:2f:1835 0 EOF", nil),
    ("2: -> POSIX  ADVISORY  WRITE 4212 00:2f:1835 120 120", nil), ("", nil),
  ]

  @Test func theKernelsListNamesWhoHasTheLock() {
    for (line, process) in Self.lines {
      #expect(LockHolder.holder(line[...], inode: 1835, byte: 120) == process, "\(line)")
    }
  }
}
