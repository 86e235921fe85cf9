import RialtoClient

extension Agreement {
  /// For each of `nodes`, the number of the book that it follows; nil if it cannot trust its own. Book 0 has the most
  /// nodes.
  ///
  /// Neither hash alone suffices. Current book hashes differ whenever orders arrive between two readings. Checkpoints
  /// stay equal across a partition that leaves no majority.
  var bookGroups: [Int?] {
    var rest = nodes.indices.filter { nodes[$0].bookHash != nil }
    var groups: [[Int]] = []
    while !rest.isEmpty {
      var (group, visited) = ([rest.removeFirst()], 0)
      while visited < group.count {
        let node = nodes[group[visited]]
        let alike = rest.filter { node.followsSameBook(as: nodes[$0]) }
        rest.removeAll { alike.contains($0) }
        group += alike
        visited += 1
      }
      groups.append(group)
    }
    groups.sort { $0.count > $1.count }
    return nodes.indices.map { place in groups.firstIndex { $0.contains(place) } }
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
  fileprivate func isConnected(to other: NodeStatus) -> Bool {
    !cluster.cutFrom.contains(other.identity.name) && !other.cluster.cutFrom.contains(identity.name)
      && cluster.peers.contains { $0.connected && $0.name == other.identity.name }
  }
}
