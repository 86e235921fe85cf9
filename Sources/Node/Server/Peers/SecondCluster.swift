import Formats
import NIOCore
import NIOPosix
import RialtoClient
import Transport

/// Detects another cluster with this node's secret, and reports it in the status. If this node's cluster was founded by
/// mistake, as after lost disks, the node stops serving, also after a restart.
/// - Source: `docs/internals/protocol.md`, "Founding".
final class SecondCluster: NodePart, @unchecked Sendable {
  /// A cluster that has run for longer has too much to lose, so no other cluster stops it.
  static let newMilliseconds: UInt64 = 86_400_000
  private static let pauseSeconds: Int64 = 1
  /// Another cluster is reported for this long after its last answer.
  private static let reportSeconds: Int64 = 15

  let driver: ReplicaDriver
  private let group: MultiThreadedEventLoopGroup
  private let disk: NodeDisk
  private let links: PeerLinks
  private let access: AccessControl
  /// Nil if this node began with a log: after a restore, or under an earlier release.
  private var firstStart: FirstStartFile?
  private var other: (node: String, address: String, until: NIODeadline)?
  private var isAsking = false

  init(
    _ driver: ReplicaDriver, _ group: MultiThreadedEventLoopGroup, _ disk: NodeDisk, _ links: PeerLinks,
    _ access: AccessControl
  ) {
    (self.driver, self.group, self.disk, self.links, self.access) = (driver, group, disk, links, access)
  }

  func start() throws(StartError) {
    firstStart = try FirstStartFile.load(from: configuration.dataDirectory)
    guard firstStart == nil, configuration.clusterSecret != nil, disk.history.heads.isEmpty else { return }
    let isFounder = replica.member != nil && configuration.genesis.restores.isEmpty
    firstStart = FirstStartFile(milliseconds: configuration.wallClock(), isFounder: isFounder)
    try firstStart?.save(in: configuration.dataDirectory)
  }

  var isFound: Bool { firstStart?.isSecondCluster == true }
  var refusal: RequestRefusal? { isFound ? RequestRefusal(.notReady, NodeStatus.secondCluster) : nil }

  private var age: UInt64? { firstStart.map { max(configuration.wallClock(), $0.milliseconds) - $0.milliseconds } }
  private var restoredFrom: [String] { configuration.genesis.earlierClusterIDs.map(\.description) }

  /// Asks the node at the other end of a failed handshake, if it claims to be of another cluster or to have stopped.
  /// Anybody can claim that, so the node must prove the cluster secret.
  func check(after connection: Connection) {
    let isRefused = connection.refusal.map { $0.code == .cluster || $0.text == NodeStatus.secondCluster } == true
    let caller = connection.foreignCaller
    guard let address = caller ?? (isRefused && connection.dialedAddress != nil ? connection.remote : nil),
      let secret = access.policy.clusterSecret, !isFound, !isAsking, !phase.isStopping
    else { return }
    isAsking = true
    let survey = PeerSurvey(secret: secret, key: configuration.key, group: group)
    driver.loop.makeFutureWithTask { try await survey.status(at: address) }.whenComplete { [self] result in
      guard !phase.isStopping else { return }
      driver.after(.seconds(Self.pauseSeconds)) { [self] in isAsking = false }
      if let status = try? result.get() { meet(status, at: address, isCaller: caller != nil) }
    }
  }

  private func meet(_ status: NodeStatus, at address: Address, isCaller: Bool) {
    let (own, node) = (driver.cluster.description, "\(status.name.printable) at \(address)")
    guard status.clusterID != own else {
      if status.obstacle == NodeStatus.secondCluster { stopIfNew(after: node) }
      return
    }
    let isRelated = restoredFrom.contains(status.clusterID) || status.restoredFrom?.contains(own) == true
    // The nodes that a restore has left behind report that themselves, unless they still trade.
    guard !isRelated || status.notReadyReason == nil else { return }
    if other.map({ $0.until < .now() }) ?? true {
      logger.error("a node of another cluster has this cluster's secret", metadata: ["other": "\(node)"])
    }
    other = (node, address.description, .now() + .seconds(Self.reportSeconds))
    guard isCaller, !isRelated, firstStart?.isFounder == true, let age else { return }
    // A leftover of a dead cluster takes no orders. But a lone founder may be the member that the caller lacks.
    let isAlive = status.ready || !status.isObserver && replica.viewValue.members.count == 1
    if isAlive, (status.ageMilliseconds ?? UInt64.max) > age { stopIfNew(after: node) }
  }

  private func stopIfNew(after node: String) {
    guard var file = firstStart, let age, age < Self.newMilliseconds else { return }
    file.isSecondCluster = true
    firstStart = file
    logger.critical("\(NodeStatus.secondCluster)", metadata: ["other": "\(node)"])
    do {
      try disk.writeSmallFile { [file, directory = configuration.dataDirectory] () throws(StartError) in
        try file.save(in: directory)
      }
    } catch {
      logger.error("\(error)")
    }
    // The other members dial again, and learn the reason from the refusal.
    for (_, link) in links.all { link.abort(reason: NodeStatus.secondCluster) }
  }
}

extension SecondCluster: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.ageMilliseconds = age
    if !configuration.genesis.restores.isEmpty { status.restoredFrom = restoredFrom }
    // The node there may have joined this cluster since.
    guard let other, .now() < other.until,
      !status.peers.contains(where: { $0.connected && $0.address == other.address })
    else { return }
    status.otherCluster = other.node
  }
}
