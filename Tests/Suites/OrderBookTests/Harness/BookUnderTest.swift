import Primitives

@testable import Oracle
@testable import OrderBook

/// The interface that the engine and the oracle share.
protocol BookUnderTest: ~Copyable {
  init()
  mutating func events(of command: EngineCommand?, at dot: Dot, stamp: Stamp) -> [EngineEvent]

  var definitions: [(dot: Dot, instrument: Instrument)] { get }
  var restingOrders: Int { get }
  var waitingStops: Int { get }
  var allBalances: [Balance] { get }
  func order(_ dot: Dot) -> RestingOrder?
  /// Best first.
  func levels(of instrument: Dot, _ side: Side) -> [LevelSummary]
  /// One level, the order that trades first first.
  func queue(of instrument: Dot, _ side: Side, priceTicks: Int64) -> [RestingOrder]
  /// The one that triggers first first.
  func stops(of instrument: Dot, _ side: Side) -> [RestingOrder]
  mutating func hash() -> Hash256
  /// What of its parts contradict each other; nil if all is well.
  var contradiction: String? { get }
}

extension Oracle: BookUnderTest {
  init() { self.init(idsMax: Limits.clientOrderIDsMax) }
  mutating func events(of command: EngineCommand?, at dot: Dot, stamp: Stamp) -> [EngineEvent] {
    apply(command, at: dot, stamp: stamp)
  }
  var definitions: [(dot: Dot, instrument: Instrument)] {
    listings.filter { $0.tradingStatus != .delisted }.map { ($0.dot, $0.instrument) }
  }
  mutating func hash() -> Hash256 { bookHash() }
  var contradiction: String? { nil }
}

extension MatchingEngine: BookUnderTest {
  init() { self.init(origins: 16) }
  mutating func events(of command: EngineCommand?, at dot: Dot, stamp: Stamp) -> [EngineEvent] {
    var tape = EventTape()
    apply(command, at: dot, stamp: stamp, into: &tape)
    return tape.all
  }
  var definitions: [(dot: Dot, instrument: Instrument)] { instruments }
  func order(_ dot: Dot) -> RestingOrder? { order(dot, asOf: .zero) }
  func levels(of instrument: Dot, _ side: Side) -> [LevelSummary] { levels(of: instrument, side, limit: .max) }
  func stops(of instrument: Dot, _ side: Side) -> [RestingOrder] { stops(of: instrument, side, asOf: .zero) }
  func queue(of instrument: Dot, _ side: Side, priceTicks: Int64) -> [RestingOrder] {
    orders(of: instrument, side, priceTicks: priceTicks)
  }
  mutating func hash() -> Hash256 { bookHash() }
  var contradiction: String? { brokenInvariant.map { "\($0)" } }
}
