import EventLog
import Oracle

/// Checks that every order's quantity is conserved.
///
/// - An order's placed quantity is the sum of its open, filled, cancelled, expired, rejected and reduced quantities.
/// - No order is overfilled.
/// - Orders trade in price-time priority.
///
/// The checker reads only final entries and their events. It uses `LotTracker`, which does not match orders itself.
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
