import OrderBook
import Primitives
import Replica

/// The measurements that a scenario takes after a fault.
extension Simulation {
  /// The newest timestamp that is not void, among the entries that the machines acknowledged first.
  /// - Parameter counts: how many entries of each machine to consider.
  package func newestStamp(ofFirst counts: [Int]) -> Stamp {
    var newest = Stamp.zero
    for (entries, count) in zip(acknowledged, counts) {
      if let entry = entries[..<count].last(where: { !views.isVoid($0.dot) }) { newest = max(newest, entry.stamp) }
    }
    return newest
  }

  /// Acknowledged orders that a view change has cut from their log.
  /// - Complexity: O(acknowledged entries).
  package var voidOrderCount: Int {
    var count = 0
    for entries in acknowledged {
      for entry in entries { if case .order = entry.command, views.isVoid(entry.dot) { count += 1 } }
    }
    return count
  }

  /// Whether a node accepts orders in the newest view, has a sound book, and has finalised all up to a timestamp.
  package func hasRecovered(_ node: SimulatedNode, through stamp: Stamp) -> Bool {
    guard let process = node.process, process.restartAt == nil, node.pauses == 0, node.damage == nil,
      node.viewNumber == views.newest.number, process.replica.isReady, !process.replica.isWedged
    else { return false }
    return process.replica.newestFinalStamp >= stamp || process.replica.finalThrough >= stamp
  }
}
