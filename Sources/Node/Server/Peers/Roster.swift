import Membership
import Replica
import RialtoClient

/// A marker that an origin's node has left permanently. The members then remove the origin, and no longer report it as
/// missing.
///
/// The marker is encoded as a public key that nobody holds, and is stored and replicated in the list of expelled keys.
/// In a secure cluster, the node then needs an invitation to join again. The marker
/// does not ban it, because a node that joins again has a new origin.
enum Departure {
  private static let prefix = Array("rialto: this origin has left: ".utf8)

  static func mark(of origin: OriginIndex) -> PublicKey? {
    PublicKey(bytes: prefix + [UInt8(truncatingIfNeeded: origin.int >> 8), UInt8(truncatingIfNeeded: origin.int)])
  }

  static func origin(of mark: PublicKey) -> OriginIndex? {
    guard isMark(mark) else { return nil }
    return OriginIndex(UInt32(mark.bytes[prefix.count]) << 8 | UInt32(mark.bytes[prefix.count + 1]))
  }

  static func isMark(_ key: PublicKey) -> Bool { key.bytes.starts(with: prefix) }
}

/// The current, former and dropped members, derived from a view and the list of expelled keys.
struct Roster {
  typealias Node = (origin: OriginIndex, node: RegisteredOrigin)

  let view: ViewValue
  let expelled: [PublicKey]
  /// Lower origins are of the cluster from which this one was restored.
  var firstOrigin = OriginIndex(0)

  /// The members of the view that have neither left nor been expelled.
  var members: [Node] {
    view.members.compactMap { member in view.register[member.origin].map { (member.origin, $0) } }
      .filter { !expelled.contains($0.1.publicKey) && Departure.mark(of: $0.0).map(expelled.contains) != true }
  }

  /// The origins that have left, and the last ones of expelled nodes.
  var departed: [OriginIndex] { expelled.compactMap { Departure.origin(of: $0) ?? view.register.index(of: $0) } }

  /// The last origin of each node, oldest first.
  private var nodes: [Node] { view.register.newest.filter { $0 >= firstOrigin }.map { ($0, view.origins[$0.int]) } }

  /// One for each key that is neither a member nor expelled, oldest first.
  var formerMembers: [RegisteredOrigin] {
    let others = Set(members.map(\.node.publicKey) + expelled)
    return nodes.map(\.node).filter { !others.contains($0.publicKey) }
  }

  /// The last origin of each node that the view has removed, and that has neither left nor been expelled; newest first.
  ///
  /// A node that has joined under the name of an earlier one replaces it.
  var dropped: [Node] {
    let gone = Set(expelled)
    var names = Set<String>()
    return nodes.reversed().compactMap { origin, node in
      let isReplaced = names.contains(node.name)
      if node.origin.incarnation > 0 { names.insert(node.name) }
      guard !isReplaced, !view.contains(origin), !gone.contains(node.publicKey),
        Departure.mark(of: origin).map(gone.contains) == false
      else { return nil }
      return (origin, node)
    }
  }

  /// Whether a node has left or was replaced, as opposed to being a member or removed for its silence.
  /// - Parameter origin: the node's last one.
  func hasDeparted(_ origin: OriginIndex) -> Bool {
    if Departure.mark(of: origin).map(expelled.contains) == true { return true }
    return !view.contains(origin) && !dropped.contains { $0.origin == origin }
  }

  /// The mark by which the node with this key records its own departure.
  func departureMark(of key: PublicKey) -> PublicKey? { view.register.index(of: key).flatMap(Departure.mark(of:)) }

  /// The marks that record the departure of a node that is down.
  /// - Parameter connected: the keys of this node and of its linked peers.
  func departureMarks(named name: String, connected: [PublicKey]) throws(RequestRefusal) -> [PublicKey] {
    guard view.origins.contains(where: { $0.name == name }) else {
      throw RequestRefusal(.notFound, "no member ever had that name: see `rialto status --cluster`")
    }
    let named = members.filter { $0.node.name == name }
    guard !named.contains(where: { connected.contains($0.node.publicKey) }) else {
      throw RequestRefusal(.notReady, "it is a member and is running: give its own address and no name")
    }
    // A mark cannot be withdrawn. Without a majority it would take effect at some later time.
    guard named.isEmpty || isMajority(connected) else {
      throw RequestRefusal(.notReady, "it is a member, and only a majority can remove it: start the others first")
    }
    return (named + dropped.filter { $0.node.name == name }).compactMap { Departure.mark(of: $0.origin) }
  }

  func isMajority(_ keys: [PublicKey]) -> Bool {
    !keys.isEmpty && members.count { keys.contains($0.node.publicKey) } > view.members.count / 2
  }

  /// The keys of all nodes that were ever admitted under a name, and of connected invitees with their tickets. A former
  /// member may also be named by its id.
  /// - Parameter links: the key and principal of each linked peer.
  func keysToExpel(
    named name: String, own: PublicKey, links: [(key: PublicKey?, principal: Principal?)]
  ) throws(RequestRefusal) -> [PublicKey] {
    let named = view.origins.dropFirst(firstOrigin.int).filter { $0.name == name }
    var keys = (named + formerMembers.filter { $0.shortID == name }).map(\.publicKey)
    for case .invitee(let node, let grant)? in links.map(\.principal) where grant.name == name {
      keys += [node, grant.ticket]
    }
    guard !keys.isEmpty else {
      throw RequestRefusal(
        .notFound, "no member, former member or connected invitee has that name: see `rialto status --cluster`")
    }
    guard !keys.contains(own) else {
      throw RequestRefusal(.malformed, "a node cannot expel itself: ask another one, or use `rialto leave`")
    }
    guard isMajority((links.compactMap(\.key) + [own]).filter { !keys.contains($0) }) else {
      throw RequestRefusal(
        .notReady, "the other connected members would have no majority and would stop: add or start one first")
    }
    return keys
  }
}

extension Replica {
  var isOnlyMember: Bool { member != nil && viewValue.members.count == 1 }
}

extension RegisteredOrigin {
  var shortID: String { origin.node.hash.prefix(12) }
}
