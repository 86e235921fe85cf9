/// Why a command was rejected and had no effect. The raw value is part of the wire and file formats.
public struct RejectCause: OpenEnum {
  public let rawValue: UInt8
  @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

  public static let unknownInstrument = Self(rawValue: 1)
  public static let invalidPrice = Self(rawValue: 2)
  public static let invalidQuantity = Self(rawValue: 3)
  /// The client order id is taken by an order of other content.
  public static let duplicateID = Self(rawValue: 4)
  /// Same id, same content: the first order stands, this one is another name for it.
  public static let repeated = Self(rawValue: 5)
  /// The client's time is so old that its id may have been remembered and forgotten since.
  public static let stale = Self(rawValue: 6)
  public static let unknownOrder = Self(rawValue: 7)
  public static let notOwner = Self(rawValue: 8)
  public static let notOpen = Self(rawValue: 9)
  /// The order or its instrument is post-only, and it would have traded. Its client order id is taken all the same: a
  /// repeat gets this answer too.
  public static let wouldTrade = Self(rawValue: 10)
  public static let invalidExpiry = Self(rawValue: 11)
  public static let invalidDisplay = Self(rawValue: 12)
  public static let invalidStop = Self(rawValue: 13)
  /// The combination of type, time-in-force and flags means nothing.
  public static let invalidCombination = Self(rawValue: 14)
  /// The symbol was defined before, by another entry.
  public static let instrumentExists = Self(rawValue: 15)
  public static let tooManyInstruments = Self(rawValue: 16)
  /// The entry became void, because the others continued without its node, and cannot take effect any more.
  public static let sealed = Self(rawValue: 17)
  /// The book has not adopted the protocol version of the command, or has no room for another incident.
  public static let unsupported = Self(rawValue: 18)
  /// The client's time is ahead of the entry's timestamp by more than the permitted clock skew. The client order id is
  /// taken all the same, as for `wouldTrade`.
  public static let clientTimeAhead = Self(rawValue: 19)
  /// Price × quantity is 2^96 or more: sums of such values over a book's life might not fit 128 bits.
  public static let notionalOverflow = Self(rawValue: 20)
  /// The account's free balance does not cover the order, amend or transfer.
  public static let insufficientFunds = Self(rawValue: 21)
  /// The order is worth less than the instrument's minimum, or its quote value buys no lot.
  public static let belowMinimum = Self(rawValue: 22)
  /// The instrument is cancel-only or delisted.
  public static let notTrading = Self(rawValue: 23)
  /// An amount is 0 or above `Amount.max`, or a deposit would take all balances together above that.
  public static let invalidAmount = Self(rawValue: 24)
  /// A transfer has no id, or pays its own account.
  public static let invalidTransfer = Self(rawValue: 25)
  /// See `Instrument.isValid`.
  public static let invalidInstrument = Self(rawValue: 26)
  /// Only a funded instrument has fees and a minimum.
  public static let notFunded = Self(rawValue: 27)
  public static let tooManyAssets = Self(rawValue: 28)
  public static let tooManyTransfers = Self(rawValue: 29)
  public static let tooManyCancelAfters = Self(rawValue: 30)
  /// The account has as many open orders as its terms allow.
  public static let tooManyOrders = Self(rawValue: 31)
  /// No further account can get terms of its own.
  public static let tooManyAccounts = Self(rawValue: 32)
  /// An admin has frozen the account.
  public static let frozen = Self(rawValue: 33)
  /// A price is no multiple of the instrument's price step.
  public static let offPriceStep = Self(rawValue: 34)
  /// A quantity is no multiple of the instrument's quantity step.
  public static let offQuantityStep = Self(rawValue: 35)
  /// The limit price is further from the last trade than the instrument's band allows.
  public static let outsidePriceBand = Self(rawValue: 36)
  /// See `TradingTerms.isValid`. Also a negative rate other than an account's maker rate.
  public static let invalidTerms = Self(rawValue: 37)
  /// A stop trails at a distance outside `Protection.trailingBasisPointsRange`.
  public static let invalidTrail = Self(rawValue: 38)
  /// The orders do not make a list of their kind, or some of its entries are missing.
  public static let invalidList = Self(rawValue: 39)
  /// The legs of an OCO are in the wrong order, or the last trade is not strictly between them.
  public static let legPrices = Self(rawValue: 40)
  /// An amend may only reduce the quantity of a trailing stop that waits, or of an order of a list.
  public static let onlyReducible = Self(rawValue: 41)
  /// The new order of a replacement is a stop that would trigger at once, and close without being completely filled.
  public static let wouldTrigger = Self(rawValue: 42)
  /// A cancel of a replacement's new order has arrived before the replacement.
  public static let alreadyCancelled = Self(rawValue: 43)

  public static let names: KeyValuePairs<Self, String> = [
    .unknownInstrument: "unknownInstrument", .invalidPrice: "invalidPrice", .invalidQuantity: "invalidQuantity",
    .duplicateID: "duplicateID", .repeated: "repeated", .stale: "stale", .unknownOrder: "unknownOrder",
    .notOwner: "notOwner", .notOpen: "notOpen", .wouldTrade: "wouldTrade", .invalidExpiry: "invalidExpiry",
    .invalidDisplay: "invalidDisplay", .invalidStop: "invalidStop", .invalidCombination: "invalidCombination",
    .instrumentExists: "instrumentExists", .tooManyInstruments: "tooManyInstruments", .sealed: "sealed",
    .unsupported: "unsupported", .clientTimeAhead: "clientTimeAhead", .notionalOverflow: "notionalOverflow",
    .insufficientFunds: "insufficientFunds", .belowMinimum: "belowMinimum", .notTrading: "notTrading",
    .invalidAmount: "invalidAmount", .invalidTransfer: "invalidTransfer", .invalidInstrument: "invalidInstrument",
    .notFunded: "notFunded", .tooManyAssets: "tooManyAssets", .tooManyTransfers: "tooManyTransfers",
    .tooManyCancelAfters: "tooManyCancelAfters", .tooManyOrders: "tooManyOrders", .tooManyAccounts: "tooManyAccounts",
    .frozen: "frozen", .offPriceStep: "offPriceStep", .offQuantityStep: "offQuantityStep",
    .outsidePriceBand: "outsidePriceBand", .invalidTerms: "invalidTerms", .invalidTrail: "invalidTrail",
    .invalidList: "invalidList", .legPrices: "legPrices", .onlyReducible: "onlyReducible",
    .wouldTrigger: "wouldTrigger", .alreadyCancelled: "alreadyCancelled",
  ]
}

/// Why an order left the book without being filled.
public struct CancelCause: OpenEnum {
  public let rawValue: UInt8
  @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

  public static let requested = Self(rawValue: 1)
  /// Remainder of an immediate-or-cancel order.
  public static let immediateOrCancel = Self(rawValue: 2)
  /// A fill-or-kill order that could not be filled whole.
  public static let fillOrKill = Self(rawValue: 3)
  /// Remainder of a market order.
  public static let market = Self(rawValue: 4)
  public static let selfTrade = Self(rawValue: 5)
  public static let cancelAll = Self(rawValue: 6)
  /// A cancel came first.
  public static let tombstone = Self(rawValue: 7)
  /// Remainder of a market buy that has spent all that was free.
  public static let insufficientFunds = Self(rawValue: 8)
  public static let delisted = Self(rawValue: 9)
  /// The account did not renew its cancel-after in time.
  public static let cancelAfter = Self(rawValue: 10)
  /// An admin has frozen the account.
  public static let frozen = Self(rawValue: 11)
  /// Remainder of an order whose next fill would lie outside the instrument's band.
  public static let priceBand = Self(rawValue: 12)
  /// The other leg of its OCO has traded, triggered or ended.
  public static let otherLeg = Self(rawValue: 13)
  /// It was held, and the working order of its list ended without being filled.
  public static let workingOrderEnded = Self(rawValue: 14)
  /// It was held, and the account's free balance did not cover it when it was released.
  public static let releaseUnfunded = Self(rawValue: 15)
  /// The order was held and post-only, and could not rest when it was released. Before protocol version 5, it also
  /// means that one of its list's held orders violated the price band or the minimum.
  public static let releaseRefused = Self(rawValue: 16)
  /// Remainder of an order that has met as many resting orders as one order may; or a fill-or-kill that needs more.
  public static let tooManySteps = Self(rawValue: 17)
  /// It would have traded while another account's triggered stop waited in one queue with its own account's.
  public static let stopsWaiting = Self(rawValue: 18)

  public static let names: KeyValuePairs<Self, String> = [
    .requested: "requested", .immediateOrCancel: "immediateOrCancel", .fillOrKill: "fillOrKill", .market: "market",
    .selfTrade: "selfTrade", .cancelAll: "cancelAll", .tombstone: "tombstone", .insufficientFunds: "insufficientFunds",
    .delisted: "delisted", .cancelAfter: "cancelAfter", .frozen: "frozen", .priceBand: "priceBand",
    .otherLeg: "otherLeg", .workingOrderEnded: "workingOrderEnded", .releaseUnfunded: "releaseUnfunded",
    .releaseRefused: "releaseRefused", .tooManySteps: "tooManySteps", .stopsWaiting: "stopsWaiting",
  ]
}
