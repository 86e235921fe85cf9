import RialtoClient
import Server
import Synchronization

/// A thread-safe holder of the latest `NodeOutline` (a summary of the node's state) of the node in this process.
package final class LatestOutline: Sendable {
  /// A node's account is this plus its first origin, so it survives restarts and no other node has it.
  package static let accountBase: UInt64 = 1_000_000

  private let outline = Mutex(NodeOutline())

  package init() {}

  package var value: NodeOutline {
    get { outline.withLock { $0 } }
    set { outline.withLock { $0 = newValue } }
  }

  /// The account that the node trades for; nil if it has never been a member.
  package var account: AccountID? { value.firstOrigin.map { AccountID(Self.accountBase + UInt64($0.value)) } }
}
