/// The states of a member that does not write.
extension NodeStatus {
  /// A member that does not write yet counts as starting for this long.
  private static let startSeconds: UInt64 = 5

  /// Whether it is a member that does not write, and has no other fault.
  package var onlyFollows: Bool {
    self.origin != nil && !self.isWriter && serves && self.health != Self.diskFull && !self.isFinalityStopped
      && !isSyncStalled
  }

  /// Whether it has just started, and takes no orders yet.
  package var isStarting: Bool { self.uptimeSeconds < Self.startSeconds && (notReadyReason != nil || !self.isWriter) }

  /// Whether it has just started, and is expected to write in a moment.
  package var isAboutToWrite: Bool { onlyFollows && self.uptimeSeconds < Self.startSeconds }
}
