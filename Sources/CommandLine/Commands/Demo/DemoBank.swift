import CommandSupport
import Foundation
import RialtoClient

/// Defines the demo's markets and funds its accounts.
struct DemoBank: Sendable {
  /// The accounts for people and their bots. They are funded once.
  static let accounts: ClosedRange<UInt64> = 1...9
  /// Each trader of random markets holds about this much of each asset, in the quote asset.
  private static let stockValue = 15e6

  typealias Holdings = [(amount: Amount, asset: Asset)]

  let markets: [DemoMarket]
  private var stocks: [(account: AccountID, holdings: Holdings)] = []

  var allowance: Holdings {
    [(Amount(whole: DemoMarket.quoteAllowance), markets[0].quote)] + markets.map { ($0.allowance, $0.base) }
  }

  /// The accounts of the demo's own makers and takers.
  var traders: Set<AccountID> { Set(stocks.map(\.account)) }

  init(_ markets: [DemoMarket], _ traders: [DemoTraders]) {
    self.markets = markets
    let (quote, random) = (markets[0].quote, markets.filter { $0.path == nil })
    if !random.isEmpty {
      let bases = random.map { (Amount(near: Self.stockValue / $0.price), $0.base) }
      stocks = traders.flatMap { [$0.maker, $0.taker] }.map { ($0, [(Amount(near: Self.stockValue), quote)] + bases) }
    }
    if random.count < markets.count {
      let assets = [quote] + markets.filter { $0.path != nil }.map(\.base)
      stocks += [PathDesk.maker, PathDesk.taker].map { ($0, assets.map { (PathDesk.stock, $0) }) }
    }
  }

  /// May be repeated after a failure: nothing takes effect twice.
  func open(at client: RialtoClient) async throws {
    for market in markets {
      let rejection = try await client.execute(.instrument(market.instrument)).rejectCause
      if let rejection, rejection != .instrumentExists {
        throw CommandError("\(market.instrument.symbol) was rejected: \(rejection)")
      }
    }
    let listings = try await client.listings(level: .tentative)
    for market in markets where market.path == nil {
      guard let listing = market.listing(among: listings), listing.terms.bands.isEmpty else { continue }
      var change = InstrumentChange(instrument: listing.dot)
      change.terms = DemoMarket.band
      if let rejection = try await client.execute(.change(change)).rejectCause {
        throw CommandError("the band of \(listing.instrument.symbol) was rejected: \(rejection)")
      }
    }
    _ = try await Array(Self.accounts).mapAtOnce { account in
      for (amount, asset) in allowance {
        try await deposit(amount, asset, AccountID(account), id: "start", at: client)
      }
    }
    try await restock(at: client)
  }

  /// Refills what a trader has half used up. Fees drain them slowly, and the user may withdraw their money.
  func restock(at client: RialtoClient) async throws {
    _ = try await stocks.mapAtOnce { account, holdings in
      let funds = try await client.funds(of: account)
      for (amount, asset) in holdings {
        let held = funds.balances.first { $0.asset == asset }?.wrappingTotal ?? .zero
        guard held < Amount(units: amount.units / 2) else { continue }
        try await deposit(amount - held, asset, account, id: "\(funds.stamp.milliseconds)", at: client)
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
