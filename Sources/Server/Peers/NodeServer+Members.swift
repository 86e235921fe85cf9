import EventLog
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Transport
import Wire

/// Inviting nodes, and expelling them.
extension NodeServer {
  /// From member to member: `count · public key…` of all nodes that the sender knows to be expelled, and the marks of
  /// `Departure`. Without TLS only the marks count.
  static let expelledFrameType: UInt8 = 0x3f

  func answer(_ request: MemberRequest, _ number: UInt64, _ session: ClientSession) {
    do throws(RequestRefusal) {
      guard replica.member != nil else {
        throw RequestRefusal(.notReady, "this node is no member now: ask another one")
      }
      let answer: [UInt8]
      switch request {
      case .invite(let name, let milliseconds, let ticket): answer = try invite(name, milliseconds, ticket).bytes
      case .expel(let name):
        try expel(named: name)
        answer = []
      case .leave(let name):
        try recordDeparture(of: name)
        answer = []
      }
      session.say(.answer(request: number, .inspection(answer)))
    } catch {
      session.refuse(number, error.code, error.text)
    }
  }

  var members: [(index: OriginIndex, node: RegisteredOrigin)] {
    replica.viewValue.members.compactMap { member in replica.registered(member.origin).map { (member.origin, $0) } }
      .filter { !trust.policy.expelled.contains($0.1.publicKey) }
  }

  /// One for each key that may come back, oldest first.
  var formerMembers: [RegisteredOrigin] {
    var seen = Set(members.map(\.node.publicKey) + trust.policy.expelled)
    return replica.viewValue.origins.reversed().filter { seen.insert($0.publicKey).inserted }.reversed()
  }

  /// All that were ever admitted under a name, and guests that are connected under it, with their invitations' tickets.
  /// A former member may also be named by its id.
  private func keys(named name: String) -> [PublicKey] {
    let invitees = network.links.flatMap { link -> [PublicKey] in
      guard case .invitee(let node, let grant)? = link?.authenticator?.principal, grant.name == name else { return [] }
      return [node, grant.ticket]
    }
    let admitted = replica.viewValue.origins.filter { $0.name == name } + formerMembers.filter { $0.shortID == name }
    return admitted.map(\.publicKey) + invitees
  }

  private func invite(
    _ name: String, _ milliseconds: UInt64, _ ticket: PublicKey
  ) throws(RequestRefusal) -> Introduction {
    guard !members.contains(where: { $0.node.name == name }) else {
      throw RequestRefusal(.malformed, "a member has that name: choose another one")
    }
    endTransitionIfDone()
    // The new node would refuse the members that are still open.
    guard !trust.policy.isInTransition else {
      throw RequestRefusal(.notReady, "not all members are secure yet: restart the others with --secure first")
    }
    let own = configuration.told(network.listeners) ?? address
    let isLocal = HostReach(host: own.host) == .sameHost
    let grant = InvitationGrant(
      name: name, view: replica.viewValue.number, expiry: timeOfDay + milliseconds, ticket: ticket, cluster: cluster,
      by: configuration.key)
    logger.notice("a node is invited", metadata: ["name": "\(name.debugDescription)"])
    return Introduction(
      grant: grant, isSecure: configuration.isSecure, genesis: configuration.genesis,
      members: members.map { index, node in
        let address = index == replica.member ? own.description : replica.address(of: index, onSameHost: isLocal)
        return Introduction.Member(key: node.publicKey, address: address ?? "")
      })
  }

  /// Members stop talking to it. Then they go on without it, as without any member that has failed.
  private func expel(named name: String) throws(RequestRefusal) {
    guard configuration.isSecure else {
      throw RequestRefusal(.unsupported, "without --secure, anybody may come back under a new key")
    }
    let nodes = keys(named: name)
    guard !nodes.isEmpty else {
      throw RequestRefusal(
        .notFound, "no member, former member or connected guest has that name: see `rialto status --cluster`")
    }
    guard !nodes.contains(configuration.key.publicKey) else {
      throw RequestRefusal(.malformed, "that is the node that was asked: ask another one, or use `rialto leave`")
    }
    let linked = network.links.compactMap { $0?.established?.publicKey } + [configuration.key.publicKey]
    let rest = members.count { !nodes.contains($0.node.publicKey) && linked.contains($0.node.publicKey) }
    guard rest > replica.viewValue.members.count / 2 else {
      throw RequestRefusal(
        .notReady, "the other members that are connected are no majority, and would stop: add or start one first")
    }
    do { try expel(nodes) } catch { throw RequestRefusal(.storage, "\(error)") }
  }

  func expel(_ nodes: [PublicKey]) throws(StartError) {
    guard trust.policy.expel(nodes) else { return }
    logger.notice(
      "a node has left or is expelled", metadata: ["in_all": "\(trust.policy.expelled.count)"])
    reviewConnections()
    for link in network.links { if let link { tellExpelled(to: link) } }
    try ExpelledFile.save(trust.policy.expelled, in: configuration.dataDirectory)
  }

  /// On every new link, too: so a member that was down learns it.
  func tellExpelled(to link: Connection) {
    let keys = trust.policy.expelled.filter { link.isSecure || Departure.isMark($0) }
    guard !keys.isEmpty else { return }
    if !link.isSecure {
      // A node from before TLS ends the link at this frame. So each process is told once, not on every link.
      if trust.departuresTold.count >= Limits.peerAddressesMax { trust.departuresTold = [:] }
      guard trust.departuresTold.updateValue(keys.count, forKey: link.tag) != keys.count else { return }
    }
    var writer = ByteWriter()
    writer.writeList(keys) { $0.write($1.bytes) }
    link.write(ByteBuffer(bytes: [UInt8].frame(type: Self.expelledFrameType, body: writer.bytes)))
    link.flush()
  }

  func receiveExpelled(_ frame: Frame, from link: Connection) throws(CodecError) {
    let nodes = try [UInt8](frame.body.readableBytesView).decode { (reader) throws(CodecError) in
      try reader.readList("expelled nodes", max: Limits.originsMax) { (reader) throws(CodecError) in
        try reader.readPublicKey()
      }
    }
    let isKnown = link.established?.publicKey.map { trust.policy.knows($0, replica.viewValue) } ?? false
    // A joiner may not know the sender yet. Marks bar nobody, and without `--secure` anybody could join and send them.
    let believed = nodes.filter { link.isSecure && isKnown || !configuration.isSecure && Departure.isMark($0) }
    do { try expel(believed) } catch { logger.error("\(error)") }
  }
}

extension RegisteredOrigin {
  var shortID: String { origin.node.hash.prefix(12) }
}
