import Gossip
import Membership
import NIOCore
import Replica
import RialtoClient
import Runtime
import Transport

/// The links to other nodes, at most one per node, and the network partitions that were injected as faults.
///
/// A link's `tag` is the boot number of the process at its other end.
final class PeerLinks: NodePart {
  /// A process counts as running if it was heard this recently.
  static let twinMilliseconds: Int64 = 600
  static let cutReason = "cut by an injected fault"
  /// With this code, the peer logs the text, and exits with it if it is new to the cluster.
  static let outdatedRefusal = Refusal(
    .notAMember,
    "this cluster runs version \(NodeConfiguration.version) or later, and the program of this node is too old for it: "
      + "upgrade this node, and start it again on the same directory")
  /// A node that every peer refuses keeps trying for this long.
  private static let refusedMillisecondsMax: Int64 = 3_000
  /// A process that seems too old is refused for this long, and then looked at again.
  private static let outdatedSeconds: Int64 = 15

  private static let kindNames = PeerMessage.Kind.allCases.map(\.name)

  enum Admission {
    case added(PeerIndex, replacing: Connection?)
    case refused(reason: String)
  }

  let driver: ReplicaDriver
  private let outbox: Outbox
  /// By peer index.
  private var links: [Connection?] = []
  /// By `PeerMessage.Kind`.
  private var sent = PeerMessage.Kind.allCases.map { _ in (frames: UInt64(0), bytes: UInt64(0)) }
  private var refusedSince: NIODeadline?
  /// Looked up only.
  private var cuts: [NodeID: CutLink.Direction] = [:]
  private var cutSince = NIODeadline.now()
  /// The boot number of each peer whose program cannot follow the cluster's rules. Looked up only.
  private var outdated: [PublicKey: (boot: UInt64, until: NIODeadline)] = [:]
  private var timeout = LinkTimeout()
  private let logsGossip: Bool

  init(_ driver: ReplicaDriver, _ outbox: Outbox) {
    (self.driver, self.outbox) = (driver, outbox)
    logsGossip = driver.configuration.logger.logLevel <= .debug
  }

  subscript(peer: PeerIndex) -> Connection? { peer.int < links.count ? links[peer.int] : nil }

  var all: [(peer: PeerIndex, link: Connection)] {
    links.enumerated().compactMap { index, link in link.map { (PeerIndex(UInt32(index)), $0) } }
  }

  /// Nil if the connection is not a link, or no longer one.
  func peer(of connection: Connection) -> PeerIndex? {
    links.firstIndex { $0 === connection }.map { PeerIndex(UInt32($0)) }
  }

  func isLinked(to key: PublicKey) -> Bool { links.contains { $0?.established?.publicKey == key } }

  func name(of peer: PeerIndex) -> String {
    replica.origin(of: peer).flatMap { replica.registered($0)?.name } ?? "a node that follows"
  }

  /// Where a member can be dialled. The address book keeps a machine's former addresses too, so a link knows better.
  func address(of origin: OriginIndex, onSameHost isSameHost: Bool = true) -> String? {
    let key = replica.registered(origin)?.publicKey
    for case let link? in links {
      guard case .member(let linked, _, let advertised)? = link.established?.peer, linked == key else { continue }
      if !advertised.isEmpty, !link.isOnSameHost, HostReach(address: advertised) == .network { return advertised }
    }
    return replica.address(of: origin, onSameHost: isSameHost)
  }

  /// The keys of this node and of its linked peers.
  var connectedKeys: [PublicKey] {
    all.compactMap { $0.link.established?.publicKey } + [configuration.key.publicKey]
  }

  /// The other members that may answer a query.
  var reachablePeers: [PeerQueries.Peer] {
    replica.viewValue.members.map(\.origin).filter { $0 != replica.member }.compactMap { origin in
      guard let node = replica.registered(origin), !isCut(from: node.publicKey),
        replica.viewValue.isWriter(origin) || isLinked(to: node.publicKey),
        let address = self.address(of: origin).flatMap({ Address($0) })
      else { return nil }
      return (node.name, address, node.publicKey)
    }
  }

  func send(_ message: PeerMessage, over link: Connection) {
    outbox.add(peer: link)
    let bytes = link.write { $0.writeFrame(type: message.frameType) { message.writeBody(to: &$0) } }
    let kind = message.kind.rawValue
    sent[kind].frames += 1
    sent[kind].bytes += UInt64(bytes)
  }

  /// Logs a gossip message that was sent to a peer, or received from it.
  func log(_ message: PeerMessage, _ peer: PeerIndex, isSent: Bool) {
    guard logsGossip, let (level, text) = message.logRecord(replica.viewValue.register) else { return }
    logger.log(level: level, "gossip \(isSent ? "to" : "from") \(name(of: peer)): \(text)")
  }

  // MARK: Adding and removing

  /// Why a node is refused during its handshake; nil if it is not.
  func refusal(of key: PublicKey, boot: UInt64) -> Refusal? {
    if isCut(from: key) { return Refusal(.notReady, Self.cutReason) }
    return twin(of: key, boot: boot).map {
      Refusal(
        .duplicate,
        "another process with this node's key runs, connected from \($0.remoteAddress): stop one of the two, or give "
          + "this one a key of its own")
    }
  }

  func noteOutdated(_ link: Connection) {
    if outdated.count >= Limits.peerAddressesMax { outdated.removeAll() }
    if let key = link.established?.publicKey { outdated[key] = (link.tag, .now() + .seconds(Self.outdatedSeconds)) }
  }

  func isOutdated(_ key: PublicKey, boot: UInt64) -> Bool {
    outdated[key].map { $0.boot == boot && .now() < $0.until } ?? false
  }

  /// A live link to another process with the same key. The link of a killed process is closed, and that of a lost host
  /// is silent.
  private func twin(of key: PublicKey, boot: UInt64) -> Connection? {
    let now = NIODeadline.now()
    return links.lazy.compactMap { $0 }.first { link in
      guard link.established?.publicKey == key, link.tag != boot, link.isOpen else { return false }
      return now - link.lastRead < .milliseconds(Self.twinMilliseconds)
        || peer(of: link).map { driver.runtime.isHeardByOthers($0, inLast: UInt64(Self.twinMilliseconds) * 1_000) }
          == true
    }
  }

  /// Makes an established connection a link. The caller closes the one that is refused or replaced.
  func add(_ connection: Connection, to key: PublicKey, boot: UInt64) -> Admission {
    if let twin = twin(of: key, boot: boot) {
      return .refused(reason: "another process with the same key is connected from \(twin.remoteAddress)")
    }
    refusedSince = nil
    let known = links.firstIndex { $0?.established?.publicKey == key }
    if let known, let old = links[known] {
      let isReplaced = LinkRules.replaces(
        isDialledHere: connection.dialedAddress != nil, isLesser: configuration.key.publicKey.nodeID < key.nodeID,
        isSameProcess: old.tag == boot)
      guard isReplaced else { return .refused(reason: "a second connection to the same member") }
    }
    let index = known ?? links.firstIndex { $0 == nil } ?? links.count
    if index == links.count { links.append(nil) }
    connection.tag = boot
    return .added(PeerIndex(UInt32(index)), replacing: exchange(&links[index], with: connection))
  }

  func remove(_ peer: PeerIndex) { links[peer.int] = nil }

  /// - Returns: the links, for the caller to close.
  func removeAll() -> [Connection] { exchange(&links, with: []).compactMap(\.self) }

  /// Records that a peer has refused this node for a lasting reason.
  /// - Returns: whether the node has no link, and has been refused for too long.
  func noteRefusal() -> Bool {
    let now = NIODeadline.now()
    let since = refusedSince ?? now
    refusedSince = since
    return links.allSatisfy { $0 == nil } && now - since >= .milliseconds(Self.refusedMillisecondsMax)
  }

  /// Aborts half-open links, which show by their silence.
  func closeSilent(at now: NIODeadline) {
    let limit = timeout.check(nowMicroseconds: now.uptimeNanoseconds / 1_000)
    for case (let index, let link?) in links.enumerated() {
      // A link that is cut one way is still read, but its frames are discarded.
      let heard = isCut(from: link.established?.publicKey) ? min(link.lastRead, cutSince) : link.lastRead
      guard now - heard > .microseconds(Int64(limit)) else { continue }
      if driver.runtime.isHeardByOthers(PeerIndex(UInt32(index)), inLast: limit) { continue }
      link.abort(reason: "nothing heard for \(limit / 1_000) ms")
    }
  }

  // MARK: Injected cuts

  /// Replaces all cuts.
  func cut(_ list: [CutLink]) {
    cuts = Dictionary(list.map { ($0.node, $0.direction) }) { first, _ in first }
    cutSince = .now()
    for case let link? in links where link.established?.publicKey.flatMap({ cuts[$0.nodeID] }) == .both {
      link.abort(reason: Self.cutReason)
    }
  }

  var hasCuts: Bool { !cuts.isEmpty }

  func isCut(from key: @autoclosure () -> PublicKey?) -> Bool {
    guard !cuts.isEmpty, let key = key() else { return false }
    return cuts[key.nodeID] != nil
  }

  /// The names of the nodes that are cut off, in the order of the view.
  func cutNames(in view: ViewValue) -> [String] {
    var seen = Set<String>()
    guard !cuts.isEmpty else { return [] }
    return view.origins.filter { cuts[$0.origin.node] != nil && seen.insert($0.name).inserted }.map(\.name)
  }
}

extension PeerLinks: StatusSource {
  func addStatus(to status: inout NodeStatus, _ context: StatusContext) {
    status.peers = peerStatuses(isOnSameHost: context.isOnSameHost)
    status.queues.peerBytes = status.peers.reduce(0) { $0 + $1.queuedBytes }
    status.cutFrom = cutNames(in: replica.viewValue)
    if context.replica.rules < configuration.rulesMax {
      status.upgradeAwaits = nodesToUpgrade(to: configuration.rulesMax)
    }
    addTraffic(to: &status.cluster)
  }

  func peerStatuses(isOnSameHost: Bool) -> [PeerStatus] {
    let me = replica.member
    let linked = all.map {
      (peer: $0.peer, origin: replica.origin(of: $0.peer), bytes: $0.link.queuedBytes)
    }
    return replica.viewValue.members.map(\.origin).filter { $0 != me }.map { origin in
      let link = linked.first { $0.origin == origin }
      var peer = PeerStatus(
        origin: origin.value, name: replica.registered(origin)?.name ?? "",
        address: address(of: origin, onSameHost: isOnSameHost) ?? "",
        connected: link != nil, queuedBytes: UInt64(link?.bytes ?? 0))
      peer.publicKey = replica.registered(origin)?.publicKey.description
      if let link { peer.gossips = replica.gossip.gossips(with: link.peer) }
      return peer
    }
  }

  /// The members that are away, and the linked nodes that have an older program.
  private func nodesToUpgrade(to rules: Rules) -> [String] {
    let linked = all.compactMap { replica.origin(of: $0.peer) }
    let away = replica.viewValue.members.map(\.origin).filter { $0 != replica.member && !linked.contains($0) }
    let older = all.map(\.peer).filter { replica.rules(of: $0) ?? .minimum < rules }.map { peer in
      guard replica.origin(of: peer) == nil, let link = self[peer] else { return name(of: peer) }
      return "\(name(of: peer)) from \(link.remote?.host ?? "an unknown host")"
    }
    return Set(replica.names(of: away) + older).sorted()
  }

  private func addTraffic(to cluster: inout NodeStatus.Cluster) {
    let byName = Dictionary(uniqueKeysWithValues: zip(Self.kindNames, sent))
    (cluster.framesByKind, cluster.bytesByKind) = (byName.mapValues { $0.frames }, byName.mapValues { $0.bytes })
    cluster.messagesSent = sent.reduce(0) { $0 + $1.frames }
    cluster.bytesSent = sent.reduce(0) { $0 + $1.bytes }
  }
}
