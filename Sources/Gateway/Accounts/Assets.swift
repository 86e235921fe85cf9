import Formats
import RialtoClient

/// An account's balance in one asset, as clients see it: money in the ledger, or else credit.
package struct AssetBalance: Sendable {
  package let asset: String
  package let decimals: Int
  package var total: SignedAmount
  /// The amount that open orders reserve.
  package var locked: SignedAmount

  package init(asset: String, decimals: Int, total: SignedAmount, locked: SignedAmount = .zero) {
    (self.asset, self.decimals, self.total, self.locked) = (asset, decimals, total, locked)
  }

  var free: SignedAmount { total - locked }

  /// Writes the members under the given names: requests and events use different ones.
  package func write(
    _ assetName: StaticString, _ freeName: StaticString, _ lockedName: StaticString, to json: inout JSON
  ) {
    json[assetName] = asset
    json[freeName] = free.text(decimals: decimals)
    json[lockedName] = locked.text(decimals: decimals)
  }
}

extension AssetBalance {
  /// - Parameter decimals: it gets more if its amounts need them.
  init(_ balance: Balance, decimals: Int) {
    let places = [balance.free, balance.locked].reduce(decimals) { max($0, Decimal.decimals(of: $1.description)) }
    let unit = (0..<max(0, Amount.decimals - places)).reduce(UInt128(1)) { unit, _ in unit * 10 }
    func scaled(_ amount: Amount) -> SignedAmount {
      SignedAmount(amount.units / unit, exponent: max(0, places - Amount.decimals))
    }
    self.init(
      asset: balance.asset.description, decimals: places, total: scaled(balance.wrappingTotal),
      locked: scaled(balance.locked))
  }
}

/// The assets that instruments and the ledger know.
///
/// An asset in the ledger never shows credit, even if an unfunded instrument trades it: funded orders cannot spend it.
package struct Assets: Sendable {
  /// For an asset that no instrument trades.
  private static let decimalsDefault = 8

  /// The most that any instrument gives each.
  private var decimals: [String: Int] = [:]
  /// The final ledger never drops an asset.
  private var inFinalLedger: Set<String> = []
  /// With the assets of funded instruments, whose definitions may still become void.
  package private(set) var inLedger: Set<String> = []
  /// Ascending.
  package private(set) var names: [String] = []

  package func decimals(of name: String) -> Int { decimals[name] ?? Self.decimalsDefault }

  package func balance(_ money: Balance) -> AssetBalance {
    AssetBalance(money, decimals: decimals(of: money.asset.description))
  }

  /// The assets whose balance is credit.
  package var onCredit: [String] { names.filter { !inLedger.contains($0) } }

  mutating func take(_ markets: Markets) {
    (decimals, inLedger) = ([:], inFinalLedger)
    for market in markets.includingDelisted {
      decimals[market.base] = max(decimals[market.base] ?? 0, market.quantityDecimals)
      decimals[market.quote] = max(decimals[market.quote] ?? 0, market.moneyDecimals)
      if market.isFunded { inLedger.formUnion([market.base, market.quote]) }
    }
    names = inLedger.union(decimals.keys).sorted()
  }

  /// - Parameter ledger: assets of the final ledger.
  mutating func take(_ ledger: [Asset]) {
    let (count, added) = (inLedger.count, ledger.map(\.description))
    inFinalLedger.formUnion(added)
    inLedger.formUnion(added)
    if inLedger.count != count { names = inLedger.union(decimals.keys).sorted() }
  }
}

extension AccountBook {
  /// The credit in these assets, in this order, after the final trades and open orders of unfunded instruments.
  /// - Parameter credit: the account's initial balance in each asset.
  func balances(_ names: [String], _ assets: Assets, _ markets: Markets, credit: UInt64) -> [AssetBalance] {
    var balances = names.map { name in
      let decimals = assets.decimals(of: name)
      return AssetBalance(asset: name, decimals: decimals, total: SignedAmount(UInt128(credit), exponent: decimals))
    }
    let places = Dictionary(names.enumerated().map { ($1, $0) }) { first, _ in first }
    for (instrument, position) in positions {
      guard let market = markets[instrument], !market.isFunded else { continue }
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
