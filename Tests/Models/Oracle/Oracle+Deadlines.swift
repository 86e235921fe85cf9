import OrderBook
import Primitives

/// Cancel-after.
extension Oracle {
  mutating func apply(_ after: CancelAfter, _ dot: Dot, _ stamp: Stamp) {
    if after.milliseconds > 24 * 3_600_000 { return reject(dot, .invalidExpiry) }
    var others = deadlines.filter { $0.account != after.account }
    if after.milliseconds > 0 {
      if others.count == 65_536 { return reject(dot, .tooManyCancelAfters) }
      others.append(Deadline(account: after.account, stamp: Self.later(stamp, by: after.milliseconds), entry: dot))
    }
    deadlines = others.sorted { ($0.stamp, $0.account) < ($1.stamp, $1.account) }
    events.append(.done(entry: dot))
  }

  /// Each account whose deadline has come loses its open orders, and the void ones that may still come again.
  mutating func fireDeadlines(at stamp: Stamp) {
    while let deadline = deadlines.first, deadline.stamp <= stamp {
      deadlines.removeFirst()
      advanceClock(to: stamp.second)
      var all = CancelAll(account: deadline.account)
      all.firstStamp = Self.later(stamp, by: 600_000)
      remember(all, deadline.entry)
      cancel(orders(of: deadline.account), .cancelAfter)
    }
  }

  /// The greatest stamp stands for "never".
  private static func later(_ stamp: Stamp, by milliseconds: UInt64) -> Stamp {
    let sum = UInt128(stamp.value) + UInt128(milliseconds) * 65_536
    return max(stamp, Stamp(UInt64(min(sum, UInt128(UInt64.max - 1)))))
  }
}
