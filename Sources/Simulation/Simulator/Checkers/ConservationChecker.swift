import EventLog
import Oracle

/// Placed is open, filled, cancelled, expired, rejected and reduced, for every order; nothing is overfilled; orders
/// trade by price, then time. Read from final events alone, by a tracker that does not know how orders are matched.
struct ConservationChecker: Checker {
  let name = "conservation"
  private var tracker = LotTracker()

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard item.entry.command != nil || !item.events.isEmpty else { return nil }
    do throws(LotTracker.Mistake) {
      try tracker.follow(item.entry.command, at: item.dot, stamp: item.entry.stamp, item.events)
    } catch {
      return "\(item.dot): \(error.text)"
    }
    return nil
  }

  mutating func end(_ world: Simulation) -> String? {
    for account in tracker.accounts where !account.lots.isBalanced {
      return "\(account.dot) does not balance: \(account.lots)"
    }
    return nil
  }
}
