import Primitives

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
      for queue in BookQueue.allCases {
        let (row, side) = place(of: queue, of: book)
        var level = self[ofStops: queue.isOfStops].worse(row, side, than: nil)
        if level != self[ofStops: queue.isOfStops].best(row, side) { return "the best level is wrong" }
        while level != noSlot {
          if structureDamage(level, queue.isOfStops) != nil { return "a level does not fit its orders" }
          found += Int(self[ofStops: queue.isOfStops].pages[level].count)
          level = self[ofStops: queue.isOfStops].worse(
            row, side, than: self[ofStops: queue.isOfStops].pages.price(of: level))
        }
      }
      let bid = ladder.best(book, .buy)
      if bid != noSlot, ladder.reaches(book, .sell, ladder.pages.price(of: bid)) { return "the book is crossed" }
      for side in Side.allCases {
        let first = stops.best(Self.stopRow(book, side), side.opposite)
        if first != noSlot, isReached(stops.pages.price(of: first), side, book) {
          return "a stop still waits although its price was reached"
        }
      }
    }
    return found == restingOrders + waitingStops ? nil : "orders are lost"
  }
}
