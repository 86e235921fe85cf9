import OrderBook
import Primitives

/// An account's totals bought and sold in an unfunded instrument. Values are price × quantity, in ticks × lots.
package struct Holding: Hashable, Sendable {
  package let instrument: Dot
  package var boughtLots: UInt128 = 0
  package var boughtValue: UInt128 = 0
  package var soldLots: UInt128 = 0
  package var soldValue: UInt128 = 0
}

/// The holdings of all accounts, by the slots of account and instrument.
struct Holdings: Sendable {
  private var all: ContiguousArray<Holding> = []
  private var index = SlotIndex()
  /// By account, the slots of its holdings.
  private var byOwner: ContiguousArray<[UInt32]> = []

  func of(_ owner: Int) -> [Holding] { owner < byOwner.count ? byOwner[owner].map { all[Int($0)] } : [] }

  @inline(__always) mutating func add(_ fill: StoredFill, _ side: Side, owner: Int, market: Int) {
    let slot = index[Self.key(owner, market)] ?? put(Holding(instrument: fill.instrument), owner: owner, market: market)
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
    while byOwner.count <= owner { byOwner.append([]) }
    byOwner[owner].append(UInt32(all.count))
    index.set(Self.key(owner, market), to: all.count)
    all.append(holding)
    return all.count - 1
  }

  @inline(__always) private static func key(_ owner: Int, _ market: Int) -> UInt64 {
    UInt64(owner) &<< 32 | UInt64(market)
  }
}
