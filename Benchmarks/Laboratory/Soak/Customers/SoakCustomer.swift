import CommandSupport
import Measuring
import RialtoClient

/// One account that trades as the manual advises: it retries requests that got no response, and queries for fills that
/// it may have missed.
actor SoakCustomer {
  private static let attemptsMax = 6
  private static let fetchMilliseconds: UInt64 = 3_000

  let account: AccountID
  let open = OpenOrders()
  private let venue: SoakVenue
  private let kind: any SoakConnection.Type
  private var random: SeededGenerator
  private var requests: RequestGenerator
  private var link: (connection: any SoakConnection, inbox: SoakInbox, key: String)?
  private var lastServer: SoakServer?
  /// A stop that the customer only ever moves. No other request names it, so the checker knows what has cancelled it.
  private var distantStop: Order?
  /// The same for a limit order, which it replaces through two gateways at once.
  private var distantOffer: Order?
  /// By instrument, the time before which it has all its fills.
  private var fetched: [Dot: UInt64] = [:]
  private var lastFetch = Timing.wallMilliseconds()

  init(_ account: AccountID, over kind: any SoakConnection.Type, _ venue: SoakVenue, random: inout SeededGenerator) {
    (self.account, self.kind, self.venue, self.random) = (account, kind, venue, random.split())
    requests = RequestGenerator(account, venue.market, without: kind.lacking, random: random.split())
  }

  /// - Parameter pause: the mean time between two requests; nil only follows the account.
  func trade(pause: Duration?) async throws {
    while !venue.isOver {
      let due = ContinuousClock.now + (pause ?? .milliseconds(250)) * random.pick(0...200) / 100
      if pause != nil, venue.servers.all.contains(where: kind.serves) {
        try await sendNextRequest()
      }
      if Timing.wallMilliseconds() > lastFetch + Self.fetchMilliseconds { try await fetchFills() }
      try await Task.sleep(until: due)
    }
  }

  /// Rests a large order far out on each side, so that market orders always find a price.
  func placeWalls() async throws {
    for listing in venue.market.listings {
      for side in [Side.buy, .sell] {
        var order = requests.order(.limit, listing.dot, side)
        (order.priceTicks, order.quantityLots) = (SoakMarket.middleTicks + (side == .buy ? -100 : 100), 1_000_000_000)
        try await send(.place(order), .limit)
      }
    }
  }

  /// Fetches the last fills, after all trading has ended.
  func finish() async throws {
    let isDone = try await poll(seconds: SoakVenue.patienceSeconds) { @Sendable in try await fetchFills() ? true : nil }
    if isDone == nil { venue.recorder.report(.service, "account \(account) cannot fetch its fills") }
    await disconnect()
  }

  private func sendNextRequest() async throws {
    if !kind.lacking.contains(.moveStop), random.chance(1, of: 20) { return try await moveStop() }
    if !kind.lacking.contains(.race), random.chance(1, of: 20) { return try await raceReplacements() }
    let known = open.known
    let (requestKind, request) = requests.next(open: known.isEmpty ? nil : random.one(of: known))
    try await send(request, requestKind)
  }

  /// Replaces the distant stop, or places one. A move may fail because a cancel-all has ended the stop, so the customer
  /// then begins with a new one.
  private func moveStop() async throws {
    guard let old = distantStop else {
      let first = requests.distantStop(in: random.one(of: venue.market.listings).dot)
      if try await deliver(.place(first), .stop) == .done { distantStop = first }
      return
    }
    let isAffordable = random.chance(7, of: 8)
    let new = requests.distantStop(in: old.instrument, isAffordable: isAffordable)
    let move = SoakHistory.Move(
      old: "\(old.clientOrderID)", new: "\(new.clientOrderID)")
    venue.recorder.record { $0.moves.append(move) }
    let fate = try await deliver(.moveDistant(old, to: new), .moveStop)
    distantStop = fate == .done ? new : isAffordable ? nil : old
  }

  /// Replaces the distant offer at its own gateway and at another one, as a client does that has lost its patience.
  private func raceReplacements() async throws {
    guard let old = distantOffer else {
      let first = requests.distantOffer(in: random.one(of: venue.market.listings).dot)
      if try await deliver(.place(first), .limit) == .done { distantOffer = first }
      return
    }
    let others = venue.servers.all.filter { kind.serves($0) && $0 !== lastServer }
    guard link != nil, !others.isEmpty else { return }
    let server = random.one(of: others)
    let inbox = SoakInbox(account, source: "\(kind.name) at \(server.name)", nil, venue)
    let rival = try? await kind.init(to: server, key: venue.key(of: account), inbox, venue)
    guard let rival else { return }
    let (own, other) = (requests.distantOffer(in: old.instrument), requests.distantOffer(in: old.instrument))
    for new in [own, other] {
      let move = SoakHistory.Move(old: "\(old.clientOrderID)", new: "\(new.clientOrderID)", isAtomic: false)
      venue.recorder.record { $0.moves.append(move) }
    }
    async let answer = try? rival.send(.moveDistant(old, to: other))
    let ownFate = try await deliver(.moveDistant(old, to: own), .race)
    let otherFate: SoakHistory.Fate = await answer.map { $0 == .done ? .done : .refused } ?? .unknown
    await rival.close()
    record(.moveDistant(old, to: other), "\(kind.name) \(RequestKind.race.rawValue)", otherFate)
    distantOffer = ownFate == .done ? own : otherFate == .done ? other : nil
  }

  /// Sends a request whose orders later requests and queries may name.
  private func send(_ request: SoakRequest, _ requestKind: RequestKind) async throws {
    request.newOrders.forEach(open.add)
    venue.reported.willSend(request, of: account)
    _ = try await deliver(request, requestKind)
  }

  private func deliver(_ request: SoakRequest, _ requestKind: RequestKind) async throws -> SoakHistory.Fate {
    let label = "\(kind.name) \(requestKind.rawValue)"
    let names = request.newOrders.map { " \($0.clientOrderID)" }.joined()
    var fate = SoakHistory.Fate.refused
    let (isPayment, resendEnd) = (requestKind == .payment, ContinuousClock.now + SoakVenue.resendTime)
    attempts: for _ in 0..<Self.attemptsMax {
      guard let (connection, source) = try await connect() else { continue }
      if isPayment, .now > resendEnd { break }
      let answer = try await attempt(label + names) { try await connection.send(request) }
      if let answer, answer != .done { venue.recorder.log("\(account) \(source): \(label)\(names): \(answer)") }
      // The refusal of a copy says nothing about an earlier one.
      fate = answer == .done || fate == .done ? .done : answer == nil ? .unknown : fate
      switch answer {
      case .unavailable: await disconnect()
      case nil where request.isRepeatable: venue.recorder.count("resent")
      case .done where request.isRepeatable && random.chance(1, of: isPayment ? 3 : 150):
        // As if the answer had been lost.
        await disconnect()
        venue.recorder.count("resent")
      case .done, .refused, nil: break attempts
      }
    }
    record(request, label, fate)
    if case .pay(let transfer) = request, fate == .done { venue.reported.record(transfer, resendEnd: resendEnd) }
    return fate
  }

  private func record(_ request: SoakRequest, _ label: String, _ fate: SoakHistory.Fate) {
    venue.recorder.count("requests")
    venue.recorder.count(fate == .done ? label : "\(fate)")
    if fate == .done { venue.recorder.noteEffect() }
    for order in request.newOrders { venue.record(order, label: label, fate) }
    if case .pay(let transfer) = request { venue.record(transfer, fate) }
    if case .move(let order, _, _, let name) = request, fate == .done {
      venue.reported.record(newName: name, of: order)
    }
  }

  @discardableResult private func fetchFills() async throws -> Bool {
    let start = Timing.wallMilliseconds()
    for listing in venue.market.listings {
      guard let (connection, _) = try await connect() else { return false }
      // If there was no fill for this long, an older time would soon be pruned.
      let recent = start - SoakServers.keepSeconds * 400
      let since = fetched[listing.dot] ?? recent
      let page = try await attempt("fills") { try await connection.fetchFills(of: listing, sinceMilliseconds: since) }
      guard let (fills, newest) = page else { return false }
      for fill in fills { link?.inbox.record(fill, isStreamed: false) }
      fetched[listing.dot] = max(newest ?? since, recent)
    }
    lastFetch = start
    return true
  }

  // MARK: The connection

  private func connect() async throws -> (any SoakConnection, SoakHistory.Source)? {
    let key = venue.key(of: account)
    if link?.key != key.key { await disconnect() }
    let servers = venue.servers.all.filter(kind.serves)
    if link == nil, !servers.isEmpty {
      let server = random.one(of: servers.filter { $0 !== lastServer || servers.count == 1 })
      lastServer = server
      let inbox = SoakInbox(account, source: "\(kind.name) at \(server.name)", open, venue)
      let connection = try await attempt("connecting") { try await kind.init(to: server, key: key, inbox, venue) }
      link = connection.map { ($0, inbox, key.key) }
    }
    return link.map { ($0.connection, $0.inbox.source) }
  }

  private func disconnect() async {
    guard let link = link.take() else { return }
    await link.connection.close()
    link.inbox.endStream()
  }

  /// - Returns: nil after an error, which ends the connection.
  private func attempt<Value>(_ what: String, _ work: () async throws -> Value) async throws -> Value? {
    do {
      return try await work()
    } catch {
      venue.recorder.note(error, during: "\(account) \(kind.name) at \(lastServer?.name ?? ""): \(what)")
      await disconnect()
      try await Task.sleep(for: .milliseconds(100))
      return nil
    }
  }
}
