import Logging
import Membership
import NIOCore
import NIOPosix
import OrderBook
import Primitives
import Replica
import Transport
import Wire

/// Dials and accepts connections, and passes their events to the handlers of peers and clients.
final class Connector: NodePart, ConnectionOwner, @unchecked Sendable {
  private static let dialMilliseconds: Int64 = 2_000

  let driver: ReplicaDriver
  private let life: Lifecycle
  private let group: MultiThreadedEventLoopGroup
  private let health: HealthMonitor
  private let addresses: NodeAddresses
  private let sessions: ClientSessions
  private let connections: ConnectionTable
  private let links: PeerLinks
  private let dials: DialHistory
  private let access: AccessControl
  private let lostDisks: LostDisks
  private let renewal: InvitationRenewal
  private let linkHandler: LinkHandler
  private let requests: RequestRouter
  /// Distinguishes this process from others with the same key.
  private let boot = UInt64.random(in: 1 ... .max)
  private var lastLinkCheck = NIODeadline.now()
  private var lastSweep = NIODeadline.now()

  init(
    _ driver: ReplicaDriver, _ life: Lifecycle, _ group: MultiThreadedEventLoopGroup, _ health: HealthMonitor,
    _ addresses: NodeAddresses, _ sessions: ClientSessions, _ connections: ConnectionTable, _ links: PeerLinks,
    _ dials: DialHistory, _ access: AccessControl, _ lostDisks: LostDisks, _ renewal: InvitationRenewal,
    _ linkHandler: LinkHandler, _ requests: RequestRouter
  ) {
    (self.driver, self.life, self.group, self.health, self.addresses) = (driver, life, group, health, addresses)
    (self.sessions, self.connections, self.links, self.dials) = (sessions, connections, links, dials)
    (self.access, self.lostDisks, self.renewal, self.linkHandler) = (access, lostDisks, renewal, linkHandler)
    self.requests = requests
  }

  /// Tries an address once. A name is looked up each time, and its addresses take turns.
  /// - Parameter isOfReplica: the replica waits for the result, even if every address is linked already.
  func dial(_ text: String, isOfReplica: Bool = true) {
    guard !phase.isStopping, !lostDisks.secondCluster.isFound else { return }
    guard let target = Address(text) else {
      logger.error("'\(text)' is not an address of the form host:port")
      return
    }
    HostLookup.places(of: target, on: driver.loop).whenComplete { [self] result in
      guard !phase.isStopping else { return }
      switch result {
      case .success(let places): dial(places, as: text, isOfReplica: isOfReplica)
      case .failure(let error):
        dials.warn("cannot look up a peer", "\(error)", about: text)
        driver.input(.dialFailed(text, isRefused: false))
      }
    }
  }

  private func dial(_ places: [SocketAddress], as text: String, isOfReplica: Bool) {
    let own = configuration.key.publicKey
    let chosen = dials.next(of: places.compactMap(\.address), called: text, own: own, isLinked: links.isLinked)
    guard let chosen, let place = places.first(where: { $0.address == chosen }) else {
      if isOfReplica { driver.input(.dialFailed(text, isRefused: false)) }
      return
    }
    logger.debug("dialling", metadata: ["address": "\(text)", "at": "\(chosen)"])
    let usesTLS = configuration.isSecure || place.ip?.isLoopback != true
    Sockets.dial(place, group: group, timeoutMilliseconds: Self.dialMilliseconds) { [self] channel in
      let connection = Connection(dialedAddress: text, owner: self) { [self] connection in
        Handshake.member(
          clusterID: driver.cluster, boot: boot, listenAddress: addresses.advertised(over: connection),
          nonce: Hello.newNonce(), signatures: configuration.key, admits: { [self] in !links.isCut(from: $0) })
      }
      connection.isOneOfSeveral = places.count > 1
      add(connection, to: channel, mayUseTLS: usesTLS)
    }.whenFailure { [self] error in
      logger.debug(
        "cannot reach a peer",
        metadata: ["address": "\(text)", "at": "\(chosen)", "error": "\(Sockets.reason(error))"])
      driver.input(.dialFailed(text, isRefused: Sockets.isRefusal(error)))
    }
  }

  /// A replica that has links and misses no member dials nobody. But empty nodes among a restored node's peers would
  /// then found another cluster.
  private func dialPeersOfRestore() {
    guard configuration.genesis.restores.last?.publicKey == configuration.key.publicKey,
      configuration.clusterSecret != nil, !links.all.isEmpty,
      Set(links.connectedKeys).isSuperset(of: access.roster.members.map(\.node.publicKey))
    else { return }
    for peer in configuration.peers { dial(peer.description, isOfReplica: false) }
  }

  func accept(_ channel: any Channel) {
    guard !phase.isStopping, connections.makeRoom(members: replica.viewValue.members.count) else {
      channel.close(promise: nil)
      return
    }
    let connection = Connection(dialedAddress: nil, owner: self) { [self] connection in
      let gate = connection.authenticator
      var handshake = Handshake.responder(
        clusterID: driver.cluster, boot: boot, listenAddress: addresses.advertised(over: connection),
        welcome: Welcome(nodeName: configuration.name, origin: replica.member, stamp: replica.clockStamp),
        nonce: Hello.newNonce(), signatures: configuration.key, admits: { _ in true },
        admission: { [self] in refusal(of: $0, gate?.principal) }
      )
      handshake.earlierClusters = configuration.genesis.earlierClusterIDs
      return handshake
    }
    add(connection, to: channel, mayUseTLS: true)
  }

  /// The system keeps the connection waiting, and the listener retries.
  func cannotAccept(_ error: IOError) {
    if !phase.isStopping, connections.makeRoom(after: error) { return }
    logger.debug("cannot accept a connection", metadata: ["error": "\(Sockets.reason(error))"])
  }

  private func add(_ connection: Connection, to channel: any Channel, mayUseTLS: Bool) {
    connection.gate = Authenticator(connection, access)
    connections.add(connection, to: channel, mayUseTLS: mayUseTLS)
  }

  private func refusal(of hello: Hello, _ principal: Principal?) -> Refusal? {
    switch hello.sender {
    case .client(let named, _):
      connections.clientRefusal(
        for: principal?.holder(naming: AccountID(named)), members: replica.viewValue.members.count)
    case .member(let key, let boot, _): linkHandler.refusal(of: key, boot: boot)
    }
  }

  private func handshakeFailed(_ connection: Connection, reason: String) {
    // The member has the departure mark, though its answer has not arrived.
    if life.leaving.mark != nil, connection.refusal == Denial.departed.refusal { return life.stopAsLeft() }
    access.countFailure(of: connection)
    renewal.renew(after: connection)
    lostDisks.secondCluster.check(after: connection)
    if let refusal = connection.refusal, !phase.isStopping {
      lostDisks.noteIfReplaced(refusal)
      stopIfShutOut(by: refusal, wasDialled: connection.dialedAddress != nil)
    }
    guard let dialed = connection.dialedAddress, !phase.isStopping else { return }
    if connection.refusal?.code == .yourself {
      // All nodes may be given the same list of peers, which then includes each of them.
      dials.meet(configuration.key.publicKey, at: connection.remote)
    } else if [Denial.plainNode.refusal, Denial.plainNodeAtNewcomer.refusal].contains(connection.ownRefusal) {
      metOpenNode(at: dialed)
    } else if connection.ownRefusal?.code == .notAMember, links.hasCuts {
      // The handshake's own words would send the operator to the member list.
      dials.warn("no handshake", PeerLinks.cutReason, about: dialed)
    } else if isOfStartingFounder(connection) {
      logger.info("no handshake yet", metadata: ["address": "\(dialed)", "reason": "\(reason)"])
    } else if !renewal.isRenewing || connection.refusal.map(Denial.isCuredByInvitation) != true {
      dials.warn("no handshake", reason, about: dialed)
    }
  }

  /// Whether the peer may have signed the member list, and not run yet. It refuses or closes connections until then.
  private func isOfStartingFounder(_ connection: Connection) -> Bool {
    configuration.clusterSecret != nil && health.startPeriod.isRunning && connection.ownRefusal == nil
      && connection.refusal?.code ?? .notReady == .notReady
  }

  /// Stops a new secure node that finds only open peers.
  private func metOpenNode(at address: String) {
    dials.warn("no handshake", "that node runs with --insecure, and this one is secure", about: address)
    guard health.isNew, replica.viewValue.number == 0, replica.member == nil, configuration.invitation == nil,
      links.noteRefusal()
    else { return }
    // The directory has no data to protect, and the next start should be free to be open.
    SecureFile(in: configuration.dataDirectory).remove()
    life.stopForGood("the cluster at \(address) is not secure: to join it anyway, give --insecure")
  }

  /// Stops this node if all peers refuse it for good: another process has its key, or it has no right to join.
  private func stopIfShutOut(by refusal: Refusal, wasDialled: Bool) {
    // A restart may help, since the network can change.
    if refusal.text.hasPrefix(JoinerCheck.refusalWords), wasDialled, replica.member == nil {
      return life.stopNow(refusal.text)
    }
    if configuration.clusterSecret != nil, Denial.isCuredByInvitation(refusal) { return }
    // A refused member keeps trying, because the peer may not have heard of it yet.
    let isUninvited = refusal.code == .notAMember && wasDialled && health.isNew && replica.member == nil
    let isGone = [Denial.expelled.refusal, Denial.departed.refusal].contains(refusal) && wasDialled
    let lacksSecure = refusal == Denial.plainNode.refusal && !configuration.isSecure
    guard refusal.code == .duplicate || isUninvited || isGone || lacksSecure else { return }
    // An open joiner stops at once, since waiting cannot help it.
    guard links.noteRefusal() || lacksSecure && isUninvited, !replica.isOnlyMember else { return }
    life.stopForGood("no peer admits this node: \(refusal.text)")
  }

  // MARK: Events

  func connectionEstablished(_ connection: Connection, _ established: Handshake.Established) {
    switch established.peer {
    case .client(let account, let name): sessions.open(connection, account: AccountID(account), name: name)
    case .member(let key, let boot, _):
      if phase != .stopped, !stopsAsUndialable(connection) { linkHandler.add(connection, to: key, boot: boot) }
    }
  }

  /// Stops this node before it joins machines that cannot dial it. It would count towards their quorum, and yet no
  /// later joiner could reach it.
  private func stopsAsUndialable(_ connection: Connection) -> Bool {
    let isJoining = configuration.wantsMembership && (replica.member == nil || replica.viewValue.number == 0)
    guard isJoining, let peer = connection.dialedAddress, let fault = addresses.fault(seenOver: connection) else {
      return false
    }
    life.stopForGood("\(peer) is on another machine and cannot dial this node, because \(fault)")
    return true
  }

  func connection(_ connection: Connection, received frame: Frame) {
    guard !phase.isStopping else { return }
    switch connection.established?.peer {
    case .client:
      driver.meter.begin(.clients)
      requests.receive(frame, on: connection)
    case .member:
      driver.meter.begin(.peers)
      linkHandler.receive(frame, over: connection)
    case nil: break
    }
  }

  func connection(_ connection: Connection, isWritable: Bool) {
    switch connection.established?.peer {
    case .member:
      if let peer = links.peer(of: connection) { driver.input(.linkWritable(peer, isWritable)) }
    case .client:
      if !isWritable { sessions[connection]?.dropIfSlow() }
    case nil: break
    }
  }

  func connection(_ connection: Connection, failed error: FrameError) {
    if let session = sessions[connection] {
      session.drop("protocol error: \(error)")
    } else {
      connection.abort(reason: "protocol error: \(error)")
    }
  }

  func connectionClosed(_ connection: Connection, reason: String) {
    connections.remove(connection)
    logger.debug("connection closed", metadata: ["reason": "\(reason)"])
    switch connection.established?.peer {
    case .client: requests.closeSession(connection)
    case .member:
      guard let peer = links.peer(of: connection) else { return }
      linkHandler.closed(connection, peer, reason: reason)
    case nil: if phase != .stopped { handshakeFailed(connection, reason: reason) }
    }
    if let dialed = connection.dialedAddress, !phase.isStopping { driver.input(.dialFailed(dialed, isRefused: false)) }
  }

  /// Called at each tick.
  func closeSilent() {
    let now = NIODeadline.now()
    if now - lastLinkCheck > .milliseconds(200) {
      lastLinkCheck = now
      links.closeSilent(at: now)
    }
    guard now - lastSweep > .seconds(1) else { return }
    lastSweep = now
    access.reviewConnections()
    linkHandler.review(at: now)
    dialPeersOfRestore()
    sessions.dropSilent(at: now)
    sessions.dropSlowAccounts()
  }
}

extension Principal {
  /// The account whose connection quota a client uses; nil for an admin.
  fileprivate func holder(naming account: AccountID) -> AccountID? {
    if case .account(let key) = self, !key.scopes.isSuperset(of: .admin) { return key.account }
    return self == .anonymous ? account : nil
  }
}
