import Primitives

/// The part of the engine's state that holds the assets, their supplies, and the balances of all accounts.
///
/// Its Merkle tries are maintained even in protocol version 4, whose hash does not use them. So the upgrade to version
/// 5 takes no time.
enum BalancesPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool {
    while left > 0, let balance = engine.ledger.takeDirty() {
      left -= SliceUnits.balance
      // An asset that was rolled back has only empty balances.
      guard balance.asset < engine.ledger.assets.count else { continue }
      let leaf = engine.hasher.leaf(balance)
      engine.hasher.trie.update(balance.account, leaf, &engine.ledger.assets[Int(balance.asset)].trie)
    }
    return engine.ledger.dirtyCount == 0 && engine.ledger.assets.allSatisfy { engine.hasher.refresh($0.trie, &left) }
  }

  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) {
    if engine.hasLedger { root.write(node(&engine)) }
  }

  static func node(_ engine: inout MatchingEngine) -> Hash256 {
    guard engine.hashesChecksums else { return engine.hasher.hash(engine.ledger.assets) }
    return engine.hasher.hash(engine.ledger.assets, checksum: engine.ledger.checksum)
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    if engine.hasLedger { root.write(recomputedNode(engine)) }
  }

  static func recomputedNode(_ engine: borrowing MatchingEngine) -> Hash256 {
    var hasher = BookHasher()
    var assets = engine.ledger.assets
    if engine.hashesChecksums {
      return hasher.hash(assets, checksum: (1..<engine.ledger.end).reduce(0) { $0 &+ engine.ledger[$1].contentMix })
    }
    for index in assets.indices { assets[index].trie = TrieRoot() }
    for slot in 1..<engine.ledger.end where engine.ledger[slot].asset < assets.count {
      let balance = engine.ledger[slot]
      let leaf = hasher.leaf(balance)
      hasher.trie.update(balance.account, leaf, &assets[Int(balance.asset)].trie)
    }
    return hasher.hash(assets)
  }

  // MARK: Self-check

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int {
    engine.ledger.assets.count + Int(engine.ledger.end - 1)
  }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    let nobody = engine.ledger[noSlot]
    scrub.expect(nobody.isEmpty && nobody.isSound, .balances, "the balance of accounts without money")
    let areAssetsDone = scrub.each(stage: 0, engine.ledger.assets.indices) { index in
      let asset = engine.ledger.assets[index]
      let isSound = asset.$supply.isSound && engine.ledger.place(of: asset.name) == UInt32(index)
      return isSound ? nil : BookDamage(.balances, of: "the name or supply of an asset")
    }
    guard areAssetsDone else { return false }
    return scrub.each(stage: 1, 1..<Int(engine.ledger.end)) { index in
      let later = engine.ledger[min(UInt32(index) + 8, engine.ledger.end - 1)]
      engine.ledger.table.prefetch(engine.ledger.hash(later.account, later.asset))
      let slot = UInt32(index)
      return isSound(slot, engine.ledger) ? nil : BookDamage(.balances).guarded(!engine.ledger[slot].isSound)
    }
  }

  private static func isSound(_ slot: UInt32, _ ledger: borrowing Ledger) -> Bool {
    let balance = ledger[slot]
    guard balance.isSound, ledger.find(balance.account, balance.asset) == slot else { return false }
    guard balance.asset < ledger.assets.count else { return balance.isEmpty }
    return balance.isDirty || balance.mix == balance.contentMix
  }

  // MARK: Snapshot

  /// Each balance is one sum. The orders lock their parts again as they are read.
  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    guard engine.hasMoney else { return }
    writer.append(numbers: UInt64(engine.ledger.assets.count))
    writer.append(.slots(1..<engine.ledger.end))
    for (index, asset) in engine.ledger.assets.enumerated() { writer.append(.asset(index, name: asset.name)) }
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    guard layout.contains(.money) else { return }
    for _ in 0..<(try reader.readCount("assets", max: Limits.assetsMax)) { try readAsset(&reader, &engine.ledger) }
  }

  private static func readAsset(_ reader: inout ByteReader, _ ledger: inout Ledger) throws(CodecError) {
    let name = try Asset(from: &reader)
    guard ledger.place(of: name) == nil else { throw .invalid(field: "asset") }
    let asset = ledger.add(name)
    var (account, supply): (UInt64, UInt128) = (0, 0)
    for index in 0..<(try reader.readVarint("balances")) {
      let step = try reader.readVarint("account", max: .max - account)
      let units = try reader.readQuantity("balance")
      guard step > 0 || index == 0, units > 0, units <= Amount.max.units - supply else {
        throw .invalid(field: "balance")
      }
      (account, supply) = (account + step, supply + units)
      ledger.change(ledger.open(account, asset)) { $0.free = units }
    }
    ledger.assets[Int(asset)].supply = supply
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    image.supplies = engine.ledger.assets.map { ($0.name, Amount(units: $0.supply)) }
    image.add(.noBalance) { $0.add(.units, engine.ledger[noSlot].total) }
    guard image.isWhole else { return }
    image.balances.reserveCapacity(Int(engine.ledger.end))
    for slot in 1..<engine.ledger.end {
      if let balance = engine.soundBalance(slot) { image.balances.append(balance) }
    }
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

  fileprivate mutating func hash(_ assets: ContiguousArray<AssetSlot>) -> Hash256 {
    let tops = assets.map { top(of: $0.trie) }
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
}
