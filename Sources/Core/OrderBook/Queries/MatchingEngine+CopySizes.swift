import Primitives

/// Estimates of the memory that copies of a book take, for a node under a memory limit.
extension MatchingEngine {
  /// Balances, and accounts with terms.
  private var accountItems: Int { ledgerSize - transferCount }

  /// The bytes of a second book without its orders, and of the snapshot from which it is read.
  package var secondBookBytes: Int {
    bounded(transferCount) * 180 + bounded(rememberedNames) * 190 + bounded(accountItems) * 320
  }

  /// The bytes of a `BookImage` with these parameters, and of its digests.
  package func imageBytes(isRaw: Bool, levels wanted: [LevelName], namesMax: Int) -> Int {
    // An estimate must not stop the node that it examines.
    let known = latch.damage
    defer { latch.damage = known }
    let (open, names) = (bounded(restingOrders) + bounded(waitingStops), bounded(rememberedNames))
    var bytes = min(open, 16 * (Int(ladder.pages.used) + Int(stops.pages.used))) * 200
    if isRaw { bytes += open * 300 + bounded(accountItems) * 150 + bounded(transferCount) * 20 }
    if names <= namesMax { bytes += names * 220 }
    for name in wanted where name.priceTicks > 0 {
      guard let book = books.search(name.queue.instrument) else { continue }
      let queue = Queue(name.queue.kind)
      let level = self[ofStops: queue.waits].find(queue.row(of: book), name.priceTicks)
      if level != noSlot { bytes += min(open, Int(self[ofStops: queue.waits].pages[level].count)) * 800 }
    }
    return bytes
  }
}

/// A count with a flipped bit must not overflow an estimate.
private func bounded(_ count: Int) -> Int { min(max(count, 0), 1 << 32) }
