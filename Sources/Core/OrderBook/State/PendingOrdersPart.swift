import Primitives

/// The part of the engine's state that holds the orders of order lists whose `ListEntry` has not been applied yet.
enum PendingOrdersPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool { true }
  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) { recomputeHash(engine, to: &root) }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    if !engine.listParts.isEmpty { root.write([HashTag.listParts] + engine.listPartBytes) }
  }

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int { engine.listParts.count }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(engine.$listParts.isSound, .orders, "an order that awaits its list")
    return true
  }

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    if engine.hasProtection { writer.append(.bytes(engine.listPartBytes)) }
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    if layout.contains(.protection) { try engine.readListParts(&reader) }
  }

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    for (place, part) in engine.listParts.enumerated() {
      image.add(.pendingOrder, key: UInt64(place)) { item in
        let order = part.order
        item.add(.order, part.dot)
        item.add(.stamp, part.stamp.value)
        item.add(.cancelled, part.isCancelled)
        item.add(.instrument, order.instrument)
        item.add(.account, order.account.value)
        item.add(.id, order.clientOrderID)
        item.add(.clientTime, order.clientTimeMilliseconds)
        item.add(.formerDots, order.firstDot)
        item.add(.priceTicks, order.priceTicks)
        item.add(.stopTicks, order.stopPriceTicks)
        item.add(.openLots, order.quantityLots)
        item.add(.fingerprint, order.fingerprint)
      }
    }
  }
}
