import Inspect
import OrderBook
import RialtoClient

// Serves clients of 0.3.0, which end their connection at an exact rate. They get the rate's number. A fee that they
// compute from it is too high by less than a step, so they never count on money that the account lacks.

extension Listing {
  fileprivate var withPlainRates: Listing {
    Listing(dot: dot, instrument: instrument.withExactFees(false), status: tradingStatus)
  }
}

extension AccountTrade {
  fileprivate var withPlainRate: AccountTrade {
    var trade = self
    trade.feeRate = feeRate.exact(false)
    return trade
  }
}

extension AccountUpdate {
  func withRates(for features: Features) -> AccountUpdate {
    guard !features.contains(.shares), case .entries(var entries) = self else { return self }
    for place in entries.indices {
      entries[place].events = entries[place].events.map {
        AccountEvent($0.kind, $0.order, lots: $0.lots, trade: $0.trade?.withPlainRate)
      }
    }
    return .entries(entries)
  }
}

extension QueryAnswer {
  /// - Precondition: a `record` holds a `HistoryAnswer`.
  func withRates(for features: Features) -> QueryAnswer {
    guard !features.contains(.shares), case .record(let bytes) = self else { return self }
    switch try? HistoryAnswer(bytes: bytes) {
    case .order(let order, let trades)?: return .record(HistoryAnswer.order(order, trades.map(\.withPlainRate)).bytes)
    case .accountTrades(let trades)?: return .record(HistoryAnswer.accountTrades(trades.map(\.withPlainRate)).bytes)
    default: return self
    }
  }
}

extension MoneyAnswer {
  func withRates(for features: Features) -> MoneyAnswer {
    guard !features.contains(.shares), case .listings(let listings) = self else { return self }
    return .listings(listings.map(\.withPlainRates))
  }
}

extension CatalogUpdate {
  func withRates(for features: Features) -> CatalogUpdate {
    guard !features.contains(.shares) else { return self }
    return CatalogUpdate(listings: listings.map(\.withPlainRates), assets: assets, isTruncated: isTruncated)
  }
}

extension Answer {
  func withRates(for features: Features) -> Answer {
    guard !features.contains(.shares) else { return self }
    switch self {
    case .effect(var effect):
      (effect.listing, effect.rates) = (effect.listing?.withPlainRates, effect.rates.map { $0.exact(false) })
      return .effect(effect)
    case .items(var items):
      for place in items.indices {
        if case .listing(let listing) = items[place].item { items[place].item = .listing(listing.withPlainRates) }
      }
      return .items(items)
    default: return self
    }
  }
}
