import Primitives

/// The hashes of the ledger's three parts.
public struct LedgerHashes: Hashable, Sendable, ByteRecord {
  public var balances: Hash256
  public var transfers: Hash256
  public var deadlines: Hash256

  public init(balances: Hash256, transfers: Hash256, deadlines: Hash256) {
    (self.balances, self.transfers, self.deadlines) = (balances, transfers, deadlines)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(balances: field(\.balances), transfers: field(\.transfers), deadlines: field(\.deadlines))
  }
}

/// The ledger's part of the book hash, and its scrub.
extension MatchingEngine {
  /// Without a ledger, hash and snapshot are those of version 0.1.0.
  var hasLedger: Bool { !ledger.assets.isEmpty || transfers.count > 0 || deadlines.count > 0 }

  /// - Returns: nil if there is no asset, transfer or cancel-after.
  /// - Complexity: O(assets + cancel-afters + changed balances); before rules 4, O(log n) hashes for each balance.
  public mutating func ledgerHashes() -> LedgerHashes? {
    refreshBalances()
    guard hasLedger else { return nil }
    return LedgerHashes(
      balances: hasShares ? hasher.hash(ledger.assets, checksum: ledger.checksum) : hasher.hash(ledger.assets),
      transfers: transfers.hash(hasher.sha), deadlines: hasher.hash(deadlines.all))
  }

  mutating func refreshBalances() {
    while let balance = ledger.takeDirty() {
      // An asset that was rolled back has only empty balances.
      guard hasher.keepsBalanceTries, balance.asset < ledger.assets.count else { continue }
      let leaf = hasher.leaf(balance)
      hasher.trie.update(balance.account, leaf, &ledger.assets[Int(balance.asset)].trie)
    }
  }

  /// As `ledgerHashes`, from every balance and transfer, with nothing cached.
  public func recomputedLedgerHashes() -> LedgerHashes? {
    guard hasLedger else { return nil }
    var hasher = BookHasher()
    return LedgerHashes(
      balances: recomputedBalancesHash(&hasher), transfers: transfers.recomputedHash(hasher.sha),
      deadlines: hasher.hash(deadlines.all))
  }

  private func recomputedBalancesHash(_ hasher: inout BookHasher) -> Hash256 {
    var assets = ledger.assets
    if hasShares { return hasher.hash(assets, checksum: (1..<ledger.end).reduce(0) { $0 &+ ledger[$1].contentMix }) }
    for place in assets.indices { assets[place].trie = TrieRoot() }
    for slot in 1..<ledger.end where ledger[slot].asset < assets.count {
      let leaf = hasher.leaf(ledger[slot])
      hasher.trie.update(ledger[slot].account, leaf, &assets[Int(ledger[slot].asset)].trie)
    }
    return hasher.hash(assets)
  }

  /// Compares balances with their kept hashes. One that has changed since is left for the next pass.
  mutating func scrubBalances(_ cursor: inout ScrubCursor, _ left: inout Int, _ damages: inout [BookDamage]) {
    cursor.place = max(cursor.place, 1)
    while left > 0, cursor.place < Int(ledger.end), damages.count < Self.damagesMax {
      let slot = UInt32(cursor.place)
      let later = ledger[min(slot + 8, ledger.end - 1)]
      ledger.table.prefetch(ledger.hash(later.account, later.asset))
      if !isBalanceSound(slot) { damages.append(BookDamage(.balances)) }
      cursor.place += 1
      left -= 1
    }
    if cursor.place >= Int(ledger.end) { cursor.enter(.transfers) }
  }

  private mutating func isBalanceSound(_ slot: UInt32) -> Bool {
    let balance = ledger[slot]
    guard ledger.find(balance.account, balance.asset) == slot else { return false }
    guard balance.asset < ledger.assets.count else { return balance.isEmpty }
    guard balance.isDirty || balance.mix == balance.contentMix else { return false }
    guard hasher.keepsBalanceTries else { return true }
    let kept = hasher.trie.soundLeaf(balance.account, root: ledger.assets[Int(balance.asset)].trie.node)
    return balance.isDirty || hasher.leaf(balance) == kept
  }

  mutating func scrubTransfers(_ cursor: inout ScrubCursor, _ left: inout Int, _ damages: inout [BookDamage]) {
    while left > 0, cursor.place < transfers.hashedBlocks, damages.count < Self.damagesMax {
      if !transfers.isSound(block: cursor.place, hasher.sha) { damages.append(BookDamage(.transfers)) }
      cursor.place += 1
      left -= HashTag.blockMax * Self.scrubUnitsPerTransfer
    }
    if cursor.place >= transfers.hashedBlocks { cursor.enter(.tombstones) }
  }
}

extension BookHasher {
  /// Nil for an empty balance.
  fileprivate mutating func leaf(_ balance: BalanceSlot) -> Hash256? {
    guard !balance.isEmpty else { return nil }
    input.put(HashTag.balance)
    input.put(balance.account)
    input.put(balance.free)
    input.put(balance.locked)
    return input.hash(with: sha)
  }

  /// Under rules 4. A tree over a million accounts would cost more for each order than matching does.
  fileprivate mutating func hash(_ assets: ContiguousArray<AssetSlot>, checksum: UInt64) -> Hash256 {
    input.put(HashTag.balanceSum)
    input.put(UInt32(assets.count))
    for asset in assets {
      input.put(asset.name)
      input.put(asset.supply)
    }
    input.put(checksum)
    return input.hash(with: sha)
  }

  fileprivate mutating func hash(_ assets: ContiguousArray<AssetSlot>) -> Hash256 {
    let tops = assets.map { trie.hash(root: $0.trie.node, &input, sha) }
    input.put(HashTag.balances)
    input.put(UInt32(assets.count))
    for (asset, top) in zip(assets, tops) {
      input.put(asset.name)
      input.put(asset.supply)
      input.put(asset.trie.levels)
      input.put(top)
    }
    return input.hash(with: sha)
  }

  fileprivate mutating func hash(_ deadlines: [Deadline]) -> Hash256 {
    input.put(HashTag.deadlines)
    input.put(UInt32(deadlines.count))
    for deadline in deadlines {
      input.put(deadline.account.value)
      input.put(deadline.stamp.value)
      input.put(deadline.entry)
    }
    return input.hash(with: sha)
  }
}
