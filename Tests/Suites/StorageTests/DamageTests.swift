import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

@testable import Storage

@Suite(.takesTurns) struct DamageTests {
  /// Three origins, five batches each, closed.
  private func fixture() throws -> (directory: TemporaryDirectory, batches: [Batch]) {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 6)
    let batches = (0..<15).map { log.batch(UInt32($0 % 3), entries: 20) }
    let store = try directory.open()
    try store.log.commit(batches: batches)
    store.close(checkpointingWAL: true)
    return (directory, batches)
  }

  /// Turns one bit of the file, inside the place that holds `bytes`.
  private func flip(_ directory: TemporaryDirectory, inside bytes: [UInt8], at offset: Int) throws {
    var file = try Data(contentsOf: URL(fileURLWithPath: directory.database))
    let index = try #require(file.range(of: Data(bytes)))
    file[index.lowerBound + offset] ^= 0x10
    try file.write(to: URL(fileURLWithPath: directory.database))
  }

  private func of(_ origin: UInt32, _ batches: [Batch]) -> [Batch] { batches.filter { $0.origin.value == origin } }

  @Test(arguments: [0, 1, 30, 100])
  func flippedBitInTheMiddleOfAnothersLog(offset: Int) throws {
    let (directory, batches) = try fixture()
    let foreign = of(1, batches)
    try flip(directory, inside: foreign[2].bytes, at: offset)
    let store = try directory.open()
    let (recovered, report) = try store.recovered(own: OriginIndex(0))
    #expect(recovered.sealed == batches.filter { $0.origin.value != 1 || $0.firstSequence < 41 }.sealed)
    let damage = try #require(report.damages.first)
    #expect(report.damages.count == 1 && report.areDamagedRowsDeleted)
    #expect(damage.origin == OriginIndex(1) && damage.sequence == 41)
    #expect(damage.batchesLost == 3 && damage.entriesLost == 60)
    // What was before it is the log now, and peers can supply the rest.
    #expect(store.reader.heads[OriginIndex(1)] == Head(sequence: 40, hash: foreign[1].hash))
    try store.log.commit(batches: Array(foreign[2...]))
    let (all, second) = try store.recovered(own: OriginIndex(0))
    #expect(all.sealed == batches.sealed)
    #expect(second.damages.isEmpty && !second.areDamagedRowsDeleted)
  }

  @Test func flippedBitInTheOwnLogRefusesToStart() throws {
    let (directory, batches) = try fixture()
    try flip(directory, inside: of(1, batches)[2].bytes, at: 40)
    try flip(directory, inside: of(2, batches)[1].bytes, at: 40)
    for _ in 0..<2 {
      let store = try directory.open()
      guard case .damagedOwnLog(let damage) = storeError({ _ = try store.recovered(own: OriginIndex(1)) }) else {
        Issue.record("another error")
        return
      }
      #expect(damage.origin == OriginIndex(1) && damage.sequence == 41 && damage.batchesLost == 3)
      // Evidence stays, of others' logs, too.
      #expect(store.reader.heads.values.map(\.sequence) == [100, 100, 100])
      store.close(checkpointingWAL: true)
    }
  }

  @Test func lastBatchIsDamageToo() throws {
    let (directory, batches) = try fixture()
    try flip(directory, inside: of(2, batches)[4].bytes, at: 50)
    let report = try directory.open().recovered().report
    #expect(report.damages.map(\.sequence) == [81])
    #expect(report.damages.map(\.batchesLost) == [1])
    #expect(report.batches == 14)
  }

  @Test func firstBatchIsCheckedAgainstTheStartOfTheChain() throws {
    let (directory, _) = try fixture()
    let store = try directory.open()
    var delivered = 0
    let report = try store.log.recover(chainStart: { $0 == OriginIndex(1) ? .zero : LogWriter.chainStart($0) }) { _ in
      delivered += 1
    }
    #expect(delivered == 10)
    #expect(report.damages.map(\.kind) == [.hashMismatch])
    #expect(report.damages.map(\.batchesLost) == [5])
    #expect(store.reader.heads[OriginIndex(1)] == nil)
  }

  @Test(arguments: [
    ("UPDATE log SET hash = zeroblob(32) WHERE origin = 1 AND first_sequence = 41", LogDamage.Kind.hashMismatch),
    ("UPDATE log SET hash = x'00' WHERE origin = 1 AND first_sequence = 41", .column("hash, signature")),
    ("UPDATE log SET signature = x'00' WHERE origin = 1 AND first_sequence = 41", .column("hash, signature")),
    ("UPDATE log SET last_sequence = 61 WHERE origin = 1 AND first_sequence = 41", .column("last_sequence")),
    ("UPDATE log SET first_stamp = first_stamp + 1 WHERE origin = 1 AND first_sequence = 41", .column("first_stamp")),
    ("UPDATE log SET last_stamp = 0 WHERE origin = 1 AND first_sequence = 41", .column("last_stamp")),
    ("UPDATE log SET first_sequence = 42 WHERE origin = 1 AND first_sequence = 41", .outOfChain(found: 42)),
    ("DELETE FROM log WHERE origin = 1 AND first_sequence = 41", .outOfChain(found: 61)),
    (
      "UPDATE log SET bytes = substr(bytes, 1, 20) WHERE origin = 1 AND first_sequence = 41",
      .undecodable(.truncated(field: "batch entries"))
    ),
  ])
  func everyColumnIsChecked(sql: String, kind: LogDamage.Kind) throws {
    let (directory, batches) = try fixture()
    try directory.tamper(sql)
    let store = try directory.open()
    let (recovered, report) = try store.recovered()
    #expect(recovered.sealed == batches.filter { $0.origin.value != 1 || $0.firstSequence < 41 }.sealed)
    #expect(report.damages.map(\.sequence) == [41])
    switch (report.damages.first?.kind, kind) {
    case (.undecodable, .undecodable): break
    case (let found, _): #expect(found == kind)
    }
    try store.log.commit(batches: Array(of(1, batches)[2...]))
    #expect(try store.recovered().batches.sealed == batches.sealed)
  }

  @Test func severalOriginsAreReportedByOrigin() throws {
    let (directory, batches) = try fixture()
    try flip(directory, inside: of(2, batches)[0].bytes, at: 50)
    try flip(directory, inside: of(0, batches)[3].bytes, at: 50)
    let (recovered, report) = try directory.open().recovered(own: OriginIndex(1))
    #expect(report.damages.map(\.origin.value) == [0, 2])
    #expect(report.damages.map(\.batchesLost) == [2, 5])
    #expect(recovered.count == 8)
  }

  @Test func readerReportsAndDeletesNothing() throws {
    let (directory, batches) = try fixture()
    try flip(directory, inside: of(1, batches)[2].bytes, at: 50)
    let reader = try Store.openReadOnly(directory: directory.path)
    let report = try reader.recovered().report
    #expect(report.damages.map(\.sequence) == [41])
    #expect(!report.areDamagedRowsDeleted)
    #expect(reader.heads[OriginIndex(1)]?.sequence == 100)
  }

  @Test func whatWasDamagedIsKept() throws {
    let (directory, batches) = try fixture()
    let origin = OriginIndex(1)
    let own = of(1, batches)
    let damaged = try #require(own.last)
    let before = own[own.count - 2]
    try flip(directory, inside: damaged.bytes, at: 50)
    let store = try directory.open()
    #expect(try store.reader.damagedBatch(of: origin, at: damaged.firstSequence) == nil)
    let hole = LogHole(
      origin: origin, before: Head(sequence: before.lastSequence, hash: before.hash), through: damaged.lastSequence,
      next: nil, end: damaged.hash)
    #expect(try store.log.repair(hole, [damaged]))
    for sequence in [damaged.firstSequence, damaged.lastSequence] {
      let kept = try #require(try store.reader.damagedBatch(of: origin, at: sequence))
      #expect(kept.bytes != damaged.bytes && kept.bytes.count == damaged.bytes.count && kept.hash == damaged.hash)
    }
    for sequence in [before.lastSequence, damaged.lastSequence + 1] {
      #expect(try store.reader.damagedBatch(of: origin, at: sequence) == nil)
    }
  }

  @Test func damagedBatchIsNotServed() throws {
    let (directory, batches) = try fixture()
    try flip(directory, inside: of(1, batches)[2].bytes, at: 50)
    let store = try directory.open()
    let origin = OriginIndex(1)
    let before = try store.reader.batches(of: origin, from: 1, through: 40, bytesMax: 1 << 20)
    #expect(before == Array(of(1, batches)[..<2]).sealed)
    #expect(try store.reader.batches(of: origin, from: 61, bytesMax: 1 << 20) == Array(of(1, batches)[3...]).sealed)
    for from in [1, 41] as [UInt64] {
      guard
        case .damagedBatch(let damage) = storeError({
          _ = try store.reader.batches(of: origin, from: from, bytesMax: 1 << 20)
        })
      else {
        Issue.record("another error")
        return
      }
      #expect(damage == LogDamage(origin: origin, sequence: 41, kind: .hashMismatch))
      // Peers get what comes before it.
      let sound = try? store.reader.soundBatches(of: origin, from: from, bytesMax: 1 << 20)
      #expect(sound == (from == 1 ? Array(of(1, batches)[..<2]).sealed : nil))
    }
  }

  @Test func intactBatchOfALaterVersionIsNeverDeleted() throws {
    let (directory, batches) = try fixture()
    let last = of(1, batches)[4]
    var bytes = last.bytes
    bytes[0] = 99
    let hash = HashChain.link(previous: of(1, batches)[3].hash, bytes: bytes, SHA256())
    try directory.tamper(
      "UPDATE log SET bytes = ?, hash = ? WHERE origin = 1 AND first_sequence = 81", [bytes, hash])
    let store = try directory.open()
    guard case .unknownEntry(let origin, let sequence, _) = storeError({ _ = try store.recovered() }) else {
      Issue.record("another error")
      return
    }
    #expect(origin == OriginIndex(1) && sequence == 81)
    #expect(store.reader.heads[OriginIndex(1)]?.sequence == 100)
  }

  /// The snapshot stands for a batch that the file has lost: the log continues after it, and a scrub finds the hole.
  @Test func aLogContinuesAfterItsSnapshot() throws {
    let (directory, batches) = try fixture()
    let lost = try #require(of(1, batches).last)
    let store = try directory.open()
    try store.file.write { try store.log.setAside(lost.origin, from: lost.firstSequence, .damaged) }
    store.close()
    let base = (0..<3 as Range<UInt32>).map { origin in
      let last = of(origin, batches)[4]
      return LogBase(head: Head(sequence: last.lastSequence, hash: last.hash), stamp: last.lastStamp)
    }
    let opened = try directory.open()
    #expect(opened.reader.heads[lost.origin]?.sequence == 80)
    let report = try opened.log.recover(chainStart: LogWriter.chainStart, base: base) { _ in }
    #expect(report.damages.isEmpty && opened.reader.heads[lost.origin] == base[1].head)
    var log = LogWriter(seed: 6)
    let next = (0..<18).map { log.batch(UInt32($0 % 3), entries: 20) }[16]
    try opened.log.commit(batches: [next])
    var scrubber = LogScrubber()
    let holes = try opened.reader.scrub(
      &scrubber, start: { Head(sequence: 0, hash: LogWriter.chainStart($0)) }, isSigned: { _, _ in true },
      bytesMax: 1 << 20)
    #expect(holes.map(\.origin) == [lost.origin] && holes.first?.before.sequence == 80)
    // What comes after it is proven by nothing, and is put in again, too.
    #expect(try opened.log.repair(#require(holes.first), [lost, next]))
    #expect(try opened.recovered().batches.sealed == (batches + [next]).sealed)
  }

  /// Rows that lie side by side are of several logs.
  @Test func aBadSectorHitsSeveralLogs() throws {
    let (directory, batches) = try fixture()
    let store = try directory.open()
    let text = try #require(try store.faults.damageSector(seed: 3, run: 6))
    #expect(text.matches(of: #/entries \d+-\d+ to \d+/#).count == 3, "\(text)")
    #expect(try store.recovered().report.damages.count == 3)
    #expect(try store.faults.damageSector(seed: 3, run: 6) != text && batches.count == 15)
  }

  /// Pages are gone: everything that can be read is in a new file, and what is lost of the log shows there.
  @Test(arguments: 0..<12) func aFileWithLostPagesIsRewritten(part: Int) throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 6)
    let batches = (0..<600).map { log.batch(UInt32($0 % 3), entries: 20) }
    var store = try directory.open()
    for batch in batches { try store.log.commit(batches: [batch], records: [("newest", batch.hash.bytes)]) }
    store.close(checkpointingWAL: true)
    var bytes = try fileBytes(directory.database)
    let pages = bytes.count / Store.pageBytes
    // Not the first ones, which say what the file is.
    let first = 24 + (pages - 26) * part / 12
    bytes.replaceSubrange(
      first * Store.pageBytes..<(first + 2) * Store.pageBytes,
      with: [UInt8](repeating: 0, count: 2 * Store.pageBytes))
    try write(bytes, to: directory.database)
    var isPrepared = false
    let salvage = try Salvager.salvage(directory: directory.path, identity: .ours) { new, _ in
      isPrepared = true
      try new.log.commit(batches: [], records: [("more", [1])])
    }
    #expect(isPrepared)
    #expect(try fileBytes(directory.path + "/" + Salvager.damagedFileName) == bytes)
    store = try directory.open()
    #expect(try store.reader.record("newest") == batches[599].hash.bytes && store.reader.record("more") == [1])
    let (recovered, report) = try store.recovered()
    let isWhole = recovered.sealed == batches.sealed
    #expect(isWhole != salvage.isLogDamaged, "\(report.damages)")
    #expect(isWhole || !report.damages.isEmpty || !salvage.shortenedLogs.isEmpty)
    for origin in 0..<3 as Range<UInt32> {
      let found = recovered.filter { $0.origin.value == origin }
      #expect(found.sealed == Array(of(origin, batches).prefix(found.count)).sealed)
    }
  }

  /// A lost overflow page would make the list of tables unreadable for good, and so all of the file.
  @Test func everyDefinitionFitsOnePage() throws {
    let store = try TemporaryDirectory().open()
    let longest = try store.file.database.integer("SELECT max(length(CAST(sql AS BLOB))) FROM sqlite_master")
    #expect(try #require(longest) < Store.pageBytes - 128)
  }

  @Test func callerMayEndARecovery() throws {
    struct Enough: Error {}
    let (directory, batches) = try fixture()
    try flip(directory, inside: of(1, batches)[0].bytes, at: 50)
    let store = try directory.open()
    let error = storeError { _ = try store.log.recover(chainStart: LogWriter.chainStart) { _ in throw Enough() } }
    #expect(error == .endedByCaller(message: "Enough()"))
    #expect(store.reader.heads[OriginIndex(1)]?.sequence == 100)
  }

  /// Each kind of damage that a demonstration does is found by the scrubber, at one place, and filled by what was
  /// there; an altered order looks right but for its signature.
  @Test(arguments: [FaultInjector.LogDamageKind.flippedBit, .droppedRow, .alteredOrder], [1, 2, 4])
  func demonstratedDamageIsFoundAndRepaired(kind: FaultInjector.LogDamageKind, run: Int) throws {
    for seed in 1...6 as ClosedRange<UInt64> {
      let (directory, batches) = try fixture()
      let store = try directory.open()
      let text = try #require(try store.faults.damageLog(kind, seed: seed, run: run))
      let genuine = batches.map(\.hash)
      func scrub() throws -> [LogHole] {
        var scrubber = LogScrubber()
        var holes: [LogHole] = []
        while scrubber.passes == 0 {
          holes += try store.reader.scrub(
            &scrubber, start: { Head(sequence: 0, hash: LogWriter.chainStart($0)) },
            isSigned: { $1.hash.map(genuine.contains) == true }, bytesMax: 1_000)
        }
        return holes
      }
      let hole = try #require(try scrub().first, "\(text)")
      let lost = batches.filter {
        $0.origin == hole.origin && $0.firstSequence > hole.before.sequence && $0.lastSequence <= hole.through
      }
      // A sound batch after it may be in the hole; its row stays where it is.
      #expect((1...run + 1).contains(lost.count), "\(text)")
      let match = try #require(text.firstMatch(of: #/entries (\d+)-(\d+) to (\d+)/#))
      #expect(match.1 == "\(hole.origin)" && match.2 == "\(lost[0].firstSequence)", "\(text)")
      #expect(try UInt64(match.3) ?? 0 <= hole.through && store.log.repair(hole, lost))
      let aside = try store.reader.batchCounts().aside
      #expect(kind == .droppedRow ? aside == 0 : (1...UInt64(run)).contains(aside), "\(text), \(aside) aside")
      #expect(try scrub().isEmpty)
      #expect(try store.recovered().batches.sealed == batches.sealed)
    }
  }
}
