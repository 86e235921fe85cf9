import Membership
import Primitives

/// Tells peers about the changes of the `Mesh`, and moves the trees off the links that go.
extension Gossip {
  /// Whether this node and a peer pass batches to each other.
  package func gossips(with peer: PeerIndex) -> Bool { authorReachesAll ? isConnected(peer) : mesh.contains(peer) }

  /// A peer has named the newest rules of its program.
  package mutating func hear(_ peer: PeerIndex, knows rules: Rules) {
    guard isConnected(peer) else { return }
    peers[peer.int].knowsRelease = rules >= .budgets
    mesh.candidatesChanged()
  }

  mutating func drawLinksIfDue(nowMicroseconds now: UInt64) {
    guard mesh.isDrawDue(nowMicroseconds: now) else { return }
    var candidates: [Mesh.Candidate] = []
    for index in peers.indices where peers[index].isConnected {
      candidates.append(
        Mesh.Candidate(
          peer: PeerIndex(UInt32(index)), counts: me == nil || peers[index].isMember,
          isNew: exchange(&peers[index].isNew, with: false), knowsRelease: peers[index].knowsRelease))
    }
    let (added, released) = mesh.draw(from: candidates, members: view.members.count, nowMicroseconds: now, &generator)
    for peer in added {
      peers[peer.int].link.restart()
      peers[peer.int].link.greets = true
    }
    for peer in released {
      queued.append((peer, .release))
      moveTrees(from: peer)
    }
  }

  /// A peer announces only over its own links, so it has drawn this one.
  /// - Parameter isGreeting: the announcement is empty. Others may have left before a release arrived.
  mutating func acceptLink(of peer: PeerIndex, isGreeting: Bool) {
    guard !mesh.contains(peer), isGreeting || !mesh.isLeaving(peer) else { return }
    mesh.accept(peer)
    peers[peer.int].link.restart()
  }

  public mutating func receiveRelease(from peer: PeerIndex) {
    guard mesh.contains(peer) else { return }
    mesh.release(peer)
    moveTrees(from: peer)
  }

  /// Asks all other links for the origins that came over this one. The fastest stays, and the others are pruned again.
  mutating func moveTrees(from parent: PeerIndex) {
    guard !authorReachesAll else { return }
    let origins = view.members.filter { $0.int < parents.count && parents[$0.int] == parent }
    for link in mesh.links where !link.isLeaving && peers[link.peer.int].knowsRelease {
      let pruned = origins.filter { peers[link.peer.int].link.pruned[$0] }
      for origin in pruned { peers[link.peer.int].link.graft(origin) }
      if !pruned.isEmpty { queued.append((link.peer, .graft(pruned))) }
    }
  }
}
