/// Checks new orders against the gateway's limits, and counts them.
///
/// Belongs to the gateway's event loop, and never waits.
///
/// Once an order has passed these checks, the caller MUST NOT suspend until it has sent the order to the node.
struct OrderAdmission: Sendable {
  let sessions: AccountSessions
  let credit: CreditCheck
  let access: Access
  let catalog: MarketCatalog

  func orderRequest(_ call: Call, _ market: Market) throws(APIError) -> OrderRequest {
    var request = try OrderRequest(
      call.parameters, market, account: try call.signer(), nowMilliseconds: catalog.clock.nowMilliseconds)
    if request.order.clientOrderID.isNone { request.order.clientOrderID = clientID(signing: call) }
    return request
  }

  /// An id from the signature, so that replaying the request at any node places nothing twice. None with demo keys.
  func clientID(signing call: Call) -> ClientOrderID {
    access.signature(call.parameters).map { ClientOrderID($0.word0 | 1 << 63) } ?? .none
  }

  /// Checks and counts an order of any protocol. The caller must send it before it suspends.
  /// - Returns: nil if the account's credit does not cover it.
  func admit(
    _ request: OrderRequest, _ market: Market, _ session: AccountSession, counted: Int? = nil
  ) throws(APIError) -> Placement? {
    var order = request.order
    try checkRoom(for: order.clientOrderID, in: session)
    let hold = credit.applies(in: market) ? credit.hold(for: order, market, in: session) : (0, 0)
    // An open order that is sent again has been paid for, and the book rejects any other one with its id.
    if hold == nil, session.book[.client(order.clientOrderID)] == nil { return nil }
    let count = if let counted { counted } else { try access.countOrders(1, of: order.account) }
    if counted == nil { countPace(in: session) }
    // With an id it can be sent again.
    if order.clientOrderID.isNone { order.clientOrderID = sessions.makeClientOrderID() }
    let submission = InFlightCommand(
      .order(order), market.instrument.symbol, withinMilliseconds: request.finalWithinMilliseconds, hold: hold ?? (0, 0)
    )
    submission.acceptsTentative = request.acceptsTentative
    return Placement(
      submission: submission, market: market, givenID: request.order.clientOrderID, responseType: request.responseType,
      orderCount: count)
  }

  /// The same for a list.
  /// - Returns: with `Answer.orderCount`.
  func admit(
    _ request: ListRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) -> (submission: InFlightCommand, list: OrderList, orderCount: Int)? {
    var list = request.list
    for id in list.orders.map(\.clientOrderID) + [list.clientID] { try checkRoom(for: id, in: session) }
    let hold = credit.applies(in: market) ? credit.hold(for: list, market, in: session) : (0, 0)
    if hold == nil, session.book.lists[.client(list.clientID)] == nil { return nil }
    let count = try access.countOrders(list.orders.count, of: session.account)
    for _ in list.orders { countPace(in: session) }
    if list.clientID.isNone { list.clientID = sessions.makeClientOrderID() }
    let submission = InFlightCommand(
      list.commands[list.orders.count], market.instrument.symbol, withinMilliseconds: request.finalWithinMilliseconds,
      hold: hold ?? (0, 0))
    (submission.list, submission.acceptsTentative) = (list, request.acceptsTentative)
    return (submission, list, count)
  }

  /// Checks the new order of a replacement against the limits that the book does not know: those of the gateway, and of
  /// the account's keys.
  /// - Parameter cancelled: the open orders that the replacement ends.
  /// - Returns: what the new order holds back beyond their locks.
  @discardableResult func checkReplacement(
    _ order: Order, _ market: Market, _ session: AccountSession, without cancelled: [Dot]
  ) throws(APIError) -> Hold {
    let ended = cancelled.compactMap { session[.dot($0)] }
    try checkRoom(for: order.clientOrderID, in: session, without: ended.count)
    if let limit = access.accountLimits[order.account]?.openOrders, session.book.orders.count - cancelled.count >= limit
    {
      throw .refused(RequestRefusal(.tooMany, limitOf: order.account, limit.counted("open order")))
    }
    guard credit.applies(in: market) else { return (0, 0) }
    guard let hold = credit.hold(for: order, market, in: session, without: ended) else { throw .funds }
    let freed: Hold = ended.lazy.filter { $0.detail.side == order.side }.map(\.locked).max(by: <) ?? (0, 0)
    return (hold.lots - min(hold.lots, freed.lots), hold.value - min(hold.value, freed.value))
  }

  /// - Parameter ended: this many open orders are about to be cancelled.
  func checkRoom(for id: ClientOrderID, in session: AccountSession, without ended: Int = 0) throws(APIError) {
    if let refusal = session.refusal(without: ended) { throw refusal }
    try checkName(id, in: session)
  }

  func checkName(_ id: ClientOrderID, in session: AccountSession) throws(APIError) {
    // An open order without an id goes by such a name.
    if let dot = APINames.entry(named: id), session.book[.dot(dot)]?.detail.clientOrderID.isNone == true {
      throw .duplicate
    }
  }

  /// Counts an order as the node will, which enforces the account's orders a second.
  private func countPace(in session: AccountSession) {
    if let limit = access.accountLimits[session.account]?.ordersPerSecond,
      session.pace.refusal(of: session.account, perSecond: limit, now: .now()) == nil
    {
      session.pace.count(perSecond: limit, now: .now())
    }
  }

  /// Counts a replacement before it is sent.
  /// - Returns: the account's orders in these ten seconds.
  func countReplacement(of account: AccountID) throws(APIError) -> Int {
    let count = try access.countOrders(1, of: account)
    guard let session = sessions.all[account], let limit = access.accountLimits[account]?.ordersPerSecond else {
      return count
    }
    if let refusal = session.pace.refusal(of: account, perSecond: limit, now: .now()) { throw .refused(refusal) }
    countPace(in: session)
    return count
  }
}
