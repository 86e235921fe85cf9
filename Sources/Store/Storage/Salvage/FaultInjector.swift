import EventLog
import Foundation
import Primitives

/// Corrupts the stored log of a running node, for demonstrations.
public struct FaultInjector {
  let file: StoreFile
  fileprivate let reader: StoreReader
  fileprivate let log: StoreLog
  private var database: SQLiteConnection { file.database }

  public enum LogDamageKind: Sendable {
    /// A bit of a stored batch's bytes flips.
    case flippedBit
    /// Its row is deleted.
    case droppedRow
    /// An order in it has another price or quantity, and its hash is recomputed: it looks right, but nobody signed it.
    case alteredOrder
  }

  /// The log row that the injector has chosen to corrupt.
  private struct Victim {
    var row: Int64
    var stored: LogRow
    var origin: OriginIndex { stored.originIndex }
    var first: UInt64 { stored.firstSequence }
    var last: UInt64 { stored.lastSequence }
    var name: String { first == last ? "entry \(origin)-\(first)" : "entries \(origin)-\(first) to \(last)" }
  }

  /// Damages a stored batch, or a run of them that follow each other in one log.
  /// - Parameters:
  ///   - seed: selects the batch.
  ///   - run: the number of batches, if the log is long enough.
  /// - Returns: what was done; nil if too few are stored.
  public func damageLog(_ kind: LogDamageKind, seed: UInt64, run: Int = 1) throws(StoreError) -> String? {
    var generator = SeededGenerator(seed: seed)
    guard let end = try damageableRows() else { return nil }
    for _ in 0..<1_000 {
      guard let first = try victim(at: generator.below(UInt64(end.count))) else { return nil }
      guard let text = try damage(first, kind, &generator) else { continue }
      guard run > 1 else { return text }
      let others = try neighbours(of: first, max: run - 1, before: end.row)
      for next in others where try damage(next, kind, &generator) == nil {
        // A batch without an order to alter gets a flipped bit instead.
        _ = try damage(next, .flippedBit, &generator)
      }
      let what =
        switch kind {
        case .flippedBit: "a bit of each is flipped"
        case .droppedRow: "their rows are deleted"
        case .alteredOrder: "an order in each is altered, and its hash recomputed"
        }
      return "\((others.count + 1).counted("neighbouring batch")) with entries \(first.origin)-\(first.first) to "
        + "\((others.last ?? first).last): \(what)"
    }
    return nil
  }

  /// Damages adjacent rows of the file, as a bad sector does. Each is altered or deleted, whichever log it belongs to.
  /// - Returns: what was done; nil if too few are stored.
  public func damageSector(seed: UInt64, run: Int) throws(StoreError) -> String? {
    var generator = SeededGenerator(seed: seed)
    guard let end = try damageableRows() else { return nil }
    let index = generator.below(UInt64(end.count))
    var gone = 0
    var victims: [Victim] = []
    // Start at the end: deleting a row shifts the later ones.
    for index in (index..<min(UInt64(end.count), index + UInt64(run))).reversed() {
      guard let victim = try victim(at: index) else { continue }
      let isGone = generator.chance(1, of: 2)
      _ = try damage(victim, isGone ? .droppedRow : .flippedBit, &generator)
      gone += isGone ? 1 : 0
      victims.append(victim)
    }
    let logs = Set(victims.map(\.origin)).sorted().map { origin in
      let mine = victims.filter { $0.origin == origin }
      return "entries \(origin)-\(mine.map(\.first).min() ?? 0) to \(mine.map(\.last).max() ?? 0)"
    }
    return "damaged: \(victims.count.counted("neighbouring row")) of the table log, \(gone) of them gone, within "
      + logs.joined(separator: ", ")
  }

  /// Overwrites adjacent pages of the file with zeros. The first one holds rows of the log.
  /// - Returns: what was done; nil if too few batches are stored.
  public func losePages(seed: UInt64, count: Int) throws(StoreError) -> String? {
    var generator = SeededGenerator(seed: seed)
    guard let end = try damageableRows(), let victim = try victim(at: generator.below(UInt64(end.count))) else {
      return nil
    }
    // Copies in the write-ahead log or in memory would hide the damage.
    try database.checkpointWAL()
    let row = "SELECT \(LogRow.columns) FROM log WHERE rowid = ?"
    guard let signature = victim.stored.signature.map({ Data($0.bytes) }),
      let content = try? Data(contentsOf: URL(fileURLWithPath: database.path), options: .mappedIfSafe)
    else { return nil }
    var rest = content.startIndex
    // Pages that are free may keep remains of a row.
    while let place = content.range(of: signature, in: rest..<content.endIndex) {
      rest = place.upperBound
      let first = place.lowerBound / Store.pageBytes
      let last = min(content.count / Store.pageBytes, first + count) - 1
      try overwrite(pages: first...last)
      reader.forgetPages()
      if (try? database.first(row, [victim.row], { LogRow($0) })) != nil { continue }
      let pages = first == last ? "page \(first + 1)" : "pages \(first + 1) to \(last + 1)"
      return "\(pages) of the file, with the row of \(victim.name) in it, now hold\(first == last ? "s" : "") zeros"
    }
    return nil
  }

  /// This drops SQLite's locks on the file. The node takes them again when it finds the damage and reopens the file.
  private func overwrite(pages: ClosedRange<Int>) throws(StoreError) {
    guard let file = RawFile.open(database.path, O_WRONLY) else { throw .system(database.path) }
    try file.write(
      ArraySlice(repeating: 0, count: pages.count * Store.pageBytes), at: pages.lowerBound * Store.pageBytes)
  }

  /// Runs SQL and then inserts rows into the log, in one transaction. The laboratory damages idle files with it.
  package func edit(_ sql: String, inserting rows: [LogRow] = []) throws(StoreError) {
    try file.write {
      try database.execute(sql)
      try log.insert(rows)
    }
    try reader.loadHeads()
    try reader.loadHistoryState()
  }

  // MARK: Rows

  /// How many of the oldest rows may be damaged, and the first one after them: the newest are in memory still.
  private func damageableRows() throws(StoreError) -> (count: Int64, row: Int64)? {
    guard let count = try database.integer("SELECT count(*) FROM log"), count > 2,
      let kept = try database.integer("SELECT rowid FROM log ORDER BY rowid DESC LIMIT 1 OFFSET 1")
    else { return nil }
    return (count - 2, kept)
  }

  private func victim(at index: UInt64) throws(StoreError) -> Victim? {
    try victims("ORDER BY rowid LIMIT 1 OFFSET ?", [index]).first
  }

  /// Batches that follow one in its log.
  private func neighbours(of victim: Victim, max count: Int, before end: Int64) throws(StoreError) -> [Victim] {
    try victims(
      "WHERE origin = ? AND first_sequence > ? AND rowid < ? ORDER BY first_sequence LIMIT ?",
      [victim.origin, victim.first, end, count])
  }

  private func victims(_ rest: String, _ values: [any SQLiteValue]) throws(StoreError) -> [Victim] {
    try database.rows("SELECT \(LogRow.columns), rowid FROM log \(rest)", values) {
      Victim(row: $0.int(9), stored: LogRow($0))
    }
  }

  /// - Returns: what was done; nil if there is no order to alter.
  private func damage(
    _ victim: Victim, _ kind: LogDamageKind, _ generator: inout SeededGenerator
  ) throws(StoreError) -> String? {
    switch kind {
    case .droppedRow:
      try database.run("DELETE FROM log WHERE rowid = ?", [victim.row])
      return "the row of \(victim.name) is deleted from the table log"
    case .flippedBit:
      var bytes = victim.stored.bytes
      let (byte, bit) = (Int(generator.below(UInt64(bytes.count))), UInt8(generator.below(8)))
      bytes[byte] ^= 1 << bit
      try database.run("UPDATE log SET bytes = ? WHERE rowid = ?", [bytes, victim.row])
      return "bit \(bit) of byte \(byte) of the stored batch with \(victim.name) is flipped"
    case .alteredOrder: return try alterOrder(victim, &generator)
    }
  }

  private func alterOrder(_ victim: Victim, _ generator: inout SeededGenerator) throws(StoreError) -> String? {
    let before = try database.first(
      "SELECT hash FROM log WHERE origin = ? AND last_sequence = ?", [victim.origin, victim.first - 1]
    ) { $0.hash(0) }
    guard let before, let sealed = victim.stored.sealed,
      let batch = try? Batch.decode(sealed, previous: before, reader.sha),
      let altered = batch.withAlteredOrder({ Int(generator.below(UInt64($0))) })
    else { return nil }
    try database.run(
      "UPDATE log SET bytes = ?, hash = ? WHERE rowid = ?",
      [altered.bytes, HashChain.link(previous: before, bytes: altered.bytes, reader.sha), victim.row])
    return "entry \(victim.origin)-\(victim.first + UInt64(altered.place)) in the stored batch with \(victim.name) was "
      + "\(altered.was) and is \(altered.now); the batch's hash is recomputed"
  }
}

extension Store {
  public var faults: FaultInjector { FaultInjector(file: file, reader: reader, log: log) }
}
