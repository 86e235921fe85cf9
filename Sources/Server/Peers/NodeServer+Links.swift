import Gossip
import Logging
import NIOCore
import Primitives
import Replica
import Runtime
import Transport
import Wire

/// Connections to members: the handshake, one link a member, silence.
extension NodeServer: ConnectionOwner {
  func nonce() -> [UInt8] {
    var generator = SystemRandomNumberGenerator()
    return (0..<Hello.nonceByteCount).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
  }

  func accept(_ channel: any Channel) {
    guard !phase.isStopping, hasPlace() else {
      channel.close(promise: nil)
      return
    }
    let here = NIOLoopBound(self, eventLoop: loop)
    let connection = Connection(dialedAddress: nil, owner: self) { [self] connection in
      Handshake.responder(
        clusterID: cluster, boot: boot, listenAddress: told(over: connection),
        welcome: Welcome(nodeName: name, origin: replica.member, stamp: replica.clockStamp), nonce: nonce(),
        signatures: configuration.key, admits: { _ in true },
        admission: { hello in
          switch hello.sender {
          case .client: here.value.crowdRefusal()
          case .member(let key, let boot, _): here.value.refusal(ofKey: key, boot: boot)
          }
        })
    }
    add(connection, to: channel, mayUseTLS: true)
  }

  /// - Parameter mayUseTLS: one that was dialled does then; of one that was accepted, its first bytes decide.
  func add(_ connection: Connection, to channel: any Channel, mayUseTLS: Bool) {
    network.connections[ObjectIdentifier(connection)] = connection
    connection.gate = Authenticator(connection, at: self)
    connection.awaitsTLS = mayUseTLS
    do {
      if mayUseTLS {
        let tls = try connection.dialedAddress == nil ? TLSContext.listening() : TLSContext.dialling()
        try channel.pipeline.syncOperations.addHandler(TLSHandler(tls))
      }
      try channel.pipeline.syncOperations.addHandler(connection)
    } catch {
      logger.error("cannot take a connection", metadata: ["error": "\(error)"])
      network.connections[ObjectIdentifier(connection)] = nil
      channel.close(promise: nil)
    }
  }

  // MARK: ConnectionOwner

  public func connectionEstablished(_ connection: Connection, _ established: Handshake.Established) {
    switch established.peer {
    case .client(let account, let name): openSession(connection, account: account, name: name)
    case .member(let key, let boot, _):
      if cut(from: key) != nil {
        connection.abort(reason: Self.cutReason)
      } else if phase.isDiskFull {
        connection.abort(reason: silenceText)
      } else {
        linkEstablished(connection, to: key, boot: boot)
      }
    }
  }

  /// A link to another process of the same node, from which something came lately: who comes second is not let in.
  /// One that was killed is gone at once, and one whose host was lost is silent.
  private func twin(ofKey key: PublicKey, boot: UInt64) -> Connection? {
    let now = NIODeadline.now()
    return network.links.lazy.compactMap { $0 }.first { link in
      link.established?.publicKey == key && link.tag != boot && link.isOpen
        && now - link.lastRead < .milliseconds(Self.twinMilliseconds)
    }
  }

  private func refusal(ofKey key: PublicKey, boot: UInt64) -> Refusal? {
    if phase.isDiskFull { return Refusal(.notReady, silenceText) }
    if cut(from: key) != nil { return Refusal(.notReady, Self.cutReason) }
    return twin(ofKey: key, boot: boot).map {
      Refusal(
        .duplicate,
        "another process with this node's key runs, connected from \($0.remoteAddress): stop one of the two, or give "
          + "this one a key of its own")
    }
  }

  /// Ends this process if all nodes refuse it: another one has its key, or it has no right to come.
  /// - Parameter isFinal: ends it at once, even if other nodes admit it.
  private func noteRefusal(_ refusal: Refusal, isFinal: Bool) {
    let now = NIODeadline.now()
    let since = network.refusedSince ?? now
    network.refusedSince = since
    let isAlone = replica.member != nil && replica.status.members.count == 1
    let isShutOut =
      network.links.allSatisfy { $0 == nil } && now - since >= .milliseconds(Self.refusedPatienceMilliseconds)
    guard !isAlone, isShutOut || isFinal else { return }
    let reason = "no node lets this one in: \(refusal.text)"
    logger.critical("stopping: \(reason)")
    stopNow(reason)
  }

  private func linkEstablished(_ connection: Connection, to key: PublicKey, boot: UInt64) {
    if connection.dialedAddress != nil { network.dials.meet(key, at: connection.remote) }
    if let twin = twin(ofKey: key, boot: boot) {
      connection.close(reason: "another process with the same key is connected from \(twin.remoteAddress)")
      return
    }
    network.refusedSince = nil
    let known = network.links.firstIndex { $0?.established?.publicKey == key }
    if let place = known, let old = network.links[place] {
      let isReplaced = LinkRules.replaces(
        isDialledHere: connection.dialedAddress != nil, isLesser: configuration.key.publicKey.nodeID < key.nodeID,
        isSameProcess: old.tag == boot)
      guard isReplaced else {
        connection.close(reason: "a second connection to the same member")
        return
      }
      network.links[place] = nil
      old.close(reason: "replaced by another connection")
      input(.linkDown(PeerIndex(UInt32(place))))
    }
    let place = known ?? network.links.firstIndex { $0 == nil } ?? network.links.count
    if place == network.links.count { network.links.append(nil) }
    connection.tag = boot
    network.links[place] = connection
    let peer = PeerIndex(UInt32(place))
    let ends = ends(of: connection)
    network.dials.meet(key, at: Address(ends.there))
    if let dialed = connection.dialedAddress { network.dials.succeeded(dialed) }
    input(.linkUp(peer, key: key, address: connection.dialedAddress ?? "", ends))
    logger.info("link up", metadata: ["node": "\(name(of: peer))", "from": "\(connection.remoteAddress)"])
    warnIfHidden(from: connection)
    tellExpelled(to: connection)
    endTransitionIfDone()
  }

  /// The place of a connection among the links; nil if it is none, or not any more.
  private func peer(of connection: Connection) -> PeerIndex? {
    network.links.firstIndex { $0 === connection }.map { PeerIndex(UInt32($0)) }
  }

  func name(of peer: PeerIndex) -> String {
    replica.origin(of: peer).flatMap { replica.registered($0)?.name } ?? "a node that follows"
  }

  public func connection(_ connection: Connection, received frame: Frame) {
    guard !phase.isStopping else { return }
    switch connection.established?.peer {
    case .client: receiveRequest(frame, on: connection)
    case .member:
      guard let peer = peer(of: connection), cut(from: connection.established?.publicKey) == nil else { return }
      do throws(CodecError) {
        if frame.type == Self.expelledFrameType { return try receiveExpelled(frame, from: connection) }
        let message = try frame.decodePeerMessage()
        if case .view(let signed) = message, let principal = connection.authenticator?.principal,
          let denial = trust.policy.denial(of: signed, from: principal, replica.viewValue)
        {
          return deny(connection, denial)
        }
        input(.message(from: peer, message))
      } catch {
        logger.warning("unreadable frame", metadata: ["node": "\(name(of: peer))", "error": "\(error)"])
        connection.abort(reason: "unreadable frame: \(error)")
      }
    case nil: break
    }
  }

  public func connectionReadComplete(_ connection: Connection) {}

  public func connection(_ connection: Connection, isWritable: Bool) {
    switch connection.established?.peer {
    case .member:
      if let peer = peer(of: connection) { input(.linkWritable(peer, isWritable)) }
    case .client:
      if let session = clients.sessions[SessionID(connection.tag)], !isWritable { dropIfSlow(session) }
    case nil: break
    }
  }

  public func connection(_ connection: Connection, failed error: FrameError) {
    if let session = clients.sessions[SessionID(connection.tag)], session.connection === connection {
      session.drop("protocol error: \(error)")
    } else {
      connection.abort(reason: "protocol error: \(error)")
    }
  }

  public func connectionClosed(_ connection: Connection, reason: String) {
    network.connections[ObjectIdentifier(connection)] = nil
    logger.debug("connection closed", metadata: ["reason": "\(reason)"])
    switch connection.established?.peer {
    case .client: closeSession(connection)
    case .member:
      guard let peer = peer(of: connection) else { return }
      logger.info("link down", metadata: ["node": "\(name(of: peer))", "reason": "\(reason)"])
      network.links[peer.int] = nil
      if !phase.isStopping { input(.linkDown(peer)) }
    case nil:
      let refusal = connection.refusal
      countFailure(of: connection)
      // A member that is not let in waits until the others have heard of it.
      let isUninvited =
        refusal?.code == .notAMember && connection.dialedAddress != nil && watch.isNew && replica.member == nil
      let isExpelled = refusal == Denial.expelled.refusal && connection.dialedAddress != nil
      let lacksSecure = refusal == Denial.plainNode.refusal && !configuration.isSecure
      if let refusal, refusal.code == .duplicate || isUninvited || isExpelled || lacksSecure, !phase.isStopping {
        // Members of earlier versions cannot tell that this node is open, and would give it the log.
        noteRefusal(refusal, isFinal: lacksSecure && isUninvited)
      }
      if let dialed = connection.dialedAddress {
        if connection.tlsError == .notSpoken, !configuration.isSecure {
          network.dials.tryPlain(dialed)
        } else if refusal?.code == .yourself {
          // Everybody may be given the same list of peers, with itself in it.
          network.dials.meet(configuration.key.publicKey, at: connection.remote)
        } else {
          complain("no handshake", reason, of: dialed)
        }
      }
    }
    if let dialed = connection.dialedAddress, !phase.isStopping { input(.dialFailed(dialed, isRefused: false)) }
  }

  /// Half-open connections show by their silence.
  func closeSilentConnections() {
    let now = NIODeadline.now()
    for link in network.links {
      guard let link else { continue }
      // What comes over a link that is cut one way is lost, though it is read.
      let heard = cut(from: link.established?.publicKey) == nil ? link.lastRead : min(link.lastRead, network.cutSince)
      guard now - heard > .microseconds(Int64(LinkRules.silenceMicroseconds)) else { continue }
      link.abort(reason: "nothing heard for \(LinkRules.silenceMicroseconds / 1_000) ms")
    }
    guard now - clients.lastSweep > .seconds(1) else { return }
    clients.lastSweep = now
    reviewConnections()
    for session in clients.sessions.values
    where now - session.connection.lastRead > .milliseconds(Self.clientSilenceMilliseconds) {
      session.drop("nothing heard for \(Self.clientSilenceMilliseconds / 1000) s; send pings when idle")
    }
  }
}

extension Frame {
  func decodePeerMessage() throws(CodecError) -> PeerMessage {
    try body.withUnsafeReadableBytes { raw -> Result<PeerMessage, CodecError> in
      do throws(CodecError) {
        return .success(try PeerMessage(frameType: type, body: raw))
      } catch {
        return .failure(error)
      }
    }.get()
  }
}
