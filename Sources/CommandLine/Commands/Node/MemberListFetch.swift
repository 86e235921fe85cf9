import CommandSupport
import Membership
import Provisioning
import RialtoClient

/// Fetches the member list of a cluster that is not secure from one of its nodes.
///
/// It requests an invitation, because every invitation contains the list, and a node that is not secure invites any
/// client. The request carries no credential, so a secure node refuses it.
struct MemberListFetch {
  private static let timeoutMilliseconds: Int64 = 2_000
  private static let pause = Duration.milliseconds(200)

  let peers: [Address]

  /// Waits until a peer answers.
  /// - Parameter onWait: gets the reason for waiting, whenever it changes.
  /// - Throws: `CommandError` if a peer refuses for good, or if the peers belong to two clusters.
  func run(onWait: (String) async -> Void) async throws -> Genesis {
    var reported = ""
    while true {
      let answers = try await peers.mapAtOnce { try await Self.answer(of: $0) }
      let lists = zip(peers, answers).compactMap { peer, answer in (try? answer.get()).map { (peer, $0) } }
      if let (peer, genesis) = lists.first {
        guard let (other, _) = lists.first(where: { $0.1 != genesis }) else { return genesis }
        throw CommandError(
          "the peers \(peer) and \(other) belong to different clusters", advice: "Give --peer nodes of one cluster.")
      }
      if case .failure(let error)? = answers.first, error.cause != reported {
        reported = error.cause
        await onWait(reported)
      }
      try await Task.sleep(for: Self.pause)
    }
  }

  /// - Returns: a failure if the peer may answer later.
  private static func answer(of peer: Address) async throws -> Result<Genesis, ClientError> {
    do {
      return .success(try await memberList(at: peer, followsObserver: true))
    } catch let error as ClientError {
      switch error {
      case .refused(.oldNode): throw CommandError("cannot join \(peer): \(Refusal.oldNode.text)")
      // A secure node refuses a connection without TLS as one of another version.
      case .refused(let refusal) where [.badProof, .version].contains(refusal.code): throw secureError(peer)
      case .requestRefused(let refusal) where !refusal.cause.isPassing:
        throw CommandError(
          "\(peer) does not give out its member list: \(refusal.text)", advice: "Copy it, and give it with --genesis.")
      default: return .failure(error)
      }
    }
  }

  private static func memberList(at address: Address, followsObserver: Bool) async throws -> Genesis {
    let client = try await RialtoClient.connect(
      to: address, account: AccountID(0), name: "joining node", timeoutMilliseconds: timeoutMilliseconds,
      requestTimeoutMilliseconds: timeoutMilliseconds)
    defer { Task { await client.close() } }
    // Only a member invites.
    if followsObserver, client.welcome.origin == nil,
      let member = try await client.peers().filter(\.connected).compactMap({ Address($0.address) }).first
    {
      return try await memberList(at: member, followsObserver: false)
    }
    // An invitation under a member's name would remove that member if it is down.
    let unusedName = "fetch-" + String(UInt64.random(in: 0 ... .max), radix: 16)
    let introduction = try await Invitation(name: unusedName, milliseconds: 0, from: client).introduction
    guard !introduction.isSecure else { throw secureError(address) }
    return introduction.genesis
  }

  private static func secureError(_ peer: Address) -> CommandError {
    CommandError(
      "\(peer) asks for a key, so its address is not enough to join",
      advice: "For a secure cluster, replace --insecure with --cluster-secret, or with --join and the line of "
        + "`rialto invite`. Otherwise give its member list with --genesis.")
  }
}
