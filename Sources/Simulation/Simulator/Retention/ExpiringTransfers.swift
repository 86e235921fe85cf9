import OrderBook
import Primitives

/// The simulated operator who sets a short retention of transfer ids, and the clients who resend those ids.
///
/// They begin once protocol version 6 is final. A resend goes to all nodes at once: well before its id expires, around
/// that moment, or well after it. The operator also changes the retention, switches it off, and locks payouts.
struct ExpiringTransfers {
  typealias Request = ProtectiveTraders.Request

  static let secondsMin: UInt64 = 1
  /// How often the operator repeats a command until it is final.
  private static let repeatMilliseconds: UInt64 = 300

  private var generator: SeededGenerator
  private let accounts: Int
  private let nodes: Int
  private var hasVersion6 = false
  /// As in the final state, like the next.
  private var seconds: UInt64 = 0
  private var lock: Incident?
  /// The operator's command that is not final yet.
  private var awaited: EngineCommand?
  private var operatorMilliseconds: UInt64 = 0
  private var resends: [(milliseconds: UInt64, transfer: Transfer)] = []

  init(seed: UInt64, accounts: Int, nodes: Int) {
    generator = SeededGenerator(seed: seed ^ 0x45_5850_4952_59)
    (self.accounts, self.nodes) = (accounts, nodes)
  }

  // MARK: What the nodes say

  mutating func saw(_ item: FinalEntry) {
    let stamp = item.entry.stamp
    switch item.entry.command {
    case .adoptRules(let rules)? where rules.includesVersion6 && !hasVersion6:
      (hasVersion6, awaited) = (true, .rememberTransfers(seconds: Self.secondsMin + generator.below(2)))
    case .rememberTransfers(let new)?: seconds = new
    // A late copy of an earlier lock changes nothing.
    case .lockPayouts(let incident)? where item.entry.command == awaited: lock = incident
    case .reconcile(let incident)? where incident == lock: lock = nil
    case .transfer(let transfer)? where !item.isRepeatedTransfer:
      guard hasVersion6, transfer.account.value <= accounts, generator.chance(1, of: 5) else { return }
      resends.append((resendMilliseconds(of: stamp), transfer))
    default: break
    }
    guard let command = item.entry.command, command == awaited else { return }
    awaited = nil
    operatorMilliseconds = stamp.milliseconds + 500 + generator.below(seconds == 0 || lock != nil ? 2_000 : 6_000)
  }

  private mutating func resendMilliseconds(of stamp: Stamp) -> UInt64 {
    // The book counts whole seconds.
    let expiry = (stamp.second + max(seconds, Self.secondsMin) + 1) * 1_000
    switch generator.below(4) {
    case 0: return stamp.milliseconds + generator.below(expiry - stamp.milliseconds)
    case 1: return expiry + generator.below(2_000)
    default: return expiry - 150 + generator.below(200)
    }
  }

  // MARK: Requests

  mutating func next(nowMilliseconds now: UInt64) -> [Request] {
    guard hasVersion6 else { return [] }
    var requests: [Request] = []
    for resend in resends where resend.milliseconds <= now {
      requests += (0..<nodes).map { Request(commands: [.transfer(resend.transfer)], node: $0) }
    }
    resends.removeAll { $0.milliseconds <= now }
    guard now >= operatorMilliseconds else { return requests }
    let command = awaited ?? change(nowMilliseconds: now)
    (awaited, operatorMilliseconds) = (command, now + Self.repeatMilliseconds)
    return requests + [Request(commands: [command])]
  }

  private mutating func change(nowMilliseconds now: UInt64) -> EngineCommand {
    if let lock { return .reconcile(lock) }
    switch generator.below(4) {
    case 0 where seconds != 0: return .rememberTransfers(seconds: 0)
    case 1 where seconds != 0:
      let stamp = Stamp(milliseconds: now)
      return .lockPayouts(Incident(since: stamp, evidence: stamp, through: stamp, survivor: nil))
    default: return .rememberTransfers(seconds: seconds == Self.secondsMin ? seconds + 1 : Self.secondsMin)
    }
  }
}

extension FinalEntry {
  /// Whether the book has rejected this transfer because its id was taken.
  var isRepeatedTransfer: Bool { rejection == .repeated || rejection == .duplicateID }
}
