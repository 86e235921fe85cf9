import Membership
import Primitives

/// The state machine that decides whether an empty node joins a cluster, founds one, or waits. It has no clock and does
/// no I/O.
///
/// A member list names each node with its token. A node signs at most one list per token, and a cluster starts only
/// with the signatures of all its members. So no two clusters share a founder.
///
/// Nodes that saw different peers may sign different lists, so that no list can collect all its signatures. A node that
/// has proof of this deadlock withdraws: it increments its token, and may then sign again.
/// - Source: `docs/internals/protocol.md`, "Founding".
struct Founding {
  /// The result of contacting one peer address in a round.
  struct Reply: Equatable, Sendable {
    enum Content: Equatable, Sendable {
      case silent(reason: String)
      /// The node there does not accept this node's secret.
      case denied(reason: String)
      case empty(Candidate)
      case running(PublicKey, cluster: Hash256)
    }

    var address: String
    var content: Content

    var isRunning: Bool { if case .running = content { true } else { false } }
  }

  enum Step: Equatable {
    case wait(FoundingObstacle)
    /// `own` has changed. It MUST be on disk before it is sent to another node.
    case persist
    /// Run as a founder of this cluster.
    case start(Genesis)
    /// Ask the nodes at these addresses for an invitation.
    case join([String])
  }

  /// A token that is at most this far above another one stems from it by withdrawals. Others are drawn at random.
  private static let withdrawalsMax: UInt64 = 1 << 20

  private(set) var own: Candidate
  /// Members of an earlier cluster may yet dial this node, so it signs nothing.
  var isListening = false
  /// The other members that have signed `own.list`.
  private var signers: Set<PublicKey> = []

  init(_ own: Candidate) { self.own = own }

  /// - Parameter replies: one for every address of the peers, which may include this node's own.
  mutating func decide(_ replies: [Reply]) -> Step {
    let round = Round(replies, own: own)
    guard let list = own.list else { return decideUnsigned(round) }
    for other in round.others where other.list == list { signers.insert(other.member.publicKey) }
    let missing = list.members.filter { $0 != own.member && !signers.contains($0.publicKey) }
    if missing.isEmpty || round.running.contains(where: { $0.cluster == list.clusterID }) { return .start(list) }
    if list.members.contains(where: { round.shows($0, hasAbandoned: list) }) { return withdraw() }
    return .wait(.unsigned(missing.map(\.name)))
  }

  private mutating func decideUnsigned(_ round: Round) -> Step {
    if let first = round.running.first {
      guard let other = round.running.first(where: { $0.cluster != first.cluster }) else {
        return .join(round.running.map(\.address))
      }
      return .wait(.twoClusters(first.address, other.address))
    }
    if let obstacle = round.obstacle(for: own) { return .wait(obstacle) }
    if isListening { return .wait(.listening) }
    guard let list = try? Genesis(members: [own.member] + round.others.map(\.member)) else {
      return .wait(.sameKey(own.member.name))
    }
    let rivals = round.others.filter { $0.list != nil && $0.list != list }
    guard let rival = rivals.first else {
      own.list = list
      return .persist
    }
    // The signers of another list are free once one of its members has shown that it will never sign.
    let isAwaited = rivals.contains { $0.list?.members.contains(where: own.member.hasIdentity) == true }
    return isAwaited ? withdraw() : .wait(.otherList(rival.member.name))
  }

  private mutating func withdraw() -> Step {
    let token = StoreToken(max(1, own.member.token.value &+ 1))
    own = Candidate(.init(publicKey: own.member.publicKey, name: own.member.name, token: token), expected: own.expected)
    signers = []
    return .persist
  }

  /// The replies of one round, by kind.
  private struct Round {
    var silent: [(address: String, reason: String)] = []
    var denied: [(address: String, reason: String)] = []
    var running: [(address: String, key: PublicKey, cluster: Hash256)] = []
    /// The other empty nodes, each once, however many addresses lead to it.
    var others: [Candidate] = []
    /// The name of a node that has the key of another one.
    var twin: String?

    init(_ replies: [Reply], own: Candidate) {
      for reply in replies {
        switch reply.content {
        case .silent(let reason): silent.append((reply.address, reason))
        case .denied(let reason): denied.append((reply.address, reason))
        case .running(let key, let cluster): running.append((reply.address, key, cluster))
        case .empty(let candidate):
          let known = ([own] + others).first { $0.member.publicKey == candidate.member.publicKey }
          if known == nil { others.append(candidate) }
          if let known, known.member.name != candidate.member.name { twin = candidate.member.name }
        }
      }
    }

    /// Whether this member is seen never to sign the list, or to know that another one never will.
    func shows(_ member: Genesis.Member, hasAbandoned list: Genesis) -> Bool {
      if running.contains(where: { $0.key == member.publicKey && $0.cluster != list.clusterID }) { return true }
      guard let seen = others.first(where: { $0.member.publicKey == member.publicKey }) else { return false }
      if seen.member.token == member.token { return seen.list != nil && seen.list != list }
      // An unrelated token means a lost disk, on which the cluster may have run.
      return seen.member.token.value &- member.token.value <= Founding.withdrawalsMax
    }

    /// Why these nodes may not found a cluster. Faults that need a person come before those that pass.
    func obstacle(for own: Candidate) -> FoundingObstacle? {
      if let (address, reason) = denied.first { return .denied(address, reason: reason) }
      let unanswered = silent.map { "\($0.address) (\($0.reason))" }
      guard own.expected > 0 else { return .noCluster(unanswered: unanswered) }
      if let twin { return .sameKey(twin) }
      if let other = others.first(where: { $0.expected != own.expected }) {
        return .otherExpectation(other.member.name, other.expected, own: own.expected)
      }
      let names = ([own] + others).map(\.member.name).sorted()
      if let pair = zip(names, names.dropFirst()).first(where: { $0.0 == $0.1 }) { return .sameName(pair.0) }
      if names.count > own.expected { return .tooMany(names.count, expected: own.expected) }
      guard unanswered.isEmpty else { return .unanswered(unanswered) }
      return names.count < own.expected ? .tooFew(names, expected: own.expected) : nil
    }
  }
}

extension Genesis.Member {
  /// A node keeps key and token if it restarts under another name.
  fileprivate func hasIdentity(of other: Genesis.Member) -> Bool {
    publicKey == other.publicKey && token == other.token
  }
}
