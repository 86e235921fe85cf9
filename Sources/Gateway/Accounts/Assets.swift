/// An account's balance in one asset, as clients see it: funds in the ledger, or credit if the ledger does not have the
/// asset.
struct AssetBalance: Sendable {
  let asset: String
  let decimals: Int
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

/// All assets that appear in an instrument or in the ledger.
///
/// An asset in the ledger never shows credit, even if an unfunded instrument trades it, because funded orders cannot
/// spend credit.
struct Assets: Sendable {
  /// For an asset that no instrument trades.
  private static let decimalsDefault = 8

  /// The most that any instrument gives each.
  private var decimals: [String: Int] = [:]
  /// The final ledger never drops an asset.
  private var inFinalLedger: Set<String> = []
  /// With the assets of funded instruments, whose definitions may still become void.
  private(set) var inLedger: Set<String> = []
  /// Ascending.
  private(set) var names: [String] = []

  func decimals(of name: String) -> Int { decimals[name] ?? Self.decimalsDefault }

  func balance(_ money: Balance) -> AssetBalance {
    AssetBalance(money, decimals: decimals(of: money.asset.description))
  }

  /// The assets whose balance is credit.
  var onCredit: [String] { names.filter { !inLedger.contains($0) } }

  mutating func update(from markets: Markets) {
    (decimals, inLedger) = ([:], inFinalLedger)
    for market in markets.includingDelisted {
      decimals[market.base] = max(decimals[market.base] ?? 0, market.quantityDecimals)
      decimals[market.quote] = max(decimals[market.quote] ?? 0, market.moneyDecimals)
      if market.isFunded { inLedger.formUnion([market.base, market.quote]) }
    }
    names = inLedger.union(decimals.keys).sorted()
  }

  /// - Parameter ledger: assets of the final ledger.
  mutating func add(ledgerAssets ledger: [Asset]) {
    let (count, added) = (inLedger.count, ledger.map(\.description))
    inFinalLedger.formUnion(added)
    inLedger.formUnion(added)
    if inLedger.count != count { names = inLedger.union(decimals.keys).sorted() }
  }
}
