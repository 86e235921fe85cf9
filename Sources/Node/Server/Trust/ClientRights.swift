import RialtoClient

extension Request {
  /// The scopes that a key needs. Every key may read the market and the node's state.
  /// - Parameter acting: the account of the connection.
  func scopes(of key: AccountKey, for acting: AccountID) -> AccountKey.Scopes {
    switch self {
    case .submit(let submit): submit.engineCommands.reduce(.orders) { $0.union($1.scopes(for: acting)) }
    case .query(_, let query): query.scopes(of: key, for: acting)
    case .subscribe(let subscribe): subscribe.content.isDisjoint(with: [.accountOrders, .funds]) ? [] : .read
    case .features, .unsubscribe, .ping, .ownUpdates, .lane, .closeLane: []
    case .followAccount: .read
    }
  }

  /// The numbers that an answer to it has.
  var numbers: (first: UInt64, count: Int) {
    switch self {
    case .submit(let submit): (submit.firstRequest, submit.engineCommands.count)
    case .query(let number, _), .unsubscribe(let number), .followAccount(let number, _): (number, 1)
    case .subscribe(let subscribe): (subscribe.request, 1)
    case .features, .ping, .ownUpdates, .lane, .closeLane: (0, 1)
    }
  }
}

extension EngineCommand {
  func needsAdmin(for acting: AccountID) -> Bool { scopes(for: acting) == .admin }

  fileprivate func scopes(for acting: AccountID) -> AccountKey.Scopes {
    switch self {
    case .order, .cancel, .amend, .cancelAll, .cancelAfter, .list, .replace: .orders
    case .transfer(let transfer): transfer.idOwner == acting ? .trade : .admin
    case .instrument, .change, .tick, .rememberIDs, .rememberTransfers, .lockPayouts, .reconcile, .adoptRules, .account:
      .admin
    }
  }
}

extension Query {
  fileprivate func scopes(of key: AccountKey, for acting: AccountID) -> AccountKey.Scopes {
    switch self {
    case .book, .trades, .status, .instruments, .peers, .finality, .findings, .freshness, .progress: []
    // A cancel or an amend begins by looking up its order.
    case .order: key.scopes.allows(.orders) ? .orders : .read
    case .openOrders: .read
    case .preview(let query): query.order.account == acting ? .orders : .admin
    // A query past the last entry reveals only the log's length, from which a client learns whether its order is void.
    case .log(_, let from, _): from == Self.endOfLog ? [] : .admin
    case .briefStatus, .readModel(.candles), .readModel(.logs), .history(.trades), .history(.checkpoints): []
    case .money(.listings), .unreadable: []
    case .money(.funds(let account, _, _)), .money(.transfers(let account, _, _)):
      account == acting ? .read : .admin
    case .money(.totals(let account)): account == acting ? .read : .admin
    case .money(.movements(let range)): range.account == acting ? .read : .admin
    case .money(.externalTransfers(let search)): search.account == acting ? .read : .admin
    // An order's fees depend on its account's own rates.
    case .money(.usage(let account)), .money(.conditions(let account?, _, _)):
      account != acting ? .admin : key.scopes.allows(.orders) ? .orders : .read
    // A repeated payment ends by looking up the original payment.
    case .money(.transfer(_, let owner, let named)):
      owner ?? acting != acting || named ?? acting != acting ? .admin : key.scopes == .trade ? .trade : .read
    case .history(.order), .history(.orders), .history(.accountTrades), .history(.holdings), .lists: .read
    case .money(.conditions(nil, _, _)): []
    case .money(.force): .admin
    case .backup, .export, .keys, .money(.audit), .money(.retention), .paidOut, .olderHistory, .readModel(.piece),
      .candidate:
      .admin
    case .leave, .fault, .damage, .flip, .slowSyncs, .comparison, .members, .adminEntries: .admin
    }
  }
}

extension AccountKey {
  /// Why the key does not allow these scopes on a connection that acts for an account; nil if it does.
  func lack(of needed: Scopes, for acting: AccountID) -> String? {
    if needed.isEmpty || scopes.isSuperset(of: .admin) { return nil }
    guard scopes.allows(needed) else {
      return "this needs a key with the scope \(needed.canonical.words.joined(separator: " or "))"
    }
    return account == acting ? nil : "the key is of account \(account), and this connection acts for account \(acting)"
  }
}
