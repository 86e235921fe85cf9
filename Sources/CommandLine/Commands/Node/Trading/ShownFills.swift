import RialtoClient
import Server

/// Remembers the tentative fills that a trader has shown, until it has shown what became of each.
struct ShownFills {
  enum Fate: Equatable {
    /// It was not shown before.
    case new
    /// It is final as it was shown.
    case confirmed
    /// The same two orders have traded another quantity, or at another price.
    case changed(from: AccountTrade)
    /// A rollback has undone it.
    case gone
  }

  /// Further fills are shown only once they are final.
  static let countMax = 2 * TentativeFills.tradesMax

  private var tentative: [AccountFill] = []

  var isEmpty: Bool { tentative.isEmpty }

  mutating func finalize(_ trade: AccountTrade) -> Fate {
    if let index = tentative.firstIndex(where: { $0.trade.isSameDeal(as: trade) }) {
      tentative.remove(at: index)
      return .confirmed
    }
    guard let index = tentative.firstIndex(where: { $0.trade.hasSameOrders(as: trade) }) else { return .new }
    return .changed(from: tentative.remove(at: index).trade)
  }

  /// Compares the shown fills with those that are tentative now, and returns the differences to show.
  /// - Parameter isComplete: no fill is missing from `fills`, unless it is undone or was passed to `finalize`.
  mutating func update(to fills: [AccountFill], isComplete: Bool, showsNew: Bool) -> [(fill: AccountFill, fate: Fate)] {
    var absent = tentative
    var (standing, fresh): ([AccountFill], [AccountFill]) = ([], [])
    for fill in fills {
      if let index = absent.firstIndex(where: { $0.trade.isSameDeal(as: fill.trade) }) {
        standing.append(absent.remove(at: index))
      } else {
        fresh.append(fill)
      }
    }
    var changes: [(fill: AccountFill, fate: Fate)] = []
    for fill in fresh {
      if isComplete, let index = absent.firstIndex(where: { $0.trade.hasSameOrders(as: fill.trade) }) {
        changes.append((fill, .changed(from: absent.remove(at: index).trade)))
      } else if showsNew, absent.count + standing.count < Self.countMax {
        changes.append((fill, .new))
      } else {
        continue
      }
      standing.append(fill)
    }
    tentative = isComplete ? standing : absent + standing
    return isComplete ? absent.map { (fill: $0, fate: Fate.gone) } + changes : changes
  }
}

extension AccountTrade {
  fileprivate func hasSameOrders(as other: AccountTrade) -> Bool {
    order == other.order && counterparty == other.counterparty
  }

  fileprivate func isSameDeal(as other: AccountTrade) -> Bool {
    hasSameOrders(as: other) && priceTicks == other.priceTicks && quantityLots == other.quantityLots
  }
}
