// Serves nodes of 0.1.0 and 0.3.0, which have no lanes: each account needs a connection of its own. They name no
// positions either, so an `AccountFeed` begins again after a move to one or from one.

extension NodeLink {
  /// Such a node must keep room for its other clients. Its own gateway served 512 accounts with streams.
  static let connectionsAsLanesMax = 592

  /// Puts a call that may have been made while a newer node was in use. A released node would end the connection at
  /// a command that it does not know, again at every attempt.
  func putIfKnown(_ call: ClientCall) -> ClientError? {
    refusal(of: call).map(ClientError.requestRefused) ?? outbox.put(call)
  }

  private func refusal(of call: ClientCall) -> RequestRefusal? {
    switch call {
    case .submit(let commands, _, _), .execute(let commands, _, _, _, _): return features.refusal(of: commands)
    case .query(.freshness, _): return features.contains(.freshness) ? nil : .judgesNoFreshness
    case .query(.preview, _): return features.contains(.previews) ? nil : .hasNoPreviews
    case .follow(_, let request, _, _):
      guard !features.contains(.money), case .subscribe(let asked) = request(0) else { return nil }
      return asked.content.isDisjoint(with: [.funds, .catalog]) ? nil : .keepsNoMoney
    case .query, .subscribe, .restart, .unsubscribe, .unfollow, .ping, .ownUpdates, .ownRejections: return nil
    }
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
