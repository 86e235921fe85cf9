import EventLog
import Foundation
import Journal
import Primitives
import TestSupport
import Testing

@testable import Storage

/// A store with a journal, as a node has it.
private final class RunningStore {
  let directory: TemporaryDirectory
  let store: Store
  let journal: OpenJournal
  var log: LogWriter
  private(set) var batches: [Batch] = []
  private(set) var places: [JournalPosition] = []

  init(seed: UInt64 = 1, reserves: Bool = false) throws {
    directory = try TemporaryDirectory()
    store = try directory.open()
    journal = try store.log.beginJournal(reserves: reserves)
    log = LogWriter(seed: seed)
  }

  /// Each has a batch, and a record that counts them.
  func commit(_ count: Int, entries: Int = 5, ballast: Int = 0) throws {
    for _ in 0..<count {
      batches.append(log.batch(UInt32(batches.count % 3), entries: entries))
      let records = [("count", Array("\(batches.count)".utf8)), ("ballast", [UInt8](repeating: 7, count: ballast))]
      try append(JournalCommit(batches: batches.suffix(1), records: records))
    }
  }

  func append(_ commit: JournalCommit) throws { places.append(try journal.append(commit)) }

  func file(through count: Int = .max) throws {
    try store.log.file(Array(places.prefix(count)))
    journal.advance(to: StoreProgress(store))
  }
}

@Suite(.takesTurns) struct JournalTests {
  private func check(_ store: StoreReader, _ expected: some Collection<Batch>, _ comment: Comment) throws {
    let (recovered, report) = try store.recovered(own: OriginIndex(0))
    #expect(recovered.sealed == Array(expected).sealed && report.damages.isEmpty, comment)
    #expect(try store.record("count") == (expected.isEmpty ? nil : Array("\(expected.count)".utf8)), comment)
  }

  @Test func anOriginLeavesMemoryOnceTheTablesHaveItsBatches() throws {
    let node = try RunningStore()
    try node.commit(6)
    #expect(node.journal.originCount == 3)
    try node.file(through: 5)
    #expect(node.journal.originCount == 1)
    for batch in node.batches.suffix(3) { #expect(node.journal.end(of: batch.origin) == batch.lastSequence) }
  }

  private func change(_ copy: TemporaryDirectory, _ place: JournalPosition, _ body: (inout [UInt8]) -> Void) throws {
    let path = "\(copy.journal)/\(place.segment)"
    var bytes = try fileBytes(path)
    body(&bytes)
    try write(bytes, to: path)
  }

  private func segments(_ directory: TemporaryDirectory) throws -> Int {
    try FileManager.default.contentsOfDirectory(atPath: directory.journal).count
  }

  // MARK: Crashes

  @Test(arguments: [0, 4, 9]) func aKillKeepsEveryCommit(filed: Int) throws {
    let node = try RunningStore(reserves: true)
    try node.commit(9)
    try node.file(through: filed)
    let copy = try node.directory.copyLive()
    let before = try fileBytes(copy.database) + fileBytes(copy.writeAheadLog)
    for holdingStill in [false, true] {
      let reader = try Store.openReadOnly(directory: copy.path, holdingStill: holdingStill)
      try check(reader, node.batches, "who only reads sees the journal, too")
      reader.close()
    }
    #expect(try fileBytes(copy.database) + fileBytes(copy.writeAheadLog) == before, "and changes nothing")
    try check(try copy.open().reader, node.batches, "opened")
    try check(try copy.open().reader, node.batches, "opened again: nothing is filed twice")
  }

  @Test func aTornCommitIsLeftOutWhereverItIsTorn() throws {
    let node = try RunningStore()
    try node.commit(4)
    let last = node.places[3]
    for offset in stride(from: last.offset, to: last.offset + last.byteCount, by: 23) {
      let (short, flipped) = (try node.directory.copyLive(), try node.directory.copyLive())
      try change(short, last) { $0.removeLast($0.count - offset) }
      try check(try short.open().reader, node.batches.prefix(3), "cut at \(offset)")
      try change(flipped, last) { $0[offset] ^= 4 }
      try check(try flipped.open().reader, node.batches.prefix(3), "flipped at \(offset)")
    }
  }

  @Test(arguments: [0, 3_000, 9_000]) func aSpoiledPageCostsOnlyTheNewestCommit(ballast: Int) throws {
    let node = try RunningStore(reserves: true)
    try node.commit(6, ballast: ballast)
    let (last, page) = (node.places[5], JournalFiles.pageBytes)
    for start in stride(from: last.offset / page * page, to: last.offset + last.byteCount, by: page) {
      let copy = try node.directory.copyLive()
      try change(copy, last) { $0.replaceSubrange(start..<start + page, with: repeatElement(0, count: page)) }
      try check(try copy.open().reader, node.batches.prefix(5), "page at \(start)")
    }
  }

  @Test func damageBeforeTheEndIsNoTornCommit() throws {
    let node = try RunningStore()
    try node.commit(5)
    try node.file(through: 1)
    let index = node.places[2]
    // Id, number, length, content, check.
    for offset in [0, 8, 17, 40, index.byteCount - 1] {
      let copy = try node.directory.copyLive()
      try change(copy, index) { $0[index.offset + offset] ^= 0x10 }
      let expected = StoreError.damagedJournal(path: copy.journal, commit: 3)
      let reader = try Store.openReadOnly(directory: copy.path)
      #expect(reader.journalFault == expected)
      try check(reader, node.batches.prefix(2), "what comes before it can be read")
      reader.close()
      #expect(storeError { _ = try copy.open() } == expected)
      #expect(try Salvager.salvage(directory: copy.path, identity: .ours) { _, _ in }.isJournalDamaged)
      try check(try copy.open().reader, node.batches.prefix(2), "what comes before it is kept")
    }
  }

  @Test func aJournalThatIsGoneOrShortOrAnothersIsNoticed() throws {
    let (node, other) = (try RunningStore(), try RunningStore())
    for one in [node, other] { try one.commit(5) }
    try node.file(through: 3)
    let copies = try (0..<4).map { _ in try node.directory.copyLive() }
    for copy in copies[1...2] { try FileManager.default.removeItem(atPath: copy.journal) }
    try FileManager.default.copyItem(atPath: other.directory.journal, toPath: copies[2].journal)
    try change(copies[3], node.places[2]) { $0.removeLast($0.count - node.places[2].offset) }
    #expect(try copies[0].open().reader.journalFault == nil)
    for copy in copies.dropFirst() {
      let store = try copy.open()
      #expect(store.reader.journalFault == .missingJournal(path: copy.journal))
      try check(store.reader, node.batches.prefix(3), "what was filed")
    }
  }

  @Test func damageToWhatIsFiledDoesNotMatter() throws {
    let node = try RunningStore()
    try node.commit(5)
    try node.file(through: 3)
    let copy = try node.directory.copyLive()
    try change(copy, node.places[1]) { $0[node.places[1].offset + 17] ^= 0x10 }
    try check(try copy.open().reader, node.batches, "all")
  }

  @Test func aSalvagedFileHasWhatWasOnlyInTheJournal() throws {
    let node = try RunningStore()
    try node.commit(6)
    try node.file(through: 2)
    let copy = try node.directory.copyLive()
    #expect(try !Salvager.salvage(directory: copy.path, identity: .ours) { _, _ in }.isJournalDamaged)
    try check(try copy.open().reader, node.batches, "all")
  }

  @Test func whatAnEarlierStartHasLeftIsVoid() throws {
    let node = try RunningStore()
    try node.commit(6)
    let copy = try node.directory.copyLive()
    let store = try copy.open()
    let later = node.log.batch(0)
    _ = try store.log.beginJournal(reserves: false).append(
      JournalCommit(batches: [later], records: [("count", Array("7".utf8))]))
    try check(
      try copy.copyLive().open().reader, node.batches + [later], "the new commit 1, and not the old 2 to 6 again")
  }

  // MARK: Segments

  @Test func segmentsAreWrittenOverOnceTheTablesHaveThemDurably() throws {
    let node = try RunningStore()
    let ballast = JournalFiles.segmentBytes / 4 - 1_000
    for _ in 0..<20 {
      try node.commit(1, ballast: ballast)
      try node.file()
    }
    #expect(try segments(node.directory) == 2)
    // While the tables are locked there are more; afterwards some stay.
    try node.commit(44, ballast: ballast)
    #expect(try segments(node.directory) == 12)
    try check(try node.directory.copyLive().open().reader, node.batches, "killed")
    try node.file()
    try node.commit(4, ballast: ballast)
    try node.file()
    #expect(try segments(node.directory) == 8)
    try check(try node.directory.copyLive().open().reader, node.batches, "killed later")
  }

  @Test func aBatchThatDoesNotFollowIsRefused() throws {
    let node = try RunningStore()
    try node.commit(1)
    _ = node.log.batch(0)
    let commit = JournalCommit(batches: [node.log.batch(0)])
    #expect(storeError { try node.append(commit) } == .gap(origin: OriginIndex(0), expected: 6, found: 11))
    #expect(node.journal.number == 1)
  }

  // MARK: Reading

  @Test(arguments: 1...6 as ClosedRange<UInt64>) func theLogIsWholeHoweverMuchIsFiled(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    let node = try RunningStore(seed: seed)
    try node.commit(30)
    // The log of origin 1 ends after its seventh batch.
    try node.append(JournalCommit(batches: [], ends: [(OriginIndex(1), 35)]))
    let kept = node.batches.filter { $0.origin.int != 1 || $0.lastSequence <= 35 }
    for filed in [0, generator.pick(1...29), 30, 31] {
      try node.file(through: filed)
      let log = WholeLog(node.store.reader, node.journal)
      var recovery = try LogRecovery(log, chainStart: LogWriter.chainStart)
      var read: [Batch] = []
      while let batch = try recovery.next() { read.append(batch) }
      #expect(read.sealed == kept.sealed && recovery.report.damages.isEmpty, "\(filed) filed")
      #expect(node.journal.end(of: OriginIndex(1)) == 35 && node.journal.end(of: OriginIndex(2)) == 50)
      for _ in 0..<20 {
        let (origin, from) = (OriginIndex(UInt32(generator.below(4))), generator.below(55) + 1)
        let through = from + generator.below(30)
        let expected = kept.filter { $0.origin == origin && $0.lastSequence >= from && $0.firstSequence <= through }
        #expect(try log.soundBatches(of: origin, from: from, through: through, bytesMax: .max) == expected.sealed)
        #expect(
          try log.soundBatches(of: origin, from: from, through: through, bytesMax: 1)
            == Array(expected.prefix(1)).sealed)
      }
      var scrubber = LogScrubber(checksAll: true)
      let holes = try log.scrub(
        &scrubber, start: { Head(sequence: 0, hash: LogWriter.chainStart($0)) }, isSigned: { _, _ in true },
        bytesMax: 1 << 30)
      #expect(holes.isEmpty && scrubber.passes == 1)
    }
  }
}
