import RialtoClient

/// A deposit for each account, and then payments that it always covers.
///
/// One busy account receives every tenth payment. Half of the ids are ascending numbers, and half are random text.
package struct RandomPayments {
  package static let busyAccount = AccountID(7)
  /// The other accounts begin here.
  private static let firstAccount: UInt64 = 1_001
  private static let depositUnits: UInt128 = 1 << 80

  private let accounts: UInt64
  private let asset: Asset
  private var random: SeededGenerator
  package private(set) var count: UInt64 = 0

  /// - Precondition: at least two accounts.
  package init(accounts: Int, asset: Asset, seed: UInt64) {
    (self.accounts, self.asset, random) = (UInt64(accounts), asset, SeededGenerator(seed: seed))
  }

  package mutating func next(_ wanted: Int) -> [EngineCommand] { (0..<wanted).map { _ in .transfer(next()) } }

  private mutating func next() -> Transfer {
    func account(_ index: UInt64) -> AccountID { AccountID(Self.firstAccount + index % accounts) }
    count += 1
    guard count > accounts else {
      return Transfer(.deposit, Amount(units: Self.depositUnits), asset, account: account(count), id: TransferID(count))
    }
    let payer = random.below(accounts)
    let payee = random.chance(1, of: 10) ? Self.busyAccount : account(payer + 1 + random.below(accounts - 1))
    let text = count.isMultiple(of: 2) ? nil : TransferID("pay-" + String(random.next(), radix: 16))
    return Transfer(
      .payment(to: payee), Amount(units: UInt128(random.below(1 << 48)) + 1), asset, account: account(payer),
      id: text ?? TransferID(count))
  }
}
