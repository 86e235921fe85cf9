import Primitives

@testable import Oracle
@testable import OrderBook

/// Compares the engine with the oracle while the engine is used as a replica uses it: with speculative entries that are
/// rolled back, settling, scrubbing, incremental snapshots, and restarts from its own snapshot.
///
/// A second engine only applies the entries, and never takes the fast path. Both engines must write the same bytes.
struct RoughComparison: ~Copyable {
  /// The accumulated counts of a test's runs.
  struct Tally {
    var entries = 0
    var fills = 0
    var triggered = 0
    var released = 0
    var queued = 0
    var interrupted = 0
    var unsliced = 0
    var rollbacks = 0
    var restarts = 0
    var slicedSnapshots = 0
    /// Entries that went the short way in a funded book.
    var short = 0
    /// Audits in steps during which the sums have changed.
    var audits = 0
    var branches: [StopBranch: Int] = [:]
    var version6Entries = 0
    var version6Branches: [Version6Branch: Int] = [:]
    var version7Entries = 0
    var marketBuys: [MarketBuyBranch: Int] = [:]
    var version8Entries = 0
    var requestBranches: [RequestBranch: Int] = [:]
    /// Between the two entries of a replacement.
    var rollbacksInReplacement = 0
    var restartsInReplacement = 0
  }

  private var engine: MatchingEngine
  private var straight: MatchingEngine
  private var oracle: Oracle
  private var tape = EventTape()
  private var cursor = ScrubCursor()
  private var audit: (scan: FundsScan, expected: [AssetAudit])?
  private var generator: SeededGenerator
  private let idsMax: Int
  /// A snapshot that is being written, and the bytes of its state when written at once.
  private var sliced: (writer: StateWriter, out: PieceWriter, whole: [UInt8])?

  /// What differs first, or nil.
  static func difference(_ entries: [Entry], seed: UInt64, _ tally: inout Tally) -> String? {
    var run = RoughComparison(seed: seed)
    for (position, entry) in entries.enumerated() {
      if run.generator.chance(1, of: 25) {
        tally.rollbacks += 1
        if run.isInReplacement { tally.rollbacksInReplacement += 1 }
        if let text = run.detour(entries[position...]) { return "after a rollback before \(entry.dot): \(text)" }
      }
      if let text = run.apply(entry, &tally) { return "\(entry): \(text)" }
      if let text = run.writeSlice(&tally) { return "after \(entry.dot): \(text)" }
      if run.generator.chance(1, of: 100) || position == entries.count - 1 {
        tally.restarts += 1
        if run.isInReplacement { tally.restartsInReplacement += 1 }
        if let text = run.restart() { return "a restart after \(entry.dot): \(text)" }
      }
    }
    tally.queued += run.oracle.tally.queued
    tally.interrupted += run.oracle.tally.interrupted
    tally.unsliced += run.oracle.tally.unsliced
    tally.branches.merge(run.oracle.tally.branches, uniquingKeysWith: +)
    tally.version6Branches.merge(run.oracle.tally.version6Branches, uniquingKeysWith: +)
    tally.marketBuys.merge(run.oracle.tally.marketBuys, uniquingKeysWith: +)
    tally.requestBranches.merge(run.oracle.tally.requestBranches, uniquingKeysWith: +)
    return run.differenceInOneBatch(entries)
  }

  private var isInReplacement: Bool { oracle.pending.contains { $0.replacement != nil } }

  /// A replica applies runs of packed entries, and looks ahead in them.
  private func differenceInOneBatch(_ entries: [Entry]) -> String? {
    var other = Self.emptyEngine(idsMax, oracle.ownLimits)
    var batch = EntryBatch(capacity: entries.count)
    var tape = EventTape()
    for entry in entries { batch.append(entry.command, at: entry.dot, stamp: entry.stamp) }
    other.apply(batch, into: &tape)
    return Self.bytes(other) == Self.bytes(straight) ? nil : "in one batch the entries give other bytes"
  }

  private init(seed: UInt64) {
    let idsMax = seed % 5 == 0 ? 6 : Limits.clientOrderIDsMax
    self.idsMax = idsMax
    var oracle = Oracle(idsMax: idsMax)
    if seed % 4 != 0 { oracle.ownLimits.perAccount = Int(seed % 4) }
    if seed % 7 < 2 { oracle.ownLimits.inAll = 2 + 3 * Int(seed % 7) }
    if seed % 3 != 0 { oracle.ownLimits.expiredAtOnce = Int(seed % 3) - 1 }
    engine = Self.emptyEngine(idsMax, oracle.ownLimits)
    straight = Self.emptyEngine(idsMax, oracle.ownLimits)
    self.oracle = oracle
    generator = SeededGenerator(seed: seed)
  }

  private static func emptyEngine(_ idsMax: Int, _ limits: OwnListLimits) -> MatchingEngine {
    var engine = MatchingEngine(clientOrderIDsMax: idsMax)
    engine.ownLimits = limits
    return engine
  }

  private mutating func apply(_ entry: Entry, _ tally: inout Tally) -> String? {
    straight.quietEnd = 0
    straight.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
    tape.removeAll()
    engine.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
    let (events, expected) = (tape.all, oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp))
    if events != expected { return "gave \(events), the oracle \(expected)" }
    tally.entries += 1
    if oracle.hasVersion6 { tally.version6Entries += 1 }
    if oracle.hasVersion7 { tally.version7Entries += 1 }
    if oracle.hasVersion8 { tally.version8Entries += 1 }
    for case .filled in events { tally.fills += 1 }
    for case .triggered in events { tally.triggered += 1 }
    for case .released in events { tally.released += 1 }
    let newest = engine.undoLog[engine.undoMark - 1]
    if [.placed, .cancelled, .replaced].contains(newest.kind), engine.orders[newest.slot].balance != noSlot {
      tally.short += 1
    }
    if generator.chance(1, of: 20) { engine.settle(through: engine.undoMark) }
    var damages: [BookDamage] = []
    engine.scrub(&cursor, unitsMax: 8, &damages)
    if !damages.isEmpty { return "the scrub finds \(damages)" }
    if !engine.auditFunds().allSatisfy(\.isConserved) { return "the audit says \(engine.auditFunds())" }
    if let text = continueAudit(&tally) { return text }
    return generator.chance(1, of: 40) ? differenceInState() : nil
  }

  /// An audit in steps must give the sums of its beginning.
  private mutating func continueAudit(_ tally: inout Tally) -> String? {
    guard let (scan, expected) = audit else {
      let scan = FundsScan()
      engine.beginAudit(scan)
      audit = (scan, oracle.auditFunds())
      return nil
    }
    let progress = engine.continueAudit(scan, unitsMax: tally.entries % 4 == 0 ? 64 : 2)
    if progress != .inFlight { audit = nil }
    guard case .complete(let found) = progress else { return nil }
    if found != engine.auditFunds() { tally.audits += 1 }
    return found == expected ? nil : "an audit in steps says \(found), the oracle \(expected)"
  }

  /// Starts, continues or replaces a snapshot.
  private mutating func writeSlice(_ tally: inout Tally) -> String? {
    if tally.entries % 7 == 0 { _ = engine.hashSlice(unitsMax: 1 + tally.entries % 90) }
    if generator.chance(1, of: 5) { engine.hashAhead(minimumRecords: 2) }
    if generator.chance(1, of: sliced == nil ? 15 : 200) {
      engine.settle(through: engine.undoMark)
      var out = PieceWriter(pieceBytes: 300)
      var books = BooksWriter()
      while !books.write(engine, unitsMax: 1 + tally.entries % 50) {}
      let writer = engine.beginWriting(books, to: &out)
      sliced = (writer, out, Self.bytes(straight))
    }
    guard generator.chance(1, of: 3), var snapshot = sliced.take() else { return nil }
    engine.continueWriting(&snapshot.writer, recordsMax: generator.pick(1...16), to: &snapshot.out)
    guard snapshot.writer.isDone else {
      sliced = snapshot
      return nil
    }
    tally.slicedSnapshots += 1
    return snapshot.out.finish().flatMap { $0 } == snapshot.whole ? nil : "a snapshot in slices has other bytes"
  }

  /// Applies other commands than those that will come, and rolls them back.
  private mutating func detour(_ future: ArraySlice<Entry>) -> String? {
    let mark = engine.undoMark
    let commands = future.dropFirst(generator.pick(0...3)).prefix(generator.pick(1...40)).map(\.command)
    for (entry, command) in zip(future, commands) {
      engine.apply(command, at: entry.dot, stamp: entry.stamp, into: &tape)
      if generator.chance(1, of: 12) { _ = engine.bookHash() }
      if generator.chance(1, of: 12) { engine.hashAhead(minimumRecords: 1) }
    }
    if generator.chance(1, of: 3) { engine.settle(through: mark) }
    engine.rollback(to: mark)
    return generator.chance(1, of: 2) ? differenceInState() : nil
  }

  private mutating func restart() -> String? {
    let bytes = Self.bytes(engine)
    if bytes != Self.bytes(straight) { return "the bytes differ from those of an engine without rollbacks" }
    engine.settle(through: engine.undoMark)
    if let text = differenceInState() { return "before it, \(text)" }
    engine = Self.emptyEngine(idsMax, oracle.ownLimits)
    (cursor, sliced) = (ScrubCursor(), nil)
    do {
      try bytes.withUnsafeBytes { raw in
        var reader = ByteReader(raw)
        try engine.read(&reader)
        try reader.expectEnd()
      }
    } catch {
      return "the snapshot is refused: \(error)"
    }
    return differenceInState()
  }

  private mutating func differenceInState() -> String? {
    if let broken = engine.brokenInvariant { return "\(broken)" }
    return OracleComparison.differenceInState(&engine, oracle) ?? falseAlarm()
  }

  private static func items(of engine: borrowing MatchingEngine, unitsMax: Int) -> LedgerImage {
    var image = LedgerImage(emptyFor: engine, isWhole: true, namesMax: .max)
    for part in StateParts.all {
      var (cursor, left) = (ListCursor(), unitsMax)
      while !part.listSome(engine, in: &image, &cursor, &left) { left = unitsMax }
      part.list(engine, in: &image)
    }
    return image
  }

  /// Neither the self-check nor `diff` may take a rollback or a restart for damage.
  private mutating func falseAlarm() -> String? {
    var (cursor, damages) = (ScrubCursor(), [BookDamage]())
    engine.scrub(&cursor, unitsMax: .max, &damages)
    if let damage = damages.first { return "the self-check finds \(damage)" }
    let (mine, theirs) = (Self.items(of: engine, unitsMax: 20), Self.items(of: straight, unitsMax: .max))
    for group in ItemGroup.allCases {
      let (marks, expected) = (mine.marks(of: group), Set(theirs.marks(of: group)))
      if let index = marks.firstIndex(where: { !expected.contains($0) }) {
        return "an engine without rollbacks lacks \(mine.item(of: group, at: index))"
      }
      if marks.count < expected.count { return "an engine without rollbacks has more \(group)" }
    }
    return nil
  }

  private static func bytes(_ engine: borrowing MatchingEngine) -> [UInt8] {
    var out = PieceWriter(pieceBytes: 4_096)
    engine.write(to: &out)
    return out.finish().flatMap { $0 }
  }
}
