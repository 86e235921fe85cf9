import Measuring
import OrderBook
import Primitives

/// The cost of a trade while the price rises, in a book with trailing stops that the trade does not trigger.
public struct TrailingReport: Sendable {
  /// CPU time of one trade in nanoseconds, the median of the repetitions. A trade is a resting order and its taker.
  public struct Costs: Sendable {
    public internal(set) var withoutHash: UInt64 = 0
    /// With a book hash after every `TrailingMeasurement.tradesPerHash` trades.
    public internal(set) var hashedAtIntervals: UInt64 = 0
    public internal(set) var hashedEachTime: UInt64 = 0
  }

  public let stops: Int
  /// The price rises through the extremes of the sells, so each of them begins to move once.
  public internal(set) var passing = Costs()
  /// Then every trade is a new extreme for all sells.
  public internal(set) var beyond = Costs()
  /// One trade that passes the extremes of all sells at once, and its hash.
  public internal(set) var jumpNanoseconds: UInt64 = 0
  /// Every stop still waits with the right extreme, and all runs end with the same hash as a recomputation.
  public internal(set) var isCorrect = true
  public internal(set) var bookHash = Hash256.zero
}

public enum TrailingMeasurement {
  /// A node hashes its book once a second, and for each status. This is the interval at 1,000 trades a second.
  public static let tradesPerHash = 1_000
  public static let stopsMax = 2 * Int(TrailingMarket.reachTicks)
  public static let tradesMax = Int(TrailingMarket.reachTicks)

  /// - Parameter trades: in each of the two stretches.
  /// - Precondition: `stops <= stopsMax`, `trades` is in `1...tradesMax`, and `repetitions > 0`.
  public static func measure(stops: Int, trades: Int, repetitions: Int, seed: UInt64) -> TrailingReport {
    var report = TrailingReport(stops: stops)
    var hashes: Set<Hash256> = []
    let ways: [(WritableKeyPath<TrailingReport.Costs, UInt64>, interval: Int)] = [
      (\.withoutHash, .max), (\.hashedAtIntervals, min(trades, tradesPerHash)), (\.hashedEachTime, 1),
    ]
    for (cost, interval) in ways {
      var (passing, beyond): ([UInt64], [UInt64]) = ([], [])
      for _ in 0..<repetitions {
        var market = TrailingMarket(stops: stops, seed: seed)
        passing.append(market.rise(inTrades: trades, hashingEvery: interval))
        beyond.append(market.rise(inTrades: trades, hashingEvery: interval))
        if !market.isCorrect() { report.isCorrect = false }
        report.bookHash = market.engine.bookHash()
        hashes.insert(report.bookHash)
      }
      (report.passing[keyPath: cost], report.beyond[keyPath: cost]) = (passing.upperMedian, beyond.upperMedian)
    }
    var jumps: [UInt64] = []
    for _ in 0..<repetitions {
      var market = TrailingMarket(stops: stops, seed: seed)
      jumps.append(market.rise(inTrades: 1, hashingEvery: 1))
      if !market.isCorrect() { report.isCorrect = false }
    }
    report.jumpNanoseconds = jumps.upperMedian
    if hashes.count != 1 { report.isCorrect = false }
    return report
  }
}

/// A book of trailing stops, half sells and half buys. Each has an extreme of its own, and a random distance.
private struct TrailingMarket: ~Copyable {
  /// The extremes lie within this distance of the middle, and one rise covers it.
  static let reachTicks: Int64 = 1_000_000
  /// The smallest distance of a stop is four times the reach, so no price of the run triggers one.
  private static let middleTicks: Int64 = 4_000 * reachTicks
  private static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  private static let start = Stamp(milliseconds: 1_000_000_000)
  private static let accounts: UInt64 = 1_000
  /// The undo log and the tape are released at this interval, however often the book is hashed.
  private static let tradesPerBatch = 256

  var engine = MatchingEngine.ofNewCluster()
  private var tape = EventTape()
  private var sequence: UInt64 = 0
  private var lastTicks = middleTicks
  /// Each stop, and the price at which it was placed.
  private var placed: [(dot: Dot, ticks: Int64)] = []

  /// The price swings ever closer to the middle. A sell is placed at each high, and a buy at each low.
  init(stops: Int, seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    apply(.instrument(Instrument(symbol: Symbol("BENCH")!)))
    for number in 0..<stops {
      let side: Side = number % 2 == 0 ? .sell : .buy
      let offset = Self.reachTicks - Self.reachTicks * Int64(number) / Int64(stops)
      trade(at: Self.middleTicks + (side == .sell ? offset : -offset))
      var order = Order(
        instrument: Self.instrument, account: AccountID(1 + random.below(Self.accounts)), side: side, type: .stop,
        priceTicks: 0, quantityLots: 1)
      order.protection.trailingBasisPoints = random.pick(Protection.trailingBasisPointsRange)
      placed.append((apply(.order(order)), lastTicks))
      if number % Self.tradesPerBatch == 0 { settle() }
    }
    trade(at: Self.middleTicks)
    settle()
    _ = engine.bookHash()
  }

  /// Raises the price by the reach, in even steps.
  /// - Returns: the CPU time of one trade, in nanoseconds.
  mutating func rise(inTrades trades: Int, hashingEvery interval: Int) -> UInt64 {
    let (from, began) = (lastTicks, CPUTime.now())
    for number in 1...trades {
      trade(at: from + Self.reachTicks * Int64(number) / Int64(trades))
      if number % interval == 0 { _ = engine.bookHash() }
      if number % Self.tradesPerBatch == 0 { settle() }
    }
    return (CPUTime.now() - began) / UInt64(trades)
  }

  /// - Precondition: the price has risen.
  mutating func isCorrect() -> Bool {
    for stop in placed {
      guard let order = engine.order(stop.dot), order.isTracking,
        order.extremeTicks == (order.side == .sell ? lastTicks : stop.ticks)
      else { return false }
    }
    return engine.lastTradePrice(of: Self.instrument) == lastTicks && engine.restingOrders == 0
      && engine.bookHash() == engine.recomputedBookHash()
  }

  private mutating func trade(at ticks: Int64) {
    lastTicks = ticks
    var order = Order(
      instrument: Self.instrument, account: AccountID(1), side: .sell, priceTicks: ticks, quantityLots: 1)
    apply(.order(order))
    (order.account, order.side) = (AccountID(2), .buy)
    apply(.order(order))
  }

  @discardableResult private mutating func apply(_ command: EngineCommand) -> Dot {
    sequence += 1
    let dot = Dot(origin: Self.instrument.origin, sequence: sequence)
    engine.apply(command, at: dot, stamp: Stamp(Self.start.value + sequence), into: &tape)
    return dot
  }

  private mutating func settle() {
    engine.settle(through: engine.undoMark)
    tape.removeAll()
  }
}
