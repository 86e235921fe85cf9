import Gossip
import Logging
import Membership
import NIOCore
import OrderBook
import Primitives
import Replica
import Transport
import Wire

/// Routes the events of connections to links and sessions.
extension NodeServer: ConnectionOwner {
  // MARK: Opening

  public func connectionEstablished(_ connection: Connection, _ established: Handshake.Established) {
    switch established.peer {
    case .client(let account, let name): sessions.open(connection, account: AccountID(account), name: name)
    case .member(let key, let boot, _): addLink(connection, to: key, boot: boot)
    }
  }

  // MARK: Traffic

  public func connection(_ connection: Connection, received frame: Frame) {
    guard !phase.isStopping else { return }
    switch connection.established?.peer {
    case .client:
      meter.begin(.clients)
      requests.receive(frame, on: connection)
    case .member:
      meter.begin(.peers)
      if KeyFrames.contain(frame) {
        keys.receive(frame, from: connection)
        return
      }
      guard let peer = links.peer(of: connection), !links.isCut(from: connection.established?.publicKey) else { return }
      guard !extents.isParted(connection) else { return }
      do throws(CodecError) {
        if frame.isEvidence {
          try receiveEvidence(frame, from: peer, over: connection)
          return
        }
        let message = try frame.decodePeerMessage()
        if case .view(let signed) = message, let principal = connection.authenticator?.principal,
          let denial = access.policy.denial(of: signed, from: principal, replica.viewValue)
        {
          return access.deny(connection, denial)
        }
        driver.input(.message(from: peer, message))
        if case .version = message { sendEvidence(to: peer) }
      } catch {
        logger.warning("unreadable frame", metadata: ["node": "\(links.name(of: peer))", "error": "\(error)"])
        connection.abort(reason: "unreadable frame: \(error)")
      }
    case nil: break
    }
  }

  public func connection(_ connection: Connection, isWritable: Bool) {
    switch connection.established?.peer {
    case .member:
      if let peer = links.peer(of: connection) { driver.input(.linkWritable(peer, isWritable)) }
    case .client:
      if !isWritable { sessions[connection]?.dropIfSlow() }
    case nil: break
    }
  }

  public func connection(_ connection: Connection, failed error: FrameError) {
    if let session = sessions[connection] {
      session.drop("protocol error: \(error)")
    } else {
      connection.abort(reason: "protocol error: \(error)")
    }
  }

  // MARK: Closing

  public func connectionClosed(_ connection: Connection, reason: String) {
    connections.remove(connection)
    logger.debug("connection closed", metadata: ["reason": "\(reason)"])
    switch connection.established?.peer {
    case .client: requests.closeSession(connection)
    case .member:
      guard let peer = links.peer(of: connection) else { return }
      logger.info("link down", metadata: ["node": "\(links.name(of: peer))", "reason": "\(reason)"])
      noteIfOutdated(peer, connection)
      links.remove(peer)
      if !phase.isStopping { driver.input(.linkDown(peer)) }
    case nil: handshakeFailed(connection, reason: reason)
    }
    if let dialed = connection.dialedAddress, !phase.isStopping { driver.input(.dialFailed(dialed, isRefused: false)) }
  }

  func closeSilentConnections() {
    let now = NIODeadline.now()
    if now - lastLinkCheck > .milliseconds(200) {
      lastLinkCheck = now
      links.closeSilent(at: now)
    }
    guard now - lastSweep > .seconds(1) else { return }
    lastSweep = now
    access.reviewConnections()
    reviewPeers(at: now)
    sessions.dropSilent(at: now)
    sessions.dropSlowAccounts()
  }
}

extension Frame {
  /// Whether a peer tells of lost entries, lost disks or expelled nodes. The replica gets no such frame.
  fileprivate var isEvidence: Bool {
    switch type {
    case PartedPeers.frameType, KnownIncidents.frameType, AccessControl.expelledFrameType, LostDisks.frameType: true
    default: false
    }
  }

  fileprivate func decodePeerMessage() throws(CodecError) -> PeerMessage {
    try body.withUnsafeReadableBytes { raw -> Result<PeerMessage, CodecError> in
      do throws(CodecError) {
        return .success(try PeerMessage(frameType: type, body: raw))
      } catch {
        return .failure(error)
      }
    }.get()
  }
}

/// Dials and accepts connections, and makes links of those between nodes.
extension NodeServer {
  private static let dialMilliseconds: Int64 = 2_000

  /// Tries an address once. A name is looked up each time, and its addresses take turns.
  package func dial(_ text: String) {
    guard !phase.isStopping else { return }
    guard let target = Address(text) else {
      logger.error("'\(text)' is not an address of the form host:port")
      return
    }
    HostLookup.places(of: target, on: loop).whenComplete { [self] result in
      guard !phase.isStopping else { return }
      switch result {
      case .success(let places): dial(places, as: text)
      case .failure(let error):
        dials.warn("cannot look up a peer", "\(error)", about: text)
        driver.input(.dialFailed(text, isRefused: false))
      }
    }
  }

  private func dial(_ places: [SocketAddress], as text: String) {
    let own = configuration.key.publicKey
    let chosen = dials.next(of: places.compactMap(\.address), called: text, own: own, isLinked: links.isLinked)
    guard let chosen, let place = places.first(where: { $0.address == chosen }) else {
      return driver.input(.dialFailed(text, isRefused: false))
    }
    logger.debug("dialling", metadata: ["address": "\(text)", "at": "\(chosen)"])
    let here = NIOLoopBound(self, eventLoop: loop)
    let usesTLS = configuration.isSecure || place.ip?.isLoopback != true && !dials.takePlain(text)
    Sockets.dial(place, group: group, timeoutMilliseconds: Self.dialMilliseconds) { channel in
      let node = here.value
      let connection = Connection(dialedAddress: text, owner: node) { connection in
        Handshake.member(
          clusterID: node.cluster, boot: node.boot, listenAddress: node.addresses.advertised(over: connection),
          nonce: Hello.newNonce(), signatures: node.configuration.key,
          admits: { !here.value.links.isCut(from: $0) })
      }
      connection.isOneOfSeveral = places.count > 1
      node.add(connection, to: channel, mayUseTLS: usesTLS)
    }.whenFailure { [self] error in
      logger.debug(
        "cannot reach a peer",
        metadata: ["address": "\(text)", "at": "\(chosen)", "error": "\(Sockets.reason(error))"])
      driver.input(.dialFailed(text, isRefused: Sockets.isRefusal(error)))
    }
  }

  func accept(_ channel: any Channel) {
    guard !phase.isStopping, connections.makeRoom(members: replica.viewValue.members.count) else {
      channel.close(promise: nil)
      return
    }
    let here = NIOLoopBound(self, eventLoop: loop)
    let connection = Connection(dialedAddress: nil, owner: self) { [self] connection in
      let gate = connection.authenticator
      var handshake = Handshake.responder(
        clusterID: cluster, boot: boot, listenAddress: addresses.advertised(over: connection),
        welcome: Welcome(nodeName: name, origin: replica.member, stamp: replica.clockStamp),
        nonce: Hello.newNonce(),
        signatures: configuration.key, admits: { _ in true }, admission: { here.value.refusal(of: $0, gate?.principal) }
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
    case .member(let key, let boot, _) where isOutdated(key, boot: boot): PeerLinks.outdatedRefusal
    case .member(let key, let boot, _):
      phase.outage.map { Refusal(.notReady, $0.text) } ?? links.refusal(of: key, boot: boot)
    }
  }

  /// A peer's version shows only on a link, and an earlier version prints only the refusal of a handshake. So the peer
  /// learns the reason when it dials again. It usually ends the link itself, at the first view that it cannot read.
  func noteIfOutdated(_ peer: PeerIndex, _ link: Connection) {
    guard let rules = replica.rules(of: peer), rules < replica.viewValue.rules else { return }
    links.noteOutdated(link)
    dials.warn(
      "a peer is refused", "its program is too old for this cluster; upgrade it", about: link.remote?.host ?? "")
  }

  private func isOutdated(_ key: PublicKey, boot: UInt64) -> Bool {
    links.isOutdated(key, boot: boot) && replica.viewValue.rules > .first
  }

  func addLink(_ connection: Connection, to key: PublicKey, boot: UInt64) {
    if links.isCut(from: key) { return connection.abort(reason: PeerLinks.cutReason) }
    if let outage = phase.outage { return connection.abort(reason: outage.text) }
    if isOutdated(key, boot: boot) { return connection.abort(reason: "its program is too old") }
    if connection.dialedAddress != nil { dials.meet(key, at: connection.remote) }
    switch links.add(connection, to: key, boot: boot) {
    case .refused(let reason): connection.close(reason: reason)
    case .added(let peer, let replaced):
      replaced?.close(reason: "replaced by another connection")
      if replaced != nil { driver.input(.linkDown(peer)) }
      linkUp(connection, peer, key)
    }
  }

  private func linkUp(_ link: Connection, _ peer: PeerIndex, _ key: PublicKey) {
    let ends = addresses.ends(of: link)
    dials.meet(key, at: Address(ends.there))
    if let dialed = link.dialedAddress { dials.succeeded(dialed) }
    keys.offer(over: link, to: key)
    driver.input(.linkUp(peer, key: key, address: link.dialedAddress ?? "", ends))
    logger.info("link up", metadata: ["node": "\(links.name(of: peer))", "from": "\(link.remoteAddress)"])
    // Peers would have to wait until this node dials them, and two such nodes would never meet.
    if addresses.advertised(over: link) == nil {
      let advice = "it listens on \(listening); use --listen 0.0.0.0:PORT"
      dials.warn("peers cannot dial this node", advice, about: "this node")
    }
    if extents.isParted(link) { extents.send(to: peer) }
    access.sendExpelled(over: link)
    link.flush()
    access.endTransitionIfDone()
  }

  func handshakeFailed(_ connection: Connection, reason: String) {
    access.countFailure(of: connection)
    renewInvitation(after: connection)
    if let refusal = connection.refusal, !phase.isStopping {
      lostDisks.noteIfReplaced(refusal)
      stopIfShutOut(by: refusal, wasDialled: connection.dialedAddress != nil)
    }
    guard let dialed = connection.dialedAddress else { return }
    if connection.tlsError == .notSpoken, !configuration.isSecure {
      dials.tryPlain(dialed)
    } else if connection.refusal?.code == .yourself {
      // All nodes may be given the same list of peers, which then includes each of them.
      dials.meet(configuration.key.publicKey, at: connection.remote)
    } else if !access.isRenewingInvitation || connection.refusal.map(Denial.isCuredByInvitation) != true {
      dials.warn("no handshake", reason, about: dialed)
    }
  }

  /// Stops this node if all peers refuse it for good: another process has its key, or it has no right to join.
  private func stopIfShutOut(by refusal: Refusal, wasDialled: Bool) {
    if configuration.clusterSecret != nil, Denial.isCuredByInvitation(refusal) { return }
    // A refused member keeps trying, because the peer may not have heard of it yet.
    let isUninvited = refusal.code == .notAMember && wasDialled && health.isNew && replica.member == nil
    let isExpelled = refusal == Denial.expelled.refusal && wasDialled
    let lacksSecure = refusal == Denial.plainNode.refusal && !configuration.isSecure
    guard refusal.code == .duplicate || isUninvited || isExpelled || lacksSecure else { return }
    // An open joiner stops at once: members of earlier versions cannot tell that it is open, and would send it the log.
    guard links.noteRefusal() || lacksSecure && isUninvited, !replica.isOnlyMember else { return }
    life.stopForGood("no peer admits this node: \(refusal.text)")
  }
}

extension Principal {
  /// The account whose share of the connections a client uses; nil for an admin.
  fileprivate func holder(naming account: AccountID) -> AccountID? {
    if case .account(let key) = self, !key.scopes.isSuperset(of: .admin) { return key.account }
    return self == .anonymous ? account : nil
  }
}
