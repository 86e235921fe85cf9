import CommandSupport
import Experiments
import Measuring
import RialtoClient

/// The market of `bench diff --live`. It holds a target for every kind of corruption, which stays until it is swept.
struct LiveDiffMarket {
  private static let middleTicks: Int64 = 6_000_000
  /// Each node logs this many batches, so that adjacent ones can be damaged.
  private static let batches: Int64 = 10
  /// More than the book holds, and no multiple of a flipped quantity step.
  private static let sweepLots: Int64 = 10_000_000

  let instrument: InstrumentRecord
  private let cluster: BenchCluster

  /// Returns when the market is final, and in the history tables of all nodes.
  init(on cluster: BenchCluster) async throws {
    (self.cluster, instrument) = (cluster, try await cluster.instrument())
    try await cluster.askAll { clients in
      for number in 0..<Self.batches * Int64(clients.count) {
        let (side, distance) = number % 2 == 0 ? (Side.buy, -1_000 - number) : (.sell, 1_000 + number)
        let orders = [order(.buy, 0), order(.sell, 0), order(side, distance)]
        try await clients[Int(number) % clients.count].submitAll(orders.map(EngineCommand.order))
      }
      try await clients[0].submitAll(try otherState())
    }
    try await cluster.waitForHistory()
  }

  /// A limit order at this distance from the price of all trades so far.
  func order(_ side: Side, _ distanceTicks: Int64) -> Order {
    Order(
      instrument: instrument.dot, account: BenchCluster.account, side: side,
      priceTicks: Self.middleTicks + distanceTicks, quantityLots: 50_000)
  }

  /// An order that trades with all orders up to the described one, or else with the best offers.
  func sweep(reaching description: String) -> Order {
    let digits = description.firstMatch(of: #/(?:buy|sell) at ([\d.]+):/#).flatMap { Int64($0.1.filter(\.isNumber)) }
    let price = digits.map { $0 / Int64(instrument.instrument.tick.mantissa) }
    let distance = price.map { $0 - Self.middleTicks } ?? 1_005
    var sweep = order(distance > 0 ? .buy : .sell, distance)
    (sweep.timeInForce, sweep.quantityLots) = (.immediateOrCancel, Self.sweepLots)
    return sweep
  }

  func fills(at name: String) async throws -> [MarketTrade] {
    try await cluster.ask(name) { try await $0.trades(symbol: instrument.instrument.symbol, count: .max) }
  }

  private func otherState() throws -> [EngineCommand] {
    guard let asset = Asset("USD") else { throw BenchError("USD is not a valid asset") }
    let account = BenchCluster.account
    var stop = order(.sell, 0)
    (stop.type, stop.priceTicks, stop.stopPriceTicks) = (.stop, 0, Self.middleTicks / 2)
    var trailing = stop
    (trailing.stopPriceTicks, trailing.protection) = (0, Protection(trailingBasisPoints: 1_000))
    var (named, target) = (order(.buy, -2_000), order(.sell, 2_000))
    (named.clientOrderID, named.clientTimeMilliseconds) = (ClientOrderID(1), Timing.wallMicroseconds() / 1_000)
    target.postOnly = true
    return OrderList.oco(target, stop).commands + [
      .order(stop), .order(trailing), .order(named),
      .cancel(Cancel(account: account, target: .client(ClientOrderID(2)))),
      .transfer(Transfer(.deposit, Amount(units: 1 << 40), asset, account: account, id: TransferID(1))),
      .cancelAfter(CancelAfter(account: account, milliseconds: 500_000)),
      .account(AccountChange(account: AccountID(2), openOrdersMax: .set(50))),
    ]
  }
}
