import OrderBook

/// Checks that a held order of an order list does nothing until the list's working order is filled.
///
/// The entry that fills or closes the working order must also release or close the held order.
struct HeldOrdersChecker: Checker {
  let name = "held orders"
  private var lists = FinalLists()

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    for event in item.events {
      for list in lists.lists(in: event) {
        if let text = earlyAction(event, in: list) { return "\(item.dot): \(text)" }
      }
      lists.follow(event, of: item)
    }
    for list in item.events.flatMap(lists.lists(in:)) where list.working?.isOpen == false {
      guard let held = list.pending.first(where: { $0.isOpen && !$0.isReleased }) else { continue }
      return "\(item.dot): \(held.dot) is still held, although its working order has ended"
    }
    return nil
  }

  /// - Parameter list: as it is before the event.
  private func earlyAction(_ event: EngineEvent, in list: FinalLists.List) -> String? {
    for held in list.pending where held.dot == event.subjects.first || held.dot == event.subjects.second {
      switch event {
      case .released:
        if list.working?.isFilled != true { return "\(held.dot) is released, but its working order is not filled" }
        if held.isReleased || !held.isOpen { return "\(held.dot) is released, but it is not held" }
      case .adjusted:
        if list.working?.isFilled != true { return "\(held.dot) is adjusted, but its working order is not filled" }
      case .filled, .triggered, .tracking, .waiting, .rested:
        if !held.isReleased { return "\(held.dot) is held, and takes part in \(event)" }
      default: break
      }
    }
    return nil
  }
}
