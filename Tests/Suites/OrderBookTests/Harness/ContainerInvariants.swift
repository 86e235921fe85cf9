import Primitives

@testable import OrderBook

extension ClientIDIndex {
  /// Table, ring and counts agree.
  /// - Parameter references: per record, how many order slots name it.
  /// - Complexity: O(records).
  func check(references: (UInt32) -> UInt32) throws(BrokenInvariant) {
    var (found, newest, named) = (0, 0, 0)
    for record in 1..<recordsEnd where !self[record].id.isNone {
      let value = self[record]
      let shown = find(value.account, value.id).record
      if shown == record { newest += 1 }
      try ensure(shown != noSlot, "a client order id is not found")
      try ensure(self[shown].ordinal >= value.ordinal, "an older record hides a newer one")
      try ensure(value.references == references(record), "a client order id is not counted right")
      let keeper = value.head == noSlot ? record : value.head
      try ensure(value.isInWindow || self[keeper].references > 0, "a forgotten client order id was kept")
      try check(namesOf: record)
      if value.id.namesDot { named += 1 }
      if value.isInWindow { try ensure(self.record(at: value.ordinal) == record, "the ring names another record") }
      found += 1
    }
    let cells = (0...table.mask).count { table[$0].record != noSlot }
    try ensure(found == count && newest == cells && cells == table.count, "client order ids are lost")
    try ensure(named == dotNames, "dots that are names are not counted right")
    try ensure(unchangedBelow <= total, "the hash is ahead of the client order ids")
    var last: UInt64 = 0
    for ordinal in first..<total {
      try ensure(self[record(at: ordinal)].second >= last, "client order ids are out of order")
      last = self[record(at: ordinal)].second
    }
  }

  /// Each account's count is that of its records that have room.
  func checkOwners() throws(BrokenInvariant) {
    try ensure(counted == max(first, limit.oldest(of: total)), "other names are counted than have room")
    var counts: [UInt64: Int] = [:]
    for ordinal in counted..<total { counts[self[record(at: ordinal)].account, default: 0] += 1 }
    try ensure(counts.count == owners.count, "an account without names has a row")
    for (account, names) in counts { try ensure(count(of: account) == names, "an account's names are miscounted") }
  }

  /// The names that hang on this one are the same order's, newest first.
  private func check(namesOf head: UInt32) throws(BrokenInvariant) {
    if self[head].head != noSlot { return }
    var newer: UInt64 = .max
    var record = self[head].nextName
    while record != noSlot {
      let value = self[record]
      try ensure(value.head == head && value.references == 0, "a name hangs on another order's")
      try ensure(value.id.namesDot && value.account == self[head].account, "a further name is no dot")
      try ensure(value.dot == self[head].dot, "a name leads to another order")
      try ensure(value.ordinal < newer && value.ordinal > self[head].ordinal, "names are out of order")
      newer = value.ordinal
      record = value.nextName
    }
  }
}

extension NameLists {
  /// List, chains, shares and counts agree.
  /// - Complexity: O(records).
  func check(_ list: NameList) throws(BrokenInvariant) {
    var (found, previous, slot) = (0, noSlot, self[list].oldest)
    var shares: [UInt64: [UInt32]] = [:]
    while slot != noSlot {
      let value = self[slot]
      try ensure(value.isListed && value.list == list && isSound(slot), "a listed record is unsound")
      try ensure(value.previous == previous && value.second >= self[previous].second, "a list is out of order")
      try ensure(value.older == shares[value.account]?.last ?? noSlot, "a share is out of order")
      if list.holdsTombstones {
        let same = value.id.isNone ? tombstone(value.dot, account: value.account) : tombstone(value.account, value.id)
        try ensure(same == slot, "a tombstone is not found by its name")
      }
      if list == .ownNames { try ensure(name(value.account, value.id) != noSlot, "an own name is not found") }
      shares[value.account, default: []].append(slot)
      (found, previous, slot) = (found + 1, slot, value.next)
    }
    try ensure(found == self[list].count && previous == self[list].newest, "listed records are lost")
    for (account, slots) in shares {
      let row = share(of: account, in: list)
      try ensure(Int(row.count) == slots.count, "a share is miscounted")
      try ensure(row.oldest == slots.first && row.newest == slots.last, "a share has other ends")
    }
  }
}

extension ExpiryQueue {
  /// Every order is before its children and knows its place.
  func check(_ orders: borrowing OrderStore) throws(BrokenInvariant) {
    for index in 0..<items.count {
      let item = items[index]
      let order = orders[item.slot]
      try ensure(order.terms == item.terms, "the queue of expiries names another order")
      try ensure(orders.terms[item.terms].expiryIndex == UInt32(index) + 1, "an order's expiry is misplaced")
      try ensure(orders.terms[item.terms].expiry == item.expiry, "an order's expiry is another")
      try ensure(index == 0 || !item.isBefore(items[(index - 1) / 2]), "expiries are out of order")
    }
    try ensure(next == (items.count == 0 ? .max : items[0].expiry), "the next expiry is wrong")
  }
}

extension PriceLadder {
  /// What is above a word of bits says whether it is zero.
  /// - Complexity: O(words).
  func checkBits(of row: UInt32, _ side: Side) throws(BrokenInvariant) {
    let place = rows.address(row)
    if place.pointee.reach == 0 { return }
    let first = Self.bitWord(place, side)
    let top = Self.address(place, side).pointee.top
    for tier in 0..<Self.tierWords {
      let above = bits[first + tier]
      try ensure((above != 0) == (top >> UInt64(tier) & 1 != 0), "the highest tier of bits is wrong")
      let words = UnsafeBufferPointer(start: bits.address(first + Self.tierWords + tier * 64), count: 64)
      // Nearly all tiers are empty, and this is much faster than the loop.
      if words.reduce(above, |) == 0 { continue }
      for word in 0..<64 {
        let isSet = words[word] != 0
        try ensure(isSet == (above >> UInt64(word) & 1 != 0), "the second tier of bits is wrong")
      }
    }
  }
}

extension LevelPages {
  /// Pages that wait to be given back.
  var idleCount: Int { idle.count - idleStart }

  /// Pages that hold, or refer to, something.
  var inUse: Int { Int(used) - 1 - free.count }

  /// Each page counts its marked levels, and nothing else.
  /// - Complexity: O(pages).
  func check() throws(BrokenInvariant) {
    for page in 1..<used { try ensure(isCounted(page), "a page is not counted right") }
  }
}

extension AccountIndex {
  /// Is the slot among those of the account?
  func has(_ slot: UInt32, _ account: UInt64) -> Bool {
    let link = links[slot]
    return groups[link.group].account == account
      && (link.previous == noSlot ? groups[link.group].first : links[link.previous].next) == slot
  }
}

extension DotIndex {
  /// Dots that have a slot, counted.
  /// - Complexity: O(nodes).
  var entries: Int {
    func count(_ node: UInt32, _ above: UInt32) -> Int {
      if node == noSlot { return 0 }
      if above == 0 { return Int(children[node]) }
      return (0..<Self.fanout).reduce(0) { $0 + count(cells[Int(node) * Self.fanout + $1], above - 1) }
    }
    return (0..<rows.capacity).reduce(0) {
      $0 + count(rows[$1].root, rows[$1].above) - (rows[$1].leaf == noSlot ? 0 : 1)
    }
  }
}
