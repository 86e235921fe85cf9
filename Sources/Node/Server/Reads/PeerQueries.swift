import NIOPosix
import ReadModel
import RialtoClient

/// Queries other members for the history that this node does not have.
final class PeerQueries {
  private static let connectMilliseconds: Int64 = 1_000
  private static let answerMilliseconds: Int64 = 2_000
  /// A member may need seconds to encode millions of open orders.
  private static let readModelMilliseconds: Int64 = 60_000

  typealias Peer = (name: String, address: Address, key: PublicKey)

  struct Outcome<Value: Sendable>: Sendable {
    var value: Value?
    /// The members that do not know the answer either.
    var unaware: [String] = []
    var unreachable: [String] = []
    /// Whether one of `unreachable` refused with `busy`, or was too slow.
    var wasAnyBusy = false
  }

  private let configuration: NodeConfiguration
  private let group: MultiThreadedEventLoopGroup

  init(_ configuration: NodeConfiguration, group: MultiThreadedEventLoopGroup) {
    (self.configuration, self.group) = (configuration, group)
  }

  /// Asks one member after the other until one knows.
  /// - Parameter then: called on the loop.
  func ask<Value: Sendable>(
    _ peers: [Peer], as account: AccountID, milliseconds: Int64 = answerMilliseconds,
    _ query: @escaping @Sendable (RialtoClient) async throws -> Value?, then: @escaping (Outcome<Value>) -> Void
  ) {
    let future = group.next().makeFutureWithTask { [configuration, group] in
      var outcome = Outcome<Value>()
      for peer in peers where outcome.value == nil {
        do {
          let client = try await RialtoClient.connect(
            to: peer.address, account: account, name: ClientSession.peerName,
            clusterID: configuration.genesis.clusterID,
            group: group, timeoutMilliseconds: Self.connectMilliseconds, requestTimeoutMilliseconds: milliseconds,
            credential: configuration.credential(expecting: peer.key))
          do {
            outcome.value = try await query(client)
          } catch {
            await client.close()
            throw error
          }
          await client.close()
          if outcome.value == nil { outcome.unaware.append(peer.name) }
        } catch ClientError.requestRefused(let refusal) where refusal.cause == .notFound {
          outcome.unaware.append(peer.name)
        } catch {
          switch error {
          case ClientError.requestRefused(let refusal) where refusal.cause == .busy: outcome.wasAnyBusy = true
          case ClientError.timedOut, ClientError.connectTimedOut: outcome.wasAnyBusy = true
          default: break
          }
          outcome.unreachable.append("\(peer.name) at \(peer.address)")
        }
      }
      return outcome
    }
    future.assumeIsolated().whenSuccess(then)
  }

  /// - Parameter then: gets nil if no member has a complete read model.
  func fetchReadModel(from peers: [Peer], then: @escaping (ReadModelState?) -> Void) {
    // A read model that was fetched from a peer. It is safe to send, because the task that decodes it keeps no
    // reference.
    struct Fetched: @unchecked Sendable { let state: ReadModelState }
    ask(peers, as: AccountID(0), milliseconds: Self.readModelMilliseconds) { client -> Fetched? in
      var bytes: [UInt8] = []
      while true {
        let piece = try await client.record(.readModel(.piece(offset: UInt64(bytes.count))))
        bytes += piece
        guard bytes.count <= Limits.snapshotBytesMax else { return nil }
        if piece.count < ReadModelQuery.pieceBytes { return Fetched(state: try ReadModelState(bytes: bytes)) }
      }
    } then: {
      then($0.value?.state)
    }
  }
}

extension HistoryQuery {
  /// Sends the same query to a peer.
  func forward(to client: RialtoClient) async throws -> QueryAnswer {
    let answer = try await client.record(.history(self))
    // A member that also joined from a snapshot may lack the order's timestamp.
    if case .order(let order, _) = try HistoryAnswer(bytes: answer), order?.detail.stamp ?? .zero == .zero {
      throw ClientError.requestRefused(RequestRefusal(.notFound, "no such order"))
    }
    return .record(answer)
  }
}

extension ListQuery {
  /// Sends the same query to a peer.
  func forward(to client: RialtoClient) async throws -> QueryAnswer {
    let page = try await client.lists(self)
    // The peer may be behind this node, or may know the list only from a snapshot, too.
    if case .one = self, page.lists.first?.stamp ?? .zero == .zero {
      throw ClientError.requestRefused(RequestRefusal(.notFound, "no such list"))
    }
    return page.answer
  }
}
