import RialtoClient

/// An account's balance in one asset. Rialto keeps no money: this is bookkeeping over final trades.
struct AssetBalance: Sendable {
  let asset: String
  let decimals: Int
  /// The initial credit, plus purchases, minus sales.
  var total: SignedAmount
  /// The amount that open orders reserve.
  var locked = SignedAmount.zero

  var free: SignedAmount { total - locked }

  /// Writes the members under the given names: requests and events use different ones.
  func write(_ assetName: StaticString, _ freeName: StaticString, _ lockedName: StaticString, to json: inout JSON) {
    json[assetName] = asset
    json[freeName] = free.text(decimals: decimals)
    json[lockedName] = locked.text(decimals: decimals)
  }
}

/// All assets, with the most decimals that any instrument gives them.
struct Assets: Sendable {
  private(set) var decimals: [String: Int] = [:]
  /// Ascending.
  let names: [String]
  /// How many instruments these assets come from. The number never falls.
  let marketCount: Int

  init(_ markets: Markets) {
    for market in markets.all {
      decimals[market.base] = max(decimals[market.base] ?? 0, market.quantityDecimals)
      decimals[market.quote] = max(decimals[market.quote] ?? 0, market.moneyDecimals)
    }
    names = decimals.keys.sorted()
    marketCount = markets.all.count
  }
}

extension AccountBook {
  /// Balances of these assets, in this order.
  /// - Parameter credit: the account's initial balance in each asset.
  func balances(_ names: [String], _ assets: Assets, _ markets: Markets, credit: UInt64) -> [AssetBalance] {
    var balances = names.map { name in
      let decimals = assets.decimals[name] ?? 0
      return AssetBalance(asset: name, decimals: decimals, total: SignedAmount(UInt128(credit), exponent: decimals))
    }
    let places = Dictionary(names.enumerated().map { ($1, $0) }) { first, _ in first }
    for (symbol, position) in positions {
      guard let market = markets[symbol] else { continue }
      let traded = position.traded
      if let place = places[market.base] {
        let exponent = balances[place].decimals - market.quantityDecimals
        func amount(_ lots: UInt128) -> SignedAmount {
          SignedAmount(lots, times: UInt128(market.instrument.lot.mantissa), exponent: exponent)
        }
        balances[place].total += amount(traded.boughtLots) - amount(traded.soldLots)
        balances[place].locked += amount(position.lockedLots)
      }
      if let place = places[market.quote] {
        let exponent = balances[place].decimals - market.moneyDecimals
        let unit = UInt128(market.instrument.tick.mantissa) * UInt128(market.instrument.lot.mantissa)
        func amount(_ value: UInt128) -> SignedAmount { SignedAmount(value, times: unit, exponent: exponent) }
        balances[place].total += amount(traded.soldValue) - amount(traded.boughtValue)
        balances[place].locked += amount(position.lockedValue)
      }
    }
    return balances
  }
}
