import EventLog
import OrderBook
import Primitives

// The parts of queries and answers, field by field in the order of their bytes.

extension FieldCoder {
  /// A longer text is cut.
  fileprivate mutating func text(_ get: (Record) -> String) throws(CodecError) -> String {
    try text({ get($0).clipped(utf8Max: Answer.textBytesMax) }, "text", max: Answer.textBytesMax)
  }

  fileprivate mutating func count(_ get: (Record) -> Int) throws(CodecError) -> Int {
    try varint({ max(0, get($0)) }, "count", in: 0...Int(Int32.max))
  }
}

// MARK: Logs

extension Checkpoint: ByteCodable {
  public init(from reader: inout ByteReader) throws(CodecError) { try self.init(from: &reader, SHA256()) }
}

extension Origin: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(node: field(\.node), incarnation: field.varint(\.incarnation, "incarnation"))
  }
}

extension OrderKey: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(stamp: field(\.stamp), origin: field(\.origin))
  }
}

extension Overview: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      name: field.text(\.name), node: field(\.node), cluster: field(\.cluster), isRunning: field(\.isRunning),
      view: field(\.view), members: field.count(\.members), finalStamp: field(\.finalStamp),
      finalEntries: field(\.finalEntries), finalVector: field(\.finalVector), checkpoint: field(\.checkpoint),
      attestedByMajority: field(\.attestedByMajority), logBegins: field(\.logBegins), fills: field(\.fills),
      snapshots: field.list(\.snapshots, "snapshots", max: ComparisonQuery.partsMax), tables: field(\.tables),
      health: field.text(\.health))
  }
}

extension CheckpointName: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(number: field(\.number), hash: field(\.hash))
  }
}

extension StoredBatch: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      origin: field(\.origin), name: field.text(\.name), publicKey: field(\.publicKey),
      firstSequence: field(\.firstSequence), lastSequence: field(\.lastSequence), previous: field(\.previous),
      hash: field(\.hash), sealed: field(\.sealed))
  }
}

extension RowStamps: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(first: field(\.first), last: field(\.last))
  }
}

extension ForkedLog: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      origin: field(\.origin), sequence: field(\.sequence), first: field(\.first), second: field(\.second),
      end: field(\.end))
  }
}

extension VoidEntry: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(end: field(\.end), view: field(\.view), batch: field(\.batch), again: field(\.again))
  }
}

extension NamedInstrument: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(dot: field(\.dot), instrument: field(\.instrument))
  }
}

/// A fill, as the answer to a comparison query encodes it.
///
/// Clients receive fills in another encoding, which cannot represent the negative quantity of a corrupted fill.
struct ComparedFill {
  let fill: StoredFill
}

extension ComparedFill: ByteRecord {
  init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    fill = try StoredFill(
      number: field(\.fill.number), instrument: field(\.fill.instrument), maker: field(\.fill.maker),
      taker: field(\.fill.taker), priceTicks: field(\.fill.priceTicks), quantityLots: field(\.fill.quantityLots),
      takerSide: field(\.fill.takerSide), stamp: field(\.fill.stamp))
  }
}

// MARK: Traces

extension EntryTrace: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      name: field.text(\.name), arrivedMilliseconds: field(\.arrivedMilliseconds), source: field.text(\.source),
      isHeld: field(\.isHeld), isFinal: field(\.isFinal), finalMilliseconds: field(\.finalMilliseconds),
      rollbacks: field.list(\.rollbacks, "rollbacks", max: Self.rollbacksMax))
  }
}

extension EntryTrace.Rollback: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(milliseconds: field(\.milliseconds), entries: field(\.entries))
  }
}

extension OrderOutcome: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      status: field(\.status), reason: field(\.reason), openLots: field(\.openLots), filledLots: field(\.filledLots),
      changedBy: field(\.changedBy), changedStamp: field(\.changedStamp), triggeredStamp: field(\.triggeredStamp),
      fills: field.list(\.fills, "fills", max: Self.fillsMax), fillsTotal: field(\.fillsTotal))
    wait = try field.optional(\.wait, if: field.reader.remaining > 0)
  }
}

extension OrderOutcome.Wait: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (isHeld, trackingStamp) = try (field(\.isHeld), field(\.trackingStamp))
    try field.require(isHeld || trackingStamp != .zero, "wait")
  }
}

extension OrderOutcome.AttestedFill: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      fill: field { ComparedFill(fill: $0.fill) }.fill, attestation: field(\.attestation),
      attestedStamp: field(\.attestedStamp))
  }
}

// MARK: Books

extension HashedLevel: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let (price, orders) = try (field(\.priceTicks), field.count(\.orders))
    let high = try field.fixed({ UInt64(truncatingIfNeeded: $0.sumLots >> 64) }, "sum")
    let low = try field.fixed({ UInt64(truncatingIfNeeded: $0.sumLots) }, "sum")
    try self.init(priceTicks: price, orders: orders, sumLots: UInt128(high) << 64 | UInt128(low), hash: field(\.hash))
  }
}
