import Primitives

/// The part of the engine's state that holds the accounts' terms, their cache (`AccountControls`), and each account's
/// quota usage.
enum TermsPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool {
    engine.hasher.refresh(engine.hasher.termsRoot, &left)
  }

  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) {
    if let adoption = engine.adoption { root.write(engine.hasher.termsHash(adoption)) }
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    guard let adoption = engine.adoption else { return }
    var hasher = BookHasher()
    for account in engine.accountTable.changed { hasher.set(engine.accountTable[account], of: account) }
    root.write(hasher.termsHash(adoption))
  }

  // MARK: Self-check

  private static var unitsPerAccount: Int { 4 }

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int {
    unitsPerAccount * engine.accountTable.changed.count + engine.accountTable.users
  }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(
      engine.controls[noSlot] == AccountControls.Row() && engine.controls.count == engine.accountTable.changed.count,
      .terms, "the default terms")
    let areTermsDone = scrub.each(stage: 0, engine.accountTable.changed.indices, units: unitsPerAccount) { index in
      isSound(index, &engine) ? nil : BookDamage(.terms, of: "terms of account \(engine.accountTable.changed[index])")
    }
    guard areTermsDone else { return false }
    let shards = engine.accountTable.used.shardNumbers
    return scrub.each(stage: 1, shards, units: engine.accountTable.users / max(1, shards.count)) { shard in
      let damaged = engine.accountTable.used.pairs(inShard: shard).lazy.filter {
        !$0.value.isSound || $0.key != $0.value.raw.account
      }
      return damaged.map(\.key).min().map { BookDamage(.terms, of: "usage of account \($0)") }
    }
  }

  private static func isSound(_ index: Int, _ engine: inout MatchingEngine) -> Bool {
    let (account, row) = (engine.accountTable.changed[index], UInt32(index + 1))
    guard let terms = engine.accountTable[account], engine.controls.find(account.value) == row else { return false }
    var expected = engine.controls[row]
    expected.follow(terms)
    if engine.accounts.isKept { expected.openOrders = Int32(clamping: engine.accounts.count(of: account.value)) }
    let kept = engine.hasher.trie.soundLeaf(account.value, root: engine.hasher.termsRoot.node)
    return engine.hasher.leaf(terms, of: account) == kept && engine.controls[row] == expected
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    guard engine.hasQuotas else { return }
    writer.append(numbers: UInt64(engine.accountTable.changed.count))
    writer.append(.terms(engine.accountTable.changed[...], engine.accountTable.terms))
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    guard layout.contains(.shares) else { return }
    for _ in 0..<(try reader.readCount("accounts with terms", max: Limits.accountsWithTermsMax)) {
      let account: AccountID = try reader.readField()
      guard engine.accountTable[account] == nil else { throw .invalid(field: "account with terms") }
      engine.set(try AccountTerms(from: &reader), of: account)
    }
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    image.add(.defaultTerms) { $0.add(engine.controls[noSlot]) }
    guard image.isWhole else { return }
    image.accounts = engine.allAccountTerms
    for (index, account) in engine.accountTable.changed.enumerated() {
      image.add(.terms, key: account.value) { $0.add(engine.controls[UInt32(index + 1)]) }
    }
    for shard in engine.accountTable.used.shardNumbers {
      for (account, used) in engine.accountTable.used.pairs(inShard: shard) {
        image.add(.usage, key: account.value) { item in
          item.add(.account, used.raw.account.value)
          item.add(.unbackedOrders, used.raw.unbackedOrders)
          item.add(.payments, used.raw.payments)
          item.add(.refusedPayments, used.raw.refusedPayments)
        }
      }
    }
  }
}

extension ItemList {
  fileprivate mutating func add(_ row: AccountControls.Row) {
    add(.account, row.account)
    add(.frozen, row.isFrozen)
    add(.makerFee, row.makerFee)
    add(.takerFee, row.takerFee)
    add(.openOrders, row.openOrders)
    add(.openOrdersMax, row.openOrdersMax)
  }
}

extension BookHasher {
  mutating func set(_ terms: AccountTerms?, of account: AccountID) {
    let hash = terms.map { leaf($0, of: account) }
    trie.update(account.value, hash, &termsRoot)
  }

  fileprivate mutating func leaf(_ terms: AccountTerms, of account: AccountID) -> Hash256 {
    input.put(HashTag.accountTerms)
    input.put(account.value)
    input.put(record: terms)
    return input.hash(with: sha)
  }

  fileprivate mutating func termsHash(_ adoption: Adoption) -> Hash256 {
    let top = top(of: termsRoot)
    input.put(HashTag.terms)
    input.put(adoption.stamp.value)
    input.put(Int64(adoption.transfers))
    input.put(termsRoot.levels)
    input.put(top)
    return input.hash(with: sha)
  }
}
