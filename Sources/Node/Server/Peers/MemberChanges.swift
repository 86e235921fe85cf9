import Logging
import NIOCore
import Replica
import RialtoClient

/// Handles membership requests: invites and expels nodes, and makes this node leave. It also maintains the file of the
/// members' addresses.
final class MemberChanges: NodePart {
  let driver: ReplicaDriver
  private let life: Lifecycle
  private let disk: NodeDisk
  private let addresses: NodeAddresses
  private let links: PeerLinks
  private let access: AccessControl
  /// The content of the node's `AddressFile`; nil if it keeps none.
  private var savedAddresses: AddressFile?

  init(
    _ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ addresses: NodeAddresses, _ links: PeerLinks,
    _ access: AccessControl
  ) {
    (self.driver, self.life, self.disk, self.addresses, self.links) = (driver, life, disk, addresses, links)
    self.access = access
    guard driver.configuration.remembersAddresses else { return }
    savedAddresses = AddressFile.load(from: driver.configuration.dataDirectory) ?? AddressFile(port: 0)
  }

  /// - Returns: the bytes of the answer.
  func perform(_ request: MemberRequest) throws(RequestRefusal) -> [UInt8] {
    guard replica.member != nil else {
      throw RequestRefusal(.notReady, "this node is not a member now: ask another one")
    }
    let keys: [PublicKey]
    switch request {
    case .invite(let name, let milliseconds, let ticket):
      guard try freeName(name) else { throw RequestRefusal(.malformed, "a member has that name: choose another one") }
      return try invite(name, until: driver.timeOfDay + milliseconds, ticket).bytes
    case .join(let name, let milliseconds, let ticket, let node):
      let isObserver = milliseconds == 0
      try makeRoom(for: node, named: name, isObserver: isObserver)
      return try invite(name, until: isObserver ? 0 : driver.timeOfDay + milliseconds, ticket).bytes
    case .leave(let name): keys = try access.roster.departureMarks(named: name, connected: links.connectedKeys)
    case .expel(let name):
      guard configuration.isSecure else {
        throw RequestRefusal(.unsupported, "in a cluster that is not secure, anybody may come back under a new key")
      }
      let peers = links.all.map { ($0.link.established?.publicKey, $0.link.authenticator?.principal) }
      keys = try access.roster.keysToExpel(named: name, own: configuration.key.publicKey, links: peers)
    }
    do { try expel(keys) } catch { throw RequestRefusal(.storage, "\(error)") }
    if case .expel = request, configuration.clusterSecret != nil { return [1] }
    return []
  }

  /// A new node replaces a member that is down.
  /// - Returns: false if a member has the name, and is running or cannot be removed now.
  private func freeName(_ name: String) throws(RequestRefusal) -> Bool {
    guard let namesake = access.roster.members.first(where: { $0.node.name == name }) else { return true }
    guard !replica.viewValue.isWriter(namesake.origin),
      let marks = try? access.roster.departureMarks(named: name, connected: links.connectedKeys)
    else { return false }
    do { try expel(marks) } catch { throw RequestRefusal(.storage, "\(error)") }
    return true
  }

  /// Without a majority the node is invited all the same: it waits as a joiner, and replaces its namesake later.
  private func makeRoom(for node: PublicKey, named name: String, isObserver: Bool) throws(RequestRefusal) {
    guard !access.policy.expelled.contains(node) else {
      throw RequestRefusal(.malformed, Denial.expelled.refusal.text)
    }
    let namesakes = access.roster.members.map(\.node).filter { $0.name == name }.map(\.publicKey)
    guard !namesakes.contains(node) else { return }
    guard !namesakes.contains(where: links.connectedKeys.contains) else {
      throw RequestRefusal(.malformed, "a running member has the name \(name); give this node another --name")
    }
    if !isObserver { _ = try freeName(name) }
  }

  private func invite(
    _ name: String, until expiry: UInt64, _ ticket: PublicKey
  ) throws(RequestRefusal) -> Introduction {
    let members = access.roster.members
    access.endTransitionIfDone()
    // The new node would refuse the members that are still open.
    guard !access.policy.isInTransition else {
      throw RequestRefusal(.notReady, "not all members are secure yet: restart the others with --secure first")
    }
    let own = addresses.initial ?? addresses.local
    let isLocal = HostReach(host: own.host) == .sameHost
    let grant = InvitationGrant(
      name: name, view: replica.viewValue.number, expiry: expiry, ticket: ticket,
      cluster: driver.cluster, by: configuration.key)
    logger.notice("node invited", metadata: ["name": "\(name.debugDescription)"])
    return Introduction(
      grant: grant, isSecure: configuration.isSecure, genesis: configuration.genesis,
      members: members.map { index, node in
        let address = index == replica.member ? own.description : links.address(of: index, onSameHost: isLocal)
        return Introduction.Member(key: node.publicKey, address: address ?? "")
      })
  }

  /// Members remove these nodes from the view, and stop talking to those that are named by their keys.
  private func expel(_ keys: [PublicKey]) throws(StartError) {
    guard access.expel(keys) else { return }
    access.reviewConnections()
    reportDepartures()
    for (_, link) in links.all { access.sendExpelled(over: link) }
    let (expelled, directory) = (access.policy.expelled, configuration.dataDirectory)
    try disk.writeSmallFile { () throws(StartError) in try ExpelledFile.save(expelled, in: directory) }
  }

  private func expelOrLog(_ keys: [PublicKey]) {
    do { try expel(keys) } catch { logger.error("\(error)") }
  }

  /// Tells the replica which members to remove. A new view may show further origins of an expelled key.
  func reportDepartures() {
    if !access.policy.expelled.isEmpty { driver.input(.departed(access.roster.departed)) }
  }

  /// A node that joins under the name of a member that is down takes its place.
  func replaceAbsentNamesake() {
    guard let mark = replica.absentNamesake(driver.now()).flatMap(Departure.mark),
      !access.policy.expelled.contains(mark)
    else { return }
    logger.warning("the member with this node's name is down; this node takes its place")
    expelOrLog([mark])
  }

  // MARK: Leaving

  /// Asks for a view without this node, and stops once it is decided. Without a majority the node stays.
  func leave(_ call: ClientCall) {
    if let reason = life.leaving.begin(call, replica, outage: phase.outage) {
      return call.refuse(.notReady, reason)
    }
    logger.notice("leaving")
    rememberAddresses()
    driver.input(.leave)
    if leavesWithoutVoting { left() } else { waitToLeave(as: replica.member) }
  }

  /// A ballot of this node would make all members wait for its slow disk. Its departure mark lets them decide alone.
  private var leavesWithoutVoting: Bool {
    disk.syncer.isSlow && replica.viewValue.rules >= .writers && replica.areOwnCommandsFinal
      && access.roster.isMajority(links.connectedKeys.filter { $0 != configuration.key.publicKey })
  }

  private func waitToLeave(as member: OriginIndex?) {
    driver.after(.milliseconds(PendingLeave.timeoutMilliseconds)) { [self] in
      guard life.leaving.isInFlight, life.leaving.mark == nil else { return }
      // The members had already removed this node. It rejoins, sends what they lack, and then leaves.
      if replica.member != member { return waitToLeave(as: replica.member) }
      if leavesWithoutVoting { return left() }
      let call = life.leaving.end()
      driver.input(.stay)
      driver.turn()
      if disk.syncer.isSlow {
        call?.refuse(
          .notReady,
          "this node's disk is too slow; stop it, then run `rialto leave \(configuration.name)` at another member")
        return logger.warning("the disk is too slow for this node to leave; it stays a member")
      }
      let missing = replica.awaitedNodes(driver.now()).map { ": it hears nothing from \($0)" } ?? ""
      call?.refuse(.notReady, "no majority lets this node go\(missing); it stays a member")
      logger.warning("no quorum has agreed to remove this node; it stays a member")
    }
  }

  /// The other members asked to leave at the same time, and were first. This node has the only copy of the book.
  private func stayAsOnlyMember() {
    driver.after(.milliseconds(0)) { [self] in
      guard !phase.isStopping, let call = life.leaving.end() else { return }
      driver.input(.stay)
      driver.turn()
      call.refuse(.notReady, PendingLeave.onlyMemberText)
    }
  }

  /// Stops the node once a member has its departure mark. Without the mark, the members would report the node as
  /// missing, and let it return without an invitation.
  func left() {
    guard life.leaving.mark == nil, !phase.isStopping else { return }
    guard !replica.isOnlyMember else { return stayAsOnlyMember() }
    logger.notice("this node has left the cluster")
    if let mark = access.roster.departureMark(of: configuration.key.publicKey), !access.policy.expelled.contains(mark) {
      life.leaving.mark = mark
      expelOrLog([mark])
    }
    let file = LeftFile(in: configuration.dataDirectory)
    do { try disk.writeSmallFile { () throws(StartError) in try file.create() } } catch {
      logger.error("\(error)")
    }
    guard life.leaving.mark != nil else { return life.stopAsLeft() }
    // A node that leaves without voting would propose its removal at the next tick.
    if replica.member != nil { driver.cancelTick() }
    driver.after(.milliseconds(PendingLeave.confirmationMilliseconds)) { [self] in life.stopNow(nil) }
  }

  /// Takes a peer's list of expelled nodes. A member passes on each new mark, also to the node that has sent it.
  func receive(expelled keys: [PublicKey], from sender: PublicKey?) {
    expelOrLog(keys)
    guard let mark = life.leaving.mark, keys.contains(mark) else { return }
    if access.roster.members.contains(where: { $0.node.publicKey == sender }) { life.stopAsLeft() }
  }

  // MARK: Addresses

  /// The nodes that need no invitation, and the observers and joiners that have shown one on a link.
  private var trustedKeys: [PublicKey] {
    let roster = access.roster
    let members = roster.members.map(\.node.publicKey).filter { access.policy.knows($0, roster.view) }
    return members + roster.dropped.prefix(Limits.membersMax).map(\.node.publicKey) + links.connectedKeys
  }

  /// Saves the members' addresses and the trusted keys, if they have changed.
  func rememberAddresses() {
    guard let old = savedAddresses else { return }
    var new = AddressFile(port: addresses.listeners.port)
    for (origin, node) in access.roster.members where node.publicKey != configuration.key.publicKey {
      let key = node.publicKey.description
      // Without a link, the address book may offer an address that the member has given up.
      let known = replica.member == nil || links.isLinked(to: node.publicKey) ? nil : old.members[key]
      new.members[key] = known ?? links.address(of: origin) ?? old.members[key]
    }
    if configuration.isSecure { new.trusted = Set(trustedKeys.map(\.description)).sorted() }
    guard new != old else { return }
    savedAddresses = new
    new.save(in: configuration.dataDirectory, logger: logger)
  }
}
