/// Looks up orders and order lists by their ids. It answers "not found" only after a quorum has confirmed that the node
/// is up to date.
actor OrderFinder: LoopActor {
  /// How long to keep searching if a majority's answers do not rule out that another node has just accepted the item.
  private static let searchMilliseconds: Int64 = 250
  private static let searchPauseMilliseconds: Int64 = 25
  /// A second look finds an order that has ended during the first.
  private static let looksMax = 3

  private let sessions: AccountSessions
  private let freshness: Freshness
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness) { (self.sessions, self.freshness) = (sessions, freshness) }

  /// Finds an order in its final state. An order that is not final yet is shown without its outcome.
  /// - Parameters:
  ///   - references: its possible names, the likeliest first.
  ///   - isOpen: only an open order is of use, so history that is behind or lacking does not matter.
  /// - Returns: nil if a majority has confirmed that there is none.
  /// - Throws: -2013 with the reason, if only history that no node has could have it.
  func find(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool = false
  ) async throws(APIError) -> AccountOrder? {
    let (order, lack) = try await search(references, of: account, findsTentative: true, inSession: { $0[$1] }) {
      try await $0.find($1, isOpen: isOpen)
    }
    if let lack { throw .unknownOrder(because: lack) }
    guard isOpen, references.hasClientID, let open = order, !open.detail.status.isTerminal,
      let session = sessions.all[account], session[.dot(open.dot)] == nil
    else { return order }
    // The node has identified a resubmitted order by its copy's id, but the account's events use the original order id.
    return (try? await session.client?.finalOrder(.dot(open.dot)))?.order ?? open
  }

  /// As `find`, for a cancel or an amend. An order counts as ended only if its end is final, and a majority confirms
  /// that no newer one has its client order id.
  /// - Throws: 503 if its end stays tentative, so that it may be open after all.
  func findToChange(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool
  ) async throws(APIError) -> AccountOrder? {
    func look() async throws(APIError) -> AccountOrder? {
      try await confirmed(for: account, if: { $0.detail.status.isTerminal && references.hasClientID }) {
        () throws(APIError) in
        try await find(references, of: account, isOpen: isOpen)
      }
    }
    func isSettled(_ order: AccountOrder?) -> Bool {
      order.map { $0.detail.isFinal || !$0.detail.status.isTerminal } ?? true
    }
    var order = try await look()
    if isSettled(order) { return order }
    for pause in freshness.pauses(untilOverdue: freshness.now) {
      try? await Task.sleep(for: pause)
      order = try await look()
      if isSettled(order) { return order }
    }
    throw .notReady("The order has ended at this node, but that is not final yet. Ask another node, or retry later.")
  }

  /// The order that an HTTP request wants to cancel or amend. If it has another name than the request gives it,
  /// another node may have renamed it.
  func findToChange(_ naming: OrderNaming, of account: AccountID) async throws(APIError) -> AccountOrder? {
    try await confirmed(for: account, if: { !naming.names($0) }) { () throws(APIError) in
      try await findToChange(naming.references, of: account, isOpen: true)
    }
  }

  /// The same for a query.
  func awaitOrder(_ naming: OrderNaming, of account: AccountID) async throws(APIError) -> AccountOrder? {
    try await confirmed(for: account, if: { !naming.names($0) }) { () throws(APIError) in
      try await awaitOrder(naming.references, of: account)
    }
  }

  /// As `find`, but waits until the order is final or overdue.
  func awaitOrder(_ references: [OrderReference], of account: AccountID) async throws(APIError) -> AccountOrder? {
    var order = try await find(references, of: account)
    for pause in freshness.pauses(untilOverdue: order?.detail.stamp ?? .zero) {
      guard order?.detail.isFinal == false else { break }
      try? await Task.sleep(for: pause)
      order = try await find(references, of: account)
    }
    return order
  }

  /// An order as the account's reports have left it, so that its status is neither behind them nor ahead.
  /// The caller must send it before it suspends.
  func reported(_ found: AccountOrder) async throws(APIError) -> AccountOrder {
    var order = found
    let account = found.detail.account
    for _ in 0..<Self.looksMax {
      // The node sends the account's waiting entries before the pong.
      try await sessions.ask(account) { try await $0.ping() }
      let session = try await sessions.session(account)
      if let open = session.book[.dot(order.dot)] { return open }
      if order.detail.isFinal, order.detail.status.isTerminal { return order }
      order = try await awaitOrder([.dot(order.dot)], of: account) ?? order
    }
    throw .notReady("The order is not final yet; ask again.")
  }

  // MARK: Lists

  /// A list that is open, or that is not final yet. The node's answer may also be a list that is done.
  /// - Parameter references: its possible names, the likeliest first.
  func findOpenList(_ references: [OrderReference], of account: AccountID) async throws(APIError) -> ListDetail? {
    // A newer list may have the id of one that is done.
    try await confirmed(for: account, if: { $0.isDone && references.hasClientID }) { () throws(APIError) in
      try await search(references, of: account, findsTentative: false, inSession: { $0.list($1) }) {
        try await $0.findList($1, isOpen: true)
      }.found
    }
  }

  /// A final list, open or done.
  /// - Throws: -2018 if there is none; -1007 if it is overdue, so that the book may still refuse it.
  func finalList(_ references: [OrderReference], of account: AccountID) async throws(APIError) -> ListDetail {
    try await freshness.awaitOrders(of: account)
    let (list, lack) = try await search(references, of: account, findsTentative: false) {
      try await $0.findList($1, isOpen: false)
    }
    if let list { return list }
    if references.contains(where: { sessions.all[account]?.list($0) != nil }) { throw .timeout }
    throw lack.map { .unknownList(because: $0) } ?? .unknownList
  }

  // MARK: Searching

  /// Looks again, with a majority behind the node, if the first find is doubtful.
  private func confirmed<Found>(
    for account: AccountID, if isDoubtful: (Found) -> Bool, _ look: () async throws(APIError) -> Found?
  ) async throws(APIError) -> Found? {
    let found = try await look()
    guard let found, isDoubtful(found) else { return found }
    try await freshness.requireMajority(for: account)
    return try await look()
  }

  /// Looks for an order or a list until it is found, or a node with a majority behind it has none.
  /// - Parameter findsTentative: whether `atNode` also finds what is not final yet.
  /// - Returns: without a find, what history the node lacks, if any.
  private func search<Found: Sendable>(
    _ references: [OrderReference], of account: AccountID, findsTentative: Bool,
    inSession: (AccountSession, OrderReference) -> Found? = { _, _ in nil },
    atNode: @escaping @Sendable (RialtoClient, OrderReference) async throws -> (Found?, String?)
  ) async throws(APIError) -> (found: Found?, lack: String?) {
    let end = Uptime.milliseconds + Self.searchMilliseconds
    var isConfirmed = false
    while !references.isEmpty {
      let session = try await sessions.session(account)
      for reference in references { if let found = inSession(session, reference) { return (found, nil) } }
      var lack: String?
      for reference in references {
        let (found, missing) = try await freshness.ask(account) { try await atNode($0, reference) }
        if let found { return (found, nil) }
        lack = lack ?? missing
      }
      guard exchange(&isConfirmed, with: true) else {
        try await freshness.requireMajority(for: account)
        continue
      }
      // Every writer has promised since the query came, so this node holds all that they had accepted.
      guard !findsTentative, Uptime.milliseconds < end else { return (nil, lack) }
      try? await Task.sleep(for: .milliseconds(Self.searchPauseMilliseconds))
    }
    return (nil, nil)
  }
}

extension ClientError {
  /// The node cannot describe an item. The account's session has every open one.
  fileprivate var lacksHistory: Bool {
    if case .requestRefused(let refusal) = self { refusal.cause == .busy || refusal == .lacksTimes } else { false }
  }
}

extension RialtoClient {
  /// - Returns: without an order, what history the node lacks, if any.
  func find(
    _ reference: OrderReference, isOpen: Bool
  ) async throws(ClientError) -> (order: AccountOrder?, lack: String?) {
    do throws(ClientError) {
      if !isOpen, let final = try await finalOrder(reference) { return (final.order, nil) }
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.cause == .notFound else { throw error }
      return (nil, refusal.text)
    }
    do throws(ClientError) {
      return (AccountOrder(try await order(reference)), nil)
    } catch {
      guard error.refusalCode == .notFound || isOpen && error.lacksHistory else { throw error }
      return (nil, nil)
    }
  }

  /// As `find`, for a final list.
  func findList(
    _ reference: OrderReference, isOpen: Bool
  ) async throws(ClientError) -> (list: ListDetail?, lack: String?) {
    do throws(ClientError) {
      return (try await list(reference), nil)
    } catch {
      guard error.refusalCode == .notFound || isOpen && error.lacksHistory else { throw error }
      return (nil, error.cause)
    }
  }

  /// A page of the account's final trades.
  func ownTrades(in market: Market, order: Dot, _ window: HistoryWindow) async throws(ClientError) -> [AccountTrade] {
    let page = try await finalTrades(of: market.dot, order: order, window)
    // A node takes one lower bound. Numbers ascend with time, so the later bound covers both.
    guard let first = page.first, first.stamp.milliseconds < window.since else { return page }
    let byTime = HistoryWindow(since: window.since, until: window.until, count: window.count)
    return try await finalTrades(of: market.dot, order: order, byTime)
  }
}
