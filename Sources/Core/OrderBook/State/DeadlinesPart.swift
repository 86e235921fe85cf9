import Primitives

/// The part of the engine's state that holds the cancel-after deadlines. There are few enough to hash them all each
/// time.
enum DeadlinesPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool { true }
  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) {
    if engine.hasLedger { root.write(engine.hasher.hash(engine.deadlines.all)) }
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    var hasher = BookHasher()
    if engine.hasLedger { root.write(hasher.hash(engine.deadlines.all)) }
  }

  // MARK: Self-check

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int { engine.deadlines.count }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(engine.deadlines.isNextSound, .terms, "the next cancel-after")
    let runs = engine.deadlines.runs
    return scrub.each(stage: 0, runs, units: engine.deadlines.count / max(1, runs.count)) { run in
      engine.deadlines.damagedAccount(inRun: run).map { BookDamage(.terms, of: "cancel-after of account \($0)") }
    }
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    guard engine.hasMoney else { return }
    var out = PieceWriter(pieceBytes: 16_384)
    out.open.writeVarint(UInt64(engine.deadlines.count))
    for deadline in engine.deadlines.all {
      deadline.write(to: &out.open)
      out.cut()
    }
    writer.append(out)
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    guard layout.contains(.money) else { return }
    for _ in 0..<(try reader.readCount("cancel-afters", max: Limits.cancelAftersMax)) {
      let deadline = try Deadline(from: &reader)
      guard engine.isApplied(deadline.entry), deadline.stamp >= engine.lastKey.stamp, deadline.stamp.value != .max,
        engine.deadlines.slot(of: deadline.account) == nil, engine.deadlines.last?.isBefore(deadline) ?? true
      else { throw .invalid(field: "cancel-after") }
      engine.deadlines.enter(engine.deadlines.allocate(deadline))
    }
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    image.deadlines = engine.deadlines.all
  }
}

extension BookHasher {
  mutating func hash(_ deadlines: [Deadline]) -> Hash256 {
    input.put(HashTag.deadlines)
    input.put(UInt32(deadlines.count))
    for deadline in deadlines {
      input.put(deadline.account.value)
      input.put(deadline.stamp.value)
      input.put(deadline.entry)
    }
    return input.hash(with: sha)
  }
}
