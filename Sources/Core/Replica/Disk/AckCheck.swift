import Gossip
import Membership
import Primitives

/// Checks after a start that the disk still holds everything that this member has acked, as far as its peers know.
///
/// A PROMISE reports the acks on disk. If an ack were missing, the next view could truncate a log too early and void
/// final entries. A writer notices from its own log that its disk was reverted to an older copy. A non-writing member
/// cannot notice it that way, because its log does not grow.
/// - Source: `docs/internals/views.md`, rule 15.
struct AckCheck: Sendable {
  /// Anybody can claim anything: an answer that cannot be covered, or does not come, holds the vote up for this long
  /// only.
  static let patienceMicroseconds: UInt64 = 2_000_000

  /// The answer of each node that is registered or linked. A link asks once, and a view that was missed may make a
  /// member of a stranger.
  var recalls: [(node: PublicKey, recall: Recall, atMicroseconds: UInt64)] = []
  var isDone = false
}

extension Replica {
  mutating func receive(_ recall: Recall, from peer: PeerIndex) {
    peers.hear(peer, knows: recall.rules, isAnswer: true)
    guard !ackCheck.isDone, let node = peers.key(of: peer) else { return }
    ackCheck.recalls = ackCheck.recalls.filter {
      $0.node != node && (register.index(of: $0.node) != nil || peers.peer(with: $0.node) != nil)
    }
    ackCheck.recalls.append((node, recall, now.monotonicMicroseconds))
    checkAcks()
  }

  /// How much the node at the other end may have acked in this view. Its acks may be forgotten here, or on their way,
  /// so all that this node has acked counts, too.
  func recall(of peer: PeerIndex) -> Recall {
    let member = peers.origin(of: peer)
    let acks = view.writers.map { writer in
      let acked = member.map { gossip.frontier.acked(writer, by: $0) } ?? 0
      return Dot(origin: writer, sequence: max(acked, orderedLog[writer].acked.sequence))
    }
    return Recall(rules: configuration.rulesMax, view: view.number, acks: acks.filter { $0.sequence > 0 })
  }

  /// Lets this member vote once a majority has answered, and its disk has what they recall. Repairs fetch the rest.
  mutating func checkAcks() {
    defer { views.mayVote = ackCheck.isDone || me == nil || view.rules == .first }
    guard !ackCheck.isDone, me != nil, ackCheck.recalls.count + 1 >= view.majority else { return }
    var silent = Set(view.members.map { register.origins[$0.int].publicKey })
    let answers = ackCheck.recalls.filter { silent.remove($0.node) != nil }
    let open = answers.filter { !covers($0.recall) }
    let unanswered = gossip.connectedPeers.filter { peers.key(of: $0).map(silent.contains) ?? false }
    let waits = open.map(\.atMicroseconds) + unanswered.map(peers.linkedMicroseconds(of:))
    guard answers.count - open.count + 1 >= view.majority,
      waits.allSatisfy({ now.monotonicMicroseconds >= $0 + AckCheck.patienceMicroseconds })
    else { return }
    ackCheck = AckCheck(isDone: true)
  }

  private func covers(_ recall: Recall) -> Bool {
    // The base of a later view has all that was final before it.
    guard recall.view == view.number else { return recall.view < view.number }
    return recall.acks.allSatisfy { ack in
      orderedLog.isKnown(ack.origin)
        && (orderedLog[ack.origin].durable >= ack.sequence || equivocations[ack.origin] != nil)
    }
  }
}
