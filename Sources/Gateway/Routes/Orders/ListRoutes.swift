import RialtoClient

/// A list and its orders, as the request that placed it finds them.
struct PlacedList: Sendable {
  /// An order with the trades that it made on arrival.
  typealias Report = (order: AccountOrder, trades: [AccountTrade])

  var list: ListDetail
  var reports: [Report]
  /// As `Answer.orderCount`.
  var orderCount: Int?
  /// An earlier request has placed it.
  var isRepeat: Bool

  var isFinal: Bool { reports.allSatisfy(\.order.detail.isFinal) }

  fileprivate init(_ reports: [Report], clientID: ClientOrderID, orderCount: Int?, isRepeat: Bool) throws(APIError) {
    // The id belongs to an order that is in no list.
    guard let list = ListDetail(orders: reports.map(\.order), clientID: clientID) else { throw .duplicate }
    (self.list, self.reports, self.orderCount, self.isRepeat) = (list, reports, orderCount, isRepeat)
  }
}

/// Placing and finding lists, whichever protocol asks.
extension Trading {
  // MARK: Placing

  /// Places a list, or finds the first one with its client id.
  func place(_ request: ListRequest, _ market: Market) async throws(APIError) -> PlacedList {
    var list = request.list
    let (account, checksCredit) = (list.orders[0].account, checksCredit(in: market))
    let session = checksCredit ? try await sessionWithBalances(account) : try await session(account)
    for id in list.orders.map(\.clientOrderID) + [list.clientID] { try checkRoom(for: id, in: session) }
    let hold = checksCredit ? hold(for: list, market, in: session) : (0, 0)
    if hold == nil, session.book.lists[.client(list.clientID)] == nil {
      // A list that the account cannot pay for is never sent, but it may repeat one that has ended.
      guard let first = try await first(repeatedBy: list, market) else { throw .funds }
      let placed = try PlacedList(first, clientID: list.clientID, orderCount: nil, isRepeat: true)
      guard placed.isFinal || request.acceptsTentative else { throw .timeout }
      return placed
    }
    let count = try access.countOrders(list.orders.count, of: account)
    for _ in list.orders { countPace(in: session) }
    // With an id it can be sent again.
    if list.clientID.isNone { list.clientID = accounts.makeClientOrderID() }
    let completion = await withCheckedContinuation { waiter in
      let submission = Submission(list, market.instrument.symbol, withinMilliseconds: request.finalWithinMilliseconds) {
        waiter.resume(returning: $0)
      }
      (submission.hold, submission.acceptsTentative) = (hold ?? (0, 0), request.acceptsTentative)
      session.send(submission)
    }
    let reports: [PlacedList.Report]
    let isRepeat: Bool
    switch completion {
    case .final(let entry, _, let wasSentBefore):
      reports = try await self.reports(of: list, in: entry)
      isRepeat = !wasSentBefore && reports[0].order.detail.list != entry.entry
    case .taken(let acceptance):
      guard request.acceptsTentative else { throw .timeout }
      let first = try await first(repeatedBy: request.list, market, sentAs: acceptance.dot)
      reports = first ?? list.tentativeOrders(acceptance, market.instrument.symbol).map { ($0, []) }
      isRepeat = first != nil
    case .failed(let error): throw error
    }
    return try PlacedList(reports, clientID: list.clientID, orderCount: count, isRepeat: isRepeat)
  }

  /// The orders as the list's entry leaves them; or those of the first list, if this one repeats it.
  /// - Throws: the reason of any other rejection.
  private func reports(of list: OrderList, in entry: AccountEntry) async throws(APIError) -> [PlacedList.Report] {
    var reports: [PlacedList.Report] = []
    for dot in list.kind.orders(of: entry.entry) {
      guard let order = entry.state(of: dot) else { throw .timeout }
      if order.detail.rejectCause == .tooManyOrders { throw await error(forCrowding: list) }
      reports.append(
        order.detail.rejectCause == nil
          ? (order, Array(entry.trades(takenBy: dot))) : try await original(repeatedBy: order, order.detail.account))
    }
    return reports
  }

  /// The book has one reason for the cap and for the share of unbacked orders. The API has a filter for each.
  private func error(forCrowding list: OrderList) async -> APIError {
    guard let usage = try? await conditions(of: list.orders[0].account).usage else { return .orderCap }
    return usage.isAtCap(without: 1 - list.orders.count) ? .orderCap : .unbackedOrders
  }

  /// The orders of the list that has this one's client id, as far as that is known before the book has said so.
  /// - Parameter sentAs: the id that this list has got. A list does not repeat itself.
  /// - Throws: -2010 if they have other terms.
  private func first(
    repeatedBy list: OrderList, _ market: Market, sentAs: Dot = .none
  ) async throws(APIError) -> [PlacedList.Report]? {
    let account = list.orders[0].account
    guard !list.clientID.isNone, let first = await first(listNamed: list.clientID, of: account) else { return nil }
    if first.dot == sentAs { return nil }
    let asked = list.tentativeOrders(Acceptance(dot: first.dot, stamp: .zero), market.instrument.symbol)
    guard first.kind == list.kind else { throw .duplicate }
    var reports: [PlacedList.Report] = []
    for order in asked {
      let final = try? await ask(account) { (client) throws(ClientError) in
        try await client.finalOrder(.dot(order.dot))
      }
      // The list exists, so no error may say that nothing has happened.
      guard let known = final?.order ?? accounts.all[account]?[.dot(order.dot)] else { throw .timeout }
      guard known.hasTerms(of: order) else { throw .duplicate }
      reports.append((known, final?.trades ?? []))
    }
    return reports
  }

  private func first(listNamed id: ClientOrderID, of account: AccountID) async -> ListDetail? {
    if let open = accounts.all[account]?.book.lists[.client(id)] { return open }
    let ended = try? await ask(account) { (client) throws(ClientError) in try await client.list(.client(id)) }
    if let ended, holdsClientID(placedAt: ended.stamp) {
      return ended
    }
    return accounts.all[account]?.list(.client(id))
  }

  // MARK: Finding

  /// An account's session, once it has asked for the names of ended orders in open lists.
  ///
  /// If the node cannot tell them, such an order goes by its dot. That is better than a cancel that fails.
  func sessionWithLists(_ account: AccountID) async throws(APIError) -> AccountSession {
    let session = try await session(account)
    if session.book.lists.isComplete { return session }
    await completeLists(of: session)
    return try await self.session(account)
  }

  func completeLists(of session: AccountSession) async {
    if !session.book.lists.isComplete, let lists = try? await session.client?.openLists() { session.complete(lists) }
  }

  /// A list that is open, or that is not final yet. The node's answer may also be a list that is done.
  /// - Parameter references: its possible names, the likeliest first.
  func findOpenList(_ references: [OrderReference], of account: AccountID) async throws(APIError) -> ListDetail? {
    let found = try await searchOpenList(references, of: account)
    guard found?.isDone == true, references.hasClientID else { return found }
    // A newer list may have its id.
    try await requireMajority(for: account)
    return try await searchOpenList(references, of: account)
  }

  private func searchOpenList(
    _ references: [OrderReference], of account: AccountID
  ) async throws(APIError) -> ListDetail? {
    try await search(references, of: account, findsTentative: false) { session, reference in
      session.list(reference)
    } atNode: { (client, reference) throws(ClientError) in
      try await client.findList(reference, isOpen: true)
    }.found
  }

  /// A final list, open or done.
  /// - Throws: -2018 if there is none; -1007 if it is overdue, so that the book may still refuse it.
  package func finalList(_ references: [OrderReference], of account: AccountID) async throws(APIError) -> ListDetail {
    _ = try await awaitOrders(of: account)
    let (list, lack): (ListDetail?, String?) = try await search(
      references, of: account, findsTentative: false
    ) { _, _ in
      nil
    } atNode: { (client, reference) throws(ClientError) in
      try await client.findList(reference, isOpen: false)
    }
    if let list { return list }
    if references.contains(where: { accounts.all[account]?.list($0) != nil }) { throw .timeout }
    throw lack.map { .unknownList(because: $0) } ?? .unknownList
  }
}

extension RialtoClient {
  /// As `find`, for a final list.
  package func findList(
    _ reference: OrderReference, isOpen: Bool
  ) async throws(ClientError) -> (list: ListDetail?, lack: String?) {
    do throws(ClientError) {
      return (try await list(reference), nil)
    } catch {
      guard error.refusalCode == .notFound || isOpen && error.refusalCode == .busy else { throw error }
      return (nil, error.cause)
    }
  }
}

extension OrderList {
  /// Its orders before they are final.
  /// - Parameter acceptance: of the list's own entry.
  func tentativeOrders(_ acceptance: Acceptance, _ symbol: Symbol) -> [AccountOrder] {
    zip(orders, kind.roles).map { order, role in
      var order = AccountOrder(
        tentative: order, Acceptance(dot: role.order(of: acceptance.dot), stamp: acceptance.stamp), symbol)
      order.detail.listClientID = clientID
      return order
    }
  }
}
