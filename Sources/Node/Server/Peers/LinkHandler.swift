import Gossip
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import Transport
import Wire

/// Turns connections between nodes into peer links, and dispatches each frame to the replica or to the component that
/// handles it.
final class LinkHandler: NodePart {
  let driver: ReplicaDriver
  private let addresses: NodeAddresses
  private let links: PeerLinks
  private let dials: DialHistory
  private let access: AccessControl
  private let payouts: PayoutLock
  private let lostDisks: LostDisks
  private let extents: ExtentExchange
  private let members: MemberChanges
  private let keys: KeySharing
  private let health: HealthMonitor
  private let joiners: JoinerCheck
  private let rotation: SecretRotation

  init(
    _ driver: ReplicaDriver, _ addresses: NodeAddresses, _ links: PeerLinks, _ dials: DialHistory,
    _ access: AccessControl, _ payouts: PayoutLock, _ lostDisks: LostDisks, _ extents: ExtentExchange,
    _ members: MemberChanges, _ keys: KeySharing, _ health: HealthMonitor, _ joiners: JoinerCheck,
    _ rotation: SecretRotation
  ) {
    (self.driver, self.addresses, self.links, self.dials, self.access) = (driver, addresses, links, dials, access)
    (self.payouts, self.lostDisks, self.extents, self.members, self.keys) = (payouts, lostDisks, extents, members, keys)
    (self.health, self.joiners, self.rotation) = (health, joiners, rotation)
  }

  /// Why a node is refused during its handshake; nil if it is not.
  func refusal(of key: PublicKey, boot: UInt64) -> Refusal? {
    if links.isOutdated(key, boot: boot) { return PeerLinks.outdatedRefusal }
    if let refusal = lostDisks.secondCluster.refusal { return Refusal(.notReady, refusal.text) }
    if let refusal = joiners.refusal(ofBoot: boot) { return refusal }
    return phase.outage.map { Refusal(.notReady, $0.text) } ?? links.refusal(of: key, boot: boot)
  }

  func add(_ connection: Connection, to key: PublicKey, boot: UInt64) {
    if links.isCut(from: key) { return connection.abort(reason: PeerLinks.cutReason) }
    if let text = phase.outage?.text ?? lostDisks.secondCluster.refusal?.text { return connection.abort(reason: text) }
    if links.isOutdated(key, boot: boot) { return connection.abort(reason: "its program is too old") }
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
    health.noteLink(to: key)
    if !access.policy.knows(key, replica.viewValue) { members.rememberAddresses() }
    keys.offer(over: link, to: key)
    driver.input(.linkUp(peer, key: key, address: link.dialedAddress ?? "", ends))
    logger.info("link up", metadata: ["node": "\(links.name(of: peer))", "from": "\(link.remoteAddress)"])
    // Peers would have to wait until this node dials them, and two such nodes would never meet.
    if addresses.advertised(over: link) == nil {
      let advice = "it listens on \(addresses.listening); use --listen 0.0.0.0:PORT"
      dials.warn("peers cannot dial this node", advice, about: "this node")
    }
    if extents.isParted(link) { extents.send(to: peer) }
    access.sendExpelled(over: link)
    link.flush()
    access.endTransitionIfDone()
  }

  /// A peer's version shows only on a link, and a node prints only the refusal of a handshake. So the peer learns the
  /// reason when it dials again.
  private func noteIfOutdated(_ peer: PeerIndex, _ link: Connection) {
    guard replica.isOutdated(peer) else { return }
    links.noteOutdated(link)
    dials.warn(
      "a peer is refused", "its version is too old for this cluster; upgrade it", about: link.remote?.host ?? "")
  }

  func closed(_ connection: Connection, _ peer: PeerIndex, reason: String) {
    logger.info("link down", metadata: ["node": "\(links.name(of: peer))", "reason": "\(reason)"])
    noteIfOutdated(peer, connection)
    links.remove(peer)
    if !phase.isStopping { driver.input(.linkDown(peer)) }
  }

  // MARK: Frames

  func receive(_ frame: Frame, over link: Connection) {
    if KeyFrames.contain(frame) { return keys.receive(frame, from: link) }
    guard let peer = links.peer(of: link), !links.isCut(from: link.established?.publicKey), !extents.isParted(link)
    else { return }
    do throws(CodecError) {
      switch frame.type {
      case PartedPeers.frameType: try extents.receive(frame, from: peer, over: link)
      case KnownIncidents.frameType: try payouts.receiveIncident(frame, from: peer)
      case AccessControl.expelledFrameType:
        let keys = try access.credibleKeys(in: frame, from: link, replica.viewValue)
        members.receive(expelled: keys, from: link.established?.publicKey)
      case SecretRotation.frameType: try rotation.receive(frame, over: link)
      case LostDisks.frameType:
        if let key = link.established?.publicKey { try lostDisks.receive(frame.body, from: key) }
      default: receive(try frame.decodePeerMessage(), from: peer, over: link)
      }
    } catch {
      logger.warning("unreadable frame", metadata: ["node": "\(links.name(of: peer))", "error": "\(error)"])
      link.abort(reason: "unreadable frame: \(error)")
    }
  }

  private func receive(_ message: PeerMessage, from peer: PeerIndex, over link: Connection) {
    if case .view(let signed) = message, let principal = link.authenticator?.principal,
      let denial = access.policy.denial(of: signed, from: principal, replica.viewValue)
    {
      return access.deny(link, denial)
    }
    if case .view(let signed) = message, case .lease = signed.message, !joiners.admits(link) { return }
    links.log(message, peer, isSent: false)
    driver.input(.message(from: peer, message))
    guard case .version = message else { return }
    extents.send(to: peer)
    payouts.sendIncidents(to: peer)
    rotation.send(to: peer)
  }

  /// Called every second.
  func review(at now: NIODeadline) {
    members.replaceAbsentNamesake()
    members.rememberAddresses()
    extents.resend(at: now)
    payouts.tendIncidents()
    payouts.repeatIncidents()
    rotation.tend()
    lostDisks.watch(setBack: extents.setBack, at: now)
  }
}

extension Frame {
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
