import Reports

/// Shows the cluster's verdict in a peer's terminal when it changes.
///
/// `PeerStory` and `QuorumWatch` already report peers that start, stop or cannot be reached.
struct VerdictWatch {
  static let interval = Duration.seconds(2)

  private var last: ClusterVerdict?
  private var shown: ClusterVerdict?

  /// Called every `interval`.
  mutating func lines(for verdict: ClusterVerdict) -> [String] {
    func isSame(as other: ClusterVerdict?) -> Bool {
      verdict.kind == other?.kind && verdict.nodes == other?.nodes
        && verdict.incidents.compactMap(\.until).max() == other?.incidents.compactMap(\.until).max()
    }
    defer { last = verdict }
    switch verdict.kind {
    case .behind, .unreachable: return []
    case .good: return shown.take()?.isGood == false ? verdict.lines : []
    // A peer that has just woken up looks cut off for a moment.
    case .partitioned where !isSame(as: last): return []
    case .partitioned, .locked, .wrong, .repaired:
      return isSame(as: exchange(&shown, with: verdict)) ? [] : verdict.lines
    }
  }
}
