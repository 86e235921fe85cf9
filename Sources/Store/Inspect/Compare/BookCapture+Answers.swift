import Captures

extension BookCapture {
  package func answer(_ query: ComparisonQuery) -> Answer {
    switch query {
    case .queues(_, let instrument): return .queues(outlines(of: instrument))
    case .levels(_, let queue, let prices): return .levels(ranges(in: queue, between: prices))
    case .orders(_, let level, let skipping):
      guard let found = orders(at: level) else {
        return .unavailable("the orders of this level were not kept with the book")
      }
      let page = found.dropFirst(skipping).prefix(Answer.ordersMax)
      return .orders(Array(page), isMore: skipping + page.count < found.count)
    case .level(_, let name): return .level(level(name))
    case .ledger: return .ledger(ledger.summary)
    case .digests(_, let branch): return .digests(ledger.digests(below: branch))
    case .items(_, let branch): return .items(ledger.items(in: branch, max: Answer.itemsMax))
    default: return .unavailable("not a query about a book")
    }
  }
}
