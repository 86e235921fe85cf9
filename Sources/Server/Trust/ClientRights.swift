import OrderBook
import Primitives
import RialtoClient

extension ClientRequest {
  /// What a key must be good for. The market and the node's state are for every key.
  var scopes: AccountKey.Scopes {
    switch self {
    case .submit(let submit): submit.commands.contains { $0.account == nil } ? .admin : .trade
    case .query(_, let query): query.scopes
    case .subscribe(let subscribe): subscribe.content.contains(.accountOrders) ? .read : []
    case .unsubscribe, .ping, .ownUpdates: []
    }
  }

  /// The numbers that an answer to it has.
  var numbers: (first: UInt64, count: Int) {
    switch self {
    case .submit(let submit): (submit.firstRequest, submit.commands.count)
    case .query(let number, _), .unsubscribe(let number): (number, 1)
    case .subscribe(let subscribe): (subscribe.request, 1)
    case .ping, .ownUpdates: (0, 1)
    }
  }
}

extension ClientQuery {
  fileprivate var scopes: AccountKey.Scopes {
    switch self {
    case .book, .trades, .status, .instruments, .peers, .finality, .findings: []
    case .order, .openOrders: .read
    // Beyond every entry it tells only how long the log is: so a client learns whether its order is void.
    case .log(_, let from, _): from == .max >> 1 ? [] : .admin
    case .fault: .admin
    case .inspect(let bytes) where bytes.first == PresentQuestion.mark:
      if case .candles? = try? PresentQuestion(bytes: bytes) { [] } else { .admin }
    case .inspect(let bytes):
      switch bytes.first == HistoryQuestion.mark ? try? HistoryQuestion(bytes: bytes) : nil {
      case .trades, .checkpoints: []
      case .order, .orders, .accountTrades, .holdings: .read
      case nil: .admin
      }
    }
  }
}

extension AccountKey {
  /// Why it is not good for this on a connection that acts for an account; nil if it is.
  func lack(of needed: Scopes, for acting: AccountID) -> String? {
    if needed.isEmpty || scopes.isSuperset(of: .admin) { return nil }
    guard scopes.isSuperset(of: needed) else {
      return "this needs a key with the scope \(needed == .read ? "read" : needed == .trade ? "trade" : "admin")"
    }
    return account == acting ? nil : "the key is of account \(account), and this connection acts for account \(acting)"
  }
}
