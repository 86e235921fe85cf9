/// What a column of an order file holds, by its name in `--columns`.
enum OrderRole: String, CaseIterable {
  case op, id, side, price
  case quantity = "qty"
  case account
  case timeInForce = "tif"
  case expire, display, stop
  case selfTradePrevention = "stp"
  case postOnly = "post_only"
  /// The order type, beside an action in `op`.
  case type
  /// Flags in place of a side or a type.
  case isBuy = "is_buy"
  case isSell = "is_sell"
  case isMarket = "is_market"
  /// Ids that are text, even where they look like numbers.
  case textID = "text_id"
  /// What an amend changes, and the id that its order has from then on.
  case newPrice = "new_price"
  case newQuantity = "new_qty"
  case newID = "new_id"
  /// The order that a cancel or amend refers to, if `id` is the request's own.
  case targetID = "target_id"
  case time, symbol, skip
  /// The owner of an order. It is no account unless the user says so, because an account may have money.
  case trader
  /// Its name says that it changes what an order does.
  case unsupported

  /// The role whose place this one takes in a file.
  var place: OrderRole {
    switch self {
    case .isBuy, .isSell: .side
    case .isMarket: .type
    case .textID: .id
    default: self
    }
  }

  var column: FlowColumn? { FlowColumn(rawValue: place.rawValue) }

  var mayRepeat: Bool { self == .symbol || self == .skip || self == .unsupported }

  /// For a flag: what yes and no mean.
  var meanings: (yes: OrderWord, no: OrderWord)? {
    switch self {
    case .isBuy: (OrderWord(side: .buy), OrderWord(side: .sell))
    case .isSell: (OrderWord(side: .sell), OrderWord(side: .buy))
    case .isMarket: (OrderWord(kind: .market), OrderWord(kind: .limit))
    default: nil
    }
  }
}
