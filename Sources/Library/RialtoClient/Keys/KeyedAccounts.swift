/// The accounts that have at least one of a changing set of keys.
package struct KeyedAccounts: Sendable {
  private var counts: [AccountID: Int] = [:]

  package init(_ keys: [AccountKey] = []) { for key in keys { add(key) } }

  package func contains(_ account: AccountID) -> Bool { counts[account] != nil }

  package mutating func add(_ key: AccountKey) { counts[key.account, default: 0] += 1 }

  package mutating func remove(_ key: AccountKey) {
    counts[key.account] = counts[key.account].flatMap { $0 > 1 ? $0 - 1 : nil }
  }
}
