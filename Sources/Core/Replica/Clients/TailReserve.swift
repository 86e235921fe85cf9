import OrderBook

/// Gives each account a quota of the entries that a node accepts beyond its limit on tentative entries.
///
/// It counts nothing while the node is below that limit.
package struct TailReserve: Sendable {
  static let entriesMax = 65_536
  package static let quota = 256

  private var places = SharedLimit<CommandHolder>(0, quota: quota, reserve: entriesMax)

  package init() {}

  /// Whether a submission may use the reserve. Shares are renewed once the tail has room for all that was granted.
  /// - Parameter room: the replica's `roomForCommands`.
  package mutating func grants(_ submission: Submission, of account: AccountID?, room: Int) -> Bool {
    if room >= places.total { places.releaseAll() }
    let count = submission.commands.count
    return count > room && places.acquire(count, for: submission.holder(of: account))
  }
}

extension Submission {
  package func holder(of account: AccountID?) -> CommandHolder {
    let cancels = commands.allSatisfy {
      switch $0 {
      case .cancel, .cancelAll: true
      default: false
      }
    }
    return CommandHolder(account, cancels: cancels)
  }
}
