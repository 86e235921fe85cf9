import Flow
import RialtoClient
import TestSupport
import Testing

@testable import Commands

/// The demo's traders on a real node, with the test as their clock.
@Suite(.takesTurns, .endsIfItHangs) struct PathDeskTests {
  /// Prices are in ticks of 0.01. A fill is near a price within 0.05 %.
  private static let start: Int64 = 100_000
  private static let patience = Int64(ClientLimits.waitMillisecondsMax)
  private static func isNear(_ price: Int64, _ other: Int64) -> Bool { abs(price - other) * 2_000 <= other }

  /// Random candles, each of which opens at the last close, and all the prices at which their path turns.
  private func path(candles: Int64, of length: Int64, _ random: inout SeededGenerator) -> (Recording, turns: [Int64]) {
    var (turns, points) = ([Self.start], [Recording.Point]())
    for number in 0..<candles {
      let open = turns[turns.count - 1]
      let close = open + Int64(random.below(1_201)) - 600
      let (high, low) = (max(open, close) + Int64(random.below(500)), min(open, close) - Int64(random.below(500)))
      turns += close < open ? [high, low, close] : [low, high, close]
      points += [open, high, low, close].map {
        Recording.Point(nanoseconds: number * length * 1_000_000, price: $0 * 1_000_000, volume: 100_000_000)
      }
    }
    return (Recording(points, isOfTrades: false), turns)
  }

  /// The price at which a trailing stop of this many basis points triggers, if it does.
  private func trigger(_ side: Side, trailing points: Int64, on turns: [Int64]) -> Int64? {
    var extreme = turns[0]
    for price in turns {
      let level = extreme * (10_000 + (side == .sell ? -points : points)) / 10_000
      if side == .sell ? price <= level : price >= level { return level }
      extreme = side == .sell ? max(extreme, price) : min(extreme, price)
    }
    return nil
  }

  /// Small orders of every kind, each with the price at which it should fill, or nil if it should stay open.
  private func orders(in market: Dot, on turns: [Int64], _ random: inout SeededGenerator) -> [(Order, fill: Int64?)] {
    let range = (turns.min() ?? 0)...(turns.max() ?? 0)
    let inner = (0..<30).map { _ in range.lowerBound + Int64(random.below(UInt64(range.count))) }
    let levels = inner + [range.lowerBound, range.upperBound, range.lowerBound - 100, range.upperBound + 100]
    var orders: [(Order, fill: Int64?)] = []
    for level in levels where !Self.isNear(level, Self.start) {
      // A limit order and a take-profit wait for a better price, and a stop for a worse one.
      let (gaining, kind) = (level > Self.start ? Side.sell : .buy, random.below(4))
      let side = kind < 2 ? gaining : gaining.opposite
      var order = Order(
        instrument: market, account: AccountID(0), side: side, type: [.limit, .stop, .stop, .stopLimit][Int(kind)],
        priceTicks: kind == 0 ? level : kind == 3 ? level + (side == .buy ? 100 : -100) : 0, quantityLots: 1_000_000,
        stopPriceTicks: kind == 0 ? 0 : level)
      order.protection = Protection(isTakeProfit: kind == 1)
      orders.append((order, range.contains(level) ? level : nil))
    }
    for (side, points) in [(Side.sell, 80), (.buy, 80), (.sell, 250), (.buy, 250), (.sell, 1_500)] {
      // Other users' fills move the extreme by a few ticks. Leave out a stop for which those would decide.
      let near = [-5, 5].map { trigger(side, trailing: Int64(points + $0), on: turns) }
      guard abs((near[0] ?? 0) - (near[1] ?? 0)) < 150 else { continue }
      var order = Order(
        instrument: market, account: AccountID(0), side: side, type: .stop, priceTicks: 0, quantityLots: 1_000_000)
      order.protection = Protection(trailingBasisPoints: points)
      orders.append((order, trigger(side, trailing: Int64(points), on: turns)))
    }
    return orders
  }

  @Test(arguments: (1...12 as ClosedRange<UInt64>).inDebugOnly(2))
  func anOrderFillsNearItsPriceIfAndOnlyIfThePathReachesIt(seed: UInt64) async throws {
    var random = SeededGenerator(seed: seed)
    let speed = seed <= 2 ? [1, 3_600][Int(seed) - 1] : 1 + Int64(random.below(1 << (seed - 1)))
    let (round, length) = (250 * speed, Int64(speed < 60 ? 1_000 : 60_000))
    let (recording, turns) = path(candles: max(12 * round / length, 3), of: length, &random)
    let market = DemoMarket(try MarketOption("A-USD=file"), price: Self.start * 1_000_000, path: PricePath([recording]))
    let bank = DemoBank([market], [])
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let admin = try await cluster.connect("n1", account: 0)
      try await bank.open(at: admin)
      var desk = try await PathDesk(bank) { try await cluster.connect("n1", account: $0.value) }
      try await desk.follow(0..<0, patienceMilliseconds: Self.patience)
      let dot = try #require(market.listing(among: try await admin.listings())).dot
      var placed: [(client: RialtoClient, order: Dot, fill: Int64?)] = []
      // An account for each order, so that none meets its own. The demo did not fund these accounts itself.
      for (account, (planned, fill)) in zip(UInt64(1_000)..., orders(in: dot, on: turns, &random)) {
        for (amount, asset) in bank.allowance {
          let id = try #require(TransferID("\(account)-\(asset)"))
          _ = try await admin.transfer(Transfer(.deposit, amount, asset, account: AccountID(account), id: id))
        }
        var order = planned
        order.account = AccountID(account)
        let client = try await cluster.connect("n1", account: account)
        guard case .accepted(let entry) = try await client.submit([.order(order)])[0] else { throw CancellationError() }
        placed.append((client, entry.dot, fill))
      }
      try await eventually("the desk knows every account") {
        try await desk.follow(0..<0, patienceMilliseconds: Self.patience)
        return desk.users.accounts == DemoBank.accounts.count + placed.count
      }
      for time in stride(from: 0, to: recording.span.upperBound, by: Int(round)) {
        try await desk.follow(time..<time + round, patienceMilliseconds: Self.patience)
      }
      for (client, dot, fill) in placed {
        let order = try await client.order(.dot(dot))
        let isRight = fill.map { fill in
          order.status == .filled && order.fills.allSatisfy { Self.isNear($0.priceTicks, fill) }
        }
        #expect(isRight ?? (order.openLots == order.quantityLots), "speed \(speed), fill at \(fill ?? 0): \(order)")
      }
      #expect(placed.contains { $0.fill == nil } && placed.count { $0.fill != nil } > 20)
    }
  }

  /// The price jumps over resting asks, whose fills trigger the take-profits.
  @Test func aStopThatAJumpTriggersMeetsQuotesAtTheNewPrice() async throws {
    let points = [100, 110].enumerated().flatMap { minute, price in
      repeatElement(
        Recording.Point(nanoseconds: Int64(minute) * 60_000_000_000, price: price * 100_000_000, volume: 1), count: 4)
    }
    let path = PricePath([Recording(points, isOfTrades: false)])
    let bank = DemoBank([DemoMarket(try MarketOption("A-USD=file"), price: path.price(at: 0), path: path)], [])
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1", account: 7)
      try await bank.open(at: cluster.connect("n1", account: 0))
      var desk = try await PathDesk(bank) { try await cluster.connect("n1", account: $0.value) }
      try await desk.follow(0..<1_000, patienceMilliseconds: Self.patience)
      let listing = try #require(bank.markets[0].listing(among: try await client.listings()))
      let (dot, seller) = (listing.dot, client.account)
      let (large, small) = (listing.lots(worth: 50_000, at: 10_000), listing.lots(worth: 100, at: 10_000))
      let ask = Order(instrument: dot, account: seller, side: .sell, priceTicks: 10_300, quantityLots: large)
      var exit = Order(
        instrument: dot, account: seller, side: .sell, type: .stop, priceTicks: 0, quantityLots: small,
        stopPriceTicks: 10_300)
      exit.protection = Protection(isTakeProfit: true)
      let outcomes = try await client.submit([.order(ask), .order(exit)])
      try await desk.follow(1_000..<61_000, patienceMilliseconds: Self.patience)
      var prices: [Int64] = []
      for case .accepted(let entry) in outcomes {
        prices += try await client.order(.dot(entry.dot)).fills.map(\.priceTicks)
      }
      #expect(prices == [10_300, 10_999])
    }
  }
}
