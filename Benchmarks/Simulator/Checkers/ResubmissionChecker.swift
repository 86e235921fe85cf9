import EventLog
import OrderBook
import Primitives
import Replica

/// Acknowledged commands that became void are resubmitted unchanged as soon as possible: cancels, and limit orders that
/// may rest. No order returns after its cancel.
///
/// It goes by what clients were told and by final entries, not by the rules that the book has for names.
struct ResubmissionChecker: Checker {
  let name = "resubmission"

  private struct Name: Hashable {
    var account: AccountID
    var reference: OrderReference
  }

  /// The newest second at which a name was cancelled, by final cancels that were accepted. Looked up only, as below.
  private var cancelled: [Name: UInt64] = [:]
  /// Final orders, by the first dot that they ever had.
  private var orders: Set<Dot> = []
  /// Final cancels, with the machine that wrote them.
  private var cancels: Set<Written> = []
  private var newest = Stamp.zero
  /// As clients know them. `knownBy` counts how many acknowledged entries of each machine are in it.
  private var commandOf: [Dot: Command] = [:]
  private var knownBy: [Int]

  private struct Written: Hashable {
    var machine: Int
    var name: Name
  }

  init(nodes: Int) { knownBy = Array(repeating: 0, count: nodes) }

  private mutating func learn(_ world: Simulation) {
    for machine in knownBy.indices {
      for entry in world.acknowledged[machine][knownBy[machine]...] { commandOf[entry.dot] = entry.command }
      knownBy[machine] = world.acknowledged[machine].count
    }
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    learn(world)
    newest = item.entry.stamp
    switch item.entry.command {
    case .order(let order)?:
      return follow(order, item.dot, item.events, item.entry.stamp, world)
    case .cancel(let cancel)?:
      follow(cancel, item.dot, item.events, item.entry.stamp, world)
    case .instrument, .amend, .cancelAll, nil: break
    }
    return nil
  }

  private mutating func follow(
    _ cancel: Cancel, _ dot: Dot, _ events: [OrderEvent], _ stamp: Stamp, _ world: Simulation
  ) {
    let name = Name(account: cancel.account, reference: cancel.target)
    if let machine = world.machine(of: dot.origin) { cancels.insert(Written(machine: machine, name: name)) }
    var isRefused = false
    for event in events {
      // A cancel of an unknown dot still counts: the order is cancelled if it arrives later.
      if case .rejected(_, let reason, _) = event { isRefused = reason != .unknownOrder || cancel.targetsID }
    }
    if !isRefused { cancelled[name] = stamp.second }
  }

  private mutating func follow(
    _ order: Order, _ dot: Dot, _ events: [OrderEvent], _ stamp: Stamp, _ world: Simulation
  ) -> String? {
    var first = order.firstDot
    if !first.isNone {
      orders.insert(first)
      if let text = difference(order, dot, world) { return text }
    }
    var isOpen = false
    for event in events {
      switch event {
      case .accepted(let subject): if subject == dot { isOpen = true }
      case .cancelled(let subject, _, _), .expired(let subject, _): if subject == dot { isOpen = false }
      default: break
      }
    }
    guard isOpen else { return nil }
    if first.isNone { first = dot }
    var names = [OrderReference.dot(dot), .dot(first)]
    if !order.clientOrderID.isNone { names.append(.client(order.clientOrderID)) }
    for name in names {
      guard let second = cancelled[Name(account: order.account, reference: name)] else { continue }
      if stamp.second <= second + Limits.clientOrderIDWindowMilliseconds / 1_000 {
        return "\(dot), which was \(first) first, takes effect after a cancel of \(name)"
      }
    }
    return nil
  }

  /// An order that comes again is the one that was void, and of the same machine.
  private func difference(_ order: Order, _ dot: Dot, _ world: Simulation) -> String? {
    guard world.views.isVoid(order.firstDot) else { return "\(dot) resubmits \(order.firstDot), which is not void" }
    guard world.machine(of: order.firstDot.origin) == world.machine(of: dot.origin) else {
      return "\(dot) resubmits \(order.firstDot) of another node"
    }
    guard case .order(var sent)? = commandOf[order.firstDot] else { return nil }
    sent.firstDot = order.firstDot
    return Command.order(sent).canonical == .order(order) ? nil : "\(dot) is resubmitted as \(order), but was \(sent)"
  }

  mutating func end(_ world: Simulation) -> String? {
    learn(world)
    guard world.isEverybodyRunning else { return nil }
    for (machine, all) in world.acknowledged.enumerated() {
      let node = world.nodes[machine]
      if node.hasLostData || node.hasDamage || node.process == nil { continue }
      for entry in all where world.views.isVoid(entry.dot) {
        switch entry.command {
        case .order(let order):
          let isOver = order.timeInForce == .goodTillDate && order.expiry <= newest
          guard order.isResubmittable, !isOver, !orders.contains(entry.dot) else { continue }
          return "\(entry.dot), \(order), was acknowledged and is void, and \(node.name) has not resubmitted it"
        case .cancel(let cancel):
          let name = Name(account: cancel.account, reference: cancel.target)
          guard !cancels.contains(Written(machine: machine, name: name)) else { continue }
          return "\(entry.dot), \(cancel), was acknowledged and is void, and \(node.name) has not resubmitted it"
        case .instrument, .amend, .cancelAll: continue
        }
      }
    }
    return nil
  }
}

extension Cancel {
  fileprivate var targetsID: Bool { if case .client = target { true } else { false } }
}
