import Primitives

/// The ledger in a snapshot. It precedes the books: each balance is written as one sum, and the orders lock their parts
/// again as they are read.
extension MatchingEngine {
  func writeDeadlines(to out: inout PieceWriter) {
    out.open.writeVarint(UInt64(deadlines.count))
    for deadline in deadlines.all {
      deadline.write(to: &out.open)
      out.cut()
    }
  }

  mutating func readLedger(_ reader: inout ByteReader) throws(CodecError) {
    for _ in 0..<(try reader.readCount("assets", max: Limits.assetsMax)) { try readAsset(&reader) }
    try readTransfers(&reader)
    for _ in 0..<(try reader.readCount("cancel-afters", max: Limits.cancelAftersMax)) {
      let deadline = try Deadline(from: &reader)
      guard isApplied(deadline.entry), deadline.stamp >= lastKey.stamp, deadline.stamp.value != .max,
        deadlines.slot(of: deadline.account) == nil, deadlines.last?.isBefore(deadline) ?? true
      else { throw .invalid(field: "cancel-after") }
      deadlines.enter(deadlines.allocate(deadline))
    }
  }

  private mutating func readAsset(_ reader: inout ByteReader) throws(CodecError) {
    let name = try Asset(from: &reader)
    guard ledger.place(of: name) == nil else { throw .invalid(field: "asset") }
    let asset = ledger.add(name)
    var (account, supply): (UInt64, UInt128) = (0, 0)
    for place in 0..<(try reader.readVarint("balances")) {
      let step = try reader.readVarint("account", max: .max - account)
      let units = try reader.readQuantity("balance")
      guard step > 0 || place == 0, units > 0, units <= Amount.max.units - supply else {
        throw .invalid(field: "balance")
      }
      (account, supply) = (account + step, supply + units)
      ledger.change(ledger.open(account, asset)).pointee.free = units
    }
    ledger.assets[Int(asset)].supply = supply
  }

  /// Also checks that the balances add up to deposits less withdrawals.
  private mutating func readTransfers(_ reader: inout ByteReader) throws(CodecError) {
    var supplies = [UInt128](repeating: 0, count: ledger.assets.count)
    for _ in 0..<(try reader.readCount("transfers", max: Limits.transfersForWithdrawalsMax)) {
      let record = try TransferRecord(from: &reader)
      let transfer = record.transfer
      guard isApplied(record.entry), record.stamp <= lastKey.stamp, !transfer.id.isNone,
        record.rejectCause?.isKnown ?? true, transfers.find(transfer.id, owner: transfer.idOwner) == nil
      else { throw .invalid(field: "transfer") }
      count(record, 1)
      transfers.append(record)
      guard record.rejectCause == nil else { continue }
      guard let asset = ledger.place(of: transfer.asset) else { throw .invalid(field: "asset of a transfer") }
      supplies[Int(asset)] &+= transfer.inflow
    }
    guard supplies == ledger.assets.map(\.supply) else { throw .invalid(field: "supply") }
  }

  func isApplied(_ dot: Dot) -> Bool { dot.sequence > 0 && dot.sequence <= index.applied(dot.origin) }
}
