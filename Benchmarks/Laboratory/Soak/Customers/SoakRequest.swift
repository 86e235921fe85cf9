import Measuring
import RialtoClient

/// A customer's request, independent of the protocol.
enum SoakRequest: Sendable {
  case place(Order)
  case placeList(OrderList)
  case cancel(Order, id: Dot)
  /// To half of its quantity.
  case reduce(Order, id: Dot)
  /// To another price and client order id.
  case move(Order, id: Dot, priceTicks: Int64, name: ClientOrderID)
  /// A cancel and a new order in one request.
  case replace(Order, id: Dot, by: Order)
  /// The same for a customer's distant order, which it names by its client order id.
  case moveDistant(Order, to: Order)
  case cancelAll(Dot)
  case cancelAfter(milliseconds: UInt64)
  case pay(Transfer)

  var newOrders: [Order] {
    switch self {
    case .place(let order), .replace(_, _, let order), .moveDistant(_, let order): [order]
    case .placeList(let list): list.orders
    case .cancel, .reduce, .move, .cancelAll, .cancelAfter, .pay: []
    }
  }

  /// Whether it takes effect once, however often it is sent.
  var isRepeatable: Bool {
    switch self {
    case .place, .placeList, .pay, .move, .moveDistant, .cancel: true
    case .reduce, .replace, .cancelAll, .cancelAfter: false
    }
  }
}

enum RequestKind: String, CaseIterable, Sendable {
  case limit, ioc, fok, gtd, iceberg, market, stop, oco, oto, bracket, cancel, reduce, move, replace, payment
  case postOnly = "post-only"
  case amount = "market for an amount"
  case stopLimit = "stop-limit"
  case takeProfit = "take-profit"
  case trailing = "trailing stop"
  case moveStop = "move of a stop"
  case race = "racing replacement"
  case cancelAll = "cancel-all"
  case cancelAfter = "cancel-after"

  /// The relative frequency of this kind among a customer's requests.
  var weight: Int {
    switch self {
    case .limit: 40
    case .cancel: 12
    case .payment: 2
    case .cancelAll, .cancelAfter: 1
    // `SoakCustomer` draws these by itself.
    case .moveStop, .race: 0
    default: 4
    }
  }
}

/// Draws the requests of one customer.
struct RequestGenerator {
  private let account: AccountID
  private let market: SoakMarket
  private let kinds: [RequestKind]
  private var random: SeededGenerator
  private var lastNumber = 0

  init(_ account: AccountID, _ market: SoakMarket, without lacking: [RequestKind], random: SeededGenerator) {
    (self.account, self.market, self.random) = (account, market, random)
    kinds = RequestKind.allCases.filter { !lacking.contains($0) }.flatMap { Array(repeating: $0, count: $0.weight) }
  }

  /// - Parameter open: an order to change, if the customer knows of one.
  mutating func next(open: (order: Order, id: Dot)?) -> (kind: RequestKind, request: SoakRequest) {
    while true {
      let kind = random.one(of: kinds)
      if let request = request(kind, open) { return (kind, request) }
    }
  }

  private mutating func request(_ kind: RequestKind, _ open: (order: Order, id: Dot)?) -> SoakRequest? {
    let (instrument, side) = (random.one(of: market.listings).dot, random.one(of: [Side.buy, .sell]))
    switch kind {
    case .cancel: return open.map { .cancel($0.order, id: $0.id) }
    case .reduce: return open.map { .reduce($0.order, id: $0.id) }
    case .move:
      guard let (order, id) = open, order.type == .limit else { return nil }
      return .move(order, id: id, priceTicks: price(order.side, -5...30), name: name("\(order.clientOrderID)."))
    case .replace: return open.map { .replace($0.order, id: $0.id, by: order(.limit, $0.order.instrument, side)) }
    case .cancelAll: return .cancelAll(instrument)
    case .cancelAfter: return .cancelAfter(milliseconds: UInt64(random.pick(1_000...20_000)))
    case .payment:
      let payee = random.one(of: SoakVenue.traders.filter { $0 != account })
      return .pay(.random(.payment(to: payee), of: account, id: name(), &random))
    case .oco, .oto, .bracket: return .placeList(list(kind, instrument, side))
    default:
      var order = order(kind, instrument, side)
      order.selfTradePrevention = random.one(of: [.none, .none, .cancelNewest, .cancelOldest, .cancelBoth, .decrement])
      return .place(order)
    }
  }

  mutating func order(_ kind: RequestKind, _ instrument: Dot, _ side: Side) -> Order {
    var order = Order(
      instrument: instrument, account: account, side: side, priceTicks: price(side, -5...30),
      quantityLots: Int64(random.pick(40...(kind == .limit ? 2_000 : 400))))
    switch kind {
    case .ioc: (order.timeInForce, order.priceTicks) = (.immediateOrCancel, price(side, -20...0))
    case .fok: (order.timeInForce, order.priceTicks) = (.fillOrKill, price(side, -20...0))
    case .gtd:
      order.timeInForce = .goodTillDate
      order.expiry = Stamp(milliseconds: Timing.wallMilliseconds() + UInt64(random.pick(1_000...10_000)))
    case .postOnly: (order.postOnly, order.priceTicks) = (true, price(side, 5...30))
    case .iceberg: order.displayLots = order.quantityLots / 3
    case .market: (order.type, order.priceTicks) = (.market, 0)
    case .amount:
      order = Order(instrument: instrument, account: account, side: side, quoteValue: order.quantityLots * 9_999)
    case .stop: (order.type, order.priceTicks, order.stopPriceTicks) = (.stop, 0, price(side.opposite, 5...30))
    case .stopLimit: (order.type, order.stopPriceTicks) = (.stopLimit, price(side.opposite, 5...30))
    case .takeProfit:
      (order.type, order.stopPriceTicks) = (.stopLimit, price(side, 5...30))
      order.protection = Protection(isTakeProfit: true)
    case .trailing:
      (order.type, order.priceTicks) = (.stop, 0)
      order.protection = Protection(trailingBasisPoints: random.pick(10...30))
    default: break
    }
    (order.clientOrderID, order.clientTimeMilliseconds) = (name(), Timing.wallMilliseconds())
    return order
  }

  /// A stop beyond the market maker's bid, which no trade triggers.
  /// - Parameter isAffordable: false for a quantity that no customer owns.
  mutating func distantStop(in instrument: Dot, isAffordable: Bool = true) -> Order {
    var stop = order(.stop, instrument, .sell)
    stop.stopPriceTicks = SoakMarket.middleTicks - 2 * Int64(random.pick(100...200))
    if !isAffordable { stop.quantityLots = 1_000_000_000_000 }
    return stop
  }

  /// An offer beyond the market maker's, which no trade reaches.
  mutating func distantOffer(in instrument: Dot) -> Order {
    var offer = order(.limit, instrument, .sell)
    offer.priceTicks = price(.sell, 101...150)
    return offer
  }

  /// The maker leg of an OCO comes before its stop.
  private mutating func list(_ kind: RequestKind, _ instrument: Dot, _ side: Side) -> OrderList {
    var orders = [
      order(.limit, instrument, side.opposite), order(.postOnly, instrument, side), order(.stop, instrument, side),
    ]
    for index in orders.indices { orders[index].quantityLots = orders[2].quantityLots }
    var list: OrderList =
      switch kind {
      case .oco: .oco(orders[1], orders[2])
      case .oto: .oto(orders[0], then: orders[1])
      default: .otoco(orders[0], then: orders[1], or: orders[2])
      }
    (list.clientID, list.clientTimeMilliseconds) = (name(), Timing.wallMilliseconds())
    return list
  }

  /// - Parameter distance: ticks from the middle, on the side on which the order would rest.
  private mutating func price(_ side: Side, _ distance: ClosedRange<Int>) -> Int64 {
    SoakMarket.middleTicks + Int64(side == .buy ? -random.pick(distance) : random.pick(distance))
  }

  private mutating func name(_ prefix: String? = nil) -> ClientOrderID {
    lastNumber += 1
    return .text((prefix ?? "a\(account)-") + "\(lastNumber)")
  }
}

extension ClientOrderID {
  static func text(_ text: String) -> ClientOrderID { ClientOrderID(utf8: Array(text.utf8)) ?? .none }
}

extension Transfer {
  /// Up to 18 of any asset, with all 18 decimals.
  static func random(_ kind: Kind, of account: AccountID, id: TransferID, _ random: inout SeededGenerator) -> Transfer {
    let amount = Amount(units: UInt128(random.next()) + 1)
    return Transfer(kind, amount, Asset(random.one(of: SoakMarket.assets))!, account: account, id: id)
  }
}
