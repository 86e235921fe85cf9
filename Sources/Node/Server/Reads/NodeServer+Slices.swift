import RialtoClient

/// Keeps the reads of one account from taking all of the loop's time.
extension NodeServer {
  /// Runs a read now, or after the account's earlier ones. Refuses the call if too many of those wait.
  func inSlice(_ call: ClientCall, _ read: @escaping () -> Void) {
    if !inSlice(of: call.session, read) { call.refuse(.noTurn) }
  }

  /// - Parameter draft: it is advanced to its end first, in slices of its own.
  /// - Returns: false if too many reads of the account wait.
  func inSlice(of session: ClientSession, after draft: OpeningDraft? = nil, _ read: @escaping () -> Void) -> Bool {
    slicer.run(for: session.holder) { [self] in
      guard !phase.isStopping, !session.isClosed, !session.isDropped else { return true }
      meter.begin(.reads)
      if draft?.advance() == false { return false }
      read()
      driver.scheduleTurn()
      return true
    }
  }
}

extension Request {
  /// Whether it is a read that waits for a slice. Of an admin's requests only those do that a gateway makes for its
  /// customers: the others test the node's health, or must precede the next command.
  /// Clients take a late pong for a dead node, so a ping waits only behind a subscription of its own session.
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
