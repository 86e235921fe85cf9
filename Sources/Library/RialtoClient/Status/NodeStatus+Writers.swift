/// Writers and origins.
extension NodeStatus {
  /// A member that does not write yet counts as starting for this long.
  private static let startSeconds: UInt64 = 5

  package var writes: Bool { self.isWriter ?? (self.origin != nil) }
  package var writerNames: [String] { self.writers ?? self.members }

  package var originCounts: (used: Int, max: Int) {
    (self.origins ?? self.vector.count, self.originsMax ?? Limits.originsMax)
  }

  /// Whether it is a member that does not write, and has no other fault.
  package var onlyFollows: Bool {
    self.origin != nil && !writes && serves && self.health != Self.diskFull && !self.isFinalityStopped && !isSyncStalled
  }

  /// Whether it has just started, and takes no orders yet.
  package var isStarting: Bool { self.uptimeSeconds < Self.startSeconds && (notReadyReason != nil || !writes) }

  /// Whether it has just started, and is expected to write in a moment.
  package var isAboutToWrite: Bool { onlyFollows && self.uptimeSeconds < Self.startSeconds }
}
