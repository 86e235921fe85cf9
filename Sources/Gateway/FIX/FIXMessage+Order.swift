import FIX

/// Reads the terms of an order. The session has checked the formats.
extension FIXMessage {
  /// The book rejects a time that is ahead of its own. The gateway's estimate of that is ahead by the time
  /// that its last query waited at the node.
  private static let clockErrorMillisecondsMax: UInt64 = 5_000
  /// Not held, work, held, OK to cross, do not increase or reduce for a dividend, and trade along.
  private static let neutralInstructions: [Substring] = ["1", "2", "5", "B", "E", "F", "X"]

  /// - Parameter now: the node's time, in milliseconds since 1970.
  func order(
    _ id: ClientOrderID, in market: Market, of account: AccountID, nowMilliseconds now: UInt64
  ) throws(APIError) -> Order {
    let kind = APINames.Kind(type: try orderType(), postOnly: try isPostOnly() ?? false)
    let (timeInForce, instrument) = (try timeInForce() ?? .goodTillCancel, market.instrument)
    let hasAmount = kind.type == .market && !has(.orderQty) && has(.cashOrderQty)
    try require(.cashOrderQty, if: hasAmount)
    try require(.orderQty, if: !hasAmount)
    try require(.price, if: kind.hasPrice)
    try require(.stopPx, if: kind.isStop)
    try require(.expireTime, if: timeInForce == .goodTillDate)
    let fields = try OrderFields(
      id, side(), kind, timeInForce, priceTicks: ticks(.price, instrument, applies: kind.hasPrice) ?? 0,
      stopPriceTicks: ticks(.stopPx, instrument, applies: kind.isStop) ?? 0,
      lots: count(.orderQty, of: instrument.lot) ?? 0,
      displayLots: count(.maxFloor, of: instrument.lot) ?? 0)
    // Both times are by the client's clock, so its error cancels out.
    let (made, sent) = (time(.transactTime)?.milliseconds ?? 0, time(.sendingTime)?.milliseconds ?? 0)
    let age = min(sent - min(made, sent) + Self.clockErrorMillisecondsMax, now - 1)
    var order = try fields.order(
      in: market, of: account, prevention() ?? .none, clientTimeMilliseconds: now - age, expiry: expiry ?? .zero)
    try checkImpliedTerms(
      in: market, lots: order.quantityLots, displayLots: order.displayLots, timeInForce, expiry: order.expiry)
    guard hasAmount else { return order }
    guard let amount = try? Amount(decimal: text(.cashOrderQty) ?? ""), let value = instrument.quoteValue(of: amount),
      value > 0
    else { throw .value(of: .cashOrderQty, mustBe: "an amount of at least \(market.money(1))") }
    order.quoteValue = value
    return order
  }

  /// Price and quantity may differ even in a cancel: a replace may have failed, or the book may have adjusted them.
  /// - Throws: if a cancel or replace has other terms than its order.
  func checkKeptTerms(of detail: OrderDetail, in instrument: Instrument) throws(APIError) {
    func keep<Term: Equatable>(_ tag: FIXTag, _ asked: Term?, _ term: Term) throws(APIError) {
      guard asked ?? term != term else { return }
      if type == .cancel { throw .value(of: tag, mustBe: "that of the order") }
      throw .rejected("A replace cannot change \(tag.label); cancel the order instead.")
    }
    if has(.ordType) { try keep(.ordType, orderType(), detail.type) }
    try keep(.timeInForce, timeInForce(), detail.timeInForce)
    try keep(.expireTime, expiry, detail.expiry)
    try keep(.execInst, isPostOnly(), detail.postOnly)
    // A snapshot lacks the stop price of a triggered stop.
    if !detail.isTriggeredStop || detail.stopPriceTicks != 0 {
      try keep(.stopPx, ticks(.stopPx, instrument, applies: detail.stopPriceTicks != 0), detail.stopPriceTicks)
    }
    try keep(.maxFloor, count(.maxFloor, of: instrument.lot), detail.displayLots)
    try keep(.selfMatchPreventionInstruction, prevention(), detail.selfTradePrevention)
  }

  func amend(_ order: AccountOrder, in market: Market, renamingTo id: ClientOrderID) throws(APIError) -> Amend {
    let (detail, instrument) = (order.detail, market.instrument)
    var amend = try Amend(
      account: detail.account, target: .dot(order.dot), targetStamp: detail.stamp,
      priceTicks: ticks(.price, instrument, applies: APINames.Kind(type: detail.type).hasPrice),
      quantityLots: count(.orderQty, of: instrument.lot))
    amend.newClientOrderID = id
    return amend
  }

  /// Checks the tag of a mass request that says whether it is for one symbol or for all.
  func checkScope(_ tag: FIXTag) throws(APIError) {
    guard integer(tag) == 1 || integer(tag) == 7 else { throw .value(of: tag, mustBe: "1 or 7") }
    try require(.symbol, if: integer(tag) == 1)
  }

  /// FIX fills the tag with `[N/A]` where there is no symbol.
  var symbol: String? { text(.symbol).flatMap { $0 == FIXBody.noSymbol ? nil : $0 } }

  private func require(_ tag: FIXTag, if isNeeded: Bool) throws(APIError) {
    let isThere = tag == .symbol ? symbol != nil : has(tag) && (isNeeded || !isZero(tag))
    if isThere != isNeeded { throw isNeeded ? .missing(tag: tag) : .superfluous(tag: tag) }
  }

  /// Some initiators send 0 for a price that does not apply.
  private func ticks(_ tag: FIXTag, _ instrument: Instrument, applies: Bool) throws(APIError) -> Int64? {
    !applies && isZero(tag) ? nil : try count(tag, of: instrument.tick)
  }

  func count(_ tag: FIXTag, of increment: Increment) throws(APIError) -> Int64? {
    guard let value = self[tag] else { return nil }
    if let count = value.withUnsafeBytes({ DecimalText(utf8: $0) })?.count(of: increment), count > 0 { return count }
    let step = increment.decimal(1 as Int64)
    throw .value(of: tag, mustBe: "a multiple of \(step), from 1 to 2^62 times that")
  }

  /// - Returns: nil if the tag is missing.
  private func choice<Term: FIXCoded>(_ tag: FIXTag, _ rule: String) throws(APIError) -> Term? {
    guard has(tag) else { return nil }
    let code = integer(tag)
    guard let term = Term.allCases.first(where: { $0.fixCode == code }) else { throw .value(of: tag, mustBe: rule) }
    return term
  }

  func side() throws(APIError) -> Side {
    guard let side: Side = try choice(.side, "1 (buy) or 2 (sell)") else { throw .missing(tag: .side) }
    return side
  }

  func orderType() throws(APIError) -> OrderType {
    guard let type: OrderType = try choice(.ordType, "1 to 4") else { throw .missing(tag: .ordType) }
    return type
  }

  private func timeInForce() throws(APIError) -> TimeInForce? {
    integer(.timeInForce) == 0 ? .goodTillCancel : try choice(.timeInForce, "0, 1, 3, 4 or 6")
  }

  private var expiry: Stamp? { time(.expireTime).map { Stamp(milliseconds: $0.milliseconds) } }

  private func isPostOnly() throws(APIError) -> Bool? {
    guard let instructions = text(.execInst)?.split(separator: " ") else { return nil }
    guard instructions.allSatisfy({ $0 == "6" || Self.neutralInstructions.contains($0) }) else {
      throw .value(of: .execInst, mustBe: "6 (post-only)")
    }
    return instructions.contains("6")
  }

  private func prevention() throws(APIError) -> SelfTradePrevention? {
    switch text(.selfMatchPreventionInstruction) {
    case nil: nil
    case "1": .cancelNewest
    case "2": .cancelOldest
    case "3": .cancelBoth
    default: throw .value(of: .selfMatchPreventionInstruction, mustBe: "1, 2 or 3")
    }
  }

  /// Nil if it is missing or too long.
  func clientOrderID(_ tag: FIXTag) -> ClientOrderID? { self[tag]?.withUnsafeBytes { ClientOrderID(bytes: $0) } }
}
