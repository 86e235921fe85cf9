// Serves nodes of 0.1.0 and 0.3.0, which have no lanes: each account needs a connection of its own. They name no
// positions either, so an `AccountFeed` begins again after a move to one or from one.

extension NodeLink {
  /// Such a node must keep room for its other clients. Its own gateway served 512 accounts with streams.
  static let connectionsAsLanesMax = 592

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
