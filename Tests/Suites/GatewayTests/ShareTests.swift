import NIOCore
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct ShareTests {
  @Test func anAddressLosesIdleConnectionsAndThenItsNewestSockets() {
    let holder = ConnectionHolder.address(ClientAddress(nil as SocketAddress?))
    let connections: [(seconds: Int64, isIdle: Bool)] = [(60, true), (3, false), (600, false), (0, true)]
    let ranks = connections.map { holder.rank(age: .seconds($0.seconds), isIdle: $0.isIdle) }
    let ascends = zip(ranks, ranks.dropFirst()).allSatisfy { $0 < $1 }
    #expect(ascends)
  }

  @Test func aRemovedAdminKeyConcernsOnlyItsAccount() {
    let key = AccountKey(key: "a", secret: [1], account: AccountID(3), scopes: .admin)
    #expect(KeyRing([key]).accounts(revokedBy: KeyRing([])) == [AccountID(3)])
  }

  @Test func usedUpTransferIDsInviteNoRetry() {
    let refusal = RequestRefusal(.tooMany, limitOf: AccountID(7), "it has used its transfer ids")
    #expect(APIError(executing: .requestRefused(refusal)) == APIError(400, -2010, "Refused: \(refusal.text)."))
  }
}
