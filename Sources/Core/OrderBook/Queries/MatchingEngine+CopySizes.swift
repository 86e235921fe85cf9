import Primitives

/// Estimates of the memory that copies of a book take, for a node under a memory limit.
extension MatchingEngine {
  /// Balances, and accounts with terms.
  private var accountItems: Int { ledgerSize - transferCount }

  /// The bytes of a second book without its orders, and of the snapshot from which it is read.
  package var secondBookBytes: Int { transferCount * 180 + rememberedNames * 190 + accountItems * 320 }

  /// The bytes of a `BookImage` with these parameters, and of its digests.
  package func imageBytes(isRaw: Bool, levels wanted: [LevelName], namesMax: Int) -> Int {
    // An estimate must not stop the node that it examines.
    let known = latch.damage
    defer { latch.damage = known }
    let open = restingOrders + waitingStops
    var bytes = min(open, 16 * (Int(ladder.pages.used) + Int(stops.pages.used))) * 200
    if isRaw { bytes += open * 300 + accountItems * 150 + transferCount * 20 }
    if rememberedNames <= namesMax { bytes += rememberedNames * 220 }
    for name in wanted where name.priceTicks > 0 {
      guard let book = books.search(name.queue.instrument) else { continue }
      let queue = Queue(name.queue.kind)
      let level = self[ofStops: queue.waits].find(queue.row(of: book), name.priceTicks)
      if level != noSlot { bytes += min(open, Int(self[ofStops: queue.waits].pages[level].count)) * 800 }
    }
    return bytes
  }
}
