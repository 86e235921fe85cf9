import OrderBook
import Primitives
import RialtoClient

extension ClientRequest {
  /// The scopes that a key needs. Every key may read the market and the node's state.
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
    case .inspect(let bytes):
      switch try? TunnelledRequest(bytes: bytes) {
      case .briefStatus, .present(.candles), .present(.logs), .history(.trades), .history(.checkpoints): []
      case .history(.order), .history(.orders), .history(.accountTrades), .history(.holdings): .read
      case .present(.piece), .leave, .fault, .slowSyncs, .comparison, .members, nil: .admin
      }
    }
  }
}

extension AccountKey {
  /// Why the key does not allow these scopes on a connection that acts for an account; nil if it does.
  func lack(of needed: Scopes, for acting: AccountID) -> String? {
    if needed.isEmpty || scopes.isSuperset(of: .admin) { return nil }
    guard scopes.isSuperset(of: needed) else {
      return "this needs a key with the scope \(needed == .read ? "read" : needed == .trade ? "trade" : "admin")"
    }
    return account == acting ? nil : "the key is of account \(account), and this connection acts for account \(acting)"
  }
}
