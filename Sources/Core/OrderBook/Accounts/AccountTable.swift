/// The terms that admins have set for accounts, and how much of its quotas each account has used.
struct AccountTable {
  struct Used: Checksummed {
    var account: AccountID
    var unbackedOrders = 0
    var payments = 0
    var refusedPayments = 0
  }

  /// In the order in which they were first changed.
  var changed: ContiguousArray<AccountID> = []
  private(set) var terms = AccountMap<AccountTerms>()
  /// These follow from the open orders and the transfers, so neither hash nor snapshot has them.
  var used = AccountMap<Checked<Used>>()
  /// The accounts in `used`.
  private(set) var users = 0

  /// Nil if the account's terms were never changed. Only the newest of `changed` may be set to nil.
  subscript(account: AccountID) -> AccountTerms? {
    get { terms[account] }
    set {
      if newValue == nil { changed.removeLast() } else if terms[account] == nil { changed.append(account) }
      terms[account] = newValue
    }
  }

  func usage(of account: AccountID) -> AccountUsage {
    var usage = AccountUsage()
    if let own = terms[account] { usage.terms = own }
    guard let own = used[account]?.raw else { return usage }
    (usage.unbackedOrders, usage.payments, usage.refusedPayments) = (
      own.unbackedOrders, own.payments, own.refusedPayments
    )
    return usage
  }

  mutating func add(unbackedOrders: Int = 0, payments: Int = 0, refusedPayments: Int = 0, to account: AccountID) {
    let (none, before) = (Used(account: account), used[account])
    var checked = before ?? Checked(wrappedValue: none)
    var own = checked.raw
    own.unbackedOrders += unbackedOrders
    own.payments += payments
    own.refusedPayments += refusedPayments
    checked.wrappedValue = own
    let isKept = own != none || !checked.isSound
    used[account] = isKept ? checked : nil
    users += (isKept ? 1 : 0) - (before == nil ? 0 : 1)
  }
}
