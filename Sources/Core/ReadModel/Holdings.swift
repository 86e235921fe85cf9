import OrderBook
import Primitives

/// An account's totals bought and sold in an unfunded instrument. Values are price × quantity, in ticks × lots.
package struct Holding: Equatable, Sendable {
  package let instrument: Dot
  package var boughtLots: UInt128 = 0
  package var boughtValue: UInt128 = 0
  package var soldLots: UInt128 = 0
  package var soldValue: UInt128 = 0
}

/// The holdings of all accounts, indexed by account slot and instrument slot.
struct Holdings: ~Copyable {
  private(set) var all = SelfRepairingRows<Holding>()
  private var index = SlotIndex()
  /// An account's holdings form a list. By account, its newest one; by holding, the one before.
  private var newest = Rows<UInt32>()
  private var older = Rows<UInt32>()

  /// The oldest first.
  func of(_ owner: Int) -> [Holding] {
    var found: [Holding] = []
    var slot = owner < newest.count ? newest[owner] : noSlot
    while slot != noSlot {
      found.append(all[Int(slot)])
      slot = older[Int(slot)]
    }
    return found.reversed()
  }

  @inline(__always) mutating func add(_ fill: StoredFill, _ side: Side, owner: Int, market: Int) {
    let known = index.slot(of: Self.key(owner, market))
    let slot = known ?? put(Holding(instrument: fill.instrument), owner: owner, market: market)
    switch side {
    case .buy:
      all[slot].boughtLots += UInt128(fill.quantityLots.magnitude)
      all[slot].boughtValue += fill.value
    case .sell:
      all[slot].soldLots += UInt128(fill.quantityLots.magnitude)
      all[slot].soldValue += fill.value
    }
  }

  /// - Precondition: the account has no holding of the instrument.
  @discardableResult mutating func put(_ holding: Holding, owner: Int, market: Int) -> Int {
    while newest.count <= owner { newest.append(noSlot) }
    let slot = all.append(holding)
    older.append(exchange(&newest[owner], with: UInt32(slot)))
    index.set(Self.key(owner, market), to: slot)
    return slot
  }

  mutating func seal() { all.seal() }

  /// As in `Rows`.
  mutating func continueCopy(bytes: inout Int) -> Bool {
    all.continueCopy(bytes: &bytes) && newest.continueCopy(bytes: &bytes) && older.continueCopy(bytes: &bytes)
  }

  /// The copy has no index.
  mutating func takeCopy() -> Holdings {
    var copy = Holdings()
    copy.all = all.takeCopy()
    copy.newest = newest.takeCopy()
    copy.older = older.takeCopy()
    return copy
  }

  @inline(__always) private static func key(_ owner: Int, _ market: Int) -> UInt64 {
    UInt64(owner) &<< 32 | UInt64(market)
  }
}
