import Primitives

/// An account's money in one asset, in units of 10^-18.
struct BalanceSlot {
  var free: UInt128 = 0
  var locked: UInt128 = 0
  var account: UInt64 = 0
  /// Place in `Ledger.assets`.
  var asset: UInt32 = 0
  /// Changed since the last `bookHash`.
  var isDirty = false

  var isEmpty: Bool { free | locked == 0 }
}

/// An asset that an instrument or a deposit has named.
struct AssetSlot {
  let name: Asset
  /// Deposits less withdrawals.
  var supply: UInt128 = 0
  /// The hashes of its balances, by account.
  var trie = TrieRoot()
}

/// The balances of all accounts, by account and asset.
///
/// A balance keeps its slot for ever, so orders can link to it. An empty one is in no hash or snapshot: it makes no
/// difference whether it has a slot. The balance in `noSlot` stays empty.
///
/// Sums wrap: damaged memory must not stop the process that is to find it. Sound ones stay below `Amount.max`.
struct Ledger: ~Copyable {
  private var slots = Slab<BalanceSlot>(capacity: 2)
  /// Slots from here on have never been used.
  private(set) var end: UInt32 = 1
  /// Open addressing.
  private var cells = Slab<UInt32>(capacity: 4)
  private var mask = 3
  /// Differs from process to process, since a payer could choose accounts that collide. Only time depends on it.
  private let seed = UInt64(truncatingIfNeeded: 0.hashValue)
  private var dirty = SlabList<UInt32>(capacity: 1)

  /// In the order in which they were first named.
  var assets: ContiguousArray<AssetSlot> = []
  /// Looked up, never iterated.
  private var places: [Asset: UInt32] = [:]
  /// The audit that is under way. It sees each balance before that changes.
  var scan: FundsScan?

  @inline(__always) subscript(slot: UInt32) -> BalanceSlot {
    unsafeAddress { UnsafePointer(slots.address(slot)) }
    unsafeMutableAddress { slots.address(slot) }
  }

  // MARK: Assets

  func place(of asset: Asset) -> UInt32? { places[asset] }

  mutating func add(_ asset: Asset) -> UInt32 {
    places[asset] = UInt32(assets.count)
    assets.append(AssetSlot(name: asset))
    return UInt32(assets.count - 1)
  }

  /// - Precondition: all its balances are empty. They pass to the next new asset.
  mutating func removeLastAsset() -> AssetSlot {
    let last = assets.removeLast()
    places[last.name] = nil
    return last
  }

  // MARK: Balances

  /// - Returns: `noSlot` if the account has never held the asset.
  @inline(__always) func find(_ account: UInt64, _ asset: UInt32) -> UInt32 { cells[cell(account, asset)] }

  /// As `find`, but gives the balance a slot if it has none.
  @inline(__always) mutating func open(_ account: UInt64, _ asset: UInt32) -> UInt32 {
    let slot = find(account, asset)
    return slot != noSlot ? slot : insert(account, asset)
  }

  /// The first cell to try. Fibonacci hashing spreads consecutive accounts evenly.
  @inline(__always) func home(_ account: UInt64, _ asset: UInt32) -> Int {
    let bits = ((account ^ seed) &+ UInt64(asset) &* 0xBF58_476D_1CE4_E5B9) &* 0x9E37_79B9_7F4A_7C15
    return Int(truncatingIfNeeded: bits &>> UInt64(truncatingIfNeeded: mask.leadingZeroBitCount))
  }

  @inline(__always) func prefetch(cell: Int) { cells.prefetch(cell) }

  /// - Precondition: `cell` is a `home`.
  @inline(__always) func prefetchBalance(in cell: Int) { slots.prefetch(Int(cells.address(covered: cell).pointee)) }

  /// The cell that has the balance, or would take it.
  @inline(__always) private func cell(_ account: UInt64, _ asset: UInt32) -> Int {
    var cell = home(account, asset)
    while true {
      let slot = cells.address(covered: cell).pointee
      if slot == noSlot { return cell }
      let balance = slots.address(slot)
      if balance.pointee.account == account && balance.pointee.asset == asset { return cell }
      cell = (cell &+ 1) & mask
    }
  }

  @inline(never) private mutating func insert(_ account: UInt64, _ asset: UInt32) -> UInt32 {
    // At most a quarter full: each further cell that an order has to try is a branch that nobody can predict.
    if 4 * Int(end) > mask {
      mask = 2 * mask + 1
      cells = Slab(capacity: mask + 1)
      for slot in 1..<end { cells[cell(slots[slot].account, slots[slot].asset)] = slot }
    }
    slots.reserve(Int(end) + 1)
    slots[end] = BalanceSlot(account: account, asset: asset)
    cells[cell(account, asset)] = end
    end += 1
    return end - 1
  }

  /// Marks a balance for the next hash.
  /// - Returns: its address, which is good until the next `open`.
  @inline(__always) mutating func change(_ slot: UInt32) -> UnsafeMutablePointer<BalanceSlot> {
    if scan != nil { showToScan(slot) }
    let balance = slots.address(slot)
    if !balance.pointee.isDirty { mark(slot) }
    return balance
  }

  @inline(never) private mutating func mark(_ slot: UInt32) {
    slots[slot].isDirty = true
    dirty.append(slot)
  }

  @inline(never) private func showToScan(_ slot: UInt32) { scan?.add(slots[slot], in: slot) }

  /// Moves free money to the locked part, or back if `units` is negated.
  @inline(__always) mutating func lock(_ slot: UInt32, _ units: UInt128) {
    let balance = change(slot)
    balance.pointee.free &-= units
    balance.pointee.locked &+= units
  }

  /// A balance that has changed since it was last taken.
  mutating func takeDirty() -> BalanceSlot? {
    guard dirty.count > 0 else { return nil }
    let slot = dirty.removeLast()
    slots[slot].isDirty = false
    return slots[slot]
  }

  /// For each asset, the slots of the balances that are not empty, by account.
  /// - Complexity: O(n log n) for n balances.
  var sortedSlots: [[UInt32]] {
    var lists = [[(account: UInt64, slot: UInt32)]](repeating: [], count: assets.count)
    for slot in 1..<end where !slots[slot].isEmpty && slots[slot].asset < lists.count {
      lists[Int(slots[slot].asset)].append((slots[slot].account, slot))
    }
    return lists.map { $0.sorted { $0.account < $1.account }.map(\.slot) }
  }

  func balance(_ slot: UInt32) -> Balance {
    Balance(
      account: AccountID(slots[slot].account), asset: assets[Int(slots[slot].asset)].name,
      free: Amount(units: slots[slot].free), locked: Amount(units: slots[slot].locked))
  }
}
