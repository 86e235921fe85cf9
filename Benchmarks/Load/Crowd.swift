import OrderBook
import Primitives

/// A set of more accounts than a load has connections. The accounts rotate, and each trades for one pass of the
/// `LoadTape`.
package struct Crowd {
  /// A prime above every count. Its multiples reach each account once, and are scattered over the nodes' tables.
  private static let stride = 2_654_435_761
  /// Each account can sell this many lots, or buy them at `depositPriceTicks`.
  private static let depositLots: UInt128 = 100_000_000_000_000
  private static let depositPriceTicks: UInt128 = 10_000_000

  /// The accounts are 1 to this.
  let count: Int
  private var turns = 0

  init(count: Int) { self.count = count }

  /// How many accounts have had a turn.
  var reached: Int { min(turns, count) }

  mutating func next() -> AccountID {
    defer { turns += 1 }
    return AccountID(UInt64(turns % count * Self.stride % count + 1))
  }

  /// The operations of a round, apart from its cancel-alls, with which all accounts have had a turn after nine tenths
  /// of a load.
  func operationsPerRound(of operations: Int, connections: Int) -> Int {
    operations / 10 * 9 / ((count + connections - 1) / connections) - connections
  }

  /// Deposits of both assets that cover these accounts' orders; none if the instrument is not funded.
  package static func deposits(_ instrument: Instrument, accounts: ClosedRange<Int>) -> [EngineCommand] {
    guard let funding = instrument.funding, let base = Amount(lots: depositLots, of: instrument.lot),
      let quote = instrument.amount(ofValue: depositLots * depositPriceTicks)
    else { return [] }
    return accounts.map(UInt64.init).flatMap { number -> [EngineCommand] in
      let account = AccountID(number)
      return [
        .transfer(Transfer(.deposit, base, funding.base, account: account, id: TransferID(2 * number))),
        .transfer(Transfer(.deposit, quote, funding.quote, account: account, id: TransferID(2 * number + 1))),
      ]
    }
  }
}
