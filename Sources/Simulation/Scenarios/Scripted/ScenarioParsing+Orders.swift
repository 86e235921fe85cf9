import OrderBook
import Primitives

/// The words of a script that make an order.
extension Scenario.OrderRequest {
  init(_ side: Side, _ account: AccountID, _ words: inout ScenarioWords) throws(ScenarioError) {
    order = Order(instrument: .none, account: account, side: side, priceTicks: 0, quantityLots: try words.lots())
    let hasLimit = words.accept("@")
    if hasLimit { order.priceTicks = try words.ticks() }
    let isMarket = !hasLimit && words.accept("market")
    if isMarket { order.type = .market }
    order.protection.isTakeProfit = !isMarket && words.accept("take-profit")
    if order.protection.isTakeProfit || !isMarket && words.accept("stop") { order.stopPriceTicks = try words.ticks() }
    if !isMarket, words.accept("trail") {
      order.protection.trailingBasisPoints = Int(try words.number("basis points", max: UInt64(UInt16.max)))
    }
    if order.stopPriceTicks != 0 || !order.protection.isNone {
      order.type = hasLimit ? .stopLimit : .stop
    } else if !hasLimit, !isMarket {
      throw words.error("@, market, stop, take-profit or trail")
    }
    while !words.isAtEnd, words.peek != "," { try readOption(&words) }
  }

  private mutating func readOption(_ words: inout ScenarioWords) throws(ScenarioError) {
    let expected = "show, post-only, ioc, fok, until, stp, id, account, of or after"
    switch try words.word(expected) {
    case "show": order.displayLots = try words.lots()
    case "post-only": order.postOnly = true
    case "ioc": order.timeInForce = .immediateOrCancel
    case "fok": order.timeInForce = .fillOrKill
    case "until":
      order.timeInForce = .goodTillDate
      untilMilliseconds = try words.time() / 1_000
    case "stp":
      order.selfTradePrevention = try words.choice([
        "cancel-newest": .cancelNewest, "cancel-oldest": .cancelOldest, "cancel-both": .cancelBoth,
        "decrement": .decrement,
      ])
    case "id": order.clientOrderID = try words.id()
    case "account": order.account = try words.account()
    case "of": symbol = try words.symbol()
    case "after": after = try words.orderName()
    default: throw words.errorBefore(expected)
    }
  }
}

extension Scenario.Request {
  /// The order that it places, alone or as a replacement.
  var newOrder: Scenario.OrderRequest? {
    switch self {
    case .order(let order), .replace(_, let order, _): order
    case .define, .list, .repeats, .cancel, .amend, .cancelAll, .transfer, .cancelAfter, .account: nil
    }
  }
}

extension Scenario.ListRequest {
  /// `id l account 7: sell 1 @ 110 post-only, sell 1 stop 90`.
  init(_ kind: ListKind, _ own: AccountID, _ words: inout ScenarioWords) throws(ScenarioError) {
    self.kind = kind
    id = words.accept("id") ? try words.id() : .none
    account = words.accept("account") ? try words.account() : own
    for index in kind.roles.indices {
      try words.expect(index == 0 ? ":" : ",")
      orders.append(try Scenario.OrderRequest(try words.choice(["buy": .buy, "sell": .sell]), account, &words))
    }
  }
}
