import OrderBook
import Primitives

/// The simulated gateways that get the same signed request twice. They send its command, with one request id, to two
/// nodes: at the same moment, or up to two seconds apart. They begin once protocol version 8 is final.
struct RepeatedRequests {
  typealias Request = ProtectiveTraders.Request

  private static let pauseMilliseconds: UInt64 = 150
  /// It has no orders, so its freezes and timers leave the other traders alone.
  private static let idleAccount = AccountID(9_000)

  private var generator: SeededGenerator
  private let accounts: Int
  private var nextAtMilliseconds = UInt64.max
  private var resends: [(milliseconds: UInt64, command: EngineCommand)] = []

  init(seed: UInt64, accounts: Int) {
    generator = SeededGenerator(seed: seed ^ 0x53_4947_4E45_44)
    self.accounts = accounts
  }

  mutating func saw(_ item: FinalEntry) {
    if case .adoptRules(let rules)? = item.entry.command, rules.version >= 8 { nextAtMilliseconds = 0 }
  }

  mutating func next(in instrument: Dot, nowMilliseconds now: UInt64) -> [Request] {
    var requests: [Request] = []
    if now >= nextAtMilliseconds {
      nextAtMilliseconds = now + Self.pauseMilliseconds
      let command = command(in: instrument).with(requestID: generator.next() | 1)
      requests.append(Request(commands: [command]))
      resends.append((now + (generator.chance(1, of: 3) ? 0 : generator.below(2_000)), command))
    }
    for copy in resends where copy.milliseconds <= now { requests.append(Request(commands: [copy.command], node: 1)) }
    resends.removeAll { $0.milliseconds <= now }
    return requests
  }

  private mutating func command(in instrument: Dot) -> EngineCommand {
    switch generator.below(5) {
    case 0: .cancelAfter(CancelAfter(account: Self.idleAccount, milliseconds: generator.below(2) * 500))
    case 1: .account(AccountChange(account: Self.idleAccount, isFrozen: generator.chance(1, of: 2)))
    // The book rejects it, since the instrument is not funded.
    case 2: .change(InstrumentChange(instrument: instrument, minNotional: .zero))
    default: .cancelAll(CancelAll(account: AccountID(1 + generator.below(UInt64(accounts))), instrument: instrument))
    }
  }
}
