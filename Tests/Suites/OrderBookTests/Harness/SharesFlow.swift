import OrderBook
import Primitives

/// Makes another flow adopt protocol version 4, and then gives accounts caps so low that they reach them.
struct SharesFlow {
  private var generator: SeededGenerator
  /// Entries until the adoption. Half of the seeds adopt at once, a quarter midway, and a quarter never.
  private var wait: Int

  init(seed: UInt64) {
    generator = SeededGenerator(seed: seed ^ 0x5AA5)
    wait = [0, 0, generator.pick(20...200), .max][Int(seed / 2 % 4)]
  }

  /// - Returns: nil if the entry is the other flow's.
  mutating func command() -> EngineCommand? {
    wait -= 1
    guard wait < 0 else { return nil }
    if wait == -1 || generator.chance(1, of: 300) { return .adoptRules(.shares) }
    guard generator.chance(1, of: 60) else { return nil }
    let account = AccountID(generator.below(4))
    return .account(
      AccountChange(account: account, unbackedOrdersMax: cap(), paymentsMax: cap(), refusedPaymentsMax: cap()))
  }

  private mutating func cap() -> UInt64? { [nil, 0, 1, 1, 2, .max][generator.pick(0...5)] }
}
