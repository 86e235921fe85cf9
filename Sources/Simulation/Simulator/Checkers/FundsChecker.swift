import OrderBook
import Primitives

/// Checks that money is conserved, and that transfers and cancel-afters take effect correctly.
///
/// - The nodes' final balances equal those of the independent model `FinalAccounts`, and no free balance is ever
///   negative. So every exact fee is its rate times the amount received, rounded up to 10^-18, and no rebate exceeds
///   its fee.
/// - Each transfer id takes effect at most once within its retention, and is free again after it (`FinalTransferIDs`).
///   An idle cluster forgets transfers too. No transfer is logged more often than clients sent it.
/// - A cancel-after fires at its deadline, even in an idle cluster. No void order of its account takes effect
///   afterwards.
struct FundsChecker: Checker {
  let name = "funds"
  /// By then an idle cluster without faults has fired a deadline.
  static let firingMilliseconds: UInt64 = 2_000

  private var accounts = FinalAccounts()
  private var transferIDs = FinalTransferIDs()
  private var deadlines: [(account: AccountID, stamp: Stamp)] = []
  /// Looked up only.
  private var firedByAccount: [AccountID: Stamp] = [:]
  private var samples = 0

  // MARK: Final entries

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    (follow(item) ?? transferIDs.follow(item) ?? revivedOrder(item, world)).map { "\(item.dot): \($0)" }
  }

  private mutating func follow(_ item: FinalEntry) -> String? {
    let due = deadlines.filter { $0.stamp <= item.entry.stamp }.map(\.account)
    deadlines.removeAll { $0.stamp <= item.entry.stamp }
    // Expiries and deadlines come before the entry's own events.
    let overdue = item.events.prefix { $0.isOverdue }
    for event in overdue {
      if case .cancelled(let order, _, _) = event, !due.contains(where: { $0 == accounts.owner(ofOpen: order) }) {
        return "a cancel-after that is not due cancels \(order)"
      }
      if let text = accounts.follow(event, of: item) { return text }
    }
    for account in due {
      firedByAccount[account] = item.entry.stamp
      if accounts.openOrders(of: account) > 0 { return "account \(account) has open orders after its deadline" }
    }
    for event in item.events[overdue.count...] {
      if let text = accounts.follow(event, of: item) { return text }
    }
    if case .cancelAfter(let after)? = item.entry.command, item.rejection == nil {
      deadlines.removeAll { $0.account == after.account }
      let stamp = Stamp(item.entry.stamp.value + Stamp(milliseconds: after.milliseconds).value)
      if after.milliseconds > 0 { deadlines.append((after.account, stamp)) }
    }
    return accounts.overdraft()
  }

  private func revivedOrder(_ item: FinalEntry, _ world: Simulation) -> String? {
    // A copy under the first rules has no age: its node has decided, not the book.
    guard case .order(let order)? = item.entry.command, order.voidAge != 0, let fired = firedByAccount[order.account],
      item.entry.stamp.milliseconds <= fired.milliseconds + Limits.clientOrderIDWindowMilliseconds
    else { return nil }
    // The account's own later commands may push out the record of the firing. That frees only later orders.
    let isLater = order.firstStamp(at: item.entry.stamp) > fired
    if isLater, world.hostility?.usage.hasFilledQuota(order.account, since: fired) == true { return nil }
    let hasEffect = item.events.contains {
      switch $0 {
      case .rested(let dot, _): dot == item.dot
      case .filled(let fill): fill.taker == item.dot
      default: false
      }
    }
    return hasEffect ? "the void order \(order.firstDot) takes effect after its account's cancel-after has fired" : nil
  }

  // MARK: The nodes' balances

  mutating func sample(_ world: Simulation) -> String? {
    guard !accounts.isEmpty else { return nil }
    samples += 1
    // It rolls the tentative entries back: one node each time.
    for offset in world.nodes.indices {
      let node = world.nodes[(samples + offset) % world.nodes.count]
      if let balances = finalBalances(of: node, world) { return difference(balances, node) }
    }
    return nil
  }

  private func finalBalances(of node: SimulatedNode, _ world: Simulation) -> [Balance]? {
    world.readNewestFinalBook(of: node) { $0.allBalances }
  }

  private func difference(_ balances: [Balance], _ node: SimulatedNode) -> String? {
    accounts.difference(from: balances).map { "at \(node.name), \($0)" }
  }

  mutating func end(_ world: Simulation) -> String? {
    for node in world.nodes {
      if let balances = finalBalances(of: node, world), let text = difference(balances, node) { return text }
    }
    guard world.isEverybodyRunning else { return nil }
    let now = world.wallMilliseconds
    if let late = deadlines.first(where: { $0.stamp.milliseconds + Self.firingMilliseconds <= now }) {
      return "the deadline of account \(late.account) passed \(now - late.stamp.milliseconds) ms ago, and has not fired"
    }
    if world.profile.hasRetention, transferIDs.forgets, let node = world.nodeWithTransfersToForget {
      return "\(node.name) is idle, and has not forgotten its old transfers"
    }
    return commandOfNoClient(world)
  }

  /// Each transfer, change and cancel-after in a log, final or void, needs a client's request of its own.
  private func commandOfNoClient(_ world: Simulation) -> String? {
    var unusedByCommand = world.clients.requestsByCommand
    var logged = world.history.entries.compactMap(\.entry.command)
    for entries in world.acknowledged { logged += entries.filter { world.views.isVoid($0.dot) }.map(\.command) }
    for command in logged where command.isLoggedOnce {
      unusedByCommand[command, default: 0] -= 1
      if unusedByCommand[command, default: 0] < 0 { return "\(command) was logged more often than clients sent it" }
    }
    return nil
  }
}

extension EngineEvent {
  fileprivate var isOverdue: Bool {
    switch self {
    case .expired, .cancelled(_, .cancelAfter, _): true
    default: false
    }
  }
}
