import CommandSupport
import EventLog
import Formats
import Inspect
import RialtoClient

extension ExplainCommand {
  /// The orders of an order list, read from their batch, with their outcomes from one node's history tables.
  struct ListHistory {
    struct Member {
      var dot: Dot
      var role: ListRole
      var order: Order
      /// Nil while it is not final.
      var outcome: OrderOutcome?

      var status: String {
        guard let outcome else { return "not final yet" }
        return outcome.wait?.isHeld == true && !outcome.status.isTerminal ? "held" : outcome.statusText
      }

      var isOpen: Bool { outcome?.status.isTerminal == false }
    }

    var dot: Dot
    var kind: ListKind
    var members: [Member] = []

    var progress: String {
      let open = members.count(where: \.isOpen)
      return open == 0
        ? "all its orders have ended" : "\(open) of its \(members.count) orders \(open == 1 ? "is" : "are") open"
    }

    private func otherLeg(of order: Dot) -> Member? {
      guard let role = members.first(where: { $0.dot == order })?.role, role.isLeg else { return nil }
      return members.first { $0.dot == role.otherLeg(of: order) }
    }

    func sharesLock(_ order: Dot) -> Bool { otherLeg(of: order)?.isOpen ?? false }

    /// Names the order of the list that has caused a cancel; nil if none has, or if the history tables do not show it.
    func words(for cause: CancelCause, of order: Dot) -> String? {
      if cause == .workingOrderEnded, let working = members.first, working.outcome != nil {
        return "its working order \(working.dot) ended before it was completely filled: \(working.status)"
      }
      guard cause == .otherLeg, let other = otherLeg(of: order), let outcome = other.outcome else { return nil }
      if other.order.isStop, outcome.triggeredStamp != .zero { return "its other leg \(other.dot) was triggered" }
      return "its other leg \(other.dot) " + (outcome.filledLots > 0 ? "traded" : "ended: \(other.status)")
    }

    func lines(_ text: EntryText) -> [String] {
      ["", "list           \(dot) (\(kind))"]
        + members.map { "  " + "\($0.dot)".padded(13) + "\(text.terms(of: $0.order)): \($0.status)" }
    }

    func json(_ text: EntryText) -> JSONLine {
      let orders = members.map { member in
        JSONLine([
          "order": member.dot.description, "entry": text.describe(member.order), "status": member.outcome?.statusText,
        ])
      }
      return JSONLine(["id": dot.description, "kind": kind.description, "orders": orders])
    }
  }
}

/// The parts of a report that concern trailing stops and lists.
extension ExplainCommand.Lifecycle {
  mutating func addProtection(from source: NodeSource) async throws {
    if let outcome, outcome.wait?.trackingStamp ?? .zero != .zero, !outcome.status.isTerminal {
      // Only the book has the extreme price, and a node reveals it only to the order's account.
      let ticks = try? await source.client.order(.dot(dot), level: .atLeast(.zero, waitMilliseconds: 1)).extremeTicks
      extremeTicks = ticks == 0 ? nil : ticks
    }
    var found: ExplainCommand.ListHistory
    if let role = order?.protection.role {
      found = ExplainCommand.ListHistory(dot: role.list(of: dot), kind: role.kind)
    } else if case .command(.list(let list)) = entry.payload {
      found = ExplainCommand.ListHistory(dot: dot, kind: list.kind)
    } else {
      return
    }
    for role in found.kind.roles {
      let id = role.order(of: found.dot)
      guard case .command(.order(let order))? = batch.entry(at: id.sequence)?.payload, order.protection.role == role
      else { continue }
      var member = ExplainCommand.ListHistory.Member(dot: id, role: role, order: order)
      if case .fate(let outcome) = try await source.require(.fate(id)) { member.outcome = outcome }
      found.members.append(member)
    }
    list = found
  }

  private func tracked(_ text: EntryText) -> (extreme: String, trigger: String)? {
    guard let order, let extremeTicks else { return nil }
    let trigger = order.protection.trailingTicks(order.side, extremeTicks: extremeTicks)
    return (text.price(extremeTicks, of: order.instrument), text.price(trigger, of: order.instrument))
  }

  /// How the order has waited, in the order of time.
  func waitLines(_ text: EntryText) -> [String] {
    guard let order, let outcome else { return [] }
    var lines: [String] = []
    if outcome.wait?.isHeld == true, let working = list?.members.first?.dot {
      lines.append(
        "held           " + (outcome.status.isTerminal ? "and never released" : "until \(working) is filled"))
    }
    if let since = outcome.wait?.trackingStamp, since != .zero {
      let now = tracked(text).map { "; \(order.side.extremeWords) \($0.extreme), so it triggers at \($0.trigger)" }
      lines.append("tracking       since \(EntryText.time(since))\(now ?? "")")
    }
    if outcome.triggeredStamp != .zero {
      lines.append((order.isStop ? "triggered" : "released").padded(15) + EntryText.time(outcome.triggeredStamp))
    }
    return lines
  }

  func protectionMembers(_ text: EntryText) -> KeyValuePairs<String, (any JSONMember)?> {
    let since = outcome?.wait?.trackingStamp ?? .zero
    let cause = outcome.flatMap { $0.status == .cancelled ? CancelCause(known: $0.reason) : nil }
    return [
      "list": list?.json(text), "held": outcome?.wait?.isHeld == true ? true : nil,
      "tracking_since": since == .zero ? nil : since.description, "extreme": tracked(text)?.extreme,
      "trigger": tracked(text)?.trigger, "because": cause.flatMap { list?.words(for: $0, of: dot) },
    ]
  }
}
