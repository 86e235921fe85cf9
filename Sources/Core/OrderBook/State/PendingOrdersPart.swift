import Primitives

/// The part of the engine's state that holds each `PendingEntry`.
enum PendingOrdersPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool { true }
  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) { recomputeHash(engine, to: &root) }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    if !engine.pendingEntries.isEmpty { root.write([HashTag.pendingEntries] + engine.pendingEntryBytes) }
  }

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int { engine.pendingEntries.count }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(engine.$pendingEntries.isSound, .orders, "an order that awaits its list")
    return true
  }

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    if engine.hasProtection { writer.append(.bytes(engine.pendingEntryBytes)) }
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    if layout.contains(.protection) { try engine.readPendingEntries(&reader) }
  }

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    for (index, part) in engine.pendingEntries.enumerated() {
      image.add(.pendingOrder, key: UInt64(index)) { item in
        item.add(.order, part.dot)
        item.add(.stamp, part.stamp.value)
        item.add(.cancelled, part.isCancelled)
        if case .replace(let replacement) = part.command { return list(replacement, in: &item) }
        guard let order = part.order else { return }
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

  private static func list(_ replacement: Replacement, in item: inout ItemList) {
    item.add(.account, replacement.cancel.account.value)
    item.add(.sinceStamp, replacement.cancel.targetStamp.value)
    item.add(.formerDots, replacement.firstDot)
    switch replacement.cancel.target {
    case .dot(let dot): item.add(.cancels, dot)
    case .client(let id): item.add(.id, id)
    }
  }
}
