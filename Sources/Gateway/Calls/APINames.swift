/// The API's names for the properties of orders.
enum APINames {
  struct Kind: Hashable, Sendable {
    var type: OrderType
    var postOnly = false
    var isTakeProfit = false

    var hasPrice: Bool { type == .limit || type == .stopLimit }
    var isStop: Bool { type == .stop || type == .stopLimit }
  }

  static let sides: [String: Side] = ["BUY": .buy, "SELL": .sell]
  static let kinds: [String: Kind] = [
    "LIMIT": Kind(type: .limit), "LIMIT_MAKER": Kind(type: .limit, postOnly: true), "MARKET": Kind(type: .market),
    "STOP_LOSS": Kind(type: .stop), "STOP_LOSS_LIMIT": Kind(type: .stopLimit),
    "TAKE_PROFIT": Kind(type: .stop, isTakeProfit: true),
    "TAKE_PROFIT_LIMIT": Kind(type: .stopLimit, isTakeProfit: true),
  ]
  static let timesInForce: [String: TimeInForce] = [
    "GTC": .goodTillCancel, "IOC": .immediateOrCancel, "FOK": .fillOrKill, "GTD": .goodTillDate,
  ]
  static let selfTradePreventions: [String: SelfTradePrevention] = [
    "NONE": .none, "EXPIRE_TAKER": .cancelNewest, "EXPIRE_MAKER": .cancelOldest, "EXPIRE_BOTH": .cancelBoth,
    "DECREMENT": .decrement,
  ]
  static let responseTypes: [String: OrderRequest.ResponseType] = ["ACK": .ack, "RESULT": .result, "FULL": .full]
  static let symbolStatuses: [String: TradingStatus] = [
    "TRADING": .trading, "HALT": .cancelOnly, "CANCEL_ONLY": .cancelOnly, "BREAK": .delisted,
  ]

  static func word(_ status: TradingStatus) -> String {
    switch status {
    case .trading: "TRADING"
    case .delisted: "BREAK"
    // Binance's libraries cannot all parse `CANCEL_ONLY`, and have no word for post-only.
    default: "HALT"
    }
  }

  static func word(_ side: Side) -> String { side == .buy ? "BUY" : "SELL" }

  static func word(_ timeInForce: TimeInForce) -> String {
    switch timeInForce {
    case .goodTillCancel: "GTC"
    case .immediateOrCancel: "IOC"
    case .fillOrKill: "FOK"
    case .goodTillDate: "GTD"
    }
  }

  static func word(_ prevention: SelfTradePrevention) -> String {
    switch prevention {
    case .none: "NONE"
    case .cancelNewest: "EXPIRE_TAKER"
    case .cancelOldest: "EXPIRE_MAKER"
    case .cancelBoth: "EXPIRE_BOTH"
    case .decrement: "DECREMENT"
    }
  }

  static func word(_ kind: ListKind) -> String { kind.description.uppercased() }

  static func type(of order: OrderDetail) -> String {
    switch order.type {
    case .limit: order.postOnly ? "LIMIT_MAKER" : "LIMIT"
    case .market: "MARKET"
    case .stop: order.protection.isTakeProfit ? "TAKE_PROFIT" : "STOP_LOSS"
    case .stopLimit: order.protection.isTakeProfit ? "TAKE_PROFIT_LIMIT" : "STOP_LOSS_LIMIT"
    }
  }

  /// The name of an entry that its client did not name: `rialto-2-2140`.
  static func name(of entry: Dot) -> String { namePrefix + entry.description }
  /// Its client's name for an entry, if it has one.
  static func name(of entry: Dot, given id: ClientOrderID) -> String { id.isNone ? name(of: entry) : id.description }
  private static let namePrefix = "rialto-"

  /// - Returns: nil for a name that a client chose.
  static func entry(named name: String) -> Dot? {
    name.hasPrefix(namePrefix) ? Dot(name.dropFirst(namePrefix.count)) : nil
  }

  static func entry(named id: ClientOrderID) -> Dot? {
    id.kind == .text && id.withText { $0.starts(with: namePrefix.utf8) } ? entry(named: id.description) : nil
  }
}

extension RejectCause {
  /// The error for clients when the book has rejected an order, a cancel or an amend.
  var apiError: APIError {
    switch self {
    case .unknownInstrument: .symbol
    case .invalidPrice, .invalidStop, .offPriceStep: .priceFilter
    case .invalidQuantity, .offQuantityStep: .lotSize
    case .outsidePriceBand: .priceBand
    case .frozen: .frozen
    case .notionalOverflow: .notional
    case .invalidDisplay: .icebergParts
    case .invalidCombination, .invalidList: .combination
    case .invalidTrail: .trailingDelta
    case .legPrices: .legPrices
    case .onlyReducible: .notAmended("Order amend (quantity increase) is not supported.")
    case .invalidExpiry: .invalid("goodTillDate")
    // A repeated order is answered with the first one, so only an order that is in nobody's hands comes here.
    case .duplicateID, .repeated: .duplicate
    case .stale: .late
    case .clientTimeAhead: .early
    case .wouldTrade: .wouldTrade
    case .wouldTrigger: .wouldTrigger
    case .alreadyCancelled: .cancelledID
    case .unknownOrder, .notOwner, .notOpen: .unknownToCancel
    case .sealed: .unavailable("The node was cut off before it had replicated the order.")
    case .insufficientFunds: .funds
    case .belowMinimum: .notional
    case .notTrading: .marketClosed
    case .instrumentExists: .rejected("An instrument with this symbol and other terms exists. Delist it first.")
    case .invalidInstrument:
      .rejected("Base and quote must differ, and tick times lot must be at most 10^20 with at most 18 decimals.")
    case .invalidTerms: .rejected("A step, a band's factor or a fee rate is out of range.")
    case .notFunded: .rejected("Only a funded instrument has fees and a minimum.")
    case .invalidAmount: .rejected("The amount is 0, or takes the asset's supply above \(Amount.max).")
    case .invalidTransfer: .rejected("An account cannot pay itself.")
    case .tooManyInstruments: .rejected("The cluster has reached its limit of instruments.")
    case .tooManyAssets: .rejected("The cluster has reached its limit of assets.")
    case .tooManyTransfers: .rejected("The cluster has reached its limit of transfers.")
    case .tooManyOrders: .orderCap
    case .tooManyAccounts: .rejected("No further account can get terms of its own.")
    case .tooManyCancelAfters: .rejected("Too many accounts have a cancel-after. Retry later.")
    case .unsupported: .unavailable("The book rejected it: \(self).")
    default: .rejected("The book rejected it: \(self).")
    }
  }

  /// The reason in capitals: `INVALID_PRICE`.
  var word: String {
    if self == .wouldTrade { return "WOULD_MATCH_IMMEDIATELY" }
    if self == .insufficientFunds { return "INSUFFICIENT_BALANCES" }
    var word = ""
    var wasLower = false
    for character in "\(self)" {
      if wasLower, character.isUppercase { word += "_" }
      word += character.uppercased()
      wasLower = character.isLowercase
    }
    return word
  }
}
