/// Tracks the disk commits that a view change has requested.
///
/// It holds back this node's messages to itself until their commit is durable, just as messages to other nodes wait.
struct CommitQueue: Sendable {
  /// Asked for last.
  private(set) var last: PersistNumber = 0
  private var durable: PersistNumber = 0
  private var ownMessages: [(message: ViewMessage, after: PersistNumber)] = []

  mutating func next() -> PersistNumber {
    last += 1
    return last
  }

  mutating func complete(through commit: PersistNumber) {
    precondition(commit <= last, "a commit that was not asked for")
    durable = max(durable, commit)
  }

  func isDurable(_ commit: PersistNumber) -> Bool { commit <= durable }

  mutating func holdOwnMessage(_ message: ViewMessage, after commit: PersistNumber) {
    ownMessages.append((message, commit))
  }

  /// The first that need not wait any longer.
  mutating func takeOwnMessage() -> ViewMessage? {
    ownMessages.firstIndex { $0.after <= durable }.map { ownMessages.remove(at: $0).message }
  }

  mutating func forgetOwnMessages() { ownMessages.removeAll() }
}
