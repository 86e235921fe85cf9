/// The capacity limit of a table or queue that all accounts share.
///
/// A single holder may fill the table up to the limit. A full table still admits holders that are under their quota,
/// from reserve capacity. So it refuses only the holders that filled it.
package struct SharedLimit<Holder: Hashable & Sendable>: Sendable {
  private let limit: Int
  private let quota: Int
  private let reserve: Int
  /// Looked up only.
  private var held: [Holder: Int] = [:]
  package private(set) var total = 0

  /// - Parameter reserve: nil for as much as the limit.
  package init(_ limit: Int, quota: Int, reserve: Int? = nil) {
    (self.limit, self.quota, self.reserve) = (limit, quota, reserve ?? limit)
  }

  /// - Returns: false, and takes nothing, if the holder gets no more places.
  package mutating func acquire(_ count: Int = 1, for holder: Holder) -> Bool {
    let own = held[holder, default: 0] + count
    guard total + count <= limit + (own <= quota ? reserve : 0) else { return false }
    (held[holder], total) = (own, total + count)
    return true
  }

  /// Frees one place.
  package mutating func release(_ holder: Holder) {
    guard let own = held[holder] else { preconditionFailure("a place was released that nobody had taken") }
    (held[holder], total) = (own > 1 ? own - 1 : nil, total - 1)
  }

  package mutating func releaseAll() { if total > 0 { (held, total) = ([:], 0) } }
}

/// The key under which a command counts against a quota in a shared queue.
///
/// An account's cancels have a separate quota, so its orders cannot block them.
package struct CommandHolder: Hashable, Sendable {
  private let account: AccountID?
  private let cancels: Bool

  /// - Parameter account: nil for all callers without one.
  package init(_ account: AccountID?, cancels: Bool) { (self.account, self.cancels) = (account, cancels) }
}
