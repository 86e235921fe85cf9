import NIOCore
import NIOPosix
import RialtoClient
import Transport

/// Detects that this node has founded a cluster alone although its old one runs, as after a lost disk while the other
/// members were down. The node then stops serving, also after a restart.
///
/// Anybody can dial a node. So the caller must prove the cluster secret, and must miss this node's name or address.
final class SecondCluster: NodePart, @unchecked Sendable {
  private static let pauseMilliseconds: Int64 = 200

  let driver: ReplicaDriver
  private let group: MultiThreadedEventLoopGroup
  private let disk: NodeDisk
  private let addresses: NodeAddresses
  private let access: AccessControl
  private let file: SecondClusterFile
  private var isAsking = false
  private(set) var isFound: Bool

  init(
    _ driver: ReplicaDriver, _ group: MultiThreadedEventLoopGroup, _ disk: NodeDisk, _ addresses: NodeAddresses,
    _ access: AccessControl
  ) {
    (self.driver, self.group, self.disk, self.addresses, self.access) = (driver, group, disk, addresses, access)
    file = SecondClusterFile(in: driver.configuration.dataDirectory)
    isFound = file.exists
  }

  var refusal: RequestRefusal? { isFound ? RequestRefusal(.notReady, NodeStatus.secondCluster) : nil }

  /// The nodes of a cluster that was restored as this one dial it too, and they are the ones to stop.
  private var isLoneFounder: Bool {
    replica.isOnlyMember && configuration.genesis.members.count == 1 && configuration.genesis.restores.isEmpty
  }

  /// Asks the node at the other end of a failed handshake, if it is of another cluster.
  func checkCaller(of connection: Connection) {
    guard let caller = connection.foreignCaller, let secret = access.policy.clusterSecret, !isFound, !isAsking,
      !phase.isStopping, isLoneFounder
    else { return }
    isAsking = true
    let survey = PeerSurvey(secret: secret, key: configuration.key, group: group)
    let own = addresses.advertised(over: connection)?.description
    driver.loop.makeFutureWithTask { try await survey.status(at: caller) }.whenComplete { [self] result in
      guard !phase.isStopping else { return }
      driver.after(.milliseconds(Self.pauseMilliseconds)) { [self] in isAsking = false }
      guard let status = try? result.get(), status.clusterID != driver.cluster.description, isLoneFounder,
        status.missingNodes.contains(where: { $0.name == configuration.name || $0.address == own })
      else { return }
      isFound = true
      logger.critical("\(NodeStatus.secondCluster)", metadata: ["member": "\(status.name)", "address": "\(caller)"])
      do {
        try disk.writeSmallFile { [file] () throws(StartError) in try file.create() }
      } catch {
        logger.error("\(error)")
      }
    }
  }
}
