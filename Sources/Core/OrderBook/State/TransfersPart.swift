import Primitives

/// The part of the engine's state that holds the first transfer with each transfer id, and its result.
enum TransfersPart: StatePart {
  /// `hashAhead` has done most of it.
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool { true }

  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) {
    if engine.hasLedger { root.write(engine.transfers.hash(engine.hasher.sha)) }
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    if engine.hasLedger { root.write(engine.transfers.recomputedHash(SHA256())) }
  }

  // MARK: Self-check

  /// A transfer has to be decoded, which takes as long as the check of several orders.
  private static var unitsPerTransfer: Int { 4 }

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int { engine.transfers.count * unitsPerTransfer }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    let units = min(engine.transfers.count, HashTag.blockMax) * unitsPerTransfer
    return scrub.each(stage: 0, 0..<engine.transfers.hashedBlocks + 1, units: units) { block in
      engine.transfers.isSound(block: block, engine.hasher.sha) ? nil : BookDamage(.transfers)
    }
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    guard engine.hasMoney else { return }
    writer.append(numbers: UInt64(engine.transfers.count))
    writer.append(.transfers(0..<engine.transfers.count))
  }

  /// Also checks that the balances add up to deposits less withdrawals.
  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    let count = try layout.contains(.money) ? reader.readCount("transfers", max: Limits.transfersForWithdrawalsMax) : 0
    var supplies = [UInt128](repeating: 0, count: engine.ledger.assets.count)
    for _ in 0..<count {
      let record = try TransferRecord(from: &reader)
      let transfer = record.transfer
      guard engine.isApplied(record.entry), record.stamp <= engine.lastKey.stamp, !transfer.id.isNone,
        record.rejectCause?.isKnown ?? true, engine.transfers.find(transfer.id, owner: transfer.idOwner) == nil
      else { throw .invalid(field: "transfer") }
      engine.count(record, 1)
      engine.transfers.append(record)
      guard record.rejectCause == nil else { continue }
      guard let asset = engine.ledger.place(of: transfer.asset) else { throw .invalid(field: "asset of a transfer") }
      supplies[Int(asset)] &+= transfer.inflow
    }
    guard supplies == engine.ledger.assets.map(\.supply) else { throw .invalid(field: "supply") }
    guard engine.adoption?.transfers ?? 0 <= count else { throw .invalid(field: "earlier transfers") }
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    guard image.isWhole else { return }
    let count = engine.transfers.count
    image.transferBytes = Array(engine.transfers.raw(0..<count))
    image.transferEnds = (0..<count).map { UInt32(clamping: engine.transfers.raw(0..<$0 + 1).count) }
  }
}
