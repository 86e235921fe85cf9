import OrderBook
import Primitives
import Replica

/// Checks that a flood from one account does not lock out other accounts. An honest command is never refused because a
/// table or queue is full, unless its own account has used up its quota.
///
/// `DoubleEntryChecker` and `ResubmissionChecker` detect a client order id or a cancel that a flood has evicted.
struct QuotasChecker: Checker {
  let name = "shares"

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let usage = world.hostility?.usage, let reason = item.rejection else { return nil }
    var isWrong = [.tooManyCancelAfters, .tooManyTransfers].contains(reason)
    if case .order(let order)? = item.entry.command, !HostileCustomer.owns(order.account) {
      // The book seals every void replacement, with or without a flood.
      let isOfVoidReplacement = item.replacing?.replacement.firstDot.isNone == false
      if reason == .sealed { isWrong = !isOfVoidReplacement && !maySeal(order, at: item.entry.stamp, usage) }
      // An operator's cap gives the same reason.
      if reason == .tooManyOrders, !world.profile.hasControls {
        let stops = sent(by: Int(order.account.value) - 1, world) {
          if case .order(let order) = $0 { order.type == .stop } else { false }
        }
        isWrong = stops <= AccountTerms().unbackedOrdersMax
      }
    }
    return isWrong ? "\(item.dot) is rejected as \(reason), although its account is within its quota" : nil
  }

  private func maySeal(_ order: Order, at stamp: Stamp, _ usage: QuotaUsage) -> Bool {
    guard order.isResubmittable, let second = order.cancellableSince(at: stamp)?.second else { return true }
    return usage.limitSet.second >= second
      || usage.hasFilledQuota(order.account, since: Stamp(milliseconds: second * 1_000))
  }

  mutating func refused(
    _ submission: ClientSubmission, _ reason: RefusalReason, _ node: SimulatedNode, _ world: Simulation
  ) -> String? {
    guard world.profile.isHostile else { return nil }
    switch reason {
    case .tailFull:
      if node.process?.commandsAtFullTail[submission.client] ?? 0 > TailReserve.quota { return nil }
    case .tooManyPayments, .tooManyRefusedPayments:
      let transfers = world.history.entries.count { if case .transfer? = $0.entry.command { true } else { false } }
      if transfers >= AccountTerms().refusedPaymentsMax { return nil }
    default: return nil
    }
    return "client \(submission.client + 1) is refused with \(reason), although it is within its quota"
  }

  private func sent(by client: Int, _ world: Simulation, where isMeant: (EngineCommand) -> Bool) -> Int {
    world.clients.submissions.filter { $0.client == client }.flatMap(\.commands).count(where: isMeant)
  }
}
