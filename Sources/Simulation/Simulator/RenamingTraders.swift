import OrderBook
import Primitives

/// The simulated clients of the profile `renames`. They assign new client order ids to the orders of all other clients.
///
/// They learn of an order when a node acknowledges it, so they also rename orders that later become void.
struct RenamingTraders {
  typealias Request = ProtectiveTraders.Request

  private static let recentMax = 40

  private struct Target {
    let dot: Dot
    let order: Order
    /// Its order id, and every client order id that it was meant to have.
    var names: [OrderReference]
    var isFinal = false
  }

  private var generator: SeededGenerator
  private var ids = 0
  /// Recent orders that no final entry has ended.
  private var targets: [Target] = []
  private var sent: [Amend] = []

  init(seed: UInt64) { generator = SeededGenerator(seed: seed ^ 0x52_454E_414D_4553) }

  // MARK: What the nodes say

  mutating func wasReported(_ entry: Acknowledged) {
    guard case .order(let order) = entry.command else { return }
    let id: [OrderReference] = order.clientOrderID.isNone ? [] : [.client(order.clientOrderID)]
    targets.append(Target(dot: entry.dot, order: order, names: [.dot(entry.dot)] + id))
    if targets.count > Self.recentMax { targets.remove(at: generator.pick(0...Self.recentMax)) }
  }

  mutating func saw(_ item: FinalEntry) {
    for event in item.events {
      switch event {
      case .accepted(let dot):
        if let index = targets.firstIndex(where: { $0.dot == dot }) { targets[index].isFinal = true }
      case .rejected(let dot, _, _), .cancelled(let dot, _, _), .expired(let dot, _): forget(dot)
      case .filled(let fill):
        if fill.makerOpenLots == 0 { forget(fill.maker) }
        if fill.takerOpenLots == 0 { forget(fill.taker) }
      default: break
      }
    }
  }

  private mutating func forget(_ dot: Dot) { targets.removeAll { $0.dot == dot } }

  // MARK: Requests

  mutating func next() -> [Request] {
    guard !targets.isEmpty else { return [] }
    let index = generator.pick(0...(targets.count - 1))
    let target = targets[index]
    switch generator.below(12) {
    case 0: return [Request(commands: [.cancel(Cancel(account: target.order.account, target: pick(target.names)))])]
    case 1..<3 where !sent.isEmpty: return [Request(commands: [.amend(pick(sent))])]
    case 3 where target.isFinal && !target.order.clientOrderID.isNone && target.order.protection.isNone:
      return [Request(commands: [.order(target.order)])]
    default:
      let amend = rename(target)
      targets[index].names.append(.client(amend.newClientOrderID))
      sent = sent.suffix(Self.recentMax - 1) + [amend]
      return [Request(commands: [.amend(amend)])] + rivals(of: amend)
    }
  }

  private mutating func rename(_ target: Target) -> Amend {
    var amend = Amend(account: target.order.account, target: pick(target.names), priceTicks: nil, quantityLots: nil)
    if generator.chance(1, of: 3) { amend.priceTicks = Int64(generator.pick(985...1_015)) }
    if generator.chance(1, of: 3) { amend.quantityLots = Int64(generator.pick(1...30)) }
    ids += 1
    amend.newClientOrderID = ClientOrderID("r\(ids)") ?? .none
    return amend
  }

  /// Commands with the amend's new id, for other nodes at the same time: copies, a cancel, or another order's amend.
  private mutating func rivals(of amend: Amend) -> [Request] {
    switch generator.below(10) {
    case 0..<3: return (1...2).map { Request(commands: [.amend(amend)], node: $0) }
    case 3:
      let cancel = Cancel(account: amend.account, target: .client(amend.newClientOrderID))
      return [Request(commands: [.cancel(cancel)], node: 1)]
    case 4:
      var rival = amend
      rival.target = .dot(pick(targets.filter { $0.order.account == amend.account }).dot)
      return [Request(commands: [.amend(rival)], node: 1)]
    default: return []
    }
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...(values.count - 1))] }
}
