import Resources

/// Answers queries for one order or list, and for an account's open orders and lists.
actor OrderQueryRoutes: LoopActor {
  static let ordersPerStep = 128
  /// Enough for the text of most orders. A long answer that outgrows its memory is copied in one turn.
  static let orderBytes = 768

  private let sessions: AccountSessions
  private let freshness: Freshness
  private let finder: OrderFinder
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ finder: OrderFinder, _ marketData: MarketData) {
    (self.sessions, self.freshness, self.finder, self.marketData) = (sessions, freshness, finder, marketData)
  }

  func order(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let naming = try OrderNaming(call.parameters)
    guard let order = try await finder.awaitOrder(naming, of: try call.signer()) else { throw .unknownOrder }
    let own = marketData.catalog.markets.namesake(of: market, with: order)
    guard naming.fits(order, own) else { throw .unknownOrder }
    guard order.detail.stamp != .zero else { throw .lacksTimes }
    return order.json(own, due: order.detail.stamp)
  }

  /// `GET /rialto/v1/orders/ID`: the tentative and the final state of one order.
  func bothStates(
    of id: Substring, _ account: AccountID, _ parameters: Parameters, tracedBy tracer: ClusterReporter?
  ) async throws(APIError) -> JSON {
    let wait = try parameters.integer("wait") ?? 0
    guard wait <= Parameters.finalWithinMillisecondsMax else {
      throw .invalid("wait", above: Parameters.finalWithinMillisecondsMax, "ms")
    }
    try await freshness.requireCurrent()
    guard let dot = Dot(id) ?? UInt64(id).flatMap({ Dot(orderNumber: $0) }), dot.sequence > 0,
      dot.origin.int < Limits.originsMax, let order = try await finder.find([.dot(dot)], of: account)
    else { throw .unknownOrder }
    let level: ReadLevel = wait == 0 ? .final : .atLeast(order.detail.stamp, waitMilliseconds: wait)
    // In this order, the tentative state is never older than the final one.
    let final = try await detail(dot, level, account)
    let tentative = try await detail(dot, .tentative, account)
    let market = try await marketData.market(order.instrument)
    // The node names a resubmitted order by its copy, which is the entry that has spread.
    let entry = tentative ?? order.detail
    let trace = try await tracer?.trace(entry.dot, entry.stamp, for: account)
    return JSON.object { json in
      json["id"] = dot.description
      if let trace { json.member("trace", trace) }
      for (name, detail): (StaticString, OrderDetail?) in [("final", final), ("tentative", tentative)] {
        guard let detail else {
          json[name] = nil
          continue
        }
        json.object(name) { json in
          AccountOrder(detail: detail, changed: detail.stamp).writeState(market, to: &json)
          json.array("fills") { for fill in detail.fills { $0.element { fill.write(market, to: &$0) } } }
          json["fillsOmitted"] = detail.fillsOmitted
        }
      }
    }
  }

  /// - Returns: nil if the order is not there at this level.
  private func detail(_ dot: Dot, _ level: ReadLevel, _ account: AccountID) async throws(APIError) -> OrderDetail? {
    try await sessions.ask(account) { client in
      do throws(ClientError) {
        return try await client.order(.dot(dot), level: level)
      } catch {
        if error.refusalCode == .notFound || error.refusalCode == .timedOut { return nil }
        throw error
      }
    }
  }

  // MARK: Open orders

  private enum Attempt {
    case done(Result<JSON, APIError>)
    /// The instrument of an order is not known here yet.
    case lacksMarket
    /// The session was in the middle of a long entry.
    case early
  }

  /// It has no limit of rows, so it is written in slices.
  func openOrders(_ call: Call, of account: AccountID) async throws(APIError) -> JSON {
    let only = call.parameters["symbol"] == nil ? nil : try await marketData.market(call)
    let due = try await freshness.awaitOrders(of: account)
    var isSynchronized = false
    while true {
      switch await list(try await sessions.session(account), only: only, due: due) {
      case .done(let result): return try result.get()
      case .early: continue
      case .lacksMarket:
        if exchange(&isSynchronized, with: true) { throw .symbol }
        try await marketData.synchronize(withInstruments: true)
      }
    }
  }

  /// An admin may name another account.
  func customerOrders(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.subject()
    call.warnOfDefaultAccount()
    return try await openOrders(call, of: account)
  }

  private func list(_ session: AccountSession, only: Market?, due: Stamp) async -> Attempt {
    await withCheckedContinuation { waiter in
      // The copy is made in the first step, so lists that wait take no memory.
      var rest: ArraySlice<OpenOrders.Row>?
      var json = JSON()
      var claim: MemoryClaim?
      let isTaken = sessions.slicer.run(for: session.account) { [catalog = marketData.catalog, sessions] in
        func end(_ attempt: Attempt) -> Bool {
          waiter.resume(returning: attempt)
          return true
        }
        guard session.phase != .closed else { return end(.done(.failure(.unavailable("No node is reachable.")))) }
        guard rest != nil || session.isBookWhole else { return end(.early) }
        let rows = rest ?? session.openOrders(in: only)[...]
        if claim == nil {
          if rows.first?.order.detail.stamp == .zero { return end(.done(.failure(.lacksTimes))) }
          // The answer is copied once, for the socket.
          claim = sessions.claim(bytes: 2 * rows.count * Self.orderBytes)
          if claim == nil { return end(.done(.failure(.listExceedsMemory))) }
          json = .beginArray(reserving: rows.count * Self.orderBytes)
        }
        for row in rows.prefix(Self.ordersPerStep) {
          guard let market = catalog.markets[row.order.instrument] else { return end(.lacksMarket) }
          json.element(row.order.json(market, due: due))
        }
        rest = rows.dropFirst(Self.ordersPerStep)
        guard rows.count <= Self.ordersPerStep else { return false }
        json.endArray()
        return end(.done(.success(json)))
      }
      if !isTaken { waiter.resume(returning: .done(.failure(.crowded))) }
    }
  }

  // MARK: Lists

  func orderList(_ call: Call) async throws(APIError) -> JSON {
    let naming = try OrderNaming(call.parameters, number: "orderListId")
    let list = try await finder.finalList(naming.references, of: try call.signer())
    guard naming.fits(list) else { throw .unknownList }
    return try await marketData.json(list)
  }

  /// It has no limit of rows, so it writes one page of the node's answer at a time.
  func openLists(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.signer()
    try await freshness.awaitOrders(of: account)
    var (rows, last): ([(number: UInt64, json: JSON)], Dot?) = ([], Dot.none)
    while let start = last {
      let page = try await sessions.ask(account) { try await $0.lists(.open(after: start)) }
      for list in page.lists { rows.append((list.dot.orderNumber, try await marketData.json(list))) }
      last = page.isTruncated ? page.lists.last?.dot : nil
    }
    return .array(rows.sorted { $0.number < $1.number }.map(\.json))
  }
}
