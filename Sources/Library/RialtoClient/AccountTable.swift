import OrderBook
import Primitives

/// A dictionary by account, in which a flipped bit of a key neither loses the value nor gives it to another account.
package struct AccountTable<Value> {
  var stored: [SelfRepairing<1, AccountID>: Value] = [:]

  package init() {}

  package var count: Int { stored.count }
  package var isEmpty: Bool { stored.isEmpty }
  /// In the order of `values`.
  package var keys: [AccountID] { stored.keys.map { $0.value } }
  package var values: some Collection<Value> { stored.values }

  package subscript(account: AccountID) -> Value? {
    get { stored[SelfRepairing(account)] }
    _modify { yield &stored[SelfRepairing(account)] }
  }
}
