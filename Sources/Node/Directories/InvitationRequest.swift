import Provisioning
import RialtoClient

/// Asks the peers of a shared cluster for an invitation, with the cluster's secret.
struct InvitationRequest: Sendable {
  private static let timeoutMilliseconds: Int64 = 3_000
  /// A peer that has just started becomes a member within this time.
  private static let startSeconds = 5
  private static let validMilliseconds: UInt64 = 3_600_000

  let name: String
  let secret: ClusterSecret
  /// The only cluster to accept; nil accepts any that knows the secret.
  var cluster: Hash256?

  /// Dials all addresses at once, and asks the first member that answers. So an outdated address costs no time.
  /// - Throws: `CommandError` with the cause for each address.
  func send(toAny addresses: [Address]) async throws -> Invitation {
    let (answers, sink) = AsyncStream.makeStream(of: (Address, Result<RialtoClient, any Error>).self)
    let attempts = addresses.map { address in
      Task {
        do { sink.yield((address, .success(try await member(at: address)))) } catch {
          sink.yield((address, .failure(error)))
        }
      }
    }
    defer { for attempt in attempts { attempt.cancel() } }
    var causes: [String] = []
    var isSecretRefused = false
    for await (address, answer) in answers.prefix(addresses.count) {
      do {
        let client = try answer.get()
        defer { Task { await client.close() } }
        return try await Invitation(name: name, milliseconds: Self.validMilliseconds, from: client)
      } catch {
        if case .refused(let refusal)? = error as? ClientError, refusal.code == .badProof { isSecretRefused = true }
        causes.append("\(address): \(PeerSurvey.reason(error))")
      }
    }
    try Task.checkCancellation()
    let check =
      isSecretRefused ? " Copy all of it." : " Check that it runs, and that its firewall admits the port."
    throw CommandError(
      "no peer of the shared cluster admits this one", quoted: causes.sorted(),
      advice: "Join with the current line, which `rialto peer --share` prints on a machine of that cluster." + check)
  }

  private func member(at address: Address) async throws -> RialtoClient {
    let member = try await poll(seconds: Self.startSeconds, everyMilliseconds: 50) { () -> RialtoClient? in
      let client = try await RialtoClient.connect(
        to: address, account: AccountID(0), name: "joining peer", clusterID: cluster,
        timeoutMilliseconds: Self.timeoutMilliseconds, requestTimeoutMilliseconds: Self.timeoutMilliseconds,
        credential: secret.credential)
      if client.welcome.origin != nil { return client }
      await client.close()
      return nil
    }
    guard let member else { throw CommandError("that node is not a member") }
    return member
  }
}
