import OrderBook

extension FlowOperation.Kind {
  public var isOrder: Bool {
    switch self {
    case .limit, .market, .immediateOrCancel, .fillOrKill, .quoteOrder, .takeProfit, .trailingStop: true
    case .cancel, .replace, .amend, .partialCancel, .cancelAll, .cancelAfter, .deposit, .withdrawal, .payment, .change,
      .accountChange, .gridChange, .oco, .oto, .otoco:
      false
    }
  }

  /// Nil unless it is a list.
  public var listKind: ListKind? {
    switch self {
    case .oco: .oco
    case .oto: .oto
    case .otoco: .otoco
    default: nil
    }
  }

  public var isList: Bool { self == .oco || self == .oto || self == .otoco }

  /// The number of a list's orders; 0 for other kinds.
  public var orderCount: Int { self == .otoco ? 3 : isList ? 2 : 0 }

  var mayTrail: Bool { self == .takeProfit || self == .trailingStop }

  /// A take-profit, a trailing stop or a list.
  public var isProtective: Bool { mayTrail || isList }

  public var isCancel: Bool { self == .cancel || self == .cancelAll }

  public var isAmend: Bool { self == .replace || self == .amend || self == .partialCancel }

  public var isTransfer: Bool { self == .deposit || self == .withdrawal || self == .payment }

  /// Whether it changes the terms of the instrument or of an account.
  public var isChange: Bool { self == .change || hasControlColumns }

  var hasControlColumns: Bool { self == .accountChange || self == .gridChange }

  public var hasTerms: Bool { isTransfer || isChange || self == .quoteOrder }

  /// - Parameter word: in small letters.
  init?(word: String) {
    guard let kind = Self.byWord[word] else { return nil }
    self = kind
  }

  private static let byWord = Dictionary(uniqueKeysWithValues: allCases.map { ($0.word.lowercased(), $0) })

  /// Nil unless this capital letter stands for an operation.
  @inline(__always) init?(letter: UInt8) {
    guard letter >= UInt8(ascii: "A") else { return nil }
    self.init(rawValue: letter)
  }

  /// Its text in the column `op`.
  public var word: String {
    switch self {
    case .takeProfit: "TP"
    case .trailingStop: "TS"
    case .oco: "OCO"
    case .oto: "OTO"
    case .otoco: "OTOCO"
    default: String(UnicodeScalar(rawValue))
    }
  }

  /// Whether it names an order or a list. A transfer's id is in its terms.
  public var usesID: Bool { isOrder || isAmend || self == .cancel || isList }

  public var usesSide: Bool { isOrder }

  public var usesPrice: Bool { self == .replace || self == .amend || isOrder && self != .market && self != .quoteOrder }

  public var usesQuantity: Bool { isAmend || isOrder && self != .quoteOrder }

  /// Whether the operation looks at a column that every file has.
  func uses(_ column: FlowColumn) -> Bool {
    switch column {
    case .op: true
    case .id: usesID || isTransfer
    case .side: usesSide
    case .price: usesPrice
    case .quantity: usesQuantity
    case .account, .timeInForce, .expire, .display, .stop, .selfTradePrevention, .postOnly: false
    }
  }

  /// Whether it may have the price 0: an amend keeps the price, and a stop enters as a market order.
  var mayOmitPrice: Bool { self == .amend || mayTrail }

  /// Whether a quantity of 0 stands for what there is already.
  var mayOmitQuantity: Bool { self == .amend }

  /// Whether column `tif` decides; the other orders are named for theirs.
  var choosesTimeInForce: Bool { self == .limit || self == .market || self == .quoteOrder || mayTrail }

  /// The default time in force. A stop waits until it is cancelled, so it is good till cancelled.
  func timeInForce(isStop: Bool) -> TimeInForce {
    switch self {
    case .limit, .cancel, .replace, .amend, .partialCancel, .cancelAll, .cancelAfter, .deposit, .withdrawal, .payment,
      .change, .accountChange, .gridChange, .takeProfit, .trailingStop, .oco, .oto, .otoco:
      .goodTillCancel
    case .market, .quoteOrder: isStop ? .goodTillCancel : .immediateOrCancel
    case .immediateOrCancel: .immediateOrCancel
    case .fillOrKill: .fillOrKill
    }
  }
}
