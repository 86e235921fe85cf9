import NIOCore
import NIOPosix
import OrderBook
import Primitives
import RialtoClient
import Transport
import Wire

/// Queries other nodes for their state and requests an invitation, authenticated by the cluster secret.
package struct PeerSurvey: Sendable {
  private static let timeoutMilliseconds: Int64 = 2_000
  private static let invitationMilliseconds: UInt64 = 3_600_000

  let secret: ClusterSecret
  let key: Ed25519
  let group: MultiThreadedEventLoopGroup

  package init(secret: ClusterSecret, key: Ed25519, group: MultiThreadedEventLoopGroup) {
    (self.secret, self.key, self.group) = (secret, key, group)
  }

  /// Asks all addresses of all peers at once.
  /// - Parameter prefersVersion4: this node listens on IPv4 only. Its peers have the same options, so the IPv6
  ///   addresses of their names would never answer.
  func replies(of peers: [Address], prefersVersion4: Bool) async -> [Founding.Reply] {
    let all = await withTaskGroup(of: [Founding.Reply].self) { tasks in
      for peer in peers { tasks.addTask { await replies(at: peer, prefersVersion4: prefersVersion4) } }
      var all: [Founding.Reply] = []
      for await some in tasks { all += some }
      return all
    }
    return all.sorted { $0.address < $1.address }
  }

  private func replies(at peer: Address, prefersVersion4: Bool) async -> [Founding.Reply] {
    func silent(_ reason: String) -> [Founding.Reply] { [.init(address: "\(peer)", content: .silent(reason: reason))] }
    guard var places = try? await HostLookup.places(of: peer, on: group.next()).get(), !places.isEmpty else {
      return silent("the name has no address")
    }
    if prefersVersion4, case let four = places.filter({ $0.ip?.isVersion4 == true }), !four.isEmpty { places = four }
    guard places.count <= Limits.peerAddressesMax else { return silent("the name has too many addresses") }
    let addresses = places.compactMap(\.address)
    return await withTaskGroup(of: Founding.Reply.self) { tasks in
      for address in addresses { tasks.addTask { Founding.Reply(address: "\(address)", content: await ask(address)) } }
      var all: [Founding.Reply] = []
      for await reply in tasks { all.append(reply) }
      return all
    }
  }

  private func ask(_ address: Address) async -> Founding.Reply.Content {
    do throws(ClientError) {
      let client = try await connect(to: address)
      guard client.clusterID == .zero else { return .running(client.nodeKey, cluster: client.clusterID) }
      let answer = try await client.record(.candidate)
      guard let candidate = Candidate(signed: answer, key), candidate.member.publicKey == client.nodeKey else {
        return .silent(reason: "its answer is unreadable")
      }
      return .empty(candidate)
    } catch {
      guard case .refused(let refusal) = error, refusal.code == .badProof else {
        return .silent(reason: Self.reason(error))
      }
      let lacksOne = [Denial.noSecret, .wrongKey, .noKeys].contains { $0.refusal == refusal }
      let text = refusal == Denial.wrongSecret.refusal ? "it has another one" : refusal.text
      return .denied(reason: lacksOne ? "it runs without one" : text)
    }
  }

  /// - Parameter cluster: the only one to take; nil takes any.
  package func invitation(
    from address: Address, cluster: Hash256? = nil, name: String, isObserver: Bool
  ) async throws -> Invitation {
    let client = try await connect(to: address, cluster: cluster)
    // An observer shows its invitation for as long as it runs, so that must last as long as the secret, and no longer.
    let seed = isObserver ? secret.ticketSeed(ofObserver: key.publicKey) : nil
    let milliseconds = isObserver ? 0 : Self.invitationMilliseconds
    return try await Invitation(from: client, seed: seed) {
      .join(name: name, milliseconds: milliseconds, ticket: $0, node: key.publicKey)
    }
  }

  /// The status of a node that has proved the secret.
  package func status(at address: Address) async throws -> NodeStatus {
    try await connect(to: address).briefStatus()
  }

  private func connect(to address: Address, cluster: Hash256? = nil) async throws(ClientError) -> RialtoClient {
    try await RialtoClient.connect(
      to: address, account: AccountID(0), name: FoundingListener.clientName, clusterID: cluster, group: group,
      timeoutMilliseconds: Self.timeoutMilliseconds, requestTimeoutMilliseconds: Self.timeoutMilliseconds,
      credential: secret.credential)
  }

  /// A few words, without the advice that is meant for traders.
  package static func reason(_ error: any Error) -> String {
    switch error as? ClientError {
    case .connectFailed(_, let reason)?: reason
    case .connectTimedOut?, .timedOut?: "timed out"
    case .connectionLost?, .goodbye?: "it closed the connection"
    case .refused(let refusal)?: refusal.text
    case .requestRefused(let refusal)?: refusal.text
    default: "\(error)"
    }
  }
}
