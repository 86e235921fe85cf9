import OrderBook
import Primitives
import Reports
import RialtoClient

/// A seeded flow of orders and transfers of a few accounts with little money.
struct FundedFlow {
  /// Account 0 trades too, and account 1 gets a rebate.
  static let accounts = (0..<4).map { AccountID($0) }
  static let rebate = EngineCommand.account(
    AccountChange(account: AccountID(1), makerFee: .set((try? FeeRate(signedDecimal: "-0.005"))!)))

  var generator: SeededGenerator
  let instruments: [Dot]

  mutating func command(of account: AccountID) -> EngineCommand {
    let (asset, scale): (Asset, UInt64) = generator.chance(1, of: 2) ? (usd, 900) : (btc, 9)
    let (amount, id) = (UInt128(1 + generator.below(scale)), "t\(generator.below(1 << 60))")
    let kind: Transfer.Kind
    switch generator.below(10) {
    case 0...2: kind = .deposit
    case 3: kind = .withdrawal
    case 4: kind = .payment(to: AccountID((account.value + 1) % 4))
    default:
      let instrument = instruments[generator.pick(0...instruments.count - 1)]
      let (price, lots) = (Int64(generator.pick(99...101)), Int64(generator.pick(1...4)))
      return .limit(instrument, asset == usd ? .buy : .sell, price, lots, account: account.value)
    }
    return .transfer(Transfer(kind, amount, asset, of: account.value, id: id))
  }
}

extension AccountStatement {
  func movements() async throws -> [Movement] { try await reduce(into: []) { $0.append($1) } }

  func text(_ format: StatementText.Format = .csv) async throws -> String {
    var bytes: [UInt8] = []
    try await StatementText.write(self, as: format) { bytes += $0 }
    return String(decoding: bytes, as: UTF8.self)
  }
}

extension [AccountStatement.Total] {
  init(of balances: [Balance]) { self = balances.map { .init($0.asset, $0.free + $0.locked) } }

  var held: Self { filter { $0.amount > .zero } }
}
