import EventLog
import Membership
import OrderBook
import Primitives

/// Checks that void commands are resubmitted, and that a resubmission never defeats a cancel.
///
/// - Every accepted order, order list, replacement and cancel that became void is resubmitted unchanged, unless its
///   node has lost data.
/// - No resubmitted order takes effect after a cancel of its order id, however long ago that cancel was. Any other
///   cancel of an order or a list counts for as long as the book remembers client order ids.
/// - No resubmitted order takes effect ahead of its own void cancel, or after a later cancel-all of its account. A void
///   replacement of it counts as a cancel, unless the book has rejected that for another cause than `sealed`.
///
/// The checker uses only the answers that clients received and the final entries. It does not reuse the book's own
/// rules for ids.
struct ResubmissionChecker: Checker {
  let name = "resubmission"

  private struct Name: Hashable {
    var account: AccountID
    var reference: OrderReference
  }

  /// The newest second at which a name was cancelled, by final cancels that were accepted. Looked up only, as below.
  private var cancelled: [Name: UInt64] = [:]
  /// The original ids of final orders, lists and replacements.
  private var orderDots: Set<Dot> = []
  /// Why the book has rejected the first copy of each void replacement.
  private var causeByReplacement: [Dot: RejectCause] = [:]
  /// The names of final cancels, accepted or not. Any node may have logged them.
  private var cancels: Set<Name> = []
  /// Final cancel-alls that carry their original timestamp.
  private var cancelAlls: [AccountID: [CancelAll]] = [:]
  /// The original timestamps of those that were copies of a signed request, and so cancel nothing.
  private var repeatedCancelAlls: Set<Stamp> = []
  /// As clients know them. `knownBy` counts how many acknowledged entries of each machine are in it.
  private var sentByDot: [Dot: Acknowledged] = [:]
  private var knownBy: [Int]

  init(nodes: Int) { knownBy = Array(repeating: 0, count: nodes) }

  private mutating func learn(_ world: Simulation) {
    for machine in knownBy.indices {
      for entry in world.acknowledged[machine][knownBy[machine]...] { sentByDot[entry.dot] = entry }
      knownBy[machine] = world.acknowledged[machine].count
    }
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    learn(world)
    switch item.entry.command {
    case .order(let order)?:
      if let (dot, copy) = item.replacing, !copy.firstDot.isNone, causeByReplacement[copy.firstDot] == nil {
        causeByReplacement[copy.firstDot] = item.rejection(of: dot)
      }
      return follow(order, item.dot, item.events, item.entry.stamp, world)
    case .list(let list)?:
      return follow(list, item, world)
    case .replace(let replacement)?:
      return follow(replacement, item.dot, world)
    case .cancel(let cancel)?:
      follow(cancel, item.events, item.entry.stamp)
    case .cancelAll(let all)?:
      if all.firstStamp != .zero { cancelAlls[all.account, default: []].append(all) }
      if item.rejection == .repeated { repeatedCancelAlls.insert(all.firstStamp) }
    case .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers, .lockPayouts,
      .reconcile, .adoptRules, .account, nil:
      break
    }
    return nil
  }

  private mutating func follow(_ cancel: Cancel, _ events: [EngineEvent], _ stamp: Stamp) {
    let name = Name(account: cancel.account, reference: cancel.target)
    cancels.insert(name)
    var isRefused = false
    for event in events {
      // A cancel of an unknown order id still counts: the order is cancelled if it arrives later.
      if case .rejected(_, let reason, _) = event { isRefused = reason != .unknownOrder || cancel.targetsID }
    }
    if !isRefused { cancelled[name] = stamp.second }
  }

  private mutating func follow(_ copy: Replacement, _ dot: Dot, _ world: Simulation) -> String? {
    guard !copy.firstDot.isNone else { return nil }
    orderDots.insert(copy.firstDot)
    guard world.views.isVoid(copy.firstDot) else { return "\(dot) resubmits \(copy.firstDot), which is not void" }
    guard let void = sentByDot[copy.firstDot], !world.isForked(dot.origin) else { return nil }
    // Its node chooses the timestamp of the target again.
    if case .replace(let original) = void.command, original.cancel.account == copy.cancel.account,
      original.cancel.target == copy.cancel.target
    {
      return nil
    }
    return "\(dot) is resubmitted as \(copy), but was \(void.command)"
  }

  /// A cancel of any name of a list or of its orders cancels them all, also if it comes first.
  private mutating func follow(_ list: ListEntry, _ item: FinalEntry, _ world: Simulation) -> String? {
    if !list.firstDot.isNone {
      orderDots.insert(list.firstDot)
      guard world.views.isVoid(list.firstDot) else {
        return "\(item.dot) resubmits \(list.firstDot), which is not void"
      }
    }
    let cancelledAtOnce = item.events.count { if case .cancelled(_, .tombstone, _) = $0 { true } else { false } }
    guard item.rejection == nil, cancelledAtOnce < item.placed.count else { return nil }
    let ids = (item.placed.map(\.order.clientOrderID) + [list.clientID]).filter { !$0.isNone }
    let names: [OrderReference] = (item.placed.map(\.dot) + [item.dot]).map { .dot($0) } + ids.map { .client($0) }
    for name in names where world.hostility?.usage.mayHaveLost(name, of: list.account) != true {
      guard let second = cancelled[Name(account: list.account, reference: name)],
        item.entry.stamp.second <= second + Limits.clientOrderIDWindowMilliseconds / 1_000
      else { continue }
      return "the list \(item.dot) takes effect after a cancel of \(name)"
    }
    return nil
  }

  private mutating func follow(
    _ order: Order, _ dot: Dot, _ events: [EngineEvent], _ stamp: Stamp, _ world: Simulation
  ) -> String? {
    let isCopy = !order.firstDot.isNone
    if isCopy {
      orderDots.insert(order.firstDot)
      if let text = difference(order, dot, stamp, world) { return text }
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
    let first = isCopy ? order.firstDot : dot
    var names = [OrderReference.dot(dot), .dot(first)]
    if !order.clientOrderID.isNone { names.append(.client(order.clientOrderID)) }
    for name in names {
      guard let second = cancelled[Name(account: order.account, reference: name)] else { continue }
      // The book must seal a copy if it has lost a cancel of the void order.
      if !isCopy || name == .dot(dot), world.hostility?.usage.mayHaveLost(name, of: order.account) == true { continue }
      if isCopy && name == .dot(first) || stamp.second <= second + Limits.clientOrderIDWindowMilliseconds / 1_000 {
        return "\(dot), which was \(first) first, takes effect after a cancel of \(name)"
      }
    }
    return isCopy ? escape(order, names, world).map { "\(dot), which was \(first) first, takes effect \($0)" } : nil
  }

  /// Why the copy of a void order must not take effect, although no cancel of it is final.
  private func escape(_ order: Order, _ names: [OrderReference], _ world: Simulation) -> String? {
    guard order.isResubmittable else { return "although it was meant for the moment" }
    guard let void = sentByDot[order.firstDot], let machine = world.machine(of: void.dot.origin) else { return nil }
    func isCovered(by all: CancelAll, at stamp: Stamp) -> Bool {
      all.account == order.account && (all.instrument.isNone || all.instrument == order.instrument)
        && stamp > void.stamp && !repeatedCancelAlls.contains(stamp)
    }
    if cancelAlls[order.account, default: []].contains(where: { isCovered(by: $0, at: $0.firstStamp) }) {
      return "after a later cancel-all"
    }
    if world.nodes[machine].hasLostData || world.nodes[machine].hasDamage { return nil }
    for later in world.acknowledged[machine] where later.dot.origin == void.dot.origin && void.dot < later.dot {
      switch later.command {
      case .cancel(let cancel) where cancel.account == order.account && names.dropFirst().contains(cancel.target):
        return "before its cancel \(later.dot)"
      case .replace(let replacement):
        let cancel = replacement.cancel
        guard cancel.account == order.account, names.dropFirst().contains(cancel.target) else { continue }
        guard let cause = causeByReplacement[later.dot] else { return "before its replacement \(later.dot)" }
        if cause == .sealed { return "although its void replacement \(later.dot) must cancel it" }
      case .cancelAll(let all) where isCovered(by: all, at: later.stamp):
        return "before the cancel-all \(later.dot)"
      default: continue
      }
    }
    return nil
  }

  /// A resubmitted order must equal the void one, and state its true age.
  private func difference(_ order: Order, _ dot: Dot, _ stamp: Stamp, _ world: Simulation) -> String? {
    guard world.views.isVoid(order.firstDot) else { return "\(dot) resubmits \(order.firstDot), which is not void" }
    // An author that signs two logs alters an order in one of them, which may be a copy.
    if world.isForked(dot.origin) { return nil }
    guard let void = sentByDot[order.firstDot], case .order(var original) = void.command else { return nil }
    if order.voidAge != Order.voidAgeMax, order.firstStamp(at: stamp) != void.stamp {
      return "\(dot) says that it was taken at \(order.firstStamp(at: stamp)), and \(void.dot) has \(void.stamp)"
    }
    (original.firstDot, original.voidAge) = (order.firstDot, order.voidAge)
    if EngineCommand.order(original).canonical == .order(order) { return nil }
    return "\(dot) is resubmitted as \(order), but was \(original)"
  }

  mutating func end(_ world: Simulation) -> String? {
    learn(world)
    guard world.isEverybodyRunning else { return nil }
    for (machine, all) in world.acknowledged.enumerated() {
      let node = world.nodes[machine]
      if node.hasLostData || node.hasDamage || node.process == nil { continue }
      for entry in all where world.views.isVoid(entry.dot) && isMissing(entry) {
        return "\(entry.dot), \(entry.command), was acknowledged and is void, and \(node.name) has not resubmitted it"
      }
    }
    return nil
  }

  private func isMissing(_ void: Acknowledged) -> Bool {
    switch void.command {
    case .order, .list, .replace: return !orderDots.contains(void.dot)
    case .cancel(let cancel):
      return !cancels.contains(Name(account: cancel.account, reference: cancel.target))
    case .cancelAll(let all):
      return !cancelAlls[all.account, default: []].contains { $0.firstStamp == void.stamp }
    case .instrument, .amend, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers, .lockPayouts,
      .reconcile,
      .adoptRules, .account:
      return false
    }
  }
}

extension Cancel {
  fileprivate var targetsID: Bool { if case .client = target { true } else { false } }
}
