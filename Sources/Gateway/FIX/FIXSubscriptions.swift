import FIX
import NIOCore

/// The market data subscriptions of one FIX session. Belongs to the gateway's event loop.
///
/// Book updates are computed and written in the account's time slices, and only while the client keeps up with reading.
final class FIXSubscriptions: @unchecked Sendable {
  static let symbolsMax = 1_024
  static let perSymbolMax = 4

  /// The subscription to one symbol of a market data request.
  private final class Subscription: MarketWatcher, @unchecked Sendable {
    /// The state of a subscription. Each phase can transition to any later one.
    enum Phase { case awaitsSnapshot, follows, ended }

    unowned let owner: FIXSubscriptions
    let wantsTrades: Bool
    var view: FIXBookView
    var phase = Phase.awaitsSnapshot
    var isDue = true

    init(_ view: FIXBookView, wantsTrades: Bool, _ owner: FIXSubscriptions) {
      (self.view, self.wantsTrades, self.owner) = (view, wantsTrades, owner)
    }

    func noteBookChange() {
      guard !exchange(&isDue, with: true) else { return }
      owner.due.append(self)
      owner.connection.wake()
    }

    func receive(_ trades: ArraySlice<StoredFill>) {
      if wantsTrades, phase == .follows { owner.connection.send(view.increment(with: trades)) }
    }

    func missTrades() { if wantsTrades { owner.end(view.requestID, because: "Trades were missed; subscribe again.") } }
  }

  private let account: AccountID
  private let connection: FIXConnection
  private let marketData: MarketData
  private let slicer: TimeSlicer
  /// By MDReqID.
  private var requests: [String: [Subscription]] = [:]
  private var due = CircularBuffer<Subscription>()
  private var isWriting = false
  /// The last one that the newest request has added.
  private var newest: Subscription?

  init(of account: AccountID, on connection: FIXConnection, _ marketData: MarketData, _ slicer: TimeSlicer) {
    (self.account, self.connection, self.marketData, self.slicer) = (account, connection, marketData, slicer)
  }

  var isEmpty: Bool { requests.isEmpty && due.isEmpty }
  var owesSnapshots: Bool { newest?.phase == .awaitsSnapshot }

  // MARK: Requests

  func serve(_ request: FIXMessage, isolation: isolated (any Actor)? = #isolation) async throws(APIError) {
    let (id, kind) = (request.text(.mdReqID) ?? "", request.integer(.subscriptionRequestType))
    if kind == 2 {
      guard requests[id] != nil else { throw .value(of: .mdReqID, mustBe: "that of a subscription") }
      return end(id, because: nil)
    }
    guard requests[id] == nil else { throw .usedRequestID }
    guard kind == 0 || request.integer(.mdUpdateType) != 0 else { throw .fullRefresh }
    guard request.text(.aggregatedBook) != "N" else { throw .singleOrders }
    guard let depth = request.integer(.marketDepth) else { throw .depth }
    let types = Set(request.texts(.mdEntryType))
    let sides = Side.allCases.filter { types.contains($0 == .buy ? "0" : "1") }
    guard types.isSubset(of: ["0", "1", "2"]), kind == 0 ? !sides.isEmpty : !types.isEmpty else { throw .entryTypes }
    let markets = try await markets(of: request)
    try await marketData.synchronizeBooks()
    if connection.hasEnded { return }
    let added = markets.map {
      Subscription(FIXBookView(id, $0, sides: sides, depth: depth), wantsTrades: types.contains("2"), self)
    }
    if kind == 1 {
      try checkRoom(for: markets)
      requests[id] = added
      for subscription in added { watch(subscription) }
    }
    due.append(contentsOf: added)
    newest = added.last
    connection.checkSoon()
  }

  /// Each once.
  private func markets(
    of request: FIXMessage, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> [Market] {
    var (markets, seen): ([Market], Set<Dot>) = ([], [])
    for name in request.texts(.symbol) {
      let market = try await marketData.market(name)
      guard market.status != .delisted else { throw .symbol }
      if seen.insert(market.dot).inserted { markets.append(market) }
    }
    guard !markets.isEmpty else { throw .missing(tag: .symbol) }
    return markets
  }

  private func checkRoom(for markets: [Market]) throws(APIError) {
    let all = requests.values.joined().map(\.view.market.dot) + markets.map(\.dot)
    let counts = Dictionary(all.map { ($0, 1) }, uniquingKeysWith: +)
    guard all.count <= Self.symbolsMax, counts.values.max() ?? 0 <= Self.perSymbolMax else { throw .subscriptionLimit }
  }

  private func watch(_ subscription: Subscription) {
    marketData.assumeIsolated { $0.watch(subscription.view.market.dot, subscription) }
  }

  private func end(_ id: String, because reason: String?) {
    guard let ended = requests.removeValue(forKey: id) else { return }
    for subscription in ended {
      subscription.phase = .ended
      marketData.assumeIsolated { $0.unwatch(subscription.view.market.dot, subscription) }
    }
    if let reason { connection.send(FIXBody(endingMarketData: id, nil, reason)) }
  }

  func endAll() {
    for id in Array(requests.keys) { end(id, because: nil) }
    due.removeAll()
  }

  // MARK: Writing

  /// Called once a second unless it is empty. The delisting of an empty book changes no level.
  func check() {
    for subscription in requests.values.joined() where isDelisted(subscription) { subscription.noteBookChange() }
    if !due.isEmpty { connection.wake() }
  }

  private func isDelisted(_ subscription: Subscription) -> Bool {
    marketData.catalog.markets[subscription.view.market.dot]?.status ?? .delisted == .delisted
  }

  /// Called in each turn of the connection.
  func resume() {
    guard !due.isEmpty, !connection.isBehind, !exchange(&isWriting, with: true) else { return }
    let isTaken = slicer.run(for: account) { [self] in
      if let next = due.popFirst() { write(next) }
      isWriting = !due.isEmpty && !connection.isBehind
      return !isWriting
    }
    if !isTaken { isWriting = false }
  }

  private func write(_ subscription: Subscription) {
    let (market, isDelisted) = (subscription.view.market, isDelisted(subscription))
    // Books go by symbol, so that of a delisted instrument may belong to its successor.
    let book = isDelisted ? LiveBook(milliseconds: 0) : marketData.assumeIsolated { $0.book(of: market) }
    subscription.isDue = false
    switch subscription.phase {
    case .ended: return
    case .awaitsSnapshot: connection.send(subscription.view.snapshot(of: book))
    case .follows: if let increment = subscription.view.increment(to: book) { connection.send(increment) }
    }
    subscription.phase = .follows
    if isDelisted { end(subscription.view.requestID, because: "\(market.instrument.symbol) was delisted.") }
  }
}

extension FIXMessage {
  fileprivate func texts(_ tag: FIXTag) -> [String] { all(tag).map { String(decoding: $0, as: UTF8.self) } }
}

extension APIError {
  fileprivate static let usedRequestID = value(of: .mdReqID, mustBe: "one that no subscription has")
  fileprivate static let depth = value(of: .marketDepth, mustBe: "0 or more")
  fileprivate static let fullRefresh = value(of: .mdUpdateType, mustBe: "1 (incremental)")
  fileprivate static let singleOrders = value(of: .aggregatedBook, mustBe: "Y")
  fileprivate static let entryTypes = value(of: .mdEntryType, mustBe: "0, 1 or, in a subscription, 2")
  fileprivate static let subscriptionLimit = rejected(
    "A session may follow \(FIXSubscriptions.symbolsMax) symbols, each at most \(FIXSubscriptions.perSymbolMax) times.")

  var marketDataRejectReason: Int? {
    switch self {
    case .symbol: 0
    case .usedRequestID: 1
    case .subscriptionLimit: 2
    case .depth: 5
    case .fullRefresh: 6
    case .singleOrders: 7
    case .entryTypes: 8
    default: nil
    }
  }
}
