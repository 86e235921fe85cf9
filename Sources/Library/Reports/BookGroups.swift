import RialtoClient

extension Agreement {
  /// For each of `nodes`, the number of the book that it follows; nil if it cannot trust its own. Book 0 has the most
  /// nodes.
  ///
  /// Neither hash alone suffices. Current book hashes differ whenever orders arrive between two readings. Checkpoints
  /// stay equal across a partition that leaves no majority.
  var bookGroups: [Int?] {
    let trusted = nodes.indices.filter { nodes[$0].bookHash != nil }
    let groups = trusted.groups { nodes[$0].followsSameBook(as: nodes[$1]) }
    return nodes.indices.map { index in groups.firstIndex { $0.contains { trusted[$0] == index } } }
  }
}

extension Array {
  /// The indices of the elements that are linked, directly or through others. The largest group comes first.
  package func groups(linkedBy areLinked: (Element, Element) -> Bool) -> [[Int]] {
    var rest = [Int](indices)
    var groups: [[Int]] = []
    while !rest.isEmpty {
      var (group, visited) = ([rest.removeFirst()], 0)
      while visited < group.count {
        let linked = rest.filter { areLinked(self[group[visited]], self[$0]) }
        rest.removeAll { linked.contains($0) }
        group += linked
        visited += 1
      }
      groups.append(group)
    }
    return groups.sorted { $0.count > $1.count }
  }
}

extension Agreement.Node {
  /// Whether the two books are equal, or only entries on their way over a link set them apart.
  fileprivate func followsSameBook(as other: Self) -> Bool {
    if verdict == .differs || other.verdict == .differs {
      return verdict == other.verdict && bookHash == other.bookHash
    }
    let (own, theirs) = (reading.status, other.reading.status)
    if own.bookHash == theirs.bookHash { return true }
    guard own.isConnected(to: theirs) || theirs.isConnected(to: own) else { return false }
    let (end, otherEnd) = (reading.newestCheckpoint ?? 0, other.reading.newestCheckpoint ?? 0)
    return !Agreement.isBehind(min(end, otherEnd), max(end, otherEnd))
  }
}

extension NodeStatus {
  /// An injected cut counts at once, also at the end that has not noticed it.
  func isConnected(to other: NodeStatus) -> Bool {
    !cluster.cutFrom.contains(other.identity.name) && !other.cluster.cutFrom.contains(identity.name)
      && cluster.peers.contains {
        $0.connected && ($0.nodeID.map { $0 == other.identity.nodeID } ?? ($0.name == other.identity.name))
      }
  }

  /// Whether either node reports that it does not hear the other.
  func isCut(from other: NodeStatus) -> Bool {
    [(self, other), (other, self)].contains { one, other in
      one.cluster.peers.contains { $0.name == other.identity.name } && !one.isConnected(to: other)
    }
  }
}

extension PeerStatus {
  var nodeID: String? { publicKey.flatMap { PublicKey(hex: $0)?.nodeID.description } }
}
