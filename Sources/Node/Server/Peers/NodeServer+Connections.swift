import Gossip
import Logging
import NIOCore
import OrderBook
import Primitives
import Replica
import Transport
import Wire

/// Routes the events of connections to links and sessions.
extension NodeServer: ConnectionOwner {
  package func name(of peer: PeerIndex) -> String {
    replica.origin(of: peer).flatMap { replica.registered($0)?.name } ?? "a node that follows"
  }

  // MARK: Opening

  public func connectionEstablished(_ connection: Connection, _ established: Handshake.Established) {
    switch established.peer {
    case .client(let account, let name): sessions.open(connection, account: AccountID(account), name: name)
    case .member(let key, let boot, _): delegate?.addLink(connection, to: key, boot: boot)
    }
  }

  // MARK: Traffic

  public func connection(_ connection: Connection, received frame: Frame) {
    guard !phase.isStopping else { return }
    switch connection.established?.peer {
    case .client:
      meter.begin(.clients)
      receiveRequest(frame, on: connection)
    case .member:
      meter.begin(.peers)
      if KeyFrames.contain(frame) {
        delegate?.receiveKeys(frame, from: connection)
        return
      }
      guard let peer = links.peer(of: connection), !links.isCut(from: connection.established?.publicKey) else { return }
      guard !parted.contains(connection) else { return }
      do throws(CodecError) {
        if frame.isEvidence {
          try delegate?.receiveEvidence(frame, from: peer, over: connection)
          return
        }
        let message = try frame.decodePeerMessage()
        if case .view(let signed) = message, let principal = connection.authenticator?.principal,
          let denial = access.policy.denial(of: signed, from: principal, replica.viewValue)
        {
          return access.deny(connection, denial)
        }
        input(.message(from: peer, message))
        if case .version = message { delegate?.sendEvidence(to: peer) }
      } catch {
        logger.warning("unreadable frame", metadata: ["node": "\(name(of: peer))", "error": "\(error)"])
        connection.abort(reason: "unreadable frame: \(error)")
      }
    case nil: break
    }
  }

  public func connection(_ connection: Connection, isWritable: Bool) {
    switch connection.established?.peer {
    case .member:
      if let peer = links.peer(of: connection) { input(.linkWritable(peer, isWritable)) }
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
    case .client: closeSession(connection)
    case .member:
      guard let peer = links.peer(of: connection) else { return }
      logger.info("link down", metadata: ["node": "\(name(of: peer))", "reason": "\(reason)"])
      delegate?.noteIfOutdated(peer, connection)
      links.remove(peer)
      if !phase.isStopping { input(.linkDown(peer)) }
    case nil: delegate?.handshakeFailed(connection, reason: reason)
    }
    if let dialed = connection.dialedAddress, !phase.isStopping { input(.dialFailed(dialed, isRefused: false)) }
  }

  func closeSilentConnections() {
    let now = NIODeadline.now()
    if timer.takeLinkCheck(at: now) { links.closeSilent(at: now) }
    guard timer.takeSweep(at: now) else { return }
    reviewConnections()
    delegate?.reviewPeers(at: now)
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
