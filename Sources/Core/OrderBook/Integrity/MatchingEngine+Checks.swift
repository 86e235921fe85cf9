import Primitives

/// The checks that precede each use of an order or of a level's totals. Prices and balances check themselves, in
/// `LevelPages`, `PriceLadder` and `Ledger`.
///
/// Code that reaches an order through a link or an index MUST check it before it reads or changes it.
/// - Source: `docs/internals/protocol.md#corruption`.
extension MatchingEngine {
  /// Whether an entry or a query has met damaged memory. If so, the caller MUST discard the events of that entry or the
  /// result of that query, and MUST NOT apply another entry.
  public var isDamaged: Bool { latch.isSet }

  /// The first damage that was met.
  package var damage: BookDamage? { latch.damage }

  /// Whether an order, its terms and its level's price have their parities. If not, the engine `isDamaged`.
  @inline(__always) @discardableResult func check(order slot: UInt32) -> Bool {
    isSoundWithoutTerms(orders.address(slot)) || checkWithTerms(slot)
  }

  /// The whole check of most orders. It sets no latch.
  @inline(__always) func isSoundWithoutTerms(_ order: UnsafeMutablePointer<OrderSlot>) -> Bool {
    order.pointee.terms == noSlot && order.pointee.isSound
      && ladder.pages.header(of: order.pointee.level).pointee.isSound
  }

  @inline(never) private func checkWithTerms(_ slot: UInt32) -> Bool {
    let order = orders[slot]
    guard let kind = orders.damage(of: slot) else {
      return read(order.isWaiting) { $0.checkPrice(of: order.level) }
    }
    let hasLevel = order.level / LevelPages.width < read(order.isWaiting) { $0.end }
    latch.note(
      hasLevel ? damage(kind, order.level, order.isWaiting, [order.dot]) : BookDamage(kind, orders: [order.dot]))
    return false
  }

  /// The slot of an open order; none if the order is not open, or fails its check.
  @inline(__always) func checkedSlot(of dot: Dot) -> UInt32 {
    let slot = index.slot(of: dot)
    return slot != noSlot && check(order: slot) ? slot : noSlot
  }

  /// A level; an empty one if its totals fail their check.
  func checkedLevel(_ level: UInt32, ofStops: Bool = false) -> Level {
    if read(ofStops, { $0.areTotalsSound(level) }) { return read(ofStops) { $0[level] } }
    latch.note(damage(.sum, level, ofStops))
    return Level()
  }
}
