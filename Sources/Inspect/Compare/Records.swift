import EventLog
import OrderBook
import Primitives

// What answers consist of, field by field in the order of the bytes.

extension Overview: Field {
  func write(to writer: inout ByteWriter) {
    writer.write(
      fields: name, node, cluster, isRunning, view, members, finalStamp, finalEntries, finalVector, checkpoint,
      attestedByMajority, logBegins, fills, snapshots, tables, health)
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(
      name: try reader.read(), node: try reader.read(), cluster: try reader.read(), isRunning: try reader.read(),
      view: try reader.read(), members: try reader.read(), finalStamp: try reader.read(),
      finalEntries: try reader.read(), finalVector: try reader.read(), checkpoint: try reader.read(),
      attestedByMajority: try reader.read(), logBegins: try reader.read(), fills: try reader.read(),
      snapshots: try reader.read(), tables: try reader.read(), health: try reader.read())
  }
}

extension CheckpointName: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: number, hash) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(CheckpointName.init(number:hash:)) }
}

extension LogPosition: Field {
  static var countMax: Int { Answer.headsMax }
  func write(to writer: inout ByteWriter) { writer.write(fields: origin, firstSequence, lastSequence, batches, hash) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(LogPosition.init(origin:firstSequence:lastSequence:batches:hash:))
  }
}

extension StoredBatch: Field {
  func write(to writer: inout ByteWriter) {
    writer.write(fields: origin, name, publicKey, firstSequence, lastSequence, previous, hash, sealed)
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(StoredBatch.init(origin:name:publicKey:firstSequence:lastSequence:previous:hash:sealed:))
  }
}

extension RowStamps: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: first, last) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(RowStamps.init(first:last:)) }
}

extension ForkedLog: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: origin, sequence, first, second, end) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(ForkedLog.init(origin:sequence:first:second:end:))
  }
}

extension VoidEntry: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: end, view, batch, again) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(VoidEntry.init(end:view:batch:again:)) }
}

extension StoredFill: Field {
  static var countMax: Int { Question.fillsMax }
  func write(to writer: inout ByteWriter) {
    writer.write(fields: number, instrument, maker, taker, priceTicks, quantityLots, takerSide, stamp)
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(StoredFill.init(number:instrument:maker:taker:priceTicks:quantityLots:takerSide:stamp:))
  }
}

extension NamedInstrument: Field {
  static var countMax: Int { Limits.instrumentsMax }
  func write(to writer: inout ByteWriter) { writer.write(fields: dot, instrument) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(NamedInstrument.init(dot:instrument:)) }
}

// MARK: An entry's way

extension EntryTrace: Field {
  func write(to writer: inout ByteWriter) {
    writer.write(fields: name, arrivedMilliseconds, source, isHeld, isFinal, finalMilliseconds, rollbacks)
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(
      name: try reader.read(), arrivedMilliseconds: try reader.read(), source: try reader.read(),
      isHeld: try reader.read(), isFinal: try reader.read(), finalMilliseconds: try reader.read(),
      rollbacks: try reader.read())
  }
}

extension EntryTrace.Rollback: Field {
  static var countMax: Int { EntryTrace.rollbacksMax }
  func write(to writer: inout ByteWriter) { writer.write(fields: milliseconds, entries) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(EntryTrace.Rollback.init(milliseconds:entries:))
  }
}

extension OrderOutcome: Field {
  func write(to writer: inout ByteWriter) {
    writer.write(
      fields: status, reason, openLots, filledLots, changedBy, changedStamp, triggeredStamp, fills, fillsTotal)
  }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self.init(
      status: try reader.read(), reason: try reader.read(), openLots: try reader.read(), filledLots: try reader.read(),
      changedBy: try reader.read(), changedStamp: try reader.read(), triggeredStamp: try reader.read(),
      fills: try reader.read(), fillsTotal: try reader.read())
  }
}

extension OrderOutcome.AttestedFill: Field {
  static var countMax: Int { OrderOutcome.fillsMax }
  func write(to writer: inout ByteWriter) { writer.write(fields: fill, attestation, attestedStamp) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(OrderOutcome.AttestedFill.init(fill:attestation:attestedStamp:))
  }
}

// MARK: Books

extension BookSummary: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: id, stamp, finalVector, root, ids, stones, books) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(BookSummary.init(id:stamp:finalVector:root:ids:stones:books:))
  }
}

extension BookName: Field {
  static var countMax: Int { Limits.instrumentsMax }
  func write(to writer: inout ByteWriter) { writer.write(fields: instrument, lastTradeTicks, hash) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(BookName.init(instrument:lastTradeTicks:hash:))
  }
}

extension QueueOutline: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: kind, range) }
  init(_ reader: inout ByteReader) throws(CodecError) { self = try reader.read(QueueOutline.init(kind:range:)) }
}

extension LevelRange: Field {
  func write(to writer: inout ByteWriter) { writer.write(fields: levels, lowest, highest, hash) }
  init(_ reader: inout ByteReader) throws(CodecError) {
    self = try reader.read(LevelRange.init(levels:lowest:highest:hash:))
  }
}

extension ComparedOrder: Field {
  static var countMax: Int { Answer.ordersMax }

  func write(to writer: inout ByteWriter) {
    let order = resting
    writer.write(fields: order.dot, order.instrument, order.account, order.side, order.type, order.timeInForce)
    writer.write(fields: order.selfTradePrevention, order.postOnly)
    // Signed: what is damaged may hold anything.
    writer.write(fields: order.priceTicks, order.openLots, order.filledLots, order.displayLots, order.visibleLots)
    writer.write(fields: order.stopPriceTicks, quantityLots, order.expiry, order.clientOrderID)
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    resting = RestingOrder(
      dot: try reader.read(), instrument: try reader.read(), account: try reader.read(), side: try reader.read(),
      type: try reader.read(), timeInForce: try reader.read(), selfTradePrevention: try reader.read(),
      postOnly: try reader.read(), priceTicks: try reader.read(), openLots: try reader.read(),
      filledLots: try reader.read(), displayLots: try reader.read(), visibleLots: try reader.read(Int64.self),
      stopPriceTicks: try reader.read(), clientOrderID: .none)
    quantityLots = try reader.read()
    resting.expiry = try reader.read()
    resting.clientOrderID = try reader.read()
  }
}
