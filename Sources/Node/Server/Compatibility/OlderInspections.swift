import Captures
import Inspect
import RialtoClient

// Serves `diff` and `explain` of earlier versions, by the rules in OlderClients.swift.

extension Answer {
  func known(to features: Features) -> Answer {
    guard !features.contains(.version6) else { return self }
    switch self {
    case .batch(let batch?): return .batch(batch.known(to: features))
    case .damaged(let batch?): return .damaged(batch.known(to: features))
    case .past(var entry?):
      entry.batch = entry.batch?.known(to: features)
      return .past(entry)
    case _ where features.isCurrent: return self
    case .orders(let orders, let isMore): return .orders(orders.map { $0.known(to: features) }, isMore: isMore)
    case .fate(var outcome?):
      if !features.knowsRules4 { outcome.wait = nil }
      guard outcome.reason != 0 else { return .fate(outcome) }
      let rejection = outcome.status == .rejected ? RejectCause(rawValue: outcome.reason) : nil
      outcome.reason = features.reason(rejection, CancelCause(rawValue: outcome.reason)) ?? 0
      return .fate(outcome)
    case _ where features.knowsRules4: return self
    case .effect(var effect):
      (effect.listing, effect.rates) = (effect.listing?.released, effect.rates.map(\.released))
      effect.rejection = features.known(effect.rejection)
      effect.controls = nil
      return .effect(effect)
    case .items(var items):
      for place in items.indices { items[place].item = items[place].item.known(to: features) }
      return .items(items)
    default: return self
    }
  }
}

extension ComparedOrder {
  fileprivate func known(to features: Features) -> ComparedOrder {
    var order = features.knowsRules4 ? self : withoutProtection
    order.resting.isQueued = false
    return order
  }
}

extension LedgerFact {
  fileprivate func known(to features: Features) -> LedgerFact {
    switch self {
    case .listing(let listing): .listing(listing.released)
    case .transfer(let number, let record): .transfer(number: number, record?.known(to: features))
    case .balance, .deadline, .supply, .account, .item: self
    }
  }
}
