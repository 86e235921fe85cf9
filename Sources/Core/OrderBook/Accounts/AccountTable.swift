import Primitives

/// The terms that admins have given to accounts, and what each account has used of its shares.
struct AccountTable {
  /// Accounts that may have terms of their own.
  static var countMax: Int { 1_000_000 }

  /// In the order in which they were first changed.
  private(set) var changed: ContiguousArray<AccountID> = []
  private(set) var terms = AccountMap<AccountTerms>()
  /// These follow from the open orders and the transfers, so neither hash nor snapshot has them.
  private var used = AccountMap<(unbackedOrders: Int, payments: Int, refusedPayments: Int)>()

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
    if let own = used[account] { (usage.unbackedOrders, usage.payments, usage.refusedPayments) = own }
    return usage
  }

  mutating func add(unbackedOrders: Int = 0, payments: Int = 0, refusedPayments: Int = 0, to account: AccountID) {
    var own = used[account] ?? (0, 0, 0)
    own.unbackedOrders += unbackedOrders
    own.payments += payments
    own.refusedPayments += refusedPayments
    used[account] = own == (0, 0, 0) ? nil : own
  }
}
