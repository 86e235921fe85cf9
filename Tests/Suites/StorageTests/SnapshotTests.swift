import EventLog
import Foundation
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

/// Snapshots in the SQLite file, and a log whose beginning has been compacted.
@Suite(.takesTurns) struct SnapshotTests {
  /// Some bytes under a checkpoint's number, for these batches and those before them.
  private func snapshot(_ number: UInt64, after batches: [Batch], bytes count: Int = 300_000) -> Snapshot {
    var generator = SeededGenerator(seed: number)
    var left = count
    var pieces: [[UInt8]] = []
    while left > 0 {
      pieces.append((0..<min(left, Limits.snapshotPieceBytes)).map { _ in UInt8(truncatingIfNeeded: generator.next()) })
      left -= pieces[pieces.count - 1].count
    }
    var bases: [LogBase] = []
    for batch in batches {
      while bases.count <= batch.origin.int {
        bases.append(LogBase(head: Head(sequence: 0, hash: .zero), stamp: .zero))
      }
      bases[batch.origin.int] = LogBase(
        head: Head(sequence: batch.lastSequence, hash: batch.hash), stamp: batch.lastStamp)
    }
    let info = SnapshotInfo(
      number: number, checkpointHash: SHA256().hash(Array("\(number)".utf8)),
      entries: bases.reduce(0) { $0 + $1.head.sequence }, byteCount: UInt64(count),
      hash: SHA256().hash(pieces.flatMap { $0 }))
    return Snapshot(info: info, bases: bases, pieces: pieces)
  }

  private func keep(_ snapshot: Snapshot, in store: Store) throws {
    for index in snapshot.pieces.indices { try store.log.write(snapshot, pieces: index..<index + 1) }
    try store.log.finish(snapshot)
  }

  /// The audit tables have everything that a snapshot stands for, as these tests need it.
  private func audit(_ entries: UInt64, _ directory: TemporaryDirectory) throws {
    try directory.tamper("UPDATE audit_state SET entries = ?, stamp = 1", [entries])
  }

  @Test func isThereAfterItWasFinishedAndNotBefore() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 1)
    let batches = [log.batch(0), log.batch(2)]
    let one = snapshot(60, after: batches)
    let store = try directory.open()
    try store.log.commit(batches: batches)
    try store.log.write(one, pieces: 0..<2)
    #expect(store.reader.snapshots.isEmpty)
    store.close()

    let again = try directory.open()
    #expect(again.reader.snapshots.isEmpty)
    #expect(try again.file.database.integer("SELECT count(*) FROM snapshot_pieces") == 0)
    try keep(one, in: again)
    again.close()

    let third = try directory.open()
    #expect(third.reader.snapshots == [one.info])
    #expect(try third.reader.snapshot(one.info) == one)
    #expect(try third.reader.piece(of: one.info, at: UInt64(Limits.snapshotPieceBytes)) == one.pieces[1])
    #expect(try third.reader.piece(of: one.info, at: 1 << 29) == [])
    #expect(third.reader.heads[OriginIndex(2)]?.sequence == batches[1].lastSequence)
  }

  @Test func keepsTheNewestTwo() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    var log = LogWriter(seed: 1)
    let batch = log.batch(0)
    try store.log.commit(batches: [batch])
    let all = (1...4).map { snapshot(UInt64($0 * 60), after: [batch], bytes: 1_000) }
    for snapshot in all { try keep(snapshot, in: store) }
    #expect(store.reader.snapshots == all.suffix(2).map(\.info))
    #expect(try store.file.database.integer("SELECT count(*) FROM snapshot_pieces") == 2)
    try store.log.drop(all[3].info)
    store.close()
    #expect(try directory.open().reader.snapshots == [all[2].info])
  }

  /// What the audit tables have is kept until they have more: a restart can use nothing else.
  @Test func keepsOneThatTheAuditTablesHave() throws {
    let directory = try TemporaryDirectory()
    var store = try directory.open()
    var log = LogWriter(seed: 1)
    let batches = (0..<5).map { _ in log.batch(0) }
    try store.log.commit(batches: batches)
    let all = batches.indices.map { snapshot(UInt64($0 + 1) * 60, after: [batches[$0]], bytes: 1_000) }
    try keep(all[0], in: store)
    try keep(all[1], in: store)
    store.close()
    try audit(all[1].info.entries, directory)
    store = try directory.open()
    try keep(all[2], in: store)
    #expect(store.reader.snapshots == all[1...2].map(\.info))
    try keep(all[3], in: store)
    try keep(all[4], in: store)
    #expect(store.reader.snapshots == [all[1], all[3], all[4]].map(\.info))
    // And what is above it is not dropped before.
    while try store.log.compact(retaining: 0, batchesMax: 1) > 0 {}
    #expect(store.reader.logBase == [all[1].info.entries])
  }

  @Test func compactsBelowTheOlderOneOnly() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 1)
    let first = (0..<10).flatMap { _ in [log.batch(0), log.batch(1)] }
    let second = (0..<10).flatMap { _ in [log.batch(0), log.batch(1)] }
    let third = (0..<10).flatMap { _ in [log.batch(0), log.batch(1)] }
    let older = snapshot(60, after: first)
    var store = try directory.open()
    try store.log.commit(batches: first)
    try keep(older, in: store)
    try store.log.commit(batches: second)
    // One is not enough: should it be damaged, nothing would be left.
    #expect(try store.log.compact(retaining: 0, batchesMax: 100) == 0)
    try keep(snapshot(120, after: second), in: store)
    try store.log.commit(batches: third)
    // The audit tables lack what is below.
    #expect(try store.log.compact(retaining: 0, batchesMax: 100) == 0)
    store.close()
    try audit(older.info.entries, directory)
    store = try directory.open()
    #expect(try store.log.compact(retaining: 0, batchesMax: 7) == 7)
    #expect(store.reader.base(of: OriginIndex(0)) != nil)
    while try store.log.compact(retaining: 0, batchesMax: 7) > 0 {}
    #expect(store.reader.base(of: OriginIndex(0)) == older.bases[0])
    #expect(store.reader.base(of: OriginIndex(1)) == older.bases[1])
    store.close()

    // What is left continues it, and can be served and read back.
    store = try directory.open()
    #expect(store.reader.logBase == older.bases.map(\.head.sequence))
    let left = (second + third).filter { $0.origin.value == 1 }
    #expect(
      try store.reader.batches(of: OriginIndex(1), from: left[0].firstSequence, bytesMax: .max).map(\.bytes)
        == left.map(\.bytes))
    var found: [Batch] = []
    let report = try store.log.recover(chainStart: LogWriter.chainStart, base: older.bases) { found.append($0) }
    #expect(report.damages.isEmpty)
    #expect(found.sealed == (second + third).sealed)
    // A restart from the newer one reads less.
    found = []
    _ = try store.log.recover(chainStart: LogWriter.chainStart, base: snapshot(120, after: second).bases) {
      found.append($0)
    }
    #expect(found.sealed == third.sealed)
    // And the log continues.
    try store.log.commit(batches: [log.batch(0)])
  }

  /// A hole that nobody can fill: the log begins after it, with the oldest snapshot that stands for what is below.
  @Test func beginsAfterAHoleThatNobodyFills() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 1)
    let first = (0..<10).flatMap { _ in [log.batch(0), log.batch(1)] }
    let second = (0..<10).flatMap { _ in [log.batch(0), log.batch(1)] }
    let third = (0..<10).flatMap { _ in [log.batch(0), log.batch(1)] }
    let (older, newer) = (snapshot(60, after: first), snapshot(120, after: second))
    var store = try directory.open()
    try store.log.commit(batches: first)
    try keep(older, in: store)
    try store.log.commit(batches: second)
    try keep(newer, in: store)
    try store.log.commit(batches: third)
    let own = (first + second + third).filter { $0.origin.value == 1 }
    func hole(_ index: Int) -> LogHole {
      LogHole(
        origin: OriginIndex(1), before: Head(sequence: own[index - 1].lastSequence, hash: own[index - 1].hash),
        through: own[index].lastSequence, next: LogRow(own[index + 1]), end: nil)
    }
    // The audit tables do not have what is below.
    #expect(try !store.log.beginLog(after: hole(12)))
    store.close()
    try audit(newer.info.entries, directory)
    store = try directory.open()
    // No snapshot stands for this.
    #expect(try !store.log.beginLog(after: hole(25)))
    #expect(store.reader.snapshots == [older.info, newer.info] && store.reader.base(of: OriginIndex(1)) == nil)
    #expect(try store.log.beginLog(after: hole(12)))
    #expect(store.reader.snapshots == [newer.info])
    #expect(store.reader.base(of: OriginIndex(1)) == newer.bases[1])
    #expect(store.reader.base(of: OriginIndex(0)) == nil)
    // It does so already.
    #expect(try store.log.beginLog(after: hole(5)))
    store.close()

    store = try directory.open()
    #expect(store.reader.base(of: OriginIndex(1)) == newer.bases[1])
    var found: [Batch] = []
    let report = try store.log.recover(chainStart: LogWriter.chainStart, base: newer.bases) { found.append($0) }
    #expect(report.damages.isEmpty)
    #expect(found.sealed == third.sealed)
  }

  @Test func keepsTheNewestEntriesOfEachOrigin() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 1)
    let batches = (0..<10).map { _ in log.batch(0, entries: 5) }
    var store = try directory.open()
    try store.log.commit(batches: batches)
    try keep(snapshot(60, after: batches), in: store)
    try keep(snapshot(120, after: batches), in: store)
    store.close()
    try audit(50, directory)
    store = try directory.open()
    // Somebody needs those from 23 on.
    #expect(try store.log.compact(retaining: 12, of: [22], batchesMax: 100) == 4)
    #expect(store.reader.logBase == [20])
    #expect(try store.log.compact(retaining: 12, of: [], batchesMax: 100) == 0)
    // 50 entries, of which the newest 12 stay: with whole batches, 15.
    #expect(try store.log.compact(retaining: 12, batchesMax: 100) == 3)
    #expect(store.reader.logBase == [35])
    #expect(try store.log.compact(retaining: 0, batchesMax: 100) == 3)
    #expect(store.reader.heads[OriginIndex(0)] == Head(sequence: 50, hash: batches[9].hash))
    store.close()
    // Nothing is left of the log, and it continues where it was.
    store = try directory.open()
    #expect(store.reader.heads[OriginIndex(0)] == Head(sequence: 50, hash: batches[9].hash))
    let next = log.batch(0)
    try store.log.commit(batches: [next])
    #expect(try store.reader.batches(of: OriginIndex(0), from: 51, bytesMax: .max) == [next.sealed])
  }

  /// Of a log with a gap everything goes; one that reaches the snapshot stays; what a seal cut off is kept aside.
  @Test func installTakesThePlaceOfWhatIsMissing() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 1)
    let mine = (0..<4).map { _ in log.batch(0) }
    let theirs = (0..<6).map { _ in log.batch(1) }
    let sealed = (0..<3).map { _ in log.batch(2) }
    let whole = snapshot(60, after: [mine[1], theirs[4], sealed[1]])
    var store = try directory.open()
    try store.log.commit(batches: mine + theirs.prefix(2) + sealed)
    try keep(snapshot(30, after: [mine[0]]), in: store)
    let instrument = Dot(origin: OriginIndex(0), sequence: 1)
    let symbol = try #require(Symbol("BTC-USD"))
    let order = RestingOrder(
      dot: Dot(origin: OriginIndex(1), sequence: 7), instrument: instrument, account: AccountID(3), side: .sell,
      priceTicks: 100, openLots: 5, filledLots: 2, clientOrderID: ClientOrderID(9))
    try store.install(
      whole, ends: [(OriginIndex(2), sealed[1].lastSequence)], records: [("a", [7])],
      seed: HistorySeed(
        bases: whole.bases, counts: HistoryCounts(entries: whole.info.entries, orders: 12, fills: 4),
        instruments: [(instrument, Instrument(symbol: symbol))], open: [order]), checkpoints: CheckpointList())
    for _ in 0..<2 {
      #expect(store.reader.snapshots == [whole.info])
      #expect(store.reader.heads[OriginIndex(0)]?.sequence == mine[3].lastSequence)
      #expect(store.reader.heads[OriginIndex(1)] == whole.bases[1].head)
      #expect(store.reader.heads[OriginIndex(2)] == whole.bases[2].head)
      #expect(store.reader.base(of: OriginIndex(0)) == nil)
      #expect(store.reader.base(of: OriginIndex(1)) == whole.bases[1])
      #expect(store.reader.counts() == HistoryCounts(entries: whole.info.entries, orders: 12, fills: 4))
      #expect(store.reader.historyPosition.stamp == whole.bases.map(\.stamp).max())
      #expect(try store.reader.record("a") == [7])
      let row = try store.file.database.string(
        "SELECT id || ' ' || symbol || ' ' || open || ' ' || filled || ' ' || status FROM orders_readable")
      #expect(row == "1-7 BTC-USD 5 2 partially filled")
      #expect(try store.file.database.integer("SELECT count(*) FROM void_log") == 1)
      var found: [Batch] = []
      let report = try store.log.recover(chainStart: LogWriter.chainStart, base: whole.bases) { found.append($0) }
      #expect(report.damages.isEmpty && found.sealed == mine.suffix(2).sealed)
      store.close()
      store = try directory.open()
    }
    try store.log.commit(batches: [theirs[5]])
    #expect(
      try store.reader.batches(of: OriginIndex(1), from: theirs[5].firstSequence, bytesMax: .max) == [theirs[5].sealed])
  }

  @Test func forgottenLogIsKeptAside() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 1)
    let batches = [log.batch(0), log.batch(1)]
    let store = try directory.open()
    try store.log.commit(batches: batches)
    let installed = snapshot(60, after: [log.batch(3)])
    try store.install(
      installed, ends: [], records: [],
      seed: HistorySeed(bases: installed.bases, counts: HistoryCounts(), instruments: [], open: []),
      checkpoints: CheckpointList())
    try store.forgetLog()
    #expect(store.reader.heads.isEmpty && store.reader.logBase.isEmpty && store.reader.snapshots.isEmpty)
    #expect(try store.file.database.integer("SELECT count(*) FROM void_log") == 2)
    store.close()
    #expect(try directory.open().reader.heads.isEmpty)
  }
}
