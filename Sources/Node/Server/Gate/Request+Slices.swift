import RialtoClient

extension Request {
  /// Whether the request is a read that waits for a time slice. An admin's requests wait only if a gateway makes them
  /// for its customers: the others test the node's health, or must precede the next command. Clients treat a late pong
  /// as a dead node, so a ping waits only behind a subscription of its own session.
  func takesSlice(isConfined: Bool, awaitsSubscription: Bool) -> Bool {
    switch self {
    case .query(_, .book), .query(_, .order), .query(_, .openOrders), .query(_, .trades), .query(_, .history),
      .query(_, .money), .query(_, .preview):
      true
    case .query, .followAccount: isConfined
    case .ping: awaitsSubscription
    case .subscribe(let request): isConfined && request.content != .ownRejections
    case .submit, .features, .ownUpdates, .lane, .closeLane, .unsubscribe: false
    }
  }

  /// Whether it begins a subscription whose snapshots name the book hash.
  var subscribesToMarket: Bool {
    if case .subscribe(let request) = self { !request.content.isDisjoint(with: [.levels, .trades]) } else { false }
  }

  /// The number of the subscription that it begins.
  var subscription: UInt64? {
    switch self {
    case .subscribe, .followAccount: numbers.first
    default: nil
    }
  }
}
