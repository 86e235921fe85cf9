import Primitives

/// The part of the engine's state that holds `NameLists`: cancels that wait for their orders, and the per-account
/// lists.
///
/// In protocol version 5, each list is hashed as a trie of blocks, so any change rehashes only one block and one path.
enum NameListsPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool {
    while !engine.lists.changed.isEmpty {
      guard left > 0 else { return false }
      let (block, member) = engine.lists.changed.removeLast()
      let hash =
        member == noSlot ? nil : engine.hasher.hash(blockFrom: engine.lists.first(inBlockOf: member), engine.lists)
      engine.hasher.trie.update(block.number, hash, &engine.hasher.listRoots[block.list.int])
      left -= SliceUnits.listBlock
    }
    return NameList.allCases.allSatisfy { engine.hasher.refresh(engine.hasher.listRoots[$0.int], &left) }
  }

  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) { root.write(node(&engine)) }

  static func node(_ engine: inout MatchingEngine) -> Hash256 {
    guard engine.hasQuotas else { return engine.tombstonesHash() }
    let lost = engine.lostBeforeSecond
    guard engine.hasBudgets else { return engine.hasher.hash(checksumsOf: engine.lists, lost, isRaw: false) }
    return engine.hasher.hash(engine.lists, lostBeforeSecond: lost)
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    var hasher = BookHasher()
    guard engine.hasQuotas else { return root.write(hasher.hash(tombstonesOf: engine.lists)) }
    let lost = engine.lostBeforeSecond
    guard engine.hasBudgets else { return root.write(hasher.hash(checksumsOf: engine.lists, lost, isRaw: true)) }
    for list in NameList.allCases {
      engine.lists.forEachSlot(in: list) { slot in
        guard engine.lists.beginsBlock(slot) else { return }
        let hash = hasher.hash(blockFrom: slot, engine.lists)
        hasher.trie.update(engine.lists[slot].block.number, hash, &hasher.listRoots[list.int])
      }
    }
    root.write(hasher.hash(engine.lists, lostBeforeSecond: lost))
  }

  // MARK: Self-check

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int { Int(engine.lists.end - 1) }

  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    scrub.expect(
      engine.lists.areCountsSound && engine.$lostBeforeSecond.isSound && engine.hasher.$cachedTombstonesHash.isSound,
      .tombstones,
      "the counts of waiting cancels")
    return scrub.each(stage: 0, 1..<Int(engine.lists.end)) { place in
      let slot = UInt32(place)
      if engine.lists.isSound(slot), isBlockSound(from: slot, &engine) { return nil }
      return BookDamage(.tombstones, of: "a waiting cancel or older id of account \(engine.lists[slot].account)")
    }
  }

  /// True unless a hashed block begins with this record and gives another hash now.
  private static func isBlockSound(from slot: UInt32, _ engine: inout MatchingEngine) -> Bool {
    let block = engine.lists[slot].block
    guard engine.lists.hasBlocks, engine.lists[slot].isListed, engine.lists.beginsBlock(slot),
      !engine.lists.changed.contains(block)
    else { return true }
    let kept = engine.hasher.trie.soundLeaf(block.number, root: engine.hasher.listRoots[block.list.int].node)
    return engine.hasher.hash(blockFrom: slot, engine.lists) == kept
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    for list in engine.savedLists {
      writer.append(numbers: UInt64(truncatingIfNeeded: engine.lists[list].count))
      writer.append(.list(slot: engine.lists[list].oldest, second: 0, number: engine.hasBudgets ? 0 : nil))
    }
    if engine.hasQuotas { writer.append(numbers: engine.lostBeforeSecond) }
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    for list in engine.savedLists { try engine.read(list, &reader) }
    if engine.hasQuotas { engine.lostBeforeSecond = try reader.readVarint("second of a loss", max: engine.second + 1) }
  }

  // MARK: Comparison

  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    image.add(.listCounts) { item in
      let fields: [ItemField] = [.cancels, .ownCancels, .ownIds, .losses]
      for list in NameList.allCases { item.add(fields[list.int], engine.lists[list].count) }
      item.add(.records, engine.lists.count)
      item.add(.awaitedOrders, engine.lists.awaitedDots)
      item.add(.formerDots, engine.lists.dotNames)
      item.add(.lostBeforeSecond, engine.lostBeforeSecond)
    }
    guard image.hasNames else { return }
    for (list, kind) in zip(NameList.allCases, [ItemKind.cancel, .ownCancel, .ownID, .loss]) {
      var index: UInt64 = 0
      engine.lists.forEachSlot(in: list) { slot in
        let record = engine.lists[slot]
        image.add(kind, key: index) { item in
          item.add(.id, record.id)
          item.add(.account, record.account)
          item.add(.order, record.dot)
          item.add(list == .losses ? .lostBeforeSecond : .fingerprint, record.value)
          item.add(.second, record.second)
          item.add(.number, engine.hasBudgets ? record.number : 0)
          item.add(.inWrongList, record.list != list)
        }
        index += 1
      }
    }
  }
}

extension BookHasher {
  fileprivate mutating func hash(blockFrom first: UInt32, _ lists: borrowing NameLists) -> Hash256 {
    input.put(HashTag.listBlock)
    var slot = first
    for _ in 0..<ListBlock.width {
      guard slot != noSlot, slot < lists.end, lists[slot].block == lists[first].block else { break }
      let record = lists[slot]
      input.put(record.number)
      input.put(record.second)
      input.put(record.account)
      input.put(record.value)
      input.put(record.dot)
      input.put(record.id)
      slot = record.next
    }
    return input.hash(with: sha)
  }

  fileprivate mutating func hash(_ lists: borrowing NameLists, lostBeforeSecond: UInt64) -> Hash256 {
    let tops = NameList.allCases.map { top(of: listRoots[$0.int]) }
    input.put(HashTag.lists)
    for list in NameList.allCases {
      input.put(Int64(lists[list].count))
      input.put(trieTop: tops[list.int])
    }
    input.put(lostBeforeSecond)
    return input.hash(with: sha)
  }
}
