import CommandSupport
import Foundation
import RialtoClient

/// The market maker and the taker of one node, in the random markets.
///
/// Both traders stay connected to their own node. When that node fails, cancel-after removes the maker's quotes, and
/// the traders of the other nodes keep the markets trading.
struct DemoTraders: Sendable {
  static let cancelAfterSeconds: UInt64 = 5

  let directory: ClusterDirectory
  let node: String
  let maker: AccountID
  let taker: AccountID

  static func all(in directory: ClusterDirectory, nodes: Int) -> [DemoTraders] {
    zip(ClusterDirectory.names(nodes), UInt64(1)...).map {
      DemoTraders(directory: directory, node: $0, maker: AccountID(100 + $1), taker: AccountID(200 + $1))
    }
  }

  /// Trades until the task is cancelled. After any failure it connects again.
  func run(at prices: DemoPrices) async throws {
    var last = Stamp.zero
    while true {
      if let making = try? await directory.connect(node, as: maker),
        let taking = try? await directory.connect(node, as: taker)
      {
        for client in [making, taking] { client.setUpdates(false) }
        try? await trade(making, taking, prices, after: &last)
      }
      try await Task.sleep(for: .milliseconds(DemoPrices.stepMilliseconds))
    }
  }

  private func trade(
    _ making: RialtoClient, _ taking: RialtoClient, _ prices: DemoPrices, after last: inout Stamp
  ) async throws {
    while true {
      // A node that is cut off would take orders for as long as they come. Wait until the last round is final.
      _ = try await making.finalStamp(level: .atLeast(last, waitMilliseconds: 2_000))
      let listings = try await making.listings(level: .tentative)
      let open = try await making.openOrders()
      let isFrozen = open.isEmpty ? try await making.usage(of: maker).terms.isFrozen : false
      // The deadline comes first, so that no quote is ever without one.
      var quotes = [
        EngineCommand.cancelAfter(CancelAfter(account: maker, milliseconds: Self.cancelAfterSeconds * 1_000))
      ]
      var orders: [EngineCommand] = []
      for (market, price) in prices.all {
        guard let listing = market.listing(among: listings) else { continue }
        let quoting = try await DemoQuoting(listing, believedTicks: listing.ticks(near: price), asking: making)
        guard quoting.midTicks > 0 else { continue }
        if !isFrozen { quotes += quoting.ladders(of: maker, open: open) }
        guard listing.tradingStatus == .trading else { continue }
        // The first round gives every market a last price.
        if last == .zero || .random(in: 0..<1) < market.takerChance { orders.append(.order(order(quoting))) }
      }
      for case .accepted(let entry) in try await making.submit(quotes) { last = max(last, entry.stamp) }
      _ = try await taking.submit(orders)
      try await Task.sleep(for: .milliseconds(DemoPrices.stepMilliseconds * .random(in: 50...150) / 100))
    }
  }

  /// Mostly small, and sometimes several levels deep.
  private func order(_ quoting: DemoQuoting) -> Order {
    let side: Side = .random() ? .buy : .sell
    let value = min(400 * exp(1.3 * .normal()), 50_000)
    return Order(
      instrument: quoting.listing.dot, account: taker, side: side, timeInForce: .immediateOrCancel,
      priceTicks: quoting.takerTicks(of: side), quantityLots: quoting.listing.lots(worth: value, at: quoting.midTicks))
  }
}

extension ClusterDirectory {
  /// Connects to a node wherever it listens now. Another cluster's key, as in `RIALTO_KEY_FILE`, plays no part.
  /// - Parameter patienceMilliseconds: for each answer; half of it for the connection.
  func connect(_ name: String, as account: AccountID, patienceMilliseconds: Int64 = 10_000) async throws -> RialtoClient
  {
    guard let address = node(name).running.flatMap({ Address($0.address) }) else {
      throw CommandError("\(name) is not running")
    }
    return try await RialtoClient.connect(
      to: address, account: account, name: "demo", timeoutMilliseconds: patienceMilliseconds / 2,
      requestTimeoutMilliseconds: patienceMilliseconds)
  }
}
