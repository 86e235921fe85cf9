import Primitives

/// The target of an injected bit flip, other than a resting order or a balance. The raw value is part of the wire
/// format.
package enum StateFlip: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  case instrument, stop, extreme, list, id, cancel, transfer, deadline, terms, rules

  /// The kind of item that the book must contain for this fault to be injected.
  package var target: String {
    switch self {
    case .instrument, .rules: "instrument"
    case .stop: "waiting stop"
    case .extreme: "trailing stop that tracks"
    case .list: "order list"
    case .id: "client order id"
    case .cancel: "cancel that waits for its order"
    case .transfer: "transfer"
    case .deadline: "cancel-after"
    case .terms: "account with terms of its own"
    }
  }
}

extension MatchingEngine {
  /// Flips one bit and marks nothing, as failing memory does. The value stays one that matching can work with.
  /// - Parameter seed: decides which item.
  /// - Returns: what was done; nil if the book has no such item.
  /// - Complexity: O(items of that kind).
  package mutating func flip(_ kind: StateFlip, seed: UInt64) -> String? {
    switch kind {
    case .instrument: return pick(0..<books.count, seed).map { flip(inBook: $0) }
    case .stop: return pickOrder(seed) { $0.sinceStamp != 0 }.map { flipPriority(of: $0) }
    case .extreme:
      return pickOrder(seed) { $0.group != noSlot }.map { slot in
        let root = extremes.root(of: orders.terms[orders[slot].terms].group)
        return Self.flip(&extremes.groups[root].ticks, bit: 1) + "the extreme of order \(orders[slot].dot), in ticks"
      }
    case .list: return flipInList(seed)
    case .id:
      return pick(ids.windowStart(at: second)..<ids.total, seed).map { ordinal in
        let record = ids.record(at: ordinal)
        return Self.flip(name: &ids.records[record].id) + "the client id of order \(ids[record].dot)"
      }
    case .cancel:
      return pick((1..<lists.end).filter { lists[$0].isListed && lists[$0].list.holdsTombstones }, seed).map { slot in
        Self.flip(&lists.records[slot].second, bit: 4)
          + "the second of a waiting cancel of account \(lists[slot].account)"
      }
    case .transfer:
      return pick(transfers.remembered, seed).map { number in
        let (block, bytes) = transfers.position(of: number)
        let last = bytes.lowerBound + Int(transfers.blocks[block].bytes[bytes.lowerBound])
        return Self.flip(&transfers.blocks[block].bytes[last], bit: 0)
          + "the last byte of the id of transfer \(number + 1)"
      }
    case .deadline:
      return pick(deadlines.all, seed).flatMap { deadlines.slot(of: $0.account) }.map { slot in
        let (deadline, before) = (deadlines[slot], deadlines[slot].entry)
        deadlines.slots[slot].raw.entry = Dot(origin: before.origin, sequence: before.sequence ^ 1 << 20)
        return "\(before) is now \(deadlines[slot].entry) in the cancel-after of account \(deadline.account)"
      }
    case .terms: return pick(accountTable.changed, seed).map { flip(inTermsOf: $0) }
    case .rules: return books.count == 0 ? nil : Self.flip(&$budget.raw.stepsMax, bit: 13) + "the budget of steps"
    }
  }

  private mutating func flip(inBook book: UInt32) -> String {
    let symbol = books[book].instrument.symbol
    guard books[book].money.isFunded else {
      let bit = books[book].terms.quantityStepLots == 2 ? 0 : 1
      return Self.flip(&books[book].terms.quantityStepLots, bit: bit) + "the quantity step of \(symbol), in lots"
    }
    return Self.flip(rate: &books[book].money.fees.taker) + "the taker fee of \(symbol)"
  }

  private mutating func flip(inTermsOf account: AccountID) -> String {
    let row = controls.find(account.value)
    guard var rate = controls[row].takerFee else {
      return Self.flip(&controls.rows[row].openOrdersMax, bit: 31) + "the cap on open orders of account \(account)"
    }
    defer { controls.rows[row].takerFee = rate }
    return Self.flip(rate: &rate) + "the taker fee of account \(account)"
  }

  private mutating func flipInList(_ seed: UInt64) -> String? {
    if let index = pick(pendingEntries.indices, seed) {
      $pendingEntries.raw[index].isCancelled.toggle()
      return "the flag by which order \(pendingEntries[index].dot) of a list is cancelled"
    }
    return pickOrder(seed) { $0.protection.role != nil && $0.sinceStamp != 0 }.map {
      flipPriority(of: $0) + " of a list"
    }
  }

  private mutating func flipPriority(of slot: UInt32) -> String {
    Self.flip(&orders.terms[orders[slot].terms].sinceStamp, bit: 16) + "the time priority of order \(orders[slot].dot)"
  }

  private func pick<Items: RandomAccessCollection>(_ items: Items, _ seed: UInt64) -> Items.Element? {
    items.dropFirst(Int(mixed(seed) % UInt64(max(1, items.count)))).first
  }

  private func pickOrder(_ seed: UInt64, where isMeant: (OrderTerms) -> Bool) -> UInt32? {
    let slots = (1..<orders.slotsEnd).filter { slot in
      orders[slot].terms != noSlot && index.soundSlot(of: orders[slot].dot) == slot
        && isMeant(orders.terms[orders[slot].terms])
    }
    return pick(slots, seed)
  }

  /// - Returns: the beginning of a sentence that ends with the field's name; likewise below.
  private static func flip(_ value: inout some FixedWidthInteger, bit: Int) -> String {
    let before = exchange(&value, with: value ^ 1 << bit)
    return "\(before) is now \(value) in "
  }

  private static func flip(rate: inout FeeRate) -> String {
    let before = exchange(&rate, with: FeeRate(word: rate.word ^ 1 << 28) ?? FeeRate(unchecked: rate.word ^ 1 << 29))
    return "\(before) is now \(rate) in "
  }

  private static func flip(name: inout ClientOrderID) -> String {
    let before = name.shownText
    name.word0 ^= 1
    return "\(before.debugDescription) is now \(name.shownText.debugDescription) in "
  }
}
