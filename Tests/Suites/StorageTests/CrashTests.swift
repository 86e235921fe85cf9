import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

@testable import Storage

/// The state of the files after a kill, a power failure or a disk failure.
@Suite(.takesTurns) struct CrashTests {
  /// A store that is still open, with `commits` commits and the size of its write-ahead log after each.
  private func live(
    commits: Int
  ) throws -> (directory: TemporaryDirectory, store: Store, batches: [Batch], ends: [Int]) {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var log = LogWriter(seed: 8)
    var batches: [Batch] = []
    var ends: [Int] = []
    for index in 0..<commits {
      // Some larger than a page.
      let batch = log.batch(UInt32(index % 3), entries: index % 4 == 3 ? 1200 : 10)
      try store.log.commit(batches: [batch], records: [("count", [UInt8(index + 1)])])
      batches.append(batch)
      ends.append(try fileBytes(directory.writeAheadLog).count)
    }
    #expect(zip(ends, ends.dropFirst()).allSatisfy { $0 < $1 }, "no checkpoint may come between")
    return (directory, store, batches, ends)
  }

  private func check(_ copy: TemporaryDirectory, _ expected: ArraySlice<Batch>, _ comment: Comment) throws {
    let store = try copy.open()
    let (recovered, report) = try store.recovered(own: OriginIndex(0))
    #expect(recovered.sealed == Array(expected).sealed, comment)
    #expect(report.damages.isEmpty, comment)
    // Batches and records of one commit come and go together.
    #expect(try store.reader.record("count") == (expected.isEmpty ? nil : [UInt8(expected.count)]), comment)
    #expect(store.reader.heads.values.map(\.sequence).reduce(0, +) == report.entries, comment)
  }

  @Test func killKeepsEveryCommit() throws {
    let (directory, store, batches, _) = try live(commits: 6)
    let copy = try directory.copyLive()
    try check(copy, batches[...], "killed")
    withExtendedLifetime(store) {}
  }

  /// What a sync that failed, or none, has left in memory only would else be read as if it were on disk.
  @Test func openingWritesTheWriteAheadLogOnceMore() throws {
    let (directory, store, batches, ends) = try live(commits: 6)
    #expect(try WriteAheadLog.settle(directory.writeAheadLog) == ends[5])
    store.close()
    let before = try fileBytes(directory.writeAheadLog)
    // What an earlier round has left behind is no part of it.
    try write(before + [UInt8](repeating: 7, count: 40_000), to: directory.writeAheadLog)
    #expect(try WriteAheadLog.settle(directory.writeAheadLog) == ends[5])
    try write(before, to: directory.writeAheadLog)
    let past = Date(timeIntervalSince1970: 1_000_000_000)
    try FileManager.default.setAttributes([.modificationDate: past], ofItemAtPath: directory.writeAheadLog)
    try directory.open().close()
    let written = try FileManager.default.attributesOfItem(atPath: directory.writeAheadLog)[.modificationDate] as? Date
    #expect(try #require(written) > past)
    #expect(try fileBytes(directory.writeAheadLog) == before)
    try check(directory, batches[...], "opened again")
  }

  @Test func anEmptyWriteAheadLogIsLeftAlone() throws {
    let directory = try TemporaryDirectory()
    #expect(try WriteAheadLog.settle(directory.writeAheadLog) == 0)
    try directory.open().close(checkpointingWAL: true)
    #expect(try WriteAheadLog.settle(directory.writeAheadLog) == 0)
    // Earlier versions have filled it with zeros.
    try write([UInt8](repeating: 0, count: 100_000), to: directory.writeAheadLog)
    #expect(try WriteAheadLog.settle(directory.writeAheadLog) == 0)
  }

  /// A flipped bit in the size of its pages would have gigabytes read at once.
  @Test func aWriteAheadLogWithADamagedHeaderIsLeftAlone() throws {
    let (directory, store, _, _) = try live(commits: 2)
    store.close()
    var bytes = try fileBytes(directory.writeAheadLog)
    bytes[8] ^= 0x40
    try write(bytes, to: directory.writeAheadLog)
    #expect(try WriteAheadLog.settle(directory.writeAheadLog) == 0)
    #expect(try fileBytes(directory.writeAheadLog) == bytes)
  }

  @Test func tornWriteAheadLogLosesOnlyWhatWasNotWhole() throws {
    let (directory, store, batches, ends) = try live(commits: 12)
    let whole = try fileBytes(directory.writeAheadLog)
    var generator = SeededGenerator(seed: 9)
    var cuts = ends.flatMap { [$0 - 1, $0, $0 + 1] }
    cuts += (0..<24).map { _ in Int(generator.below(UInt64(whole.count))) }
    for cut in cuts where cut >= ends[0] && cut <= whole.count {
      let copy = try directory.copyLive()
      try write(whole[..<cut], to: copy.writeAheadLog)
      let kept = ends.prefix { $0 <= cut }.count
      try check(copy, batches[..<kept], "cut at \(cut) of \(whole.count)")
    }
    withExtendedLifetime(store) {}
  }

  @Test func garbledTailOfTheWriteAheadLogLosesOnlyTheTail() throws {
    let (directory, store, batches, ends) = try live(commits: 8)
    for index in 1..<ends.count {
      let copy = try directory.copyLive()
      var bytes = try fileBytes(copy.writeAheadLog)
      bytes[ends[index] - 100] ^= 0x40
      try write(bytes, to: copy.writeAheadLog)
      try check(copy, batches[..<index], "bit turned in commit \(index)")
    }
    withExtendedLifetime(store) {}
  }

  @Test func checkpointedCommitsSurviveTheLossOfTheWriteAheadLog() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 8)
    var batches = [log.batch(0), log.batch(1)]
    let first = try directory.open()
    try first.log.commit(batches: batches, records: [("count", [2])])
    first.close(checkpointingWAL: true)
    let second = try directory.open()
    batches.append(log.batch(2))
    try second.log.commit(batches: [batches[2]], records: [("count", [3])])
    let copy = try directory.copyLive()
    try check(copy, batches[...], "killed")
    let torn = try directory.copyLive()
    try FileManager.default.removeItem(atPath: torn.writeAheadLog)
    try check(torn, batches[..<2], "write-ahead log lost")
    withExtendedLifetime(second) {}
  }

  @Test func truncatedMainFileIsCorrupt() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 8)
    let store = try directory.open()
    for _ in 0..<20 { try store.log.commit(batches: [log.batch(0, entries: 1000)]) }
    store.close(checkpointingWAL: true)
    let whole = try fileBytes(directory.database)
    for cut in [Store.pageBytes, whole.count / 2, whole.count - 1] {
      try write(whole[..<cut], to: directory.database)
      guard case .corrupt = storeError({ _ = try directory.open().recovered() }) else {
        Issue.record("another error, cut at \(cut)")
        return
      }
    }
  }

  @Test func headerOfZerosIsNoDatabase() throws {
    let directory = try TemporaryDirectory()
    try directory.open().close(checkpointingWAL: true)
    var bytes = try fileBytes(directory.database)
    for index in 0..<100 { bytes[index] = 0xff }
    try write(bytes, to: directory.database)
    #expect(storeError { _ = try directory.open() } == .notADatabase(path: directory.database))
  }

  @Test func emptyFileBecomesANewStore() throws {
    let directory = try TemporaryDirectory()
    try write([UInt8](), to: directory.database)
    let reading = storeError { _ = try Store.openReadOnly(directory: directory.path) }
    #expect(reading == .unfinished(path: directory.database))
    #expect(try directory.open().reader.heads.isEmpty)
  }

  /// Earlier versions made it in a commit of its own, before their tables.
  @Test func anEmptyListOfMigrationsBecomesANewStore() throws {
    let directory = try TemporaryDirectory()
    let list = "CREATE TABLE grdb_migrations (identifier TEXT NOT NULL PRIMARY KEY)"
    try directory.tamper(list)
    let reading = storeError { _ = try Store.openReadOnly(directory: directory.path) }
    #expect(reading == .unfinished(path: directory.database))
    try directory.open().close()
    #expect(try directory.open().reader.identity == .ours)
    // One with something in it belongs to somebody.
    let other = try TemporaryDirectory()
    try other.tamper(list + "; INSERT INTO grdb_migrations VALUES ('notes')")
    #expect(storeError { _ = try other.open() } == .otherProgram(path: other.database, applicationID: 0))
  }

  /// Killed at any moment, or without room for more, it leaves a file that the next start makes whole.
  @Test func aFirstStartMayEndAnywhere() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    let whole = try fileBytes(directory.writeAheadLog)
    let frameBytes = Store.pageBytes + 24
    try #require(whole.count > 10 * frameBytes)
    for cut in [0, 32] + stride(from: 32, through: whole.count, by: frameBytes).flatMap({ [$0 - 1, $0, $0 + 30] }) {
      let copy = try directory.copyLive()
      try write(whole.prefix(cut), to: copy.writeAheadLog)
      let again = try copy.open()
      #expect(again.reader.identity == .ours && again.reader.heads.isEmpty, "cut at \(cut)")
      var log = LogWriter(seed: 1)
      try again.log.commit(batches: [log.batch(0)])
    }
    store.close()
  }
}
