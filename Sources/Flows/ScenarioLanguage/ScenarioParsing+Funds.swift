import Grammar
import OrderBook

/// The words of a script that are about money and accounts.
extension ScenarioWords {
  /// `BTC-USD`, or `BTC-USD funded` and its fees.
  mutating func instrument() throws(ScenarioError) -> Instrument {
    let symbol = try symbol()
    guard accept("funded") else { return Instrument(symbol: symbol) }
    let assets = symbol.description.split(separator: "-").compactMap { Asset($0) }
    guard assets.count == 2 else { throw errorBefore("a symbol that names two assets, such as BTC-USD") }
    var funding = Funding(base: assets[0], quote: assets[1])
    if accept("maker-fee") { funding.makerFee = try feeRate() }
    if accept("taker-fee") { funding.takerFee = try feeRate() }
    return Instrument(symbol: symbol, tick: .one, lot: .one, funding: funding)
  }

  /// `10 USD id d1`; a payment has `to 8` before its id.
  /// - Parameter kind: nil for a payment.
  mutating func transfer(_ kind: Transfer.Kind?, own: AccountID) throws(ScenarioError) -> Transfer {
    var transfer = Transfer(kind ?? .deposit, try amount(), try asset(), account: own, id: .none)
    if kind == nil {
      try expect("to")
      transfer.kind = .payment(to: try account())
    }
    try expect("id")
    transfer.id = try id()
    if accept("account") { transfer.account = try account() }
    return transfer
  }

  /// `2 s`, perhaps with an account.
  mutating func cancelAfter(own: AccountID) throws(ScenarioError) -> CancelAfter {
    var after = CancelAfter(account: own, milliseconds: try time() / 1_000)
    if accept("account") { after.account = try account() }
    return after
  }

  /// `account 7` after `freeze` or `unfreeze`, and `account 7 at 5` after `cap`.
  mutating func accountChange(_ verb: String) throws(ScenarioError) -> AccountChange {
    try expect("account")
    let account = try account()
    guard verb == "cap" else { return AccountChange(account: account, isFrozen: verb == "freeze") }
    try expect("at")
    return AccountChange(account: account, openOrdersMax: .set(try number("a number of open orders")))
  }

  /// `400 USD locked 600 account 7`.
  mutating func balance() throws(ScenarioError) -> Balance {
    let (free, asset) = (try amount(), try asset())
    let locked = accept("locked") ? try amount() : .zero
    try expect("account")
    return Balance(account: try account(), asset: asset, free: free, locked: locked)
  }

  private mutating func amount() throws(ScenarioError) -> Amount {
    try value("an amount such as 12.5") { try? Amount(decimal: $0) }
  }

  private mutating func asset() throws(ScenarioError) -> Asset { try value("an asset such as USD") { Asset($0) } }

  private mutating func feeRate() throws(ScenarioError) -> FeeRate {
    try value("a fee rate such as 0.001") { try? FeeRate(decimal: $0) }
  }
}
