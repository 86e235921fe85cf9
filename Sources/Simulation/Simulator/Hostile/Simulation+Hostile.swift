import OrderBook
import Primitives
import Replica

/// Counters of events in runs with a hostile customer. They show whether the shared tables really filled up.
package enum HostileCount: String, CaseIterable, Sendable {
  case runs
  /// The most that a book has kept in accounts' own lists at one time, because the shared room was full.
  case keptIDs = "kept_ids"
  case keptCancels = "kept_cancels"
  /// Accounts that have overflowed their own quota of waiting cancels too.
  case overflowedShares = "overflowed_shares"
  case refusedStops = "refused_stops"
  case refusedPayments = "refused_payments"
  /// Hostile submissions that a full tail has refused, and honest ones that its reserve has taken.
  case refusedByFullTail = "refused_by_full_tail"
  case takenByReserve = "taken_by_reserve"
  case cancelAfters = "cancel_afters"
  case icebergSlices = "iceberg_slices"
  case honestRepeats = "honest_repeats"
}

/// The state of a run with a hostile customer.
struct Hostility {
  var customer: HostileCustomer
  var usage = QuotaUsage()
  /// Looked up only, like the next.
  var counts: [HostileCount: Int] = [.runs: 1]
  private var icebergs: Set<Dot> = []

  init(seed: UInt64) { customer = HostileCustomer(seed: seed) }

  mutating func saw(_ item: FinalEntry) {
    customer.saw(item)
    usage.saw(item)
    switch item.entry.command {
    case .order(let order)? where HostileCustomer.owns(order.account):
      if order.displayLots != 0 { icebergs.insert(item.dot) }
      if item.rejection == .tooManyOrders { count(.refusedStops) }
    case .order? where item.rejection == .repeated: count(.honestRepeats)
    case .cancelAfter(let after)? where HostileCustomer.owns(after.account): count(.cancelAfters)
    default: break
    }
    for case .refreshed(let order, _) in item.events where icebergs.contains(order) { count(.icebergSlices) }
  }

  mutating func count(_ what: HostileCount) { counts[what, default: 0] += 1 }

  mutating func reach(_ what: HostileCount, _ level: Int) { counts[what] = max(counts[what, default: 0], level) }
}

extension Simulation {
  package var hostileCounts: [HostileCount: Int] { hostility?.counts ?? [:] }

  /// The hostile customer's client comes after all honest ones.
  var hostileClient: Int { clients.accounts }

  func flood() {
    let (now, count, client) = (wallMilliseconds, profile.nodes, hostileClient)
    guard let submissions = hostility?.customer.burst(nowMilliseconds: now, nodes: count, client: client) else {
      return
    }
    for submission in submissions {
      // Without the network's jitter, so that all arrive in one turn.
      schedule(.request(node: submission.node, submission: clients.add(submission)), after: profile.latencyMin)
    }
    for process in nodes.compactMap(\.process) {
      let kept = process.replica.withBook { $0.ownListCounts }
      hostility?.reach(.keptIDs, kept.names)
      hostility?.reach(.keptCancels, kept.tombstones)
      hostility?.reach(.overflowedShares, kept.losses)
    }
  }

  /// Grants the reserve of a full tail, as a server does. Other runs have none, so that their clients meet refusals.
  func admit(_ submission: Submission, to process: SimulatedProcess) -> Submission {
    guard profile.isHostile, process.replica.isReady else { return submission }
    var admitted = submission
    let client = clients.submissions[Int(submission.firstRequest >> 16)].client
    if submission.commands.count > process.replica.roomForCommands {
      process.commandsAtFullTail[client, default: 0] += submission.commands.count
    }
    guard defect != .keepsNoReserve else { return submission }
    admitted.usesReserve = process.tailReserve.grants(
      submission, of: AccountID(UInt64(client) + 1), room: process.replica.roomForCommands)
    if admitted.usesReserve, client != hostileClient { hostility?.count(.takenByReserve) }
    return admitted
  }

  func noteRefusal(of submission: ClientSubmission, _ reason: RefusalReason, _ node: SimulatedNode) {
    guard submission.client == hostileClient else { return check(node) { $0.refused(submission, reason, node, self) } }
    switch reason {
    case .tailFull: hostility?.count(.refusedByFullTail)
    case .tooManyPayments, .tooManyRefusedPayments: hostility?.count(.refusedPayments)
    default: break
    }
  }
}
