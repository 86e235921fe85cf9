import OrderBook
import Primitives

/// Checks that at most one leg of an OCO list ever has a final fill.
///
/// All lists of one account that have the same client id count as one list, however often and to whichever nodes that
/// list was sent.
struct OneLegChecker: Checker {
  let name = "one leg"

  private enum Name: Hashable {
    case dot(Dot)
    case id(AccountID, ClientOrderID)
  }

  private var lists = FinalLists()
  /// The leg that has traded under each name of a list. Looked up only.
  private var legByName: [Name: Dot] = [:]

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    for event in item.events {
      lists.follow(event, of: item)
      guard case .filled(let fill) = event else { continue }
      if let text = trade(fill.maker, world) ?? trade(fill.taker, world) { return "\(item.dot): \(text)" }
    }
    return nil
  }

  private mutating func trade(_ leg: Dot, _ world: Simulation) -> String? {
    guard let list = lists.list(of: leg), list.legs.contains(where: { $0.dot == leg }) else { return nil }
    if let other = legByName.updateValue(leg, forKey: .dot(list.dot)), other != leg {
      return "both legs of the list \(list.dot) have traded: \(other) and \(leg)"
    }
    let (account, id) = (list.entry.account, list.entry.clientID)
    guard !id.isNone, let other = legByName.updateValue(leg, forKey: .id(account, id)), other != leg,
      world.hostility?.usage.mayHaveLost(.client(id), of: account) != true
    else { return nil }
    return "two legs have traded under the list id \(id) of account \(account): \(other) and \(leg)"
  }
}
