extension PriceBands {
  /// `PERCENT_PRICE_BY_SIDE`, if any bound of limit prices is set. Libraries need all four multipliers, so a missing
  /// one gets a value that hinders no order.
  func writeFilter(to json: inout JSON) {
    let bounds = PriceBound.allCases.filter { !$0.isOfFills }
    guard bounds.contains(where: { self[$0] != nil }) else { return }
    json.element { json in
      json["filterType"] = "PERCENT_PRICE_BY_SIDE"
      for bound in bounds { json[bound.apiName] = self[bound]?.description ?? (bound.isUpper ? "1000000" : "0") }
      json["avgPriceMins"] = 0
    }
  }

  /// `PRICE_RANGE`, with the bounds of fills that are set, if there are any.
  func writeRule(to json: inout JSON) {
    let bounds = PriceBound.allCases.filter { $0.isOfFills && self[$0] != nil }
    if bounds.isEmpty { return }
    json.element { json in
      json["ruleType"] = "PRICE_RANGE"
      for bound in bounds { json[bound.apiName] = self[bound]?.description }
    }
  }
}

extension PriceBound {
  var apiName: StaticString {
    switch self {
    case .limitBidDown: "bidMultiplierDown"
    case .limitBidUp: "bidMultiplierUp"
    case .limitAskDown: "askMultiplierDown"
    case .limitAskUp: "askMultiplierUp"
    case .fillBidDown: "bidLimitMultDown"
    case .fillBidUp: "bidLimitMultUp"
    case .fillAskDown: "askLimitMultDown"
    case .fillAskUp: "askLimitMultUp"
    }
  }
}
