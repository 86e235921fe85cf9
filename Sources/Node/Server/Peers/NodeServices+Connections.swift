import Gossip
import Logging
import Membership
import NIOCore
import OrderBook
import Primitives
import Replica
import Transport
import Wire

/// Dials and accepts connections, and makes links of those between nodes.
extension NodeServices {
  private static let dialMilliseconds: Int64 = 2_000

  /// Tries an address once. A name is looked up each time, and its addresses take turns.
  func dial(_ text: String) {
    guard !server.phase.isStopping else { return }
    guard let target = Address(text) else {
      logger.error("'\(text)' is not an address of the form host:port")
      return
    }
    HostLookup.places(of: target, on: loop).whenComplete { [self] result in
      guard !server.phase.isStopping else { return }
      switch result {
      case .success(let places): dial(places, as: text)
      case .failure(let error):
        dials.warn("cannot look up a peer", "\(error)", about: text)
        server.input(.dialFailed(text, isRefused: false))
      }
    }
  }

  private func dial(_ places: [SocketAddress], as text: String) {
    let own = configuration.key.publicKey
    let chosen = dials.next(of: places.compactMap(\.address), called: text, own: own, isLinked: server.links.isLinked)
    guard let chosen, let place = places.first(where: { $0.address == chosen }) else {
      return server.input(.dialFailed(text, isRefused: false))
    }
    logger.debug("dialling", metadata: ["address": "\(text)", "at": "\(chosen)"])
    let here = NIOLoopBound(self, eventLoop: loop)
    let usesTLS = configuration.isSecure || place.ip?.isLoopback != true && !dials.takePlain(text)
    Sockets.dial(place, group: server.group, timeoutMilliseconds: Self.dialMilliseconds) { channel in
      let (services, server) = (here.value, here.value.server)
      let connection = Connection(dialedAddress: text, owner: server) { connection in
        Handshake.member(
          clusterID: server.cluster, boot: services.boot, listenAddress: server.addresses.advertised(over: connection),
          nonce: Hello.newNonce(), signatures: server.configuration.key,
          admits: { !here.value.server.links.isCut(from: $0) })
      }
      connection.isOneOfSeveral = places.count > 1
      services.add(connection, to: channel, mayUseTLS: usesTLS)
    }.whenFailure { [self] error in
      logger.debug(
        "cannot reach a peer",
        metadata: ["address": "\(text)", "at": "\(chosen)", "error": "\(Sockets.reason(error))"])
      server.input(.dialFailed(text, isRefused: Sockets.isRefusal(error)))
    }
  }

  func accept(_ channel: any Channel) {
    guard !server.phase.isStopping, server.connections.makeRoom(members: replica.viewValue.members.count) else {
      channel.close(promise: nil)
      return
    }
    let here = NIOLoopBound(self, eventLoop: loop)
    let connection = Connection(dialedAddress: nil, owner: server) { [self] connection in
      let gate = connection.authenticator
      var handshake = Handshake.responder(
        clusterID: server.cluster, boot: boot, listenAddress: server.addresses.advertised(over: connection),
        welcome: Welcome(nodeName: server.name, origin: replica.member, stamp: replica.clockStamp),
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
    if !server.phase.isStopping, server.connections.makeRoom(after: error) { return }
    logger.debug("cannot accept a connection", metadata: ["error": "\(Sockets.reason(error))"])
  }

  private func add(_ connection: Connection, to channel: any Channel, mayUseTLS: Bool) {
    connection.gate = Authenticator(connection, server.access) { [unowned server] in
      (server.replica.viewValue, server.timeOfDay)
    }
    server.connections.add(connection, to: channel, mayUseTLS: mayUseTLS)
  }

  private func refusal(of hello: Hello, _ principal: Principal?) -> Refusal? {
    switch hello.sender {
    case .client(let named, _):
      server.connections.clientRefusal(
        for: principal?.holder(naming: AccountID(named)), members: replica.viewValue.members.count)
    case .member(let key, let boot, _) where isOutdated(key, boot: boot): PeerLinks.outdatedRefusal
    case .member(let key, let boot, _):
      server.phase.outage.map { Refusal(.notReady, $0.text) } ?? server.links.refusal(of: key, boot: boot)
    }
  }

  /// A peer's version shows only on a link, and an earlier version prints only the refusal of a handshake. So the peer
  /// learns the reason when it dials again. It usually ends the link itself, at the first view that it cannot read.
  func noteIfOutdated(_ peer: PeerIndex, _ link: Connection) {
    guard let rules = replica.rules(of: peer), rules < replica.viewValue.rules else { return }
    server.links.noteOutdated(link)
    dials.warn(
      "a peer is refused", "its program is too old for this cluster; upgrade it", about: link.remote?.host ?? "")
  }

  private func isOutdated(_ key: PublicKey, boot: UInt64) -> Bool {
    server.links.isOutdated(key, boot: boot) && replica.viewValue.rules > .first
  }

  func addLink(_ connection: Connection, to key: PublicKey, boot: UInt64) {
    if server.links.isCut(from: key) { return connection.abort(reason: PeerLinks.cutReason) }
    if let outage = server.phase.outage { return connection.abort(reason: outage.text) }
    if isOutdated(key, boot: boot) { return connection.abort(reason: "its program is too old") }
    if connection.dialedAddress != nil { dials.meet(key, at: connection.remote) }
    switch server.links.add(connection, to: key, boot: boot, own: configuration.key.publicKey) {
    case .refused(let reason): connection.close(reason: reason)
    case .added(let peer, let replaced):
      replaced?.close(reason: "replaced by another connection")
      if replaced != nil { server.input(.linkDown(peer)) }
      linkUp(connection, peer, key)
    }
  }

  private func linkUp(_ link: Connection, _ peer: PeerIndex, _ key: PublicKey) {
    let ends = server.addresses.ends(of: link)
    dials.meet(key, at: Address(ends.there))
    if let dialed = link.dialedAddress { dials.succeeded(dialed) }
    keyExchange?.offer(over: link, to: key)
    server.input(.linkUp(peer, key: key, address: link.dialedAddress ?? "", ends))
    logger.info("link up", metadata: ["node": "\(server.name(of: peer))", "from": "\(link.remoteAddress)"])
    // Peers would have to wait until this node dials them, and two such nodes would never meet.
    if server.addresses.advertised(over: link) == nil {
      let advice = "it listens on \(server.listening); use --listen 0.0.0.0:PORT"
      dials.warn("peers cannot dial this node", advice, about: "this node")
    }
    if server.parted.contains(link) { sendExtent(to: peer) }
    server.access.sendExpelled(over: link)
    link.flush()
    server.endTransitionIfDone()
  }

  func handshakeFailed(_ connection: Connection, reason: String) {
    server.access.countFailure(of: connection)
    renewInvitation(after: connection)
    if let refusal = connection.refusal, !server.phase.isStopping {
      noteIfReplaced(refusal)
      stopIfShutOut(by: refusal, wasDialled: connection.dialedAddress != nil)
    }
    guard let dialed = connection.dialedAddress else { return }
    if connection.tlsError == .notSpoken, !configuration.isSecure {
      dials.tryPlain(dialed)
    } else if connection.refusal?.code == .yourself {
      // All nodes may be given the same list of peers, which then includes each of them.
      dials.meet(configuration.key.publicKey, at: connection.remote)
    } else if !server.access.isRenewingInvitation || connection.refusal.map(Denial.isCuredByInvitation) != true {
      dials.warn("no handshake", reason, about: dialed)
    }
  }

  /// Stops this node if all peers refuse it for good: another process has its key, or it has no right to join.
  private func stopIfShutOut(by refusal: Refusal, wasDialled: Bool) {
    if configuration.clusterSecret != nil, Denial.isCuredByInvitation(refusal) { return }
    // A refused member keeps trying, because the peer may not have heard of it yet.
    let isUninvited = refusal.code == .notAMember && wasDialled && server.health.isNew && replica.member == nil
    let isExpelled = refusal == Denial.expelled.refusal && wasDialled
    let lacksSecure = refusal == Denial.plainNode.refusal && !configuration.isSecure
    guard refusal.code == .duplicate || isUninvited || isExpelled || lacksSecure else { return }
    // An open joiner stops at once: members of earlier versions cannot tell that it is open, and would send it the log.
    guard server.links.noteRefusal() || lacksSecure && isUninvited, !replica.isOnlyMember else { return }
    server.stopForGood("no peer admits this node: \(refusal.text)")
  }
}

extension Principal {
  /// The account whose share of the connections a client uses; nil for an admin.
  fileprivate func holder(naming account: AccountID) -> AccountID? {
    if case .account(let key) = self, !key.scopes.isSuperset(of: .admin) { return key.account }
    return self == .anonymous ? account : nil
  }
}
