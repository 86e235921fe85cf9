import Membership
import Primitives

/// Notifies peers of changes to the `Mesh`, and reroutes the broadcast trees when a link is removed from the mesh.
extension Gossip {
  /// Whether this node and the peer exchange batches directly.
  package func gossips(with peer: PeerIndex) -> Bool { authorReachesAll ? isConnected(peer) : mesh.contains(peer) }

  mutating func drawLinksIfDue(nowMicroseconds now: UInt64) {
    guard mesh.isDrawDue(nowMicroseconds: now) else { return }
    var candidates: [Mesh.Candidate] = []
    for index in peers.indices where peers[index].isConnected {
      candidates.append(
        Mesh.Candidate(
          peer: PeerIndex(UInt32(index)), isCounted: me == nil || peers[index].isMember,
          isNew: exchange(&peers[index].isNew, with: false)))
    }
    let (added, released) = mesh.draw(from: candidates, members: view.members.count, nowMicroseconds: now, &generator)
    for peer in added {
      peers[peer.int].link.restart()
      peers[peer.int].link.needsGreeting = true
    }
    for peer in released {
      queued.append((peer, .release))
      moveTrees(from: peer)
    }
  }

  /// Adds a peer to this node's gossip mesh because the peer has sent an announcement. Peers announce only over their
  /// mesh links, so the peer must have chosen this link.
  /// - Parameter isGreeting: the announcement is empty, which is how a peer opens a link. Only a greeting restores a
  ///   link that is being removed, because the peer may have sent other announcements before it learnt of the removal.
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

  /// Repairs the broadcast trees after the link to `parent` is lost or released. For each log whose batches arrived
  /// through `parent`, asks the remaining neighbours to push that log again. The fastest link then stays in the tree,
  /// and the others are pruned again.
  mutating func moveTrees(from parent: PeerIndex) {
    guard !authorReachesAll else { return }
    let origins = view.members.filter { $0.int < parents.count && parents[$0.int] == parent }
    for link in mesh.links where !link.isLeaving {
      let pruned = origins.filter { peers[link.peer.int].link.pruned[$0] }
      for origin in pruned { peers[link.peer.int].link.graft(origin) }
      if !pruned.isEmpty { queued.append((link.peer, .graft(pruned))) }
    }
  }
}
