/// Writers and origins, also for a node whose version does not report them.
extension NodeStatus {
  /// The limit of a cluster on protocol version 1.
  private static let firstOriginsMax = 4_096
  /// A member that does not write yet counts as starting for this long.
  private static let startSeconds: UInt64 = 5

  package var writes: Bool { self.isWriter ?? (self.origin != nil) }
  package var writerNames: [String] { self.writers ?? self.members }

  package var originCounts: (used: Int, max: Int) {
    (self.origins ?? self.vector.count, self.originsMax ?? Self.firstOriginsMax)
  }

  /// Whether it is a member that does not write, and has no other fault.
  package var onlyFollows: Bool {
    self.origin != nil && !writes && serves && self.health != Self.diskFull && !self.isFinalityStopped && !isSyncStalled
  }

  /// Whether it has just started, and is expected to write in a moment.
  package var isAboutToWrite: Bool { onlyFollows && self.uptimeSeconds < Self.startSeconds }
}
