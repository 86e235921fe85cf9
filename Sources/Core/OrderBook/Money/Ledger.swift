/// An account's balance in one asset, in units of 10^-18.
struct BalanceSlot {
  var free: UInt128 = 0
  var locked: UInt128 = 0
  var account: UInt64 = 0
  /// Place in `Ledger.assets`.
  var asset: UInt32 = 0
  /// Place in the ledger's `FormerValues`.
  var formerPlace: UInt32 = 0
  /// `contentMix` when it was last hashed.
  var mix: UInt64 = 0
  /// Changed since then.
  var isDirty = false
  /// Follows each change by its difference, so damage stays visible however busy the balance is.
  var parity: UInt32 = 0

  var total: UInt128 { free &+ locked }
  var isEmpty: Bool { free | locked == 0 }

  @inline(__always) var isSound: Bool { parity == contentParity }

  @inline(__always) var contentParity: UInt32 {
    let word = UInt64(truncatingIfNeeded: free ^ locked) ^ UInt64(truncatingIfNeeded: (free ^ locked) &>> 64) ^ account
    return UInt32(truncatingIfNeeded: word ^ word &>> 32) ^ asset
  }

  /// Used by the self-check, and part of the book hash in protocol version 4.
  var contentMix: UInt64 {
    guard !isEmpty else { return 0 }
    var print = Fingerprint()
    print.combine(UInt64(asset))
    print.combine(account)
    print.combine(UInt64(truncatingIfNeeded: free))
    print.combine(UInt64(truncatingIfNeeded: free &>> 64))
    print.combine(UInt64(truncatingIfNeeded: locked))
    print.combine(UInt64(truncatingIfNeeded: locked &>> 64))
    return print.bits
  }
}

/// The ledger's record of an asset that an instrument or a deposit has referred to.
struct AssetSlot {
  var name: Asset
  /// Deposits less withdrawals.
  @Checked var supply: UInt128 = 0
  /// The hashes of its balances, by account.
  var trie = TrieRoot()
}

/// The balances of all accounts, by account and asset.
///
/// A balance keeps its slot for ever, so orders can link to it. Hashes and snapshots omit empty balances, so it makes
/// no difference whether an empty balance has a slot. The balance at `noSlot` always stays empty.
///
/// A balance is checked wherever it decides or is reported. A change needs no check, since it keeps damage visible. Its
/// arithmetic wraps on overflow, so that damage does not crash the process. Valid sums stay below `Amount.max`.
struct Ledger: ~Copyable {
  private var slots = Slab<BalanceSlot>(capacity: 2)
  /// Slots from here on have never been used.
  private(set) var end: UInt32 = 1
  /// About a quarter full: each further cell that an order has to try is a branch that nobody can predict.
  private(set) var table = NameTable(eighthsMax: 2)
  /// Differs from process to process, since a payer could choose accounts that collide. Only time depends on it.
  private let seed = UInt64(truncatingIfNeeded: 0.hashValue)
  private var dirty = SlabList<UInt32>(capacity: 1)
  /// The sum of all balances' `mix`.
  private(set) var checksum: UInt64 = 0
  private var formerTotals = FormerValues<UInt128>()

  /// In the order in which they were first named.
  var assets: ContiguousArray<AssetSlot> = []
  /// Looked up, never iterated.
  private var places: [Asset: UInt32] = [:]
  /// The audit in progress. It sees each balance before the balance changes.
  var scan: FundsScan?
  private let latch: DamageLatch

  init(latch: DamageLatch) { self.latch = latch }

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

  /// - Returns: false if the balance is damaged. The latch is then set.
  @inline(__always) @discardableResult func check(_ slot: UInt32) -> Bool {
    if slots[slot].isSound { return true }
    latch.noteBalance()
    return false
  }

  /// The free units of a balance; none if it fails its check.
  @inline(__always) func free(_ slot: UInt32) -> UInt128 { check(slot) ? slots[slot].free : 0 }

  /// - Returns: `noSlot` if the account has never held the asset.
  @inline(__always) func find(_ account: UInt64, _ asset: UInt32) -> UInt32 {
    let place = table.place(of: hash(account, asset)) { slot in
      if slots[slot].account == account && slots[slot].asset == asset { return true }
      // It has the same hash, so it may be the wanted balance with a damaged account or asset.
      check(slot)
      return false
    }
    return table[place].record
  }

  /// As `find`, but gives the balance a slot if it has none.
  @inline(__always) mutating func open(_ account: UInt64, _ asset: UInt32) -> UInt32 {
    let slot = find(account, asset)
    return slot != noSlot ? slot : insert(account, asset)
  }

  /// Fibonacci hashing spreads consecutive accounts evenly.
  @inline(__always) func hash(_ account: UInt64, _ asset: UInt32) -> UInt32 {
    let bits = ((account ^ seed) &+ UInt64(asset) &* 0xBF58_476D_1CE4_E5B9) &* 0x9E37_79B9_7F4A_7C15
    return UInt32(truncatingIfNeeded: bits &>> 32)
  }

  @inline(__always) func prefetchBalance(_ hash: UInt32) { slots.prefetch(Int(table.likelyRecord(hash))) }

  @inline(never) private mutating func insert(_ account: UInt64, _ asset: UInt32) -> UInt32 {
    slots.reserve(Int(end) + 1)
    slots[end] = BalanceSlot(account: account, asset: asset)
    slots[end].parity = slots[end].contentParity
    table.add(end, hash: hash(account, asset))
    end += 1
    return end - 1
  }

  /// Changes a balance, and marks it for the next hash.
  @inline(__always) mutating func change(_ slot: UInt32, _ body: (inout BalanceSlot) -> Void) {
    if scan != nil { showToScan(slot) }
    let balance = slots.address(slot)
    if !balance.pointee.isDirty { mark(slot) }
    let before = balance.pointee.contentParity
    body(&balance.pointee)
    balance.pointee.parity ^= before ^ balance.pointee.contentParity
  }

  @inline(never) private mutating func mark(_ slot: UInt32) {
    formerTotals.keep(slots[slot].total, of: slot, at: &slots[slot].formerPlace)
    slots[slot].isDirty = true
    dirty.append(slot)
  }

  @inline(never) private func showToScan(_ slot: UInt32) { scan?.add(slots[slot], in: slot) }

  /// Moves free money to the locked part, or back if `units` is negated.
  @inline(__always) mutating func lock(_ slot: UInt32, _ units: UInt128) {
    change(slot) { ($0.free, $0.locked) = ($0.free &- units, $0.locked &+ units) }
  }

  var dirtyCount: Int { dirty.count }

  /// A balance that has changed since it was last taken. The checksum now includes the change.
  mutating func takeDirty() -> BalanceSlot? {
    guard dirty.count > 0 else { return nil }
    let slot = dirty.removeLast()
    let mix = slots[slot].contentMix
    checksum &+= mix &- slots[slot].mix
    slots[slot].mix = mix
    slots[slot].isDirty = false
    return slots[slot]
  }

  /// Keeps the current totals readable until `thaw`.
  /// - Precondition: no balance is dirty.
  mutating func freeze() { formerTotals.reset(keeping: true) }
  mutating func thaw() { formerTotals.reset(keeping: false) }

  @inline(__always) func frozenTotal(_ slot: UInt32) -> UInt128 {
    formerTotals.value(of: slot, at: slots[slot].formerPlace) ?? slots[slot].total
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
