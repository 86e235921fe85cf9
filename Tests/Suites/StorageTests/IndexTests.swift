import EventLog
import Foundation
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Storage

/// The index by account gives the same answers as a table scan, whatever happens to the history tables.
@Suite(.takesTurns) struct IndexTests {
  private enum Event: CaseIterable {
    case kill, prune, skip, fetch, resume, changeRows, changeIndex, salvage, restore
  }

  /// A store with tiny chunks, and a peer that has the whole history.
  private final class Tables {
    private let peerDirectory: TemporaryDirectory
    private let peer: Store
    private(set) var directory: TemporaryDirectory
    private(set) var store: Store
    var flow: IndexFlow
    var generator: SeededGenerator

    init(seed: UInt64, isIndexed: Bool = true) throws {
      (directory, peerDirectory) = (try TemporaryDirectory(), try TemporaryDirectory())
      (store, peer) = (try directory.open(), try peerDirectory.open())
      flow = IndexFlow(seed: seed)
      generator = SeededGenerator(seed: seed)
      store.history.index.sizes = .tiny
      if !isIndexed { try store.file.database.run("DELETE FROM index_state") }
    }

    @discardableResult func write(_ entries: Int) throws -> AppliedRun {
      let run = flow.run(entries)
      for store in [store, peer] { try store.history.writeHistory(run) }
      return run
    }

    func check(_ note: Comment) throws {
      try Store.openReadOnly(directory: directory.path).checkAccountReads(&generator, note)
    }

    func count(_ rows: String) throws -> Int64 { try store.file.database.integer("SELECT count(*) FROM \(rows)") ?? 0 }

    func prune(through stamp: Stamp, steps: Int) throws -> Bool {
      store.reader.note(base: LogBase(head: Head(sequence: 1, hash: .zero), stamp: stamp), of: OriginIndex(9))
      return try (0..<steps).allSatisfy { _ in
        try store.history.prune(through: stamp, unneeded: [], keepsVoid: false, rowsMax: 10)
      }
    }

    func undergo(_ event: Event) throws {
      switch event {
      case .kill: try open(directory.copyLive())
      case .prune:
        _ = try prune(through: Stamp(milliseconds: flow.stamp.milliseconds - 400_000), steps: generator.pick(5...60))
      case .skip:
        try peer.history.writeHistory(flow.run(20))
        let seed = flow.seed(peer.reader.counts())
        let info = SnapshotInfo(
          number: 1, checkpointHash: .zero, entries: seed.counts.entries, byteCount: 0, hash: .zero)
        try store.install(
          Snapshot(info: info, bases: seed.bases, pieces: []), ends: [], records: [], seed: seed,
          checkpoints: CheckpointList())
      case .fetch: try fetch()
      case .resume:
        let seed = flow.seed(peer.reader.counts())
        let run = try write(20)
        try store.history.resumeHistory(from: seed)
        try store.file.write { try store.history.save(seed.historyStart) }
        try check("rolled back")
        try store.history.writeHistory(run)
      case .changeRows:
        try directory.tamper("UPDATE orders SET account = 2 WHERE dot % 7 = 0; DELETE FROM fills WHERE number % 5 = 0")
        try store.history.extendIndex()
        _ = try store.history.restoreChangedRows()
      case .changeIndex:
        try directory.tamper("DELETE FROM index_chunks WHERE id % 2 = 0")
      case .salvage:
        store.close()
        _ = try Salvager.salvage(directory: directory.path, identity: .ours) { new, _ in new.history.index.sizes = .tiny
        }
        try open(directory)
      case .restore:
        let (target, dump) = (try TemporaryDirectory(), try TableDump(store.reader, logThrough: nil))
        let loader = try TableLoader(directory: target.path, identity: .ours, mark: try store.reader.mark())
        while let part = try dump.next() { try loader.add(part) }
        try loader.finish(isSecure: false) { _, _ in }
        try open(target)
        #expect(!store.history.index.isIndexing)
      }
    }

    private func open(_ other: TemporaryDirectory) throws {
      store.close()
      (store, directory) = (try other.open(), other)
      store.history.index.sizes = .tiny
    }

    private func fetch() throws {
      for origin in 0..<3 as Range<UInt32> {
        store.reader.note(head: Head(sequence: 1 << 20, hash: .zero), of: OriginIndex(origin))
      }
      var step = HistoryFetchStep.resume
      while step != .done {
        if case .ask(let request) = step {
          step = try store.history.fetchHistory(
            (request, try #require(try peer.reader.historyPage(request))), since: .zero)
        } else {
          try #require(step == .resume)
          step = try store.history.fetchHistory(nil, since: .zero)
        }
      }
    }
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func answersAreThoseOfAScan(seed: UInt64) throws {
    let tables = try Tables(seed: seed, isIndexed: seed % 2 == 0)
    try tables.write(100)
    let events = Event.allCases + [.prune, .skip, .fetch]
    for event in events.shuffled(using: &tables.generator) + [.fetch] {
      try tables.undergo(event)
      try tables.check("seed \(seed), after \(event)")
      for entries in [1, 1, 20] {
        try tables.write(entries)
        try tables.store.history.extendIndex()
      }
      if tables.generator.chance(1, of: 2) { try tables.store.history.completeIndex() }
      #expect(try tables.store.history.index.isIndexing || tables.store.reader.answersFromChunks)
    }
    try tables.store.history.completeIndex()
    #expect(try tables.store.reader.answersFromChunks && !tables.store.file.database.hasOlderIndexes())
    try tables.store.reader.checkAccountReads(&tables.generator, "seed \(seed)", queries: 30)
  }

  @Test func aReaderKeepsItsAnswersWhileChunksClose() throws {
    let tables = try Tables(seed: 5)
    try tables.write(50)
    let reader = try Store.openReadOnly(directory: tables.directory.path)
    try reader.withTables {
      try tables.write(200)
      try reader.checkAccountReads(&tables.generator, "held")
      #expect(try reader.answersFromChunks && reader.counts().entries == 52)
    }
    try reader.checkAccountReads(&tables.generator, "later")
  }

  @Test func singleOrdersShareBlocksAndPruningLeavesOnlyOpenOnes() throws {
    let tables = try Tables(seed: 6)
    tables.store.history.index.sizes = IndexSizes()
    for _ in 0..<100 { try tables.write(1) }
    #expect(try tables.count("index_blocks") == 3)
    for _ in 0..<2 {
      try tables.write(3)
      #expect(try !tables.prune(through: tables.flow.stamp, steps: 100))
      try tables.store.history.writeHistory(tables.flow.tick())
      #expect(try !tables.prune(through: tables.flow.stamp, steps: 100))
    }
    let postings = try tables.store.history.index.chunks(.orders).blocks { _ in true }.reduce(0) { $0 + $1.count }
    #expect(try postings <= tables.count("orders") + 3 && tables.count("orders") < 40)
    try tables.check("pruned")
  }

  @Test func aDamagedBlockHidesNothingAndIsRebuilt() throws {
    let tables = try Tables(seed: 7)
    try tables.write(150)
    try tables.store.file.database.run("UPDATE index_blocks SET postings = zeroblob(length(postings))")
    try tables.check("damaged")
    let held = try Store.openReadOnly(directory: tables.directory.path, holdingStill: true)
    #expect(try held.compareTables(through: .zero, max: 9).differences.map(\.table) == ["index_blocks"])
    try tables.write(150)
    try tables.store.history.completeIndex()
    #expect(try tables.store.reader.answersFromChunks)
    try tables.check("rebuilt")
  }

  @Test func aLostPageOfTheListOfTablesIsReplaced() throws {
    let tables = try Tables(seed: 9)
    var log = LogWriter(seed: 9)
    try tables.store.log.commit(batches: (0..<20).map { _ in log.batch(0, entries: 100) })
    try tables.write(50)
    let rows = try tables.store.historyDump()
    tables.store.close(checkpointingWAL: true)
    var bytes = try fileBytes(tables.directory.database)
    let page = bytes[108..<112].reduce(0) { $0 << 8 | Int($1) }
    for index in (page - 1) * Store.pageBytes..<page * Store.pageBytes { bytes[index] = 0 }
    try write(bytes, to: tables.directory.database)
    try tables.undergo(.salvage)
    #expect(try tables.store.historyDump() == rows && tables.store.reader.answersFromChunks)
  }
}
