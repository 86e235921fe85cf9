import OrderBook
import Primitives

/// An order as a scenario or a peer's prompt spells it. Its sender fills in the instrument and the times.
package struct ParsedOrder: Equatable, Sendable {
  package var order: Order
  package var symbol: Symbol?
  package var untilMilliseconds: UInt64?
  package var after: OrderName?

  /// Parses the words after `buy` or `sell`, up to a comma or the end of the line.
  package init(_ side: Side, _ account: AccountID, _ words: inout ScenarioWords) throws(ScenarioError) {
    order = Order(instrument: .none, account: account, side: side, priceTicks: 0, quantityLots: try words.lots())
    let hasAt = words.accept("@") || words.accept("at")
    let isMarket = words.accept("market")
    let hasLimit = hasAt && !isMarket
    if hasLimit { order.priceTicks = try words.ticks() }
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
    let option = try words.keyword(expected)
    if ["ioc", "fok", "until"].contains(option), order.timeInForce != .goodTillCancel {
      throw words.errorBefore("only one of ioc, fok and until")
    }
    switch option {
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

/// How a line refers to an order: by its client order id or by its order id.
package enum OrderName: Equatable, Sendable, CustomStringConvertible {
  case id(String)
  case dot(Dot)

  package init(_ word: String) { self = Dot(word).map { .dot($0) } ?? .id(word) }

  package var description: String {
    switch self {
    case .id(let id): id
    case .dot(let dot): "\(dot)"
    }
  }
}
