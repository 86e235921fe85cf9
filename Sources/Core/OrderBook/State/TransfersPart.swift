import Primitives

/// The part of the engine's state that holds the remembered transfers with their results, and their retention.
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

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int {
    (engine.transfers.end - engine.transfers.firstBlock * TransferLog.blockRecords) * unitsPerTransfer
  }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(
      engine.$retention.isSound && engine.transfers.$first.isSound
        && engine.forgettingSecond == engine.dueForgettingSecond, .transfers, "the retention of transfers")
    let units = min(engine.transfers.end, TransferLog.blockRecords) * unitsPerTransfer
    return scrub.each(stage: 0, engine.transfers.firstBlock..<engine.transfers.hashedBlocks + 1, units: units) {
      block in
      engine.transfers.isSound(block: block, engine.hasher.sha) ? nil : BookDamage(.transfers)
    }
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    let start = TransferLog.savedStart(first: engine.transfers.remembered.lowerBound)
    var out = ByteWriter()
    if engine.hasVersion6 {
      out.writeVarint(UInt64(engine.transfers.remembered.lowerBound))
      engine.retention.write(to: &out)
    }
    if case let block = start / TransferLog.blockRecords, block > 0, block >= engine.transfers.firstBlock {
      out.write(engine.transfers.chain(before: block, SHA256()))
    }
    if engine.hasMoney { out.writeVarint(UInt64(engine.transfers.end - start)) }
    writer.append(.bytes(out.bytes))
    writer.append(.blocks(engine.transfers.savedBlocks[...]))
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    if layout.contains(.version6) {
      let first = Int(try reader.readVarint("forgotten transfers", max: EngineFormat.sequenceMax))
      engine.retention = try TransferRetention(from: &reader, at: engine.second)
      let base = TransferLog.savedStart(first: first) > 0 ? try reader.readHash("forgotten transfers") : .zero
      engine.transfers = TransferLog(first: first, base: base)
    }
    if layout.contains(.money) { try readRecords(&reader, into: &engine) }
    let (first, end) = (engine.transfers.first, engine.transfers.end)
    guard first <= end, engine.adoption?.transfers ?? 0 <= end else { throw .invalid(field: "earlier transfers") }
    guard engine.retention.gaps.allSatisfy({ $0.endSecond > engine.transfers[first]?.stamp.second ?? .max }) else {
      throw .invalid(field: "gap")
    }
    engine.scheduleForgetting()
  }

  /// If no transfer is forgotten, it also checks that the balances add up to deposits less withdrawals. Otherwise only
  /// the book hash confirms the supplies.
  private static func readRecords(_ reader: inout ByteReader, into engine: inout MatchingEngine) throws(CodecError) {
    let countMax = Limits.transfersForWithdrawalsMax + engine.transfers.first - engine.transfers.end
    var supplies = [UInt128](repeating: 0, count: engine.ledger.assets.count)
    for _ in 0..<(try reader.readCount("transfers", max: countMax)) {
      let record = try TransferRecord(from: &reader)
      let transfer = record.transfer
      guard engine.isApplied(record.entry), record.stamp <= engine.lastKey.stamp, !transfer.id.isNone,
        record.rejectCause?.isKnown ?? true, engine.transfers.find(transfer.id, owner: transfer.idOwner) == nil
      else { throw .invalid(field: "transfer") }
      if case let number = engine.transfers.end, number >= engine.transfers.first {
        engine.count(record, number: number, 1)
      }
      engine.transfers.append(record)
      guard record.rejectCause == nil else { continue }
      guard let asset = engine.ledger.place(of: transfer.asset) else { throw .invalid(field: "asset of a transfer") }
      supplies[Int(asset)] &+= transfer.inflow
    }
    guard engine.transfers.first > 0 || supplies == engine.ledger.assets.map(\.supply) else {
      throw .invalid(field: "supply")
    }
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    // Without a retention, only damage sets the other two.
    if engine.usesRetention || engine.forgettingSecond != .max || engine.transfers.base != .zero {
      listRetention(engine, in: &image)
    }
    guard image.isWhole else { return }
    let (numbers, start) = (engine.transfers.remembered, engine.transfers.firstBlock * TransferLog.blockRecords)
    image.firstTransfer = numbers.lowerBound
    image.transferBlocks = Array(engine.transfers.blocks)
    image.transferPositions = (numbers.lowerBound - start)..<(numbers.upperBound - start)
  }

  private static func listRetention(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    var encoded = ByteWriter()
    engine.retention.write(to: &encoded)
    let block = max(
      engine.transfers.firstBlock,
      TransferLog.savedStart(first: engine.transfers.remembered.lowerBound) / TransferLog.blockRecords)
    encoded.write(engine.transfers.chain(before: block, SHA256()))
    for number in block
      * TransferLog.blockRecords..<max(block * TransferLog.blockRecords, engine.transfers.remembered.lowerBound)
    {
      engine.transfers.withBytes(of: number) { encoded.write($0) }
    }
    image.add(.retention) { item in
      item.add(.retentionSeconds, engine.retention.seconds)
      item.add(.forgotten, engine.transfers.first)
      item.add(.nextExpiry, engine.forgettingSecond == .max ? 0 : engine.forgettingSecond)
      item.add(.fingerprint, LedgerImage.mark(key: 0, bytes: encoded.bytes[...]).digest)
    }
  }
}
