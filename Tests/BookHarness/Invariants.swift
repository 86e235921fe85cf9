import Primitives

@testable import OrderBook

/// Two structures disagree, and how.
struct BrokenInvariant: Error {
  let text: StaticString
}

/// - Throws: `BrokenInvariant` unless `holds`.
@inline(__always) func ensure(_ holds: Bool, _ text: StaticString) throws(BrokenInvariant) {
  if !holds { throw BrokenInvariant(text: text) }
}

extension MatchingEngine {
  /// Whether any structure disagrees with another, and how: links, counts, totals, indices, best prices.
  /// - Complexity: O(book), with a small constant.
  var brokenInvariant: StaticString? {
    do throws(BrokenInvariant) {
      try checkBooks()
      return nil
    } catch {
      return error.text
    }
  }

  private func checkBooks() throws(BrokenInvariant) {
    if let rule = brokenRule { throw BrokenInvariant(text: rule) }
    var seen = Seen()
    for book in 0..<books.count {
      try ensure(books.search(books[book].dot) == book, "a book is not found by its dot")
      let isFound = books.find(books[book].instrument.symbol) == book
      try ensure(isFound == (books[book].status != .delisted), "a book is not found by its symbol, unless delisted")
      for side in Side.allCases {
        seen.resting += try checkSide(ladder, book, side, waits: false, &seen)
        seen.waiting += try checkSide(stops, Self.stopRow(book, side), side.opposite, waits: true, &seen)
        try ensure(stops.best(Self.stopRow(book, side), side) == noSlot, "a stop waits on the wrong side")
      }
    }
    let found = seen.resting + seen.waiting
    try ensure(seen.resting == restingOrders && seen.waiting == waitingStops, "orders are lost")
    try ensure(orders.count >= found && triggered.count == 0, "slots are lost")
    try ladder.pages.check()
    try stops.pages.check()
    try ensure(index.entries == found, "the index of dots names orders that are not open")
    try ensure(seen.expiring == expiries.count, "the queue of expiries names orders that are not open")
    try expiries.check(orders)
    for list in NameList.allCases { try lists.check(list) }
    try ids.checkOwners()
    if undoLog.start == undoLog.end {
      try ensure(orders.count == found, "slots of removed orders are kept after settling")
      try ensure(orders.terms.count == seen.terms, "terms of removed orders are kept after settling")
      try ensure(formerListings.count == 0, "former listings are kept after settling")
      try ids.check { Int($0) < seen.references.count ? seen.references[Int($0)] : 0 }
    }
  }

  /// What a walk over all books has met.
  private struct Seen {
    var resting = 0
    var waiting = 0
    var terms = 0
    var expiring = 0
    /// By client order id record, how many orders name it.
    var references: [UInt32] = []
  }

  private func checkSide(
    _ ladder: borrowing PriceLadder, _ row: UInt32, _ side: Side, waits: Bool, _ seen: inout Seen
  ) throws(BrokenInvariant) -> Int {
    try ladder.checkBits(of: row, side)
    var found = 0
    var level = ladder.worse(row, side, than: nil)
    while level != noSlot {
      let ticks = ladder.pages.price(of: level)
      let best = ladder.address(row, side).pointee.bestKey
      try ensure(found > 0 || best == PriceLadder.key(ticks, side), "the best price is wrong")
      try ensure(ladder.find(row, ticks) == level, "a level is not found by its price")
      try ensure(ladder.pages.row(of: level) == row, "a level is in the wrong row")
      found += try checkLevel(ladder.pages, level, side, waits: waits, &seen)
      let next = ladder.worse(row, side, than: ticks)
      if next != noSlot {
        let worse = ladder.pages.price(of: next)
        try ensure(side == .buy ? worse < ticks : worse > ticks, "levels are out of order")
      }
      level = next
    }
    return found
  }

  private func checkLevel(
    _ pages: borrowing LevelPages, _ level: UInt32, _ side: Side, waits: Bool, _ seen: inout Seen
  ) throws(BrokenInvariant) -> Int {
    let value = pages[level]
    var total: UInt128 = 0
    var hidden: UInt128 = 0
    var count = 0
    var previous = noSlot
    var slot = value.head
    while slot != noSlot {
      let order = orders[slot]
      try ensure(order.previous == previous && order.level == level, "a queue is broken")
      try ensure(order.isWaiting == waits && (order.side == side) != waits, "an order is in the wrong queue")
      try ensure(order.openLots > 0 && order.filledLots >= 0, "an order is open without open quantity")
      try ensure(index.slot(of: order.dot) == slot, "an order is not found by its dot")
      try ensure(!accounts.isKept || accounts.has(slot, order.account), "an order is not found by its account")
      try checkTerms(slot, order, pages.price(of: level), &seen)
      if order.clientRecord != noSlot {
        while seen.references.count <= Int(order.clientRecord) { seen.references.append(0) }
        seen.references[Int(order.clientRecord)] += 1
      }
      total += UInt128(order.openLots)
      if !waits { hidden += UInt128(order.openLots - orders.visibleLots(slot)) }
      count += 1
      previous = slot
      slot = order.next
    }
    try ensure(pages.isOccupied(level, side), "a level with orders counts as empty")
    try ensure(count > 0 && previous == value.tail, "an empty level counts as occupied")
    try ensure(count == Int(value.count) && total == value.total, "a level's sums are wrong")
    try ensure(hidden == pages.hiddenLots(level), "a level hides something else than its icebergs")
    return count
  }

  private func checkTerms(
    _ slot: UInt32, _ order: OrderSlot, _ ticks: Int64, _ seen: inout Seen
  ) throws(BrokenInvariant) {
    guard order.terms != noSlot else {
      let needs = order.isWaiting || order.flags.isIceberg || order.flags.timeInForce == .goodTillDate
      return try ensure(!needs, "an order has lost its terms")
    }
    let terms = orders.terms[order.terms]
    seen.terms += 1
    if terms.expiry != 0 { seen.expiring += 1 }
    try ensure((terms.expiry != 0) == (order.flags.timeInForce == .goodTillDate), "an order's expiry is not its own")
    try ensure((terms.expiryPlace != 0) == (terms.expiry != 0), "an order's expiry is not awaited")
    try ensure(!order.isWaiting || terms.stopPriceTicks == ticks, "a stop waits for another price")
    if order.flags.isIceberg && !order.isWaiting {
      let most = min(terms.displayLots, order.openLots)
      try ensure(terms.visibleLots > 0 && terms.visibleLots <= most, "an iceberg shows too much or nothing")
    }
  }
}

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
    for place in 0..<items.count {
      let item = items[place]
      let order = orders[item.slot]
      try ensure(order.terms == item.terms, "the queue of expiries names another order")
      try ensure(orders.terms[item.terms].expiryPlace == UInt32(place) + 1, "an order's expiry is misplaced")
      try ensure(orders.terms[item.terms].expiry == item.expiry, "an order's expiry is another")
      try ensure(place == 0 || !item.isBefore(items[(place - 1) / 2]), "expiries are out of order")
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
      for word in 0..<64 {
        let isSet = bits[first + Self.tierWords + tier * 64 + word] != 0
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
    var link = heads[home(account)]
    while link != 0 && links[Int(link)].slot != slot { link = links[Int(link)].next }
    return link != 0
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
