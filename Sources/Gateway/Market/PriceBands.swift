import Formats
import RialtoClient

/// Price bands and their reference. It comes from the book, since history may have dropped the last trade.
extension MarketData {
  func publishReferencePrice(to feed: Feed, _ asked: Market) {
    if exchange(&feed.isAsking, with: true) { return }
    Task {
      defer { feed.isAsking = false }
      let price = try await referencePrice(of: asked)
      let event = JSON.object { json in
        json["e"] = "referencePrice"
        json["s"] = asked.name
        json["r"] = price
        json[time: "t"] = catalog.milliseconds
      }
      feed.publish(followers.second) { _ in [event] }
    }
  }

  /// Tentative, as the levels are: the next order meets it, and a final read would cost the node a rollback.
  /// - Returns: nil before the first trade.
  package func referencePrice(of market: Market) async throws(APIError) -> String? {
    let client = try await connectedClient()
    let ticks: Int64
    do throws(ClientError) {
      ticks = try await client.conditions(of: nil, in: market.dot, level: .tentative).lastTradeTicks
    } catch {
      throw APIError(reading: error)
    }
    // Checked last, since the client may have moved to an older node meanwhile.
    guard client.features.contains(.shares) else {
      throw .refused(RequestRefusal(.unsupported, "this node tells no reference price; upgrade it to version 0.4.0"))
    }
    return ticks == 0 ? nil : market.price(ticks)
  }
}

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
  package func writeRule(to json: inout JSON) {
    let bounds = PriceBound.allCases.filter { $0.isOfFills && self[$0] != nil }
    if bounds.isEmpty { return }
    json.element { json in
      json["ruleType"] = "PRICE_RANGE"
      for bound in bounds { json[bound.apiName] = self[bound]?.description }
    }
  }
}

extension PriceBound {
  package var apiName: StaticString {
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
