import Primitives

/// The part of the engine's state that holds the remembered names of orders, such as client order ids.
///
/// A name that has left the deduplication window is hashed and saved with its open order instead.
enum ClientIDsPart: StatePart {
  /// `hashAhead` has done most of it.
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool { true }

  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) { root.write(node(&engine)) }

  static func node(_ engine: inout MatchingEngine) -> Hash256 {
    defer { engine.ids.unchangedBelow = engine.ids.total }
    return engine.hasher.idsHash(engine.ids, second: engine.second)
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    var hasher = BookHasher()
    root.write(hasher.idsHash(engine.ids, second: engine.second))
  }

  // MARK: Self-check

  /// The lookups of a run wait for memory together.
  private static var recordsPerRun: Int { 16 }

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int {
    Int(engine.ids.total - engine.ids.first) + Int(engine.ids.recordsEnd) / 2
  }

  /// The parities also cover the records that are in no kept block.
  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(engine.ids.$dotNames.isSound, .names, "the count of former dots")
    let end = Int(engine.ids.recordsEnd)
    let areParitiesDone = scrub.each(stage: 0, 0..<(end + recordsPerRun - 2) / recordsPerRun, units: recordsPerRun / 2)
    { run in
      let slots = UInt32(run * recordsPerRun + 1)..<UInt32(min(end, (run + 1) * recordsPerRun + 1))
      for slot in slots { engine.ids.table.prefetch(engine.ids.hash(engine.ids[slot].account, engine.ids[slot].id)) }
      for slot in slots where !engine.ids[slot].isSound || !engine.ids.isFound(slot) {
        return BookDamage(.names, of: "client id of order \(engine.ids[slot].dot)")
      }
      return nil
    }
    return areParitiesDone && checkBlocks(&engine, &scrub)
  }

  /// Goes by ordinals, because blocks come and go at both ends. Newer records wait for the next pass.
  private static func checkBlocks(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    if scrub.cursor.inner == 0 {
      (scrub.cursor.place, scrub.cursor.inner) = (Int(engine.ids.first), Int(engine.ids.total))
    }
    while scrub.mayContinue {
      let index = engine.hasher.firstBlock(after: UInt64(scrub.cursor.place))
      guard scrub.cursor.place < scrub.cursor.inner, index < engine.hasher.idBlocks.count else { return true }
      let block = engine.hasher.idBlocks[index]
      // Blocks follow each other without a gap, but the oldest ones may be gone.
      guard block.start <= scrub.cursor.place || index == 0, block.end > block.start,
        block.end - block.start <= HashTag.blockMax
      else {
        scrub.damages.append(BookDamage(.names))
        return true
      }
      scrub.cursor.place = Int(clamping: block.end)
      // The record after a block may have ended it.
      guard block.start >= engine.ids.first, block.end < min(engine.ids.unchangedBelow, engine.ids.total) else {
        scrub.left -= 1
        continue
      }
      scrub.left -= Int(block.end - block.start)
      scrub.expect(isSound(block, &engine), .names, "remembered client ids")
    }
    return false
  }

  private static func isSound(_ block: ClientIDBlock, _ engine: inout MatchingEngine) -> Bool {
    for ordinal in block.start..<block.end where engine.ids.record(passing: ordinal) >= engine.ids.recordsEnd {
      return false
    }
    let found = engine.hasher.idBlock(engine.ids, from: block.start).block
    return found.end == block.end && found.hash == block.hash
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    let start = engine.ids.windowStart(at: engine.second)
    writer.append(numbers: engine.ids.total, engine.ids.total - start)
    writer.append(.names(start..<engine.ids.total, second: 0))
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    let total = try reader.readVarint("ids", max: EngineFormat.sequenceMax)
    let count = try reader.readVarint("ids in the window", max: min(total, engine.ids.limit.recordsMax))
    engine.ids.begin(at: total - count)
    var second: UInt64 = 0
    for _ in 0..<count {
      second += try reader.readVarint("second of an id", max: engine.second - second)
      guard second + ClientIDIndex.windowSeconds >= engine.second else { throw .invalid(field: "second of an id") }
      let account = try reader.readVarint("account")
      let fingerprint: UInt64 = try reader.readFixed("fingerprint")
      let dot = try engine.readAppliedDot(&reader)
      let name = try reader.readName()
      guard !name.isNone else { throw .invalid(field: "name") }
      _ = engine.ids.add(
        name, at: engine.ids.find(account, name), dot, account: account, fingerprint: fingerprint, second: second,
        head: noSlot)
    }
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    let start = engine.ids.windowStart(at: engine.second)
    image.add(.idWindow) { item in
      item.add(.forgotten, start)
      item.add(.records, engine.ids.total &- start)
    }
  }

  static func listSome(
    _ engine: borrowing MatchingEngine, in image: inout LedgerImage, _ cursor: inout ListCursor, _ left: inout Int
  ) -> Bool {
    let start = engine.ids.windowStart(at: engine.second) &+ UInt64(cursor.done)
    guard image.hasNames, start < engine.ids.total else { return true }
    for ordinal in start..<engine.ids.total {
      guard left > 0 else { return false }
      image.add(.clientID, key: ordinal) { $0.add(engine.ids[engine.ids.record(passing: ordinal)]) }
      cursor.done += 1
      left -= SliceUnits.listedItem
    }
    return true
  }
}

extension ItemList {
  mutating func add(_ record: ClientIDRecord) {
    add(.id, record.id)
    add(.account, record.account)
    add(.order, record.dot)
    add(.fingerprint, record.fingerprint)
    add(.second, record.second)
    add(.number, record.ordinal &+ 1)
  }
}
