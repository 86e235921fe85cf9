import EventLog
import NIOCore
import Replica
import RialtoClient

/// The changes of the market since market data was last published.
struct MarketRound {
  /// Delisted ones first: their last changes precede the snapshot of a successor with the same symbol.
  let listings: [Listing]
  /// By instrument, as is `trades`.
  private(set) var levels: [Dot: [MarketLevelChange]] = [:]
  private(set) var trades: [Dot: [MarketTrade]] = [:]
  var bookHash: Hash256?

  init(_ listings: [Listing]) {
    self.listings =
      listings.filter { $0.tradingStatus == .delisted } + listings.filter { $0.tradingStatus != .delisted }
  }

  /// Sorts the changes by instrument, once for all subscribers.
  fileprivate mutating func add(_ changes: [LevelChange], _ fills: [(fill: Fill, stamp: Stamp)]) {
    changes.forEachStretch(of: \.instrument) { instrument, changes in
      levels[instrument, default: []] += changes.lazy.map {
        MarketLevelChange(
          side: $0.side,
          level: MarketLevel(
            priceTicks: $0.priceTicks, quantityLots: $0.quantityLots, orders: UInt32(clamping: $0.orders)))
      }
    }
    if fills.isEmpty { return }
    let symbols = Dictionary(listings.map { ($0.dot, $0.instrument.symbol) }) { first, _ in first }
    fills.forEachStretch(of: \.fill.instrument) { instrument, fills in
      guard let symbol = symbols[instrument] else { return }
      trades[instrument, default: []] += fills.lazy.map { fill, stamp in
        MarketTrade(
          symbol: symbol, maker: fill.maker, taker: fill.taker, takerSide: fill.takerSide,
          priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, stamp: stamp)
      }
    }
  }
}

extension Array {
  /// Visits neighbours of the same instrument together.
  fileprivate func forEachStretch(of instrument: (Element) -> Dot, _ visit: (Dot, ArraySlice<Element>) -> Void) {
    var rest = self[...]
    while let first = rest.first.map(instrument) {
      let stretch = rest.prefix { instrument($0) == first }
      visit(first, stretch)
      rest = rest[stretch.endIndex...]
    }
  }
}

/// Subscriptions to market data, and the trades that have not been published yet.
final class MarketSubscriptions {
  /// Changes are gathered this long before they are sent.
  private static let intervalMilliseconds: Int64 = 20
  /// Without subscribers they are dropped this often: the book cannot release a level until its change is taken.
  private static let idleMilliseconds: Int64 = 1_000
  /// Subscribers get a book hash, or a slice of its work, at most this often.
  private static let bookHashMilliseconds: Int64 = 100
  /// Trades kept for subscribers between two rounds; beyond it the oldest are dropped. One entry may bring them all.
  private static let tradesMax = 1_000_000

  private(set) var subscriptions: [MarketSubscription] = []
  /// By session. Pings and unsubscribes take no slice, so they must not cost a pass over all subscriptions.
  private var numbers: [ObjectIdentifier: [UInt64]] = [:]
  private var trades: [(fill: Fill, stamp: Stamp)] = []
  private var lastRound = NIODeadline.now()
  private var lastHash = NIODeadline.now()
  /// Whether a change has been published without its book hash, or not at all.
  private var owesHash = false
  /// The book notes its changes from the first round on.
  private var hasBegun = false

  var isRoundDue: Bool {
    let interval = subscriptions.isEmpty ? Self.idleMilliseconds : Self.intervalMilliseconds
    return hasBegun && .now() - lastRound >= .milliseconds(interval)
  }

  func count(of session: ClientSession) -> Int { numbers[ObjectIdentifier(session)]?.count ?? 0 }

  func count(confinedTo account: AccountID) -> Int { subscriptions.count { $0.call.session.confinement == account } }

  func add(_ call: ClientCall, _ request: SubscribeRequest) -> MarketSubscription {
    let subscription = MarketSubscription(call, request)
    guard call.isOpen else { return subscription }
    subscriptions.append(subscription)
    numbers[ObjectIdentifier(call.session), default: []].append(call.number)
    return subscription
  }

  /// - Parameter number: nil for all subscriptions of the session.
  func remove(_ session: ClientSession, _ number: UInt64? = nil) {
    guard let own = numbers[ObjectIdentifier(session)], number.map({ own.contains($0) }) ?? true else { return }
    let rest = own.filter { number != nil && $0 != number }
    numbers[ObjectIdentifier(session)] = rest.isEmpty ? nil : rest
    subscriptions.removeAll { $0.call.session === session && (number == nil || $0.call.number == number) }
  }

  /// - Returns: the sessions that had subscribed.
  @discardableResult
  func removeAll() -> [ClientSession] {
    numbers = [:]
    return exchange(&subscriptions, with: []).map(\.call.session)
  }

  /// Makes the next round happen even if no level changes.
  func requestRound() { owesHash = true }

  func dropTrades() { trades.removeAll() }

  func collect(_ run: AppliedRun) {
    guard subscriptions.contains(where: { $0.content.contains(.trades) }) else { return }
    run.forEachFill { trades.append(($0, $1)) }
    if trades.count > Self.tradesMax { trades.removeFirst(trades.count - Self.tradesMax) }
  }

  /// - Returns: nil if there is nothing to publish, or no subscriber.
  func takeRound(_ replica: inout Replica) -> MarketRound? {
    let now = NIODeadline.now()
    (lastRound, hasBegun) = (now, true)
    let (changes, trades) = (replica.takeChangedLevels(), exchange(&trades, with: []))
    guard !subscriptions.isEmpty, !changes.isEmpty || !trades.isEmpty || owesHash else { return nil }
    let isHashDue = now - lastHash >= .milliseconds(Self.bookHashMilliseconds)
    if isHashDue { lastHash = now }
    owesHash = !isHashDue || !replica.prepareBookHash()
    let hash = owesHash ? nil : replica.bookHash()
    var round = MarketRound(replica.listings)
    round.add(changes, trades)
    round.bookHash = hash
    return round
  }
}

/// One subscription to market data.
final class MarketSubscription {
  let call: ClientCall
  /// Nil for all.
  private let symbol: Symbol?
  fileprivate let content: SubscribeRequest.Content
  /// The instrument that each symbol stands for at the client, and the last sequence that was sent. Looked up only.
  private var sent: [Symbol: (instrument: Dot, sequence: UInt64)] = [:]

  fileprivate init(_ call: ClientCall, _ request: SubscribeRequest) {
    (self.call, symbol, content) = (call, request.symbol, request.content)
  }

  /// The messages of a round about one instrument: a snapshot the first time, and changes from then on.
  func messages(of round: MarketRound, _ listing: Listing, _ replica: inout Replica) -> [Response] {
    let (dot, symbol, isDelisted) = (listing.dot, listing.instrument.symbol, listing.tradingStatus == .delisted)
    guard self.symbol == nil || self.symbol == symbol else { return [] }
    guard let last = sent[symbol], last.instrument == dot else {
      if isDelisted { return [] }
      sent[symbol] = (dot, 0)
      let hash = replica.bookHash()
      let sides =
        content.contains(.levels) ? replica.sides(of: dot, depth: ClientLimits.levelsPerSideMax) : MarketSides()
      return [
        .marketSnapshot(
          MarketSnapshot(subscription: call.number, symbol: symbol, sequence: 0, bookHash: hash, sides: sides))
      ]
    }
    var levels = content.contains(.levels) ? round.levels[dot, default: []][...] : []
    var fills = content.contains(.trades) ? round.trades[dot, default: []][...] : []
    guard !levels.isEmpty || !fills.isEmpty || round.bookHash != nil && !isDelisted else { return [] }
    var sequence = last.sequence
    var messages: [Response] = []
    repeat {
      let someLevels = levels.prefix(ClientLimits.levelChangesMax)
      let someFills = fills.prefix(ClientLimits.tradesMax)
      levels = levels.dropFirst(someLevels.count)
      fills = fills.dropFirst(someFills.count)
      let isLast = levels.isEmpty && fills.isEmpty
      sequence += 1
      let change = MarketChange(
        subscription: call.number, symbol: symbol, sequence: sequence, bookHash: isLast ? round.bookHash : nil,
        levels: Array(someLevels), trades: Array(someFills))
      messages.append(.marketChange(change))
    } while !levels.isEmpty || !fills.isEmpty
    sent[symbol] = (dot, sequence)
    return messages
  }
}
