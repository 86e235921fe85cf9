import OrderBook

extension RandomFlow.Configuration {
  /// Lots that each account can sell, or buy at the first mid price: days of the fastest flow.
  private static let fundedLots: UInt128 = 1_000_000_000_000_000
  /// A deposit is at most `Amount.max` divided by this number. An asset's total deposits must not exceed `Amount.max`.
  private static let supplyShare: UInt128 = 10_000

  /// Deposits that cover the flow's orders, so that it trades as it does without money.
  ///
  /// Their ids follow from `firstID` and the account: a flow with other order ids deposits again.
  /// - Parameter account: for a flow whose operations name none.
  /// - Returns: none if the instrument is not funded.
  public func deposits(for instrument: Instrument, besides account: AccountID) -> [FlowOperation] {
    guard let funding = instrument.funding else { return [] }
    let most = Amount(units: Amount.max.units / Self.supplyShare)
    let base = min(most, Amount(lots: Self.fundedLots, of: instrument.lot) ?? most)
    let quote = min(most, instrument.amount(ofValue: Self.fundedLots * UInt128(midPriceTicks)) ?? most)
    var ids = SpareIDs()
    ids.add(firstID)
    var deposits: [FlowOperation] = []
    for account in accounts.isEmpty ? [account] : accounts {
      for (amount, asset) in [(base, funding.base), (quote, funding.quote)] {
        ids.add(account.value)
        let id = TransferID("flow-\(ids.start)") ?? TransferID(ids.start)
        deposits.append(FlowOperation(Transfer(.deposit, amount, asset, account: account, id: id)))
      }
    }
    return deposits
  }
}
