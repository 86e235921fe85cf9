import Membership
import RialtoClient

/// The identity under which a connection was admitted.
enum Principal: Hashable {
  /// Has shown no credential, at a node that requires none. May do everything.
  case anonymous
  /// A member, or a node that was removed for its silence and may join again. May do everything.
  case node(PublicKey)
  /// A client with the key of a member. May do everything.
  case memberKey(PublicKey)
  /// A node that a view has admitted and that is not secure yet. May stay until the transition ends.
  case openNode(PublicKey)
  /// A node that has not joined yet.
  case invitee(PublicKey, InvitationGrant)
  case account(AccountKey)
  /// A client that has proved this line of the cluster secret. May do everything.
  case clusterSecret([UInt8])
}

/// Decides who may connect, and who may stay connected. It has no clock and does no I/O.
struct AccessPolicy {
  /// The evidence of a node that is not secure. No `JoinProof` is this short.
  private static let openEvidence: [UInt8] = [0]

  private let cluster: Hash256
  /// The keys of lower origins are those of the cluster from which this one was restored.
  private let firstOrigin: OriginIndex
  private let own: Ed25519
  let isSecure: Bool
  /// The cluster is becoming secure node by node, so members that are not secure yet may connect.
  private(set) var isInTransition: Bool
  private var introduction: Introduction?
  /// Sent to peers: that this node is not secure, or else its join proof if it was invited.
  private(set) var evidence: [UInt8]
  /// By name; nil without a file of them.
  private(set) var keys: [String: AccountKey]?
  private(set) var accountsOfFile = KeyedAccounts()
  /// The keys of the cluster; empty unless `sharesKeys`.
  var shared = SharedKeys()
  var sharesKeys = false
  /// Since its start, this node has not learnt which shared keys were added or removed while it was down.
  var awaitsKeys = false
  /// The lines of this node's file that are valid, and those that the members have withdrawn or suspended.
  var clusterSecret: ClusterSecret?
  var withdrawnSecret: ClusterSecret?
  /// Nodes, tickets of invitations and marks of departures; in the order in which they became known here.
  private(set) var expelled: [PublicKey]

  init(_ configuration: NodeConfiguration, expelled: [PublicKey], isInTransition: Bool) {
    self.isInTransition = isInTransition
    (cluster, own, isSecure) = (configuration.genesis.clusterID, configuration.key, configuration.isSecure)
    firstOrigin = configuration.genesis.firstOrigin
    introduction = configuration.invitation?.introduction
    // An observer that now wants to be a member is refused, and so asks for another invitation.
    let isUseless = configuration.wantsMembership && introduction?.grant.isForObserver == true
    let proof = isUseless ? nil : configuration.invitation?.proof
    evidence = isSecure ? proof?.bytes ?? [] : Self.openEvidence
    self.expelled = expelled
    clusterSecret = configuration.clusterSecret
    if let keys = configuration.keys { setKeys(keys) }
  }

  /// Replaces this node's invitation, unless the new one is of an earlier view.
  mutating func accept(_ invitation: AcceptedInvitation) -> Bool {
    guard isSecure, invitation.introduction.grant.view >= introduction?.grant.view ?? 0 else { return false }
    (introduction, evidence) = (invitation.introduction, invitation.proof.bytes)
    return true
  }

  mutating func endTransition() { isInTransition = false }

  mutating func setKeys(_ keys: [AccountKey]) {
    self.keys = Dictionary(keys.map { ($0.key, $0) }) { first, _ in first }
    accountsOfFile = KeyedAccounts(keys)
  }

  func key(_ name: String) -> AccountKey? { shared.key(name, orOfFile: keys) }

  /// - Returns: whether one of them is new.
  mutating func expel(_ nodes: [PublicKey]) -> Bool {
    let count = expelled.count
    for node in nodes where node != own.publicKey && !expelled.contains(node) && expelled.count < Limits.originsMax {
      expelled.append(node)
    }
    return expelled.count > count
  }

  // MARK: Nodes

  /// What a node's key is to the cluster.
  private enum Standing: Equatable {
    case member
    /// The members have removed it for its silence. It may join again, but its key is no client's credential.
    case removed
    /// It has left or was replaced, and needs an invitation from this view or a later one.
    case departed(admittedIn: UInt64)
    /// It was never admitted, or was expelled.
    case stranger
  }

  private func standing(of node: PublicKey, _ view: ViewValue) -> Standing {
    if node == own.publicKey { return .member }
    if expelled.contains(node) { return .stranger }
    // A new node knows only the founders at first, and has not heard which of them are gone.
    if let introduction, view.number < introduction.grant.view {
      return introduction.members.contains { $0.key == node } ? .member : .stranger
    }
    guard let origin = view.register.index(of: node), origin >= firstOrigin else { return .stranger }
    if Roster(view: view, expelled: expelled, firstOrigin: firstOrigin).hasDeparted(origin) {
      return .departed(admittedIn: UInt64(view.origins[origin.int].origin.incarnation))
    }
    return view.contains(origin) ? .member : .removed
  }

  /// Whether a node with this key needs no invitation.
  func knows(_ node: PublicKey, _ view: ViewValue) -> Bool { [.member, .removed].contains(standing(of: node, view)) }

  /// - Parameters:
  ///   - node: it has proved this key.
  ///   - now: milliseconds since 1970.
  func admit(
    node: PublicKey, _ evidence: [UInt8], overTLS: Bool, _ view: ViewValue, now: UInt64
  ) throws(Denial) -> Principal {
    guard !expelled.contains(node) else { throw .expelled }
    guard isSecure else { return .anonymous }
    guard overTLS else { throw isInTransition ? .plainNodeInTransition : .plainNode }
    let isOpen = evidence == Self.openEvidence
    if knows(node, view) { return try review(isOpen ? .openNode(node) : .node(node), view, now: now) }
    guard !evidence.isEmpty, !isOpen else { throw standing(of: node, view) == .stranger ? .noInvitation : .departed }
    guard let proof = try? JoinProof(bytes: evidence), proof.grant.isSigned(cluster: cluster, own),
      proof.isFor(node, cluster: cluster, own)
    else { throw .falseInvitation }
    return try review(.invitee(node, proof.grant), view, now: now)
  }

  /// Re-evaluates a principal that was admitted earlier.
  func review(_ principal: Principal, _ view: ViewValue, now: UInt64) throws(Denial) -> Principal {
    switch principal {
    case .anonymous: break
    case .node(let node), .openNode(let node):
      guard !expelled.contains(node) else { throw .expelled }
      if case .departed = standing(of: node, view) { throw .departed }
      guard principal == .node(node) || isInTransition else { throw .plainNode }
    case .memberKey(let node): if let denial = denial(ofClientWith: node, view) { throw denial }
    case .account(let key): guard self.key(key.key)?.grantsSame(as: key) == true else { throw .wrongKey }
    case .clusterSecret(let secret): guard clusterSecret?.accepts(secret) == true else { throw .wrongSecret }
    case .invitee(let node, let grant):
      guard !expelled.contains(node) else { throw .expelled }
      switch standing(of: node, view) {
      case .member, .removed: return .node(node)
      // An older invitation is the one with which it has joined before.
      case .departed(let admittedIn): guard grant.view >= admittedIn else { throw .departed }
      case .stranger: break
      }
      guard !expelled.contains(grant.ticket) else { throw .usedInvitation }
      guard knows(grant.inviter, view) else { throw .falseInvitation }
      let isUsed = view.origins.contains {
        $0.name == grant.name && $0.origin.incarnation > grant.view && $0.publicKey != node
      }
      guard !isUsed else { throw .usedInvitation }
      let isValid =
        grant.isForObserver
        ? clusterSecret?.accepts(ticket: grant.ticket, ofObserver: node) == true : now < grant.expiry
      guard isValid else { throw .expiredInvitation }
    }
    return principal
  }

  /// An invitee may ask to join only for itself, and only under the invited name. An observer may not.
  func denial(of message: SignedViewMessage, from principal: Principal, _ view: ViewValue) -> Denial? {
    guard case .invitee(let node, let grant) = principal, case .join(_, _, let name, _, _) = message.message,
      !knows(node, view)
    else { return nil }
    if grant.isForObserver { return .noInvitation }
    return message.sender == .node(node) && name == grant.name ? nil : .otherName
  }

  // MARK: Clients

  /// - Parameter named: the cluster that the client has asked for; zero for any.
  /// - Returns: with the proof that this node knows the client's secret, if it has one.
  func admit(
    client evidence: [UInt8], of named: Hash256, binding: Hash256?, isOnSameHost: Bool, _ view: ViewValue
  ) throws(Denial) -> (principal: Principal, reply: [UInt8]) {
    let allowsAnonymous = !isSecure && (keys == nil || isOnSameHost)
    guard let binding, !evidence.isEmpty else {
      if allowsAnonymous { return (.anonymous, []) }
      throw isSecure && binding == nil ? .plainClient : .noKey
    }
    switch try? ClientEvidence(bytes: evidence) {
    case .account(ClusterSecret.keyName, let code):
      guard withdrawnSecret?.secret(behind: code, binding: binding) == nil else { throw .withdrawnSecret }
      guard let clusterSecret else { throw withdrawnSecret == nil ? .noSecret : .wrongSecret }
      guard let secret = clusterSecret.secret(behind: code, binding: binding) else { throw .wrongSecret }
      return (.clusterSecret(secret), ClientEvidence.code(of: .member, secret, binding).bytes)
    case .account(let name, let code):
      guard keys != nil || sharesKeys else { throw .noKeys }
      if awaitsKeys, keys == nil { throw .staleKeys }
      guard key(name)?.hasSecret != false else { throw .publicKey }
      if case .unconfirmed(let key, _, _)? = shared[.key(name)], key.hasSecret,
        code.equalsInConstantTime(ClientEvidence.code(of: .client, key.secret, binding))
      {
        throw awaitsKeys ? Denial.staleKeys : Denial.unconfirmedKey
      }
      // An unknown name takes as long as a wrong secret.
      let secret = key(name)?.secret ?? []
      guard code.equalsInConstantTime(ClientEvidence.code(of: .client, secret, binding)), let key = key(name) else {
        throw .wrongKey
      }
      if awaitsKeys, shared[.key(name)] != nil { throw .staleKeys }
      return (.account(key), ClientEvidence.code(of: .member, secret, binding).bytes)
    case .node(let node, let signature):
      guard own.isValid(signature, of: ClientEvidence.message(of: .client, binding), by: node) else { throw .wrongKey }
      guard let denial = denial(ofClientWith: node, view) else { return (.memberKey(node), []) }
      // The key may be an observer's. But a client that names no cluster would take this one for its own.
      guard allowsAnonymous, named == cluster else { throw denial }
      return (.anonymous, [])
    case nil: throw .wrongKey
    }
  }

  private func denial(ofClientWith node: PublicKey, _ view: ViewValue) -> Denial? {
    switch standing(of: node, view) {
    case .member: nil
    case .removed, .departed: .formerMemberKey
    case .stranger: expelled.contains(node) ? .expelled : .wrongKey
    }
  }
}
