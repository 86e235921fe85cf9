extension MatchingEngine {
  /// Stops the process if the book breaks a rule: queues, sums and counts that agree, no prices that cross, no stop
  /// that sleeps while its price is reached.
  /// - Complexity: O(book), with a small constant.
  public func checkInvariants() {
    if let broken = brokenRule { preconditionFailure("\(broken)") }
  }

  /// The rule on which `checkInvariants` would trap; nil if all rules hold.
  var brokenRule: StaticString? {
    var found = 0
    for book in 0..<books.count {
      for queue in Queue.allCases {
        let (row, side) = (queue.row(of: book), queue.ladderSide)
        var level = self[ofStops: queue.waits].worse(row, side, than: nil)
        if level != self[ofStops: queue.waits].best(row, side) { return "the best level is wrong" }
        while level != noSlot {
          if structureDamage(level, queue.waits) != nil { return "a level does not fit its orders" }
          found += Int(self[ofStops: queue.waits].pages[level].count)
          level = self[ofStops: queue.waits].worse(
            row, side, than: self[ofStops: queue.waits].pages.price(of: level))
        }
      }
      let bid = ladder.best(book, .buy)
      if bid != noSlot, ladder.reaches(book, .sell, ladder.pages.price(of: bid)) { return "the book is crossed" }
      for queue in [Queue.rising, .falling] {
        let first = stops.best(queue.row(of: book), queue.ladderSide)
        if first != noSlot, isReached(stops.pages.price(of: first), rises: queue == .rising, book) {
          return "a stop still waits although its price was reached"
        }
      }
    }
    return found == restingOrders + waitingStops ? nil : "orders are lost"
  }

  /// Whether every list has the orders that it must have, and every extreme is one that trades can have left.
  /// - Precondition: no rule is broken.
  var isProtectionSound: Bool {
    var isSound = true
    for book in 0..<books.count {
      if hasSeenLists { forEachOrder(of: book) { isSound = isSound && fitsItsList($0) } }
      for side in Side.allCases {
        forEachOrder(in: Queue(trailing: side), of: book) { isSound = isSound && isExtremePossible($0) }
      }
    }
    return isSound
  }

  private func isExtremePossible(_ slot: UInt32) -> Bool {
    let (order, own, last) = (orders[slot], extreme(of: slot), books[book(of: slot)].lastTradeTicks)
    guard own != 0, last != 0 else { return own == last }
    let trigger = protection(of: slot).trailingTicks(order.side, extremeTicks: own)
    return !Self.passes(last, own, order.side) && (order.side == .sell ? last > trigger : last < trigger)
      && (order.previous == noSlot || !Self.passes(own, extreme(of: order.previous), order.side))
  }
}
