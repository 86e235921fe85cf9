import OrderBook
import Primitives
import Replica

/// What clients have sent in this turn. It enters the replica at the turn's end, after what peers have sent.
struct WaitingOrders {
  private var waiting: [Submission] = []

  /// New orders of an account.
  func count(of account: AccountID) -> Int {
    waiting.lazy.flatMap(\.commands).count {
      if case .order(let order) = $0 { order.account == account } else { false }
    }
  }

  mutating func add(_ submission: Submission) { waiting.append(submission) }

  mutating func takeAll() -> [Submission] {
    defer { waiting.removeAll(keepingCapacity: true) }
    return waiting
  }
}
