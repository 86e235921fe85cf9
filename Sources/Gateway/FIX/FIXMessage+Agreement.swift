import FIX

/// Tags that Rialto does not act on. They pass if they ask for nothing but what happens anyway.
extension FIXMessage {
  /// The checks that need no order.
  func checkTags(of account: AccountID, _ markets: Markets) throws(APIError) {
    if let text = unsupportedPart { throw .rejected(text) }
    for field in fields where field.tag == FIXTag.account.rawValue || field.tag == FIXTag.allocAccount.rawValue {
      guard self[field].elementsEqual(account.description.utf8) else {
        throw .value(of: FIXTag(rawValue: field.tag) ?? .account, mustBe: "\(account), the key's account")
      }
    }
    guard has(.securityID) else { return }
    for instrument in instruments {
      guard let id = instrument[.securityID] else { continue }
      guard let name = instrument[.symbol], name != FIXBody.noSymbol else { throw .missing(tag: .symbol) }
      // Rialto knows no ids of other sources, such as an ISIN.
      let agrees = markets[id].map { $0.dot == markets[name]?.dot } ?? (instrument[.securityIDSource] ?? "8" != "8")
      guard agrees || id == name else { throw .value(of: .securityID, mustBe: "that of Symbol (55)") }
    }
  }

  /// The tags that name each instrument. Only a MarketDataRequest has several.
  private var instruments: [[FIXTag: String]] {
    var all: [[FIXTag: String]] = [[:]]
    for field in fields {
      guard let tag = FIXTag(rawValue: field.tag), [.symbol, .securityID, .securityIDSource].contains(tag) else {
        continue
      }
      if all[all.count - 1][tag] != nil { all.append([:]) }
      all[all.count - 1][tag] = String(decoding: self[field], as: UTF8.self)
    }
    return all
  }

  /// Checks the tags that follow from the terms which the order will have.
  func checkImpliedTerms(
    in market: Market, lots: Int64, displayLots: Int64, _ timeInForce: TimeInForce, expiry: Stamp
  ) throws(APIError) {
    func isDay(_ tag: FIXTag, of milliseconds: UInt64) -> Bool {
      self[tag].flatMap { FIXTime(date: $0) }?.milliseconds == milliseconds - milliseconds % FIXTime.dayMilliseconds
    }
    var sent: UInt64 { time(.sendingTime)?.milliseconds ?? 0 }
    for field in fields {
      guard let tag = FIXTag(rawValue: field.tag) else { continue }
      let rule: String
      switch tag {
      case .currency, .settlCurrency:
        if text(tag) == market.base || text(tag) == market.quote { continue }
        rule = "\(market.base) or \(market.quote)"
      case .minQty:
        if isZero(tag) { continue }
        if try count(tag, of: market.instrument.lot) ?? 0 <= (timeInForce == .fillOrKill ? lots : 1) { continue }
        rule = "at most one lot, or the quantity of a fill-or-kill order"
      case .maxShow:
        if try count(tag, of: market.instrument.lot) ?? 0 >= (displayLots == 0 ? lots : displayLots) { continue }
        rule = "at least the visible quantity, which MaxFloor (111) sets"
      case .effectiveTime:
        if time(tag)?.milliseconds ?? 0 <= sent { continue }
        rule = "at most SendingTime (52)"
      case .expireDate:
        if expiry != .zero, isDay(tag, of: expiry.milliseconds) { continue }
        rule = "the day of ExpireTime (126)"
      case .settlDate:
        if isDay(tag, of: sent) { continue }
        rule = "the day of SendingTime (52)"
      case .roundingDirection where lots == 0:
        if integer(tag) == 1 { continue }
        rule = "1 (down)"
      case .roundingModulus where lots == 0:
        if try count(tag, of: market.instrument.lot) == 1 { continue }
        rule = "one lot"
      default: continue
      }
      throw .value(of: tag, mustBe: rule)
    }
  }

  /// Checks how a cancel or replace describes its order.
  func checkDescription(of order: AccountOrder, in market: Market) throws(APIError) {
    let detail = order.detail
    guard order.isIn(market) else { throw .value(of: .symbol, mustBe: "that of the order") }
    guard try side() == detail.side else { throw .value(of: .side, mustBe: "that of the order") }
    if let list = text(.listID), detail.list.isNone || UInt64(list) != detail.list.orderNumber {
      throw .value(of: .listID, mustBe: "that of the order")
    }
    try checkKeptTerms(of: detail, in: market.instrument)
    let lots = type == .replace ? try count(.orderQty, of: market.instrument.lot) : nil
    try checkImpliedTerms(
      in: market, lots: lots ?? detail.quantityLots, displayLots: detail.displayLots, detail.timeInForce,
      expiry: detail.expiry)
    // A request that comes too late, or a second time, has a better answer.
    guard let known = time(.origOrdModTime)?.milliseconds, !detail.status.isTerminal,
      type == .cancel || text(.clOrdID) != order.name
    else { return }
    let changed = order.changed.milliseconds
    // Some initiators send whole seconds.
    guard known == changed || known == changed - changed % 1_000 else {
      throw .value(of: .origOrdModTime, mustBe: "the TransactTime (60) of the order's last report")
    }
  }
}
