import OrderBook
import Primitives

/// An upper bound on how much of its quotas each account has used, computed only from final entries.
///
/// If an account exceeds its quota, the book may forget one of that account's client order ids or cancels. The checkers
/// tolerate this loss, and no other.
struct QuotaUsage {
  private static let quota = 100

  private struct Name: Hashable {
    var account: AccountID
    var reference: OrderReference
  }

  /// For each account, the timestamps of its ids and of its waiting cancels. Only looked up, like the next property.
  private var nameStamps: [AccountID: [Stamp]] = [:]
  private var cancelStamps: [AccountID: [Stamp]] = [:]
  private var firstUse: [Name: Stamp] = [:]
  /// When the operator last set the limit of ids.
  private(set) var limitSet = Stamp.zero

  mutating func saw(_ item: FinalEntry) {
    let stamp = item.entry.stamp
    switch item.entry.command {
    case .order(let order)?:
      // A duplicate order stores its own entry id instead of its client order id.
      if !order.clientOrderID.isNone || item.rejection == .repeated {
        nameStamps[order.account, default: []].append(stamp)
      }
      if !order.firstDot.isNone { nameStamps[order.account, default: []].append(stamp) }
      use(.client(order.clientOrderID), order.account, stamp)
      // A void replacement may leave a cancel that waits for its old order.
      if let copy = item.replacing?.replacement, !copy.firstDot.isNone, copy.cancel.targetStamp == .zero {
        cancelStamps[order.account, default: []].append(stamp)
      }
    case .list(let list)?:
      // Count the list's client id and original entry id, and its orders' ids if it is a duplicate.
      nameStamps[list.account, default: []] += Array(repeating: stamp, count: 2 + item.placed.count)
      use(.client(list.clientID), list.account, stamp)
    case .amend(let amend)? where item.renaming != nil:
      nameStamps[amend.account, default: []].append(stamp)
      use(.client(amend.newClientOrderID), amend.account, stamp)
    case .cancel(let cancel)?:
      let hasCancelled = item.events.contains { if case .cancelled(_, .requested, _) = $0 { true } else { false } }
      if !hasCancelled, item.rejection != .notOpen { cancelStamps[cancel.account, default: []].append(stamp) }
      use(cancel.target, cancel.account, stamp)
    case .cancelAll(let all)?: nameStamps[all.account, default: []].append(stamp)
    // It leaves a name if it fires.
    case .cancelAfter(let after)?:
      nameStamps[after.account, default: []].append(stamp)
    case .account(let change)? where change.isFrozen == false: nameStamps[change.account, default: []].append(stamp)
    case .rememberIDs?: limitSet = stamp
    default: break
    }
  }

  private mutating func use(_ reference: OrderReference, _ account: AccountID, _ stamp: Stamp) {
    let name = Name(account: account, reference: reference)
    if firstUse[name] == nil { firstUse[name] = stamp }
  }

  func hasFilledQuota(_ account: AccountID, since: Stamp) -> Bool {
    // One more name for an earlier cancel-after that has fired since.
    nameStamps[account, default: []].count { $0 >= since } + 1 >= Self.quota
      || cancelStamps[account, default: []].count { $0 >= since } >= Self.quota
  }

  /// Whether the account's own later commands may have pushed out this name, or a cancel of it.
  func mayHaveLost(_ reference: OrderReference, of account: AccountID) -> Bool {
    firstUse[Name(account: account, reference: reference)].map { hasFilledQuota(account, since: $0) } ?? false
  }
}
