import OrderBook
import Primitives

/// Checks that the ledger that results from replaying a log conserves every asset.
enum LedgerCheck {
  /// One damage for each asset of which money was made or lost.
  static func damages(in audits: [AssetAudit]) -> [Damage] {
    audits.filter { !$0.isConserved }.map { audit in
      Damage(
        kind: .ledger,
        text: "\(audit.asset) is not conserved: deposits less withdrawals are \(audit.supply), the accounts hold "
          + "\(audit.free) free and \(audit.locked) locked, and open orders need \(audit.needed); "
          + "\(audit.wrongAccounts.counted("account")) wrong")
    }
  }

  /// The first balance, by asset and account, that two lists do not have alike.
  static func firstDifference(_ found: [Balance], _ expected: [Balance]) -> BalanceDifference? {
    let differing = Set(found).symmetricDifference(expected)
    guard let first = differing.min(by: { ($0.asset, $0.account) < ($1.asset, $1.account) }) else { return nil }
    func version(in balances: [Balance]) -> Balance {
      balances.first { $0.account == first.account && $0.asset == first.asset }
        ?? Balance(account: first.account, asset: first.asset, free: .zero, locked: .zero)
    }
    return BalanceDifference(here: version(in: found), other: version(in: expected))
  }

  static func describe(_ difference: BalanceDifference) -> String {
    let (found, expected) = (difference.here, difference.other)
    return "account \(found.account) has \(found.free) \(found.asset) free and \(found.locked) locked, and should have "
      + "\(expected.free) and \(expected.locked)"
  }
}
