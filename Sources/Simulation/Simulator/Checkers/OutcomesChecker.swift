import EventLog
import Membership
import OrderBook
import Primitives
import Replica

/// Checks that every terminal state that a node has reported to a client as final matches the final book. The state,
/// the reason, and the entry that a duplicate refers to must all match.
///
/// A void order, list or replacement must have the outcome of its first final resubmission. A void cancel must have
/// the outcome of some final cancel of its account. A void command that was never resubmitted must be rejected as
/// `sealed`, unless the book already knew its id, and cannot have forgotten it.
struct OutcomesChecker: Checker {
  let name = "outcomes"

  private struct Outcome: Hashable {
    var state: EntryState
    var reason: UInt8 = 0
    var other = Dot.none

    static func rejected(_ cause: RejectCause, _ other: Dot = .none) -> Outcome {
      Outcome(state: .rejected, reason: cause.rawValue, other: other)
    }
  }

  private enum Name: Hashable {
    case order(AccountID, ClientOrderID)
    case transfer(AccountID?, TransferID)

    init?(_ command: EngineCommand) {
      switch command {
      case .order(let order) where !order.clientOrderID.isNone: self = .order(order.account, order.clientOrderID)
      case .list(let list) where !list.clientID.isNone: self = .order(list.account, list.clientID)
      case .amend(let amend) where amend.renames: self = .order(amend.account, amend.newClientOrderID)
      case .transfer(let transfer): self = .transfer(transfer.idOwner, transfer.id)
      default: return nil
      }
    }
  }

  /// With the newest timestamp in the node's book at that time.
  private var clientReports: [(report: OrderReport, node: Int, stamp: Stamp)] = []
  /// With the final entry that had its id when it was accepted. Looked up only, like all below.
  private var sentByDot: [Dot: (entry: Acknowledged, first: Acknowledged?)] = [:]
  private var endByDot: [Dot: Outcome] = [:]
  private var copies: [Dot: Dot] = [:]
  private var cancelEnds: [AccountID: Set<Outcome>] = [:]
  private var nameByDot: [Dot: Name] = [:]
  /// The first entry that has taken effect under each id; for a transfer id, the first one since it last expired.
  private var firsts: [Name: Acknowledged] = [:]
  /// The orders to which amends have given each id.
  private var renamedOrders: [Name: [Dot]] = [:]
  /// Machines whose book was damaged. Their reports may be arbitrarily wrong.
  private var damagedMachines: Set<Int> = []

  mutating func faultBegan(_ fault: Fault, _ world: Simulation) {
    if fault.kind.isDamage, fault.kind != .falseAttestation { damagedMachines.insert(fault.node) }
  }

  mutating func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation) {
    for entry in entries { sentByDot[entry.dot] = (entry, Name(entry.command).flatMap { firsts[$0] }) }
  }

  mutating func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard !damagedMachines.contains(node.index) else { return nil }
    let stamp = node.process?.replica.withBook { $0.newestKey.stamp } ?? .zero
    for report in reports where report.isFinal && report.state.isTerminal {
      clientReports.append((report, node.index, stamp))
    }
    return nil
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    for event in item.events {
      switch event {
      case .rejected(let entry, let reason, let other): endByDot[entry] = .rejected(reason, other)
      case .cancelled(let order, let reason, _): endByDot[order] = Outcome(state: .cancelled, reason: reason.rawValue)
      case .expired(let order, _): endByDot[order] = Outcome(state: .expired)
      case .done(let entry): endByDot[entry] = Outcome(state: .done)
      case .filled(let fill):
        if fill.makerOpenLots == 0 { endByDot[fill.maker] = Outcome(state: .filled) }
        if fill.takerOpenLots == 0 { endByDot[fill.taker] = Outcome(state: .filled) }
      default: break
      }
    }
    guard let command = item.entry.command else { return nil }
    if let first = command.copiedDot, copies[first] == nil { copies[first] = item.dot }
    switch command {
    // The outcome of a replacement comes with its new order.
    case .order, .replace: break
    default:
      let end = endByDot[item.dot] ?? Outcome(state: .done)
      endByDot[item.dot] = end
      if case .cancel(let cancel) = command { cancelEnds[cancel.account, default: []].insert(end) }
    }
    guard let name = Name(command) else { return nil }
    if case .amend = command {
      guard let order = item.renaming?.order else { return nil }
      renamedOrders[name, default: []].append(order)
    }
    nameByDot[item.dot] = name
    if case .transfer = command, !item.isRepeatedTransfer { firsts[name] = nil }
    // The order of a list has no answer yet. It is always resubmitted if void, so nothing below needs its id.
    if item.rejection == nil, !item.isPartOfList, firsts[name] == nil {
      firsts[name] = Acknowledged(dot: item.dot, stamp: item.entry.stamp, command: command)
    }
    return nil
  }

  mutating func end(_ world: Simulation) -> String? {
    for (report, node, stamp) in clientReports where !world.isForked(report.entry.origin) {
      let other = report.state == .rejected ? report.other : .none
      let outcome = Outcome(state: report.state, reason: report.reason, other: other)
      guard let truth = contradiction(to: outcome, of: report.entry, at: stamp, world) else { continue }
      return "\(world.nodes[node].name) has reported \(report.entry) as \(outcome), final; \(truth)"
    }
    return nil
  }

  private func contradiction(to outcome: Outcome, of dot: Dot, at stamp: Stamp, _ world: Simulation) -> String? {
    if let end = endByDot[copies[dot] ?? dot] { return end == outcome ? nil : "the book has \(end)" }
    guard let (entry, first) = sentByDot[dot] else { return "no node has accepted it" }
    // An order's date may be final before an entry takes it out of the book.
    if case .order(let order) = entry.command, order.expiry > .zero, outcome.state == .expired { return nil }
    guard world.views.isVoid(dot), copies[dot] == nil else { return "it has not ended in the book" }
    switch entry.command {
    case .cancel(let cancel):
      return cancelEnds[cancel.account]?.contains(outcome) == true ? nil : "no cancel of its account has ended so"
    case .order, .list, .replace: return "the book has no copy of it"
    case .amend(let amend) where outcome != .rejected(.sealed):
      let orders = renamedOrders[.order(amend.account, amend.newClientOrderID), default: []]
      return orders.contains { outcome == .rejected(.repeated, $0) } ? nil : "it is void"
    case .amend(let amend):
      if world.hostility?.usage.mayHaveLost(.client(amend.newClientOrderID), of: amend.account) == true { return nil }
    default: break
    }
    if outcome == .rejected(.sealed) {
      guard let first, first.stamp < entry.stamp, first.command == entry.command.canonical else { return nil }
      let mayHaveExpired = stamp.second > first.stamp.second + ExpiringTransfers.secondsMin
      if case .transfer = entry.command, world.profile.hasRetention, mayHaveExpired { return nil }
      return "it repeats \(first.dot)"
    }
    let isOfID = [.rejected(.repeated, outcome.other), .rejected(.duplicateID, outcome.other)].contains(outcome)
    return isOfID && nameByDot[outcome.other] != nil && nameByDot[outcome.other] == Name(entry.command)
      ? nil : "it is void"
  }
}
