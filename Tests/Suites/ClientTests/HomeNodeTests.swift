import NIOPosix
import TestSupport
import Testing

@testable import RialtoClient

/// The connection of a gateway that runs inside a node, and when it fails over to another node.
@Suite(.takesTurns, .endsIfItHangs) struct HomeNodeTests {
  @Test func itLeavesItsHomeOnlyForAWriterThatTakesOrders() async throws {
    let (home, writer) = (try await StandInNode(obstacle: "starting"), try await StandInNode(obstacle: "starting"))
    func describeHome(isLinked: Bool) {
      var peer = PeerStatus(origin: 2, name: "b", address: writer.address.description, connected: isLinked)
      peer.publicKey = String(repeating: "11", count: 32)
      home.set { state in
        state.changeStatus = { [peer] status in
          (status.peers, status.members, status.writers) = ([peer], ["a", "b"], ["a", "b"])
          (status.isWriter, status.staleness) = (true, status.ready ? nil : "no majority")
        }
      }
    }
    let patience = Patience.milliseconds
    let dialler = NodeDialler(
      account: AccountID(0), name: "gateway", group: MultiThreadedEventLoopGroup.singleton.next(),
      timeouts: ClientTimeouts(connectMilliseconds: patience, requestMilliseconds: patience), credential: nil)
    let policy = ReconnectPolicy(giveUpAfterMilliseconds: nil, silenceMilliseconds: patience)
    let connection = MovingConnection(first: nil, dialler, policy)
    let nodes = KnownNodes(.home(home.address), dialler) { dialler, address throws(ClientError) in
      try await dialler.connect(to: address, onUpdates: nil)
    }
    let supervisor = ConnectionSupervisor(connection, nodes)

    describeHome(isLinked: false)
    await supervisor.review()
    #expect(writer.node.asked.isEmpty, "a founder without a majority asks nobody")
    describeHome(isLinked: true)
    await supervisor.review()
    #expect(connection.latestLink?.address == home.address)
    writer.set { $0.obstacle = nil }
    await supervisor.review()
    #expect(connection.latestLink?.address == writer.address)
    home.set { $0.obstacle = nil }
    await supervisor.review()
    #expect(connection.latestLink?.address == home.address)
    await connection.onLoop { $0.end(.closed) }
  }
}
