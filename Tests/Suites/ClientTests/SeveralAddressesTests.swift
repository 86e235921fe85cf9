import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import RialtoClient

/// A gateway whose `--to` is one host name with several addresses.
@Suite(.takesTurns, .endsIfItHangs) struct SeveralAddressesTests {
  private final class Places: Sendable { let all = Mutex<[Address]>([]) }

  /// A Kubernetes service has one address while its first pod starts, and more later.
  @Test(arguments: [true, false]) func itLeavesAFailedNodeForAnotherAddressOfTheName(hangs: Bool) async throws {
    let (first, second) = (try await StandInNode(), try await StandInNode())
    let (name, places, patience) = (first.address, Places(), Patience.milliseconds)
    let dialler = NodeDialler(
      account: AccountID(0), name: "gateway", group: MultiThreadedEventLoopGroup.singleton.next(),
      timeouts: ClientTimeouts(connectMilliseconds: patience, requestMilliseconds: patience), credential: nil)
    let policy = ReconnectPolicy(giveUpAfterMilliseconds: nil, silenceMilliseconds: hangs ? 200 : patience)
    let connection = MovingConnection(first: nil, dialler, policy)
    let nodes = KnownNodes(.any { [name] }, dialler) { dialler, address throws(ClientError) in
      try await dialler.connect(to: address, onUpdates: nil)
    }
    let supervisor = ConnectionSupervisor(connection, nodes, resolve: { _ in places.all.withLock { $0 } })
    for node in [first, second] {
      places.all.withLock { $0.append(node.address) }
      try await eventually("it uses the node that is ready") {
        await supervisor.review()
        return connection.latestLink?.address == node.address
      }
      node.set { if hangs { $0.isSilent = true } else { $0.obstacle = "no majority" } }
    }
    await connection.onLoop { $0.end(.closed) }
  }
}
