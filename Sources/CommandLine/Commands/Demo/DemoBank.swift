import CommandSupport
import Foundation
import RialtoClient

/// Defines the demo's markets and funds its accounts.
struct DemoBank: Sendable {
  /// The accounts for people and their bots. They are funded once.
  static let accounts: ClosedRange<UInt64> = 1...9
  static let allowance: [(amount: UInt64, asset: Asset)] =
    [(100_000, DemoMarket.quote)] + DemoMarket.all.map { ($0.allowance, $0.base) }
  /// Each of the demo's own traders holds about this much of each asset, in the quote asset.
  private static let stockValue: UInt64 = 15_000_000
  private static let stock: [(amount: UInt64, asset: Asset)] =
    [(stockValue, DemoMarket.quote)] + DemoMarket.all.map { (stockValue / $0.price, $0.base) }

  let traders: [DemoTraders]

  /// May be repeated after a failure: nothing takes effect twice.
  func open(at client: RialtoClient) async throws {
    for market in DemoMarket.all {
      let rejection = try await client.execute(.instrument(market.instrument)).rejectCause
      if let rejection, rejection != .instrumentExists {
        throw CommandError("\(market.instrument.symbol) was rejected: \(rejection)")
      }
    }
    for listing in try await client.listings(level: .tentative) where listing.terms.bands.isEmpty {
      var change = InstrumentChange(instrument: listing.dot)
      change.terms = DemoMarket.band
      if let rejection = try await client.execute(.change(change)).rejectCause {
        throw CommandError("the band of \(listing.instrument.symbol) was rejected: \(rejection)")
      }
    }
    _ = try await Array(Self.accounts).mapAtOnce { account in
      for (amount, asset) in Self.allowance {
        try await deposit(Amount(whole: amount), asset, AccountID(account), id: "start", at: client)
      }
    }
    try await restock(at: client)
  }

  /// Refills what a trader has half used up. Fees drain them slowly, and the user may withdraw their money.
  func restock(at client: RialtoClient) async throws {
    _ = try await traders.flatMap { [$0.maker, $0.taker] }.mapAtOnce { account in
      let funds = try await client.funds(of: account)
      for (amount, asset) in Self.stock {
        let held = funds.balances.first { $0.asset == asset }?.wrappingTotal ?? .zero
        guard held < Amount(whole: amount / 2) else { continue }
        try await deposit(Amount(whole: amount) - held, asset, account, id: "\(funds.stamp.milliseconds)", at: client)
      }
    }
  }

  private func deposit(
    _ amount: Amount, _ asset: Asset, _ account: AccountID, id: String, at client: RialtoClient
  ) async throws {
    let id = TransferID("demo-\(account)-\(asset)-\(id)")!
    let outcome = try await client.transfer(Transfer(.deposit, amount, asset, account: account, id: id))
    if let rejection = outcome.rejectCause { throw CommandError("deposit \(id) was rejected: \(rejection)") }
  }
}
