import NIOCore
import OrderBook
import Primitives
import Replica

/// Orders that wait for the write lock of the node's file.
///
/// An order enters the replica only with the lock in hand. So it is answered when it is durable, or refused and never
/// taken.
struct WaitingOrders {
  /// So long before they are refused.
  static let seconds: Int64 = 5
  /// So many commands may wait; further ones are refused at once.
  private static let commandsMax = 100_000

  var milliseconds = Self.seconds * 1_000
  private var waiting: [(submission: Submission, received: NIODeadline)] = []

  var isEmpty: Bool { waiting.isEmpty }

  /// New orders of an account.
  func count(of account: AccountID) -> Int {
    waiting.lazy.flatMap(\.submission.commands).count {
      if case .order(let order) = $0 { order.account == account } else { false }
    }
  }

  /// - Parameter isLocked: whether another program has the lock.
  /// - Returns: false if too many wait.
  mutating func add(_ submission: Submission, isLocked: Bool) -> Bool {
    if isLocked {
      let commands = waiting.reduce(0) { $0 + $1.submission.commands.count }
      guard commands + submission.commands.count <= Self.commandsMax else { return false }
    }
    waiting.append((submission, .now()))
    return true
  }

  mutating func takeAll() -> [Submission] {
    defer { waiting.removeAll(keepingCapacity: true) }
    return waiting.map(\.submission)
  }

  /// Those that have waited too long.
  mutating func takeLate() -> [Submission] {
    let limit = NIODeadline.now() - .milliseconds(milliseconds)
    let late = waiting.filter { $0.received < limit }
    waiting.removeAll { $0.received < limit }
    return late.map(\.submission)
  }
}
