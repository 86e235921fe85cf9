import EventLog
import OrderBook
import Primitives

/// Checks that a replacement is atomic, so that it never leaves an account without its stop, or with two.
///
/// - Its two entries are consecutive, and in one batch. So they are void together or not at all.
/// - It cancels the old order, with its whole list, if and only if it places the new one. A new stop that would close
///   at once without a complete fill does not count as placed.
/// - A void replacement places nothing, however often it is resubmitted. It cancels neither a stop nor a list.
///
/// `DoubleEntryChecker` checks that no client order id and no original order id takes effect twice.
struct ReplacementsChecker: Checker {
  let name = "replacements"

  private var orders = FinalOrders()
  private var requests = FinalRequests()
  /// Final first entries whose new order is not final yet.
  private var undecided: [Dot] = []

  mutating func accepted(submission: Int, _ entries: [Acknowledged], _ world: Simulation) -> String? {
    for entry in entries where entry.command.isReplacement {
      guard let machine = world.machine(of: entry.dot.origin) else { continue }
      if let text = split(after: entry.dot, at: world.nodes[machine], world) { return text }
    }
    return nil
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    requests.begin(item)
    for event in item.events {
      orders.follow(event, of: item)
      requests.follow(event, of: item)
    }
    orders.finish(item)
    requests.finish(item)
    if let index = undecided.firstIndex(where: { $0.origin == item.dot.origin }) {
      let first = undecided.remove(at: index)
      guard let replacement = item.replacing?.replacement, let order = item.order(item.dot) else {
        return "\(item.dot) follows the replacement \(first), and is not its new order"
      }
      return objection(to: replacement, at: first, order, item).map { "\(item.dot): the replacement \(first) \($0)" }
    }
    guard item.entry.command?.isReplacement == true else { return nil }
    undecided.append(item.dot)
    if item.events.contains(where: { $0.subjects.first == item.dot }) || !item.cancelledOnRequest.isEmpty {
      return "the replacement \(item.dot) is decided before its new order: \(item.events)"
    }
    return split(after: item.dot, at: node, world)
  }

  mutating func end(_ world: Simulation) -> String? {
    undecided.first.map { "the replacement \($0) is final, and its new order is not" }
  }

  /// Nil unless a stored batch ends with this first entry.
  private func split(after dot: Dot, at node: SimulatedNode, _ world: Simulation) -> String? {
    guard !node.hasDamage, !world.isForked(dot.origin) else { return nil }
    let rows = node.disk.rows(of: dot.origin)
    let index = rows.leadingCount { $0.lastSequence < dot.sequence }
    guard index < rows.count, rows[index].lastSequence == dot.sequence else { return nil }
    return "at \(node.name), a batch ends between the replacement \(dot) and its new order"
  }

  // MARK: Outcomes

  private func objection(to replacement: Replacement, at dot: Dot, _ order: Order, _ item: FinalEntry) -> String? {
    let oldOrders = item.cancelledOnRequest.compactMap { orders[$0] }
    if let other = oldOrders.first(where: { !requests.isTarget($0, of: replacement.cancel) }) {
      return "cancels \(other.dot), which it does not name"
    }
    if let left = oldOrders.flatMap(\.listed).first(where: { orders[$0]?.isOpen == true }) {
      return "cancels a list, and leaves \(left) open"
    }
    let (cause, isDone) = (item.rejection(of: dot), item.events.contains(.done(entry: dot)))
    guard isDone == (cause == nil) else { return "has no outcome, or two: \(item.events)" }
    guard replacement.firstDot.isNone else { return objection(toVoid: replacement, cause, order, oldOrders, item) }
    if let old = oldOrders.first, !isPlaced(order, item) {
      return "cancels \(old.dot) without placing its new order: \(item.events)"
    }
    let isWhole = isDone == !oldOrders.isEmpty && isDone == item.events.contains(.accepted(order: item.dot))
    return isWhole && cause == item.rejection ? nil : "takes effect in part: \(item.events)"
  }

  private func objection(
    toVoid copy: Replacement, _ cause: RejectCause?, _ order: Order, _ oldOrders: [FinalOrders.Item], _ item: FinalEntry
  ) -> String? {
    guard order.firstDot == Dot(origin: copy.firstDot.origin, sequence: copy.firstDot.sequence + 1) else {
      return "was \(copy.firstDot) first, and its new order was \(order.firstDot)"
    }
    if let old = oldOrders.first(where: { $0.order.isStop || !$0.listed.isEmpty }) {
      return "is void, and cancels \(old.dot), which is a stop or in a list"
    }
    // An order past its date is accepted, and expires before it reaches the book.
    let hasExpired = item.events.contains(.expired(order: item.dot, openLots: order.quantityLots))
    guard cause != nil, cause == (hasExpired ? .sealed : item.rejection) else {
      return "is void, and takes effect: \(item.events)"
    }
    return oldOrders.first.flatMap { cause == .sealed ? nil : "is not sealed, and cancels \($0.dot)" }
  }

  /// Whether the book has accepted the new order, and has not cancelled it at once as a stop or for a waiting cancel.
  private func isPlaced(_ order: Order, _ item: FinalEntry) -> Bool {
    guard let start = item.events.firstIndex(of: .accepted(order: item.dot)) else { return false }
    for event in item.events[start...] {
      switch event {
      case .accepted(item.dot), .triggered(item.dot), .tracking(item.dot): continue
      case .filled(let fill) where fill.taker == item.dot: continue
      case .cancelled(item.dot, let cause, _): return !order.isStop && cause != .tombstone
      default: return true
      }
    }
    return true
  }
}

extension FinalEntry {
  /// The orders that this entry has cancelled because their owner has asked for it.
  var cancelledOnRequest: [Dot] {
    events.compactMap { if case .cancelled(let order, .requested, _) = $0 { order } else { nil } }
  }
}
