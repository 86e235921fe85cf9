import OrderBook
import Primitives

extension BookSummary: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      id: field(\.id), stamp: field(\.stamp), finalVector: field(\.finalVector), root: field(\.root), ids: field(\.ids),
      stones: field(\.stones), books: field.list(\.books, "books", max: Limits.instrumentsMax))
  }
}

extension BookName: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(instrument: field(\.instrument), lastTradeTicks: field(\.lastTradeTicks), hash: field(\.hash))
  }
}

extension QueueName: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.instrument), field(\.kind))
  }
}

extension QueueOutline: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(kind: field(\.kind), range: field(\.range))
  }
}

extension LevelName: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.queue), priceTicks: field.varint({ max(0, $0.priceTicks) }, "price"))
  }
}

extension LevelRange: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(levels: field(\.levels), lowest: field(\.lowest), highest: field(\.highest), hash: field(\.hash))
  }
}

/// Quantities are signed: a damaged order may hold anything.
///
/// Bit 1 beside the post-only flag announces the fields of take-profits, trailing stops and lists. Other orders keep
/// the bytes that released programs read and hash.
extension ComparedOrder: ByteRecord {
  private var flags: UInt8 {
    (resting.postOnly ? 1 : 0) | (self == withoutProtection ? 0 : 2) | (resting.isQueued ? 4 : 0)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let (dot, instrument, account) = try (field(\.resting.dot), field(\.resting.instrument), field(\.resting.account))
    let (side, type, timeInForce) = try (field(\.resting.side), field(\.resting.type), field(\.resting.timeInForce))
    let prevention = try field(\.resting.selfTradePrevention)
    let flags = try field.flags("flag", known: 7, \.flags)
    resting = try RestingOrder(
      dot: dot, instrument: instrument, account: account, side: side, type: type, timeInForce: timeInForce,
      selfTradePrevention: prevention, postOnly: flags & 1 != 0,
      priceTicks: field(\.resting.priceTicks), openLots: field(\.resting.openLots),
      filledLots: field(\.resting.filledLots), displayLots: field(\.resting.displayLots),
      visibleLots: field(\.resting.visibleLots) as Int64, stopPriceTicks: field(\.resting.stopPriceTicks),
      clientOrderID: .none)
    quantityLots = try field(\.quantityLots)
    resting.expiry = try field(\.resting.expiry)
    resting.clientOrderID = try field(\.resting.clientOrderID)
    resting.isQueued = flags & 4 != 0
    guard flags & 2 != 0 else { return }
    (resting.protection, resting.isHeld) = try (field(\.resting.protection), field(\.resting.isHeld))
    (resting.isTracking, resting.extremeTicks) = try (field(\.resting.isTracking), field(\.resting.extremeTicks))
    resting.listClientID = try field(\.resting.listClientID)
    try field.require(self != withoutProtection, "protection")
  }
}
