// Serves nodes of 0.1.0 and 0.3.0, which have no lanes: each account needs a connection of its own. They name no
// positions either, so an `AccountFeed` begins again after a move to one or from one.

extension NodeLink {
  /// Such a node must keep room for its other clients. Its own gateway served 512 accounts with streams.
  static let connectionsAsLanesMax = 592

  /// Puts a call that may have been made while a newer node was in use. A node of 0.1.0 would end the connection at
  /// money, again at every attempt.
  func putIfKnown(_ call: ClientCall) -> ClientError? {
    if case .query(.freshness, _) = call, !features.contains(.freshness) { return .requestRefused(.judgesNoFreshness) }
    return features.contains(.money) || !call.needsMoney ? outbox.put(call) : .requestRefused(.keepsNoMoney)
  }

  func connectAsLane(
    for account: AccountID, _ dialler: NodeDialler, onUpdates: @escaping @Sendable ([OrderUpdate]) -> Void,
    then: @escaping @Sendable (Result<RialtoClient, ClientError>) -> Void
  ) {
    var own = dialler
    (own.account, own.clusterID, own.credential) = (account, clusterID, dialler.credential?.expecting(nodeKey))
    Task { [own] in
      do throws(ClientError) {
        let client = try await own.connect(to: address, onUpdates: onUpdates)
        channel.eventLoop.execute { then(.success(client)) }
      } catch {
        channel.eventLoop.execute { then(.failure(error)) }
      }
    }
  }
}

extension ClientCall {
  fileprivate var needsMoney: Bool {
    switch self {
    case .submit(let commands, _, _): !commands.allSatisfy(\.isOfFirstRules)
    case .execute(let command, _, _, _, _): !command.isOfFirstRules
    case .follow(_, let request, _, _):
      if case .subscribe(let asked) = request(0) { !asked.content.isDisjoint(with: [.funds, .catalog]) } else { false }
    case .query, .subscribe, .restart, .unsubscribe, .unfollow, .ping, .ownUpdates, .ownRejections: false
    }
  }
}
